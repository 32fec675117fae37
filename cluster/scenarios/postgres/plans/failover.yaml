# The shop's region is lost: its database is fenced, the standby promoted, and customers are sent there.
#
#   baton run start plans/failover.yaml $(./lab params DIR) --wait
# accept B107: all regions of the laboratory are on one machine
apiVersion: baton/v1
kind: Plan
metadata:
  name: shop-failover
  owner: shop-sre
  description: Move the shop from a lost region to the other one.
  labels: {service: shop, tier: "1"}
spec:
  pattern: warm-standby
  objectives: {rto: 1m, rpo: 2s}
  # The backup that follows is no part of the outage.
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
    lost-at: {type: string, default: "", description: "when the region was lost, in seconds since 1970; without it, the moment of measuring"}
  # Once two other regions have heard nothing from a region for so long, the run may turn its power off.
  regionLoss: {after: 5s, agree: 2}
  limits: {parallel: 8, perRegion: 8}
  defaults: {timeout: 1m}
  # Nothing here goes back by itself: a fence that is taken away makes two primaries. The old side is rebuilt (failback.yaml).
  onFailure: pause
  steps:
    - name: fence-balancer
      description: Nobody reaches the lost region's shops any more. The region may be gone altogether.
      region: ${params.from}
      idempotent: true
      optional: true
      haproxy: {socket: "${params.lab}/${params.from}/haproxy.sock", servers: [shop/s1, shop/s2, shop/s3], state: maint, cutSessions: true}
      retry: {attempts: 2, backoff: 200ms}
      timeout: 10s
      estimate: 200ms
      undo:
        idempotent: true
        haproxy: {socket: "${params.lab}/${params.from}/haproxy.sock", servers: [shop/s1], state: ready}
    - name: fence-db
      description: The lost database does not run and cannot come up writable. Without this proof nothing is promoted.
      region: ${params.from}
      deactivates: shop
      idempotent: true
      command: ["${params.lab}/steps/fence-db", "${params.lab}", "${params.from}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      timeout: 40s
      estimate: 400ms
      undo: {noop: {}}
    - name: power-off
      description: Nobody in the lost region answers, so its machines are turned off. Only then it is certain that nothing acts there.
      region: ${params.to}
      when: params.from in run.silent
      isolates: {region: "${params.from}", scope: machines}
      idempotent: true
      command: ["${params.lab}/steps/power", "${params.lab}", "${params.from}", "off"]
      probe: {command: ["${params.lab}/steps/power", "${params.lab}", "${params.from}", is-off], timeout: 10s}
      retry: {attempts: 3, backoff: 500ms}
      timeout: 40s
      estimate: 1s
      undo: {noop: {}}
    - name: scale-shop
      description: The other region's second and third shop.
      region: ${params.to}
      idempotent: true
      command: ["${params.lab}/steps/scale-app", "${params.lab}", "${params.to}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 400ms
      undo: {noop: {}}
    - name: rpo
      description: What is lost by promoting now, in seconds and in WAL, measured where it will be promoted.
      needs: [fence-db]
      region: ${params.to}
      idempotent: true
      command: ["${params.lab}/steps/rpo", "${params.lab}", "${params.to}", "${params.from}", "${params.lost-at}"]
      retry: {attempts: 3, backoff: 500ms, maxBackoff: 2s}
      estimate: 100ms
      undo: {noop: {}}
    - name: rpo-gate
      description: Above the objective a person says so, with a name and a reason.
      needs: [rpo]
      gate: double(steps.rpo.outputs.seconds) <= objectives.rpo
      timeout: 15m
    - name: alone
      description: With synchronous replication the new primary's commits would wait for a standby that is lost, for ever. That they wait no longer is a person's decision.
      needs: [rpo]
      when: steps.rpo.outputs.waits == "t"
      approval: {message: "The other region takes orders alone, without a standby?", timeout: 15m, onTimeout: decline}
    - name: degrade
      needs: [alone]
      when: steps.alone.status == "succeeded"
      region: ${params.to}
      idempotent: true
      command: ["${params.lab}/steps/alone", "${params.lab}", "${params.to}"]
      retry: {attempts: 3, backoff: 500ms}
      estimate: 200ms
      undo: {noop: {}}
    - name: promote
      description: The standby becomes primary. It cannot be taken back; the old side is rebuilt afterwards.
      needs: [fence-db, power-off, fence-balancer, rpo-gate, degrade]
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
    - name: balancer-up
      description: The load balancer's own checks say that all three shops take orders.
      needs: [scale-shop, promote]
      region: ${params.to}
      wait: {until: {haproxy: {socket: "${params.lab}/${params.to}/haproxy.sock", servers: [shop/s1, shop/s2, shop/s3], state: up}}, every: 50ms}
      estimate: 300ms
    - name: move-dns
      description: The shop's name moves, if it is still the lost region's.
      needs: [balancer-up, verify-write, fence-balancer]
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
      description: An order goes through name server and load balancer, and is in the database.
      needs: [move-dns]
      region: ${params.to}
      idempotent: true
      command: ["${params.lab}/steps/verify-order", "${params.lab}", "${params.to}"]
      retry: {attempts: 5, backoff: 200ms, maxBackoff: 2s}
      estimate: 100ms
    - name: checkpoint
      description: The control file must tell the new timeline, or a backup is refused.
      needs: [promote]
      region: ${params.to}
      idempotent: true
      postgres: {host: "${params.to-net}.10", port: 5501, database: shop, user: postgres, sql: CHECKPOINT}
      retry: {attempts: 3, backoff: 500ms}
      estimate: 200ms
      undo: {noop: {}}
    - name: backup
      description: The first backup of the new primary, marked with the run's id. From it the old side can be rebuilt.
      needs: [checkpoint, verify-order]
      region: ${params.to}
      idempotent: false
      command: ["${params.lab}/steps/backup", "${params.lab}", "${params.to}"]
      probe: {command: ["${params.lab}/steps/has-backup", "${params.lab}", "${params.to}"], timeout: 30s}
      retry: {attempts: 5, backoff: 2s, maxBackoff: 10s}
      timeout: 5m
      estimate: 4s
      undo: {noop: {}}
