# Changes a record of Amazon Route 53, or the weights of weighted records, only if they are what is expected, and waits until all name
# servers of Route 53 have the change.
#
#     - name: a-tenth
#       region: ${params.to}
#       uses: route53-change
#       with: {zone: Z0123456789ABC, name: shop.example.com, from: "east=100,west=0", to: "east=90,west=10"}
#
# Idempotent: no. It changes the records only if they are still `from`, so it never overwrites someone else's change.
# Probe:      yes if the records are `to`, and no if they are `from`. With any other records, the step is in doubt. The name
#             servers may lag behind: `dns-verify` asks one of them.
# Ready:      the agent can read the zone, and IAM's simulator allows it to change records. If the role lacks
#             `iam:SimulatePrincipalPolicy`, or the right depends on a condition, the step is checked in part.
# Undo:       changes `to` back to `from`.
# Traps:      resolvers keep the old records until their TTL ends: lower it early. Weights also work for aliases; the value of an alias cannot be
#             changed here. The role needs `route53:ListResourceRecordSets`, `route53:ChangeResourceRecordSets` and `route53:GetChange`.
#             Changes need AWS's region us-east-1. If that is down, they fail, or wait for up to an hour with accelerated recovery.
# Tested:     with aws 1.45 against moto 5.2. Kills and rights with a stub of `aws`; not with AWS.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: route53-change
  description: Changes a record or the weights of records of Amazon Route 53, only if they are what is expected.
spec:
  params:
    zone: {type: string, pattern: "[A-Z0-9]+", description: "The hosted zone's id."}
    name: {type: string, pattern: "[a-z0-9._-]+", description: "The whole name."}
    type: {type: string, enum: [A, AAAA, CNAME], default: A, description: "The records' type."}
    from: {type: string, pattern: "[A-Za-z0-9.:_-]+(,[A-Za-z0-9.:_-]+)*|[A-Za-z0-9._-]+=[0-9]{1,3}(,[A-Za-z0-9._-]+=[0-9]{1,3})*", description: "The values that the record has, with commas. For weighted records `SET=WEIGHT`, where SET is the record's set identifier."}
    to: {type: string, pattern: "[A-Za-z0-9.:_-]+(,[A-Za-z0-9.:_-]+)*|[A-Za-z0-9._-]+=[0-9]{1,3}(,[A-Za-z0-9._-]+=[0-9]{1,3})*", description: "The values or weights that it gets, in the same form."}
    poll: {type: integer, min: 0, max: 600, default: "5", description: "Seconds between two polls."}
  idempotent: false
  command:
    - sh
    - -euc
    - &script |
      for value; do case $value in *[!A-Za-z0-9_.:,=/-]*) echo "$value has a character that is special to aws" >&2; exit 75 ;; esac; done
      zone=$1 name=$${2%.}. type=$3 from=$4 to=$5 poll=$6
      end_in() { printf '%s\n' "$2" >&2; printf 'baton_%s=%s\n' "$1" "$(printf %s "$2" | tr '\n' ' ')" >>"$BATON_OUTPUT"; exit 1; }
      quoted() { printf '%s\n' "$1" | tr , '\n' | LC_ALL=C sort | sed "s/.*/$2/" | paste -sd, -; }
      # Finds the records that have $1, and writes down what gives them $2. It fails if any of them has something else.
      changes() {
        wanted=0 query=''
        add() {
          wanted=$((wanted + 1))
          query="$query$${query:+, }ResourceRecordSets[?Name=='$name' && Type=='$type' && $1][].[
            {Action: 'DELETE', ResourceRecordSet: @}, {Action: 'CREATE', ResourceRecordSet: merge(@, {$2})}][]"
        }
        case $1 in
          *=*)
            for one in $(printf %s "$1" | tr , ' '); do
              weight=",$2,"
              weight=$${weight#*",$${one%=*}="}
              add "SetIdentifier=='$${one%=*}' && Weight==\`$${one#*=}\`" "Weight: \`$${weight%%,*}\`"
            done ;;
          *) add "!SetIdentifier && sort(ResourceRecords[].Value || \`[]\`)==\`[$(quoted "$1" '"&"')]\`" \
            "ResourceRecords: \`[$(quoted "$2" '{"Value": "&"}')]\`" ;;
        esac
        found=$(aws route53 list-resource-record-sets --hosted-zone-id "$zone" --start-record-name "$name" \
          --start-record-type "$type" --max-items 100 --output json --query "[$query][]") || exit 75
        [ "$(printf '%s\n' "$found" | grep -c '"DELETE"')" = "$wanted" ]
      }
      if [ "$0" = probe ]; then
        # A request that is still on its way cannot act twice, because it expects `from`.
        if changes "$to" "$to"; then exit 0; elif changes "$from" "$from"; then exit 1; else exit 2; fi
      fi
      sets() { printf '%s\n' "$1" | tr , '\n' | sed -n 's/=.*//p' | LC_ALL=C sort | paste -sd, -; }
      [ "$(sets "$from")" = "$(sets "$to")" ] || { echo "from and to must name the same sets: nothing was changed" >&2; exit 75; }
      changes "$from" "$to" || { echo "$name does not have the expected records $from: nothing was changed" >&2; exit 1; }
      said=$(AWS_MAX_ATTEMPTS=1 aws route53 change-resource-record-sets --hosted-zone-id "$zone" --change-batch "{\"Changes\": $found}" \
        --query ChangeInfo.Id --output text 2>&1) || {
        case $said in *'(Internal'* | *'(ServiceUnavailable'* | *'(5'*) ;; *'An error occurred ('*) echo "$said" >&2; exit 1 ;; esac
        end_in doubt "Route 53 gave no clear answer: $said"
      }
      change=$(printf '%s\n' "$said" | tail -n 1)
      until [ "$(aws route53 get-change --id "$change" --query ChangeInfo.Status --output text)" = INSYNC ]; do sleep "$poll"; done
    - change
    - ${params.zone}
    - ${params.name}
    - ${params.type}
    - ${params.from}
    - ${params.to}
    - ${params.poll}
  noEffect: [75]
  probe:
    command: [sh, -euc, *script, probe, "${params.zone}", "${params.name}", "${params.type}", "${params.from}", "${params.to}", ""]
    timeout: 1m
  retry: {attempts: 5, backoff: 2s, maxBackoff: 20s}
  ready:
    command:
      - sh
      - -euc
      - |
        aws route53 list-resource-record-sets --hosted-zone-id "$1" --max-items 1 >/dev/null
        caller=$(aws sts get-caller-identity --query Arn --output text)
        caller=$(printf %s "$caller" | sed 's|:sts:\(.*\):assumed-role/\([^/]*\)/.*|:iam:\1:role/\2|')
        action=route53:ChangeResourceRecordSets resource=$${caller%%:iam:*}:route53:::hostedzone/$1
        # The simulator's no counts only if it rests on no condition and no policy of the organization.
        case $(AWS_MAX_ATTEMPTS=1 timeout 10 aws iam simulate-principal-policy --policy-source-arn "$caller" \
          --action-names "$action" --resource-arns "$resource" --output text --query 'EvaluationResults[0].[EvalDecision,
          length([MissingContextValues, ResourceSpecificResults[].MissingContextValues][][]), OrganizationsDecisionDetail.AllowedByOrganizations]' |
          tr '\t' ' ') in
          allowed*) ;;
          *'Deny 0 True' | *'Deny 0 None') echo "$caller lacks $action on $resource" >&2; exit 1 ;;
          *) echo baton_checked=part >>"$BATON_OUTPUT" ;;
        esac
      - route53-change
      - ${params.zone}
  timeout: 10m
  estimate: 1m
  undo:
    idempotent: false
    command: [sh, -euc, *script, change, "${params.zone}", "${params.name}", "${params.type}", "${params.to}", "${params.from}", "${params.poll}"]
    noEffect: [75]
    probe:
      command: [sh, -euc, *script, probe, "${params.zone}", "${params.name}", "${params.type}", "${params.to}", "${params.from}", ""]
      timeout: 1m
    retry: {attempts: 5, backoff: 2s, maxBackoff: 20s}
    timeout: 10m
