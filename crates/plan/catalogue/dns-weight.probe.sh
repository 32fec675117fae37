for value; do case $value in *[!A-Za-z0-9_.:,*\ -]*) echo "$value has a character that is special to nsupdate" >&2; exit 75 ;; esac; done
server=$1 name=${2%.}. to=$3 from=$4 port=53
case $server in *:*) port=${server##*:} server=${server%:*} ;; esac
sorted() { sed 's/^ *//; s/\.*$//' | tr A-Z a-z | sort; }
said=$(dig "@$server" -p "$port" +tcp +norecurse +time=5 +tries=1 +noall +comments +answer "$name" SRV) || exit 2
# Only an authoritative answer counts.
printf '%s\n' "$said" | grep -q '^;; flags:[^;]* aa[ ;]' || exit 2
has=$(printf '%s\n' "$said" | sed -n 's/^[^;].*[[:space:]]SRV[[:space:]]*//p' | sorted)
are() { [ "$has" = "$(printf '%s\n' "$1" | tr , '\n' | sorted)" ]; }
if are "$to"; then exit 0; elif are "$from"; then exit 1; else exit 2; fi
