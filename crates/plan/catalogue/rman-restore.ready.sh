command -v rman >/dev/null || { echo "rman is not installed" >&2; exit 1; }
echo baton_checked=part >>"$BATON_OUTPUT"
