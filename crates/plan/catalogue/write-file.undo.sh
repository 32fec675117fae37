if [ -L "$1" ]; then set -- "$(readlink -f -- "$1")" "$2"; fi
kept=$(dirname -- "$1")/.$(basename -- "$1").before-$BATON_RUN-$(printf %s "$BATON_STEP" | cksum | cut -d' ' -f1) new="$1.baton-$BATON_TOKEN"
[ -e "$1" ] || exit 0
[ "$(cat -- "$1"; printf x)" = "$2x" ] || { echo "$1 holds something else by now: left as it is"; exit 0; }
if [ -e "$kept" ]; then cp -p -- "$kept" "$new" && mv -- "$new" "$1"; else rm -f -- "$1"; fi
