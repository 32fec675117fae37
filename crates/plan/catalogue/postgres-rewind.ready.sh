"$2/pg_rewind" --version
[ -f "$1/PG_VERSION" ] || { echo "$1 is no data directory, or the user $(id -un) cannot read it" >&2; exit 1; }
echo baton_checked=part >>"$BATON_OUTPUT"
