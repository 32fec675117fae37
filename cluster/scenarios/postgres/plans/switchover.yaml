# Both sides answer, and the shop moves from one to the other. No order is lost: the old database stops cleanly, and nothing is promoted
# before the other one has replayed the stop itself.
#
#   baton run start plans/switchover.yaml $(./lab params DIR) --wait
# accept B107: all regions of the laboratory are on one machine
apiVersion: baton/v1
kind: Plan
metadata:
  name: shop-switchover
  owner: shop-sre
  description: Move the shop while both regions are there, without losing an order.
  labels: {service: shop, tier: "1"}
spec:
  pattern: warm-standby
  objectives: {rto: 1m, rpo: 0s}
  # That the old side follows again is no part of the outage.
  clock: {stop: verify-order}
  params:
    lab: {type: string, description: the laboratory's folder}
    net: {type: string, default: "127.50", description: the first two bytes of its addresses}
    from: {type: region, default: "${services.shop.active}"}
    to: {type: region, default: "${services.shop.standby}"}
    net-east: {type: string, default: "${params.net}.1"}
    net-west: {type: string, default: "${params.net}.2"}
    from-net: {type: string, default: "${params.net-${params.from}}"}
    to-net: {type: string, default: "${params.net-${params.to}}"}
    dns: {type: string, default: "${params.net}.3.53:5353", description: the zone's primary name server}
  limits: {parallel: 8, perRegion: 8}
  defaults: {timeout: 1m}
  onFailure: pause
  steps:
    - name: follows
      description: The other region follows; how far it is behind.
      region: ${params.to}
      idempotent: true
      command: ["${params.lab}/steps/streaming", "${params.lab}", "${params.to}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 100ms
      undo: {noop: {}}
    - name: near-gate
      description: What is still to be sent is little enough to wait for with the shop closed.
      needs: [follows]
      gate: int(steps.follows.outputs.bytes) <= 16000000
      timeout: 15m
    - name: scale-shop
      region: ${params.to}
      idempotent: true
      command: ["${params.lab}/steps/scale-app", "${params.lab}", "${params.to}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 400ms
      undo: {noop: {}}
    - name: drain
      description: Orders are refused from here on.
      needs: [near-gate, scale-shop]
      region: ${params.from}
      idempotent: true
      haproxy: {socket: "${params.lab}/${params.from}/haproxy.sock", servers: [shop/s1, shop/s2, shop/s3], state: maint, cutSessions: true}
      estimate: 200ms
      undo:
        idempotent: true
        haproxy: {socket: "${params.lab}/${params.from}/haproxy.sock", servers: [shop/s1], state: ready}
    - name: stop-db
      description: A clean stop, which sends everything to the standby first.
      needs: [drain]
      region: ${params.from}
      deactivates: shop
      idempotent: true
      command: ["${params.lab}/steps/stop-db", "${params.lab}", "${params.from}"]
      estimate: 400ms
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      # Refused once the other side is primary: there would be two.
      undo:
        idempotent: true
        command: ["${params.lab}/steps/unfence-db", "${params.lab}", "${params.from}"]
    - name: caught-up
      description: "The standby has replayed the stop itself: the proof that nothing is missing."
      needs: [stop-db]
      region: ${params.to}
      idempotent: true
      command: ["${params.lab}/steps/caught-up", "${params.lab}", "${params.to}", "${steps.stop-db.outputs.shutdown_lsn}"]
      estimate: 100ms
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      undo: {noop: {}}
    - name: rpo-gate
      needs: [caught-up]
      gate: double(steps["caught-up"].outputs.seconds) <= objectives.rpo
      timeout: 15m
    - name: promote
      needs: [rpo-gate]
      region: ${params.to}
      activates: shop
      idempotent: false
      postgres: {host: "${params.to-net}.10", port: 5501, database: shop, user: postgres, sql: "SELECT pg_promote(true, 10)", expect: t, timeout: 20s}
      probe: {postgres: {host: "${params.to-net}.10", port: 5501, database: shop, user: postgres, sql: SELECT NOT pg_is_in_recovery()}, timeout: 10s}
      retry: {attempts: 10, backoff: 500ms, maxBackoff: 2s}
      estimate: 300ms
      undo: {noop: {}}
    - name: verify-write
      needs: [promote]
      region: ${params.to}
      idempotent: true
      postgres:
        host: ${params.to-net}.10
        port: 5501
        database: shop
        user: postgres
        sql: |
          INSERT INTO heartbeat VALUES ('verify', clock_timestamp(), pg_current_wal_lsn(), false)
            ON CONFLICT (region) DO UPDATE SET at = excluded.at, lsn = excluded.lsn
      retry: {attempts: 3, backoff: 200ms}
      estimate: 100ms
      undo: {noop: {}}
    - name: balancer-up
      needs: [scale-shop, promote]
      region: ${params.to}
      wait: {until: {haproxy: {socket: "${params.lab}/${params.to}/haproxy.sock", servers: [shop/s1, shop/s2, shop/s3], state: up}}, every: 50ms}
      estimate: 300ms
    - name: move-dns
      needs: [balancer-up, verify-write]
      region: ${params.to}
      idempotent: false
      dns:
        server: ${params.dns}
        zone: shop.test
        name: app.shop.test
        from: ["${params.from-net}.30"]
        to: ["${params.to-net}.30"]
        ttl: 2
        tsig: {name: coordinator, key: {secret: "file:${params.lab}/dns/secret"}}
      retry: {attempts: 5, backoff: 500ms, maxBackoff: 2s}
      estimate: 100ms
      undo: {noop: {}}
    - name: verify-order
      needs: [move-dns]
      region: ${params.to}
      idempotent: true
      command: ["${params.lab}/steps/verify-order", "${params.lab}", "${params.to}"]
      retry: {attempts: 5, backoff: 200ms, maxBackoff: 2s}
      estimate: 100ms
      undo: {noop: {}}
    - name: checkpoint
      needs: [promote]
      region: ${params.to}
      idempotent: true
      postgres: {host: "${params.to-net}.10", port: 5501, database: shop, user: postgres, sql: CHECKPOINT}
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 200ms
      undo: {noop: {}}
    - name: slot
      description: The new primary keeps WAL for the old one.
      needs: [promote]
      region: ${params.to}
      idempotent: true
      command: ["${params.lab}/steps/slot", "${params.lab}", "${params.to}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 100ms
      undo: {noop: {}}
    - name: own-settings
      needs: [promote]
      region: ${params.from}
      idempotent: true
      command: ["${params.lab}/steps/own-settings", "${params.lab}", "${params.from}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 100ms
      undo: {noop: {}}
    - name: start-old
      description: The old primary comes back as a standby. After a clean stop it needs no rewind.
      needs: [slot, own-settings]
      region: ${params.from}
      idempotent: true
      command: ["${params.lab}/steps/start-db", "${params.lab}", "${params.from}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 500ms
      undo: {noop: {}}
    - name: old-follows
      needs: [start-old]
      region: ${params.from}
      wait: {until: {command: ["${params.lab}/steps/streaming", "${params.lab}", "${params.from}"]}, every: 100ms}
      estimate: 300ms
    - name: drop-slot
      description: The slot from when it was primary would hold WAL for ever.
      needs: [old-follows]
      region: ${params.from}
      idempotent: true
      command: ["${params.lab}/steps/drop-slot", "${params.lab}", "${params.from}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 100ms
      undo: {noop: {}}
