# Moves traffic in stages, by replacing a name's weighted SRV records at its zone's primary name server (RFC 2136, TSIG).
#
#     - name: a-tenth
#       region: ${params.to}
#       uses: dns-weight
#       with:
#         server: 127.0.3.53:5353
#         zone: shop.test
#         name: _shop._tcp.shop.test
#         from: 10 100 443 east.shop.test.
#         to: 10 90 443 east.shop.test., 10 10 443 west.shop.test.
#         key-name: coordinator
#         key: env:TSIG_KEY
#
# Idempotent: no. It changes the records only if they are still `from`, so it never overwrites someone else's change.
# Probe:      yes if the records are `to`, and no if they are `from`. With any other records, the step is in doubt.
# Ready:      the key may change the name's SRV records. The check deletes a record that does not exist, which changes nothing.
# Undo:       changes `to` back to `from`.
# Traps:      a host with weight 0 still gets a few clients. Remove its record, or give it a higher priority number to keep it
#             in reserve.
#             Browsers ignore SRV records. Resolvers keep the old records until their TTL ends.
#             Exit 75: the update was refused, and nothing happened.
#             The agent's host needs `nsupdate` and `dig`.
# Tested:     against Knot DNS 3.2 and BIND 9.18; kills against Knot DNS.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: dns-weight
  description: Changes the weights of a name's SRV records, only if they are what is expected.
spec:
  params:
    server: {type: string, pattern: "[^ :]+(:[0-9]+)?", description: "The zone's primary name server, `HOST:PORT` or `HOST`."}
    zone: {type: string, pattern: "[^ ;]+", description: "The zone."}
    name: {type: string, pattern: "[^ ;]+", description: "The whole name."}
    from: {type: string, pattern: "[0-9]+ [0-9]+ [0-9]+ [^ ,;]+(, *[0-9]+ [0-9]+ [0-9]+ [^ ,;]+)*", description: "The records that it has: `PRIORITY WEIGHT PORT HOST`, several with commas."}
    to: {type: string, pattern: "[0-9]+ [0-9]+ [0-9]+ [^ ,;]+(, *[0-9]+ [0-9]+ [0-9]+ [^ ,;]+)*", description: "The records that it gets."}
    ttl: {type: integer, min: 0, max: 604800, default: "5", description: "Their time to live, in seconds."}
    key-name: {type: string, pattern: "[^ ;]+", description: "The TSIG key's name."}
    key: {type: string, description: "Where the agent reads the TSIG key: `env:NAME` or `file:PATH`."}
    algorithm: {type: string, enum: [hmac-sha256, hmac-sha384, hmac-sha512], default: hmac-sha256, description: "The key's algorithm."}
  idempotent: false
  command:
    run:
      - sh
      - -euc
      - &replace |
        for value; do case $value in *[!A-Za-z0-9_.:,*\ -]*) echo "$value has a character that is special to nsupdate" >&2; exit 75 ;; esac; done
        server=$1 zone=$2 name=$${3%.}. from=$4 to=$5 ttl=$6 key=$7 algorithm=$8 port=53
        case $server in *:*) port=$${server##*:} server=$${server%:*} ;; esac
        end_in() { printf '%s\n' "$2" >&2; printf 'baton_%s=%s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >>"$BATON_OUTPUT"; exit 1; }
        records() { printf '%s\n' "$1" | tr , '\n' | sed 's/^ *//; s/\.*$/./'; }
        order() {
          echo "server $server $port"
          echo "key $algorithm:$key $TSIG_KEY"
          echo "zone $zone"
          records "$from" | sed "s/^/prereq yxrrset $name IN SRV /"
          echo "update delete $name IN SRV"
          records "$to" | sed "s/^/update add $name $ttl IN SRV /"
          echo send
        }
        status=0
        said=$(order | nsupdate -v -t 10 2>&1) || status=$?
        [ -z "$said" ] || printf '%s\n' "$said" >&2
        case $said in
          # The records may be as wanted already: the probe tells.
          *NXRRSET*) exit 1 ;;
          *SERVFAIL*) ;;
          *"update failed: "*) exit 75 ;;
        esac
        [ "$status" = 0 ] || end_in doubt "$1 gave no clear answer to the update"
      - dns-weight
      - ${params.server}
      - ${params.zone}
      - ${params.name}
      - ${params.from}
      - ${params.to}
      - ${params.ttl}
      - ${params.key-name}
      - ${params.algorithm}
    secrets: {TSIG_KEY: "${params.key}"}
  noEffect: [75]
  probe:
    command:
      - sh
      - -uc
      - &asked |
        for value; do case $value in *[!A-Za-z0-9_.:,*\ -]*) echo "$value has a character that is special to nsupdate" >&2; exit 75 ;; esac; done
        server=$1 name=$${2%.}. to=$3 from=$4 port=53
        case $server in *:*) port=$${server##*:} server=$${server%:*} ;; esac
        sorted() { sed 's/^ *//; s/\.*$//' | tr A-Z a-z | sort; }
        said=$(dig "@$server" -p "$port" +tcp +norecurse +time=5 +tries=1 +noall +comments +answer "$name" SRV) || exit 2
        # Only an authoritative answer counts.
        printf '%s\n' "$said" | grep -q '^;; flags:[^;]* aa[ ;]' || exit 2
        has=$(printf '%s\n' "$said" | sed -n 's/^[^;].*[[:space:]]SRV[[:space:]]*//p' | sorted)
        are() { [ "$has" = "$(printf '%s\n' "$1" | tr , '\n' | sorted)" ]; }
        if are "$to"; then exit 0; elif are "$from"; then exit 1; else exit 2; fi
      - dns-weight
      - ${params.server}
      - ${params.name}
      - ${params.to}
      - ${params.from}
    timeout: 10s
  retry: {attempts: 5, backoff: 500ms, maxBackoff: 5s}
  ready:
    command:
      run:
        - sh
        - -feuc
        - |
          for value; do case $value in *[!A-Za-z0-9_.:,*\ -]*) echo "$value has a character that is special to nsupdate" >&2; exit 75 ;; esac; done
          server=$1 port=53
          case $server in *:*) port=$${server##*:} server=$${server%:*} ;; esac
          said=$(printf '%s\n' "server $server $port" "key $5:$4 $TSIG_KEY" "zone $2" "update delete $${3%.}. IN SRV 0 0 0 baton.invalid." send |
            nsupdate -v -t 10 2>&1) || { echo "$1 does not let the key $4 change $3:" $said >&2; exit 1; }
        - dns-weight
        - ${params.server}
        - ${params.zone}
        - ${params.name}
        - ${params.key-name}
        - ${params.algorithm}
      secrets: {TSIG_KEY: "${params.key}"}
  timeout: 30s
  estimate: 1s
  undo:
    idempotent: false
    command:
      run:
        - sh
        - -euc
        - *replace
        - dns-weight
        - ${params.server}
        - ${params.zone}
        - ${params.name}
        - ${params.to}
        - ${params.from}
        - ${params.ttl}
        - ${params.key-name}
        - ${params.algorithm}
      secrets: {TSIG_KEY: "${params.key}"}
    noEffect: [75]
    probe:
      command: [sh, -uc, *asked, dns-weight, "${params.server}", "${params.name}", "${params.from}", "${params.to}"]
      timeout: 10s
    retry: {attempts: 5, backoff: 500ms, maxBackoff: 5s}
    timeout: 30s
