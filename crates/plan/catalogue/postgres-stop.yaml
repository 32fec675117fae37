# Stops a PostgreSQL primary on its own host, and creates `standby.signal`. Unlike `postgres-fence`, it can be undone. A
# graceful run waits for the last record of a clean stop, but not for the archiver.
# An ungraceful run aborts the server after ten seconds and, if the step is `optional`,
# does not wait for an agent that is gone.
#
# Idempotent: yes. An attempt on a host that dies does not hold the failover up.
# Probe:      none. Another attempt reports the position.
# Ready:      pg_ctl is installed. The agent can act as the owner of the data directory, and sees the server's process.
# Undo:       deletes `standby.signal`, and starts the server with its earlier options if this run stopped it. A standby stays down.
# Traps:      the undo does not check whether the standby was promoted. To prevent two primaries, give the promotion
#             `activates`, or add a step like `point-of-no-return` of the pattern `postgres-failover`.
#             The step fails for a server in another container than the agent's.
#             The server's systemd unit is used only if the agent runs as root, or may use `sudo systemctl` for it.
# Tested:     against PostgreSQL 15 and 18.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: postgres-stop
  description: Stops a PostgreSQL primary for a promotion, and reports its final position.
spec:
  params:
    data: {type: string, pattern: "/.+", description: "The data directory."}
    bin: {type: string, default: /usr/lib/postgresql/15/bin, description: "Where pg_ctl is."}
    owner: {type: string, default: postgres, description: "The user who owns the server; for agents that run as root."}
  outputs:
    final: Where the last record of its log begins. Empty unless the server has stopped cleanly as a primary.
    final_lineage: The lineage of the primary that has stopped. It tells a dataset that its home takes no more writes.
    final_position: A standby with this position has every commit. Empty unless the server has stopped cleanly.
    was_down: "`true` if the primary was dead already. Its downtime then counts as no loss."
  idempotent: true
  command:
    - sh
    - -euc
    - !include postgres-stop.sh
    - postgres-stop
    - ${params.data}
    - ${params.bin}
    - ${params.owner}
    - ${run.mode}
  noEffect: [75]
  ready:
    command:
      - sh
      - -euc
      - !include postgres-stop.ready.sh
      - postgres-stop
      - ${params.bin}
      - ${params.data}
      - ${params.owner}
  timeout: 1h
  estimate: 1s
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - !include postgres-stop.undo.sh
      - postgres-stop
      - ${params.data}
      - ${params.bin}
      - ${params.owner}
    timeout: 1h
