# Stops an old PostgreSQL primary on its own host, and creates `standby.signal` in its data directory. If someone starts the
# server again, it is a standby and not a second primary. Its systemd unit is stopped too, if the agent may do that.
#
# Idempotent: yes. It is repeated only once the earlier attempt cannot act (`strict: true`).
# Probe:      no server runs on the data directory, and `standby.signal` exists.
# Ready:      pg_ctl is installed. The agent can act as the owner of the data directory, and sees the server's process.
# Undo:       none. Bring the server back as a standby with `postgres-rebuild`. Only if no standby was promoted may you lift the
#             fence: delete `standby.signal`, and start the server. `postgres-stop` has that undo.
# Traps:      the step cannot fence a host that is unreachable. Make it `optional` only if something else keeps writes away.
#             `default_transaction_read_only` is no substitute: `BEGIN READ WRITE` overrides it.
#             The step fails for a server in another container than the agent's.
#             The step clears the recovery target of an earlier restore, at which the server would promote itself.
# Tested:     against PostgreSQL 15 and 18.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-fence
  description: Stops an old PostgreSQL primary and keeps it from coming back as one.
spec:
  params:
    data: {type: string, pattern: "/.+", description: "The data directory."}
    mode: {type: string, enum: [fast, immediate], default: immediate, description: "`fast` flushes to standbys that are connected; `immediate` does not wait."}
    bin: {type: string, default: /usr/lib/postgresql/15/bin, description: "Where pg_ctl is."}
    user: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
    may-be-empty: {type: boolean, default: "false", description: "Whether an empty or missing directory counts as fenced, as on a new disk."}
  outputs:
    final_lineage: The lineage of the primary that has stopped. It tells a dataset that its home takes no more writes.
    final_position: A standby with this position has every commit. Empty unless the server has stopped cleanly.
  idempotent: true
  # A fence that fires late, after the old primary was rebuilt as a standby, would stop that.
  strict: true
  command:
    - sh
    - -euc
    - !include postgres-fence.sh
    - postgres-fence
    - ${params.data}
    - ${params.mode}
    - ${params.bin}
    - ${params.user}
    - ${params.may-be-empty}
  probe:
    command:
      - sh
      - -uc
      - !include postgres-fence.probe.sh
      - postgres-fence
      - ${params.data}
      - ${params.bin}
      - ${params.user}
  ready:
    command:
      - sh
      - -euc
      - !include postgres-fence.ready.sh
      - postgres-fence
      - ${params.bin}
      - ${params.data}
      - ${params.user}
  timeout: 1m
  estimate: 1s
