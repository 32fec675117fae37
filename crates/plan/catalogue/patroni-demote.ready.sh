said=$(curl -fsS -m 10 "$1/patroni")
case $(printf %s "$said" | tr -d ' ') in *'"pause":true'*) echo "$1 is in maintenance mode" >&2; exit 1 ;; esac
# Patroni checks the caller first, and then rejects an empty change with 400.
status=$(printf 'Authorization: %s\n' "${AUTHORIZATION-}" | curl -sS -m 10 -H @- -X PATCH -d '{}' -o /dev/null -w '%{http_code}' "$1/config")
case $status in 200 | 400) ;; *) echo "$1 refuses changes (HTTP $status): check authorization and Patroni's allowlist" >&2; exit 1 ;; esac
