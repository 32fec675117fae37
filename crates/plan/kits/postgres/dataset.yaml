# What a failover would lose. The home follows the service, and Baton measures the other region.
apiVersion: baton/v1
kind: Dataset
metadata: {name: "<<name>>", owner: "<<owner>>"}
spec:
  home: "<<from>>"
  objectives: {rpo: "<<rpo>>"}
  copies:
    "<<from>>":
      by: log
      behind:
        agent: "<<from>><<agent-suffix>>"
        uses: postgres-lag
        with: {host: "<<primary-host>>", port: <<primary-port>>, user: "<<user>>", password: "<<password>>", tls: "<<tls>>"}
    "<<to>>":
      by: log
      behind:
        agent: "<<to>><<agent-suffix>>"
        uses: postgres-lag
        with: {host: "<<standby-host>>", port: <<standby-port>>, user: "<<user>>", password: "<<password>>", tls: "<<tls>>"}
