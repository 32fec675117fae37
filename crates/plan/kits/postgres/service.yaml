# Where the primary is. Baton begins no step that could make a second one.
apiVersion: baton/v1
kind: Service
metadata: {name: "<<name>>", owner: "<<owner>>"}
spec:
  regions: ["<<from>>", "<<to>>"]
  active: ["<<from>>"]
  limits: {atMost: 1}
  move: "<<name>>-move"
  data: ["<<name>>"]
#if automatic
  # Each database host needs a keeper: in <<from>> with `--protect <<name>>=<<primary-port>>`, and in <<to>> with `--protect <<name>>=<<standby-port>>`.
  # The manual's leases.md describes their setup.
  lease: {lasts: 6s}
#end
  # Finds a primary that was promoted, started or stopped without Baton, or that blocks its clients.
  check:
    every: 3s
    agent: "${params.region}<<agent-suffix>>"
    command:
      - sh
      - -c
      - !include service.sh
      - is-primary
      - "<<bin>>"
      - "<<user>>"
      - "<<from>>"
      - "<<primary-data>>"
      - "<<primary-host>>"
      - "<<primary-port>>"
      - "<<standby-data>>"
      - "<<standby-host>>"
      - "<<standby-port>>"
