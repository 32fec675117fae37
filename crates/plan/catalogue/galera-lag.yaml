# Measures a node of a Galera cluster for a dataset. A synced node of the primary component has received every committed write.
# It needs the client `mysql`.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      a node that was bootstrapped alone also calls itself primary. So set `members` higher than the number of nodes in
#             any one region other than the home.
#             Give the dataset an entry for its home. Without one, writes that wait in the receive queue are not counted.
# Tested:     against MariaDB 10.11 with Galera 4; not with MySQL.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: galera-lag
  description: Measures whether a Galera node has every committed write.
spec:
  params:
    host: {type: string, description: "The name or address of the node."}
    port: {type: string, default: "3306", description: "Its port."}
    user: {type: string, default: root, description: "The user. It needs no privileges."}
    password: {type: string, default: "", description: "Where the agent reads its password: `env:NAME` or `file:PATH`."}
    tls: {type: string, default: "", description: "Demands TLS: a PEM file with the server's authority."}
    members: {type: integer, min: 2, default: "2", description: "How many nodes the primary component must have."}
  outputs:
    position: The number of the last transaction that the node has committed.
    lineage: The identifier of its cluster's history.
    home_position: The same position, while the node is a synced member of the primary component.
    home_lineage: The same lineage, under that condition.
    behind_ms: 0, or `unknown` if the node does not receive writes.
    sync: Whether commits wait for this node.
    confirmed: Whether the node is connected to the others.
    problem: Why the node could not take over.
    next: What to do about it.
  idempotent: true
  command:
    run:
      - sh
      - -euc
      - !include galera-lag.sh
      - galera-lag
      - ${params.host}
      - ${params.port}
      - ${params.user}
      - ${params.tls}
      - ${params.members}
    secrets: {MYSQL_PWD: "${params.password}"}
  timeout: 30s
  estimate: 1s
  # It changes nothing that would stay.
  undo: {noop: {}}
