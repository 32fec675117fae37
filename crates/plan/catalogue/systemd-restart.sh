systemctl restart -- "$1"
# A `oneshot` that is done is active only with RemainAfterExit; its restart has waited for it.
systemctl is-active --quiet -- "$1" ||
  [ "$(systemctl show -p Type -p Result -- "$1" | sort | tr '\n' ' ')" = "Result=success Type=oneshot " ]
