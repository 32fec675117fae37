printf 'Authorization: %s\n' "${AUTHORIZATION:-}" |
  curl -fsSg --max-time 10 -H @- -o /dev/null --get --data-urlencode "query=$2" "${1%/}/api/v1/query"
