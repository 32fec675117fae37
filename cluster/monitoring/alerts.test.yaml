rule_files: [alerts.yaml]
evaluation_interval: 10s
tests:
  - name: one coordinator is cut off from the other two
    interval: 10s
    input_series:
      - {series: 'baton_has_leader{cluster="shop", instance="a"}', values: "1x30"}
      - {series: 'baton_has_leader{cluster="shop", instance="b"}', values: "1 0x30"}
    alert_rule_test:
      - {eval_time: 4m, alertname: BatonHasNoLeader, exp_alerts: []}
  - name: the majority of one cluster is gone, and another cluster is well
    interval: 10s
    input_series:
      - {series: 'baton_has_leader{cluster="shop", instance="a"}', values: "1x6 0x30"}
      - {series: 'baton_has_leader{cluster="bank", instance="d"}', values: "1x36"}
    alert_rule_test:
      - {eval_time: 1m, alertname: BatonHasNoLeader, exp_alerts: []}
      - eval_time: 2m
        alertname: BatonHasNoLeader
        exp_alerts:
          - exp_labels: {severity: page, cluster: shop}
            exp_annotations: &no-leader
              summary: "No coordinator has a leader that a majority follows: runs stand still."
              action: "`baton cluster status` names the coordinators that do not answer or take no writes. Bring back a majority."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonhasnoleader"
  - name: all coordinators of one cluster are gone, and another cluster is well
    interval: 10s
    input_series:
      - {series: 'baton_has_leader{cluster="shop", instance="a"}', values: "1x6 stale"}
      - {series: 'up{job="baton-coordinators", cluster="shop", instance="a"}', values: "1x6 0x60"}
      - {series: 'baton_has_leader{cluster="bank", instance="d"}', values: "1x66"}
      - {series: 'up{job="baton-coordinators", cluster="bank", instance="d"}', values: "1x66"}
    alert_rule_test:
      - {eval_time: 1m, alertname: BatonHasNoLeader, exp_alerts: []}
      - eval_time: 2m
        alertname: BatonHasNoLeader
        exp_alerts: [{exp_labels: {severity: page, cluster: shop}, exp_annotations: *no-leader}]
      - eval_time: 10m
        alertname: BatonCoordinatorIsDown
        exp_alerts:
          - exp_labels: {severity: ticket, job: baton-coordinators, cluster: shop, instance: a}
            exp_annotations:
              summary: "Coordinator a does not answer."
              action: "Start it again. While it is gone, the cluster survives one loss less."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batoncoordinatorisdown"
  - name: all coordinators are gone, and are no targets any more
    interval: 10s
    input_series:
      - {series: 'baton_has_leader{instance="a"}', values: "1x6 stale"}
      - {series: 'up{job="baton-coordinators", instance="a"}', values: "1x6 stale"}
    alert_rule_test:
      - eval_time: 2m
        alertname: BatonHasNoLeader
        exp_alerts: [{exp_labels: {severity: page}, exp_annotations: *no-leader}]
  - name: the last agent of a region falls silent, and one of two agents of another
    interval: 10s
    input_series:
      - {series: 'baton_agents{cluster="shop", instance="a", region="east", status="live"}', values: "1x6 0x60"}
      - {series: 'baton_agents{cluster="shop", instance="b", region="east", status="live"}', values: "1x6 0x60"}
      - {series: 'baton_agents{cluster="shop", instance="a", region="west", status="live"}', values: "2x6 1x60"}
      - {series: 'baton_agents{cluster="bank", instance="d", region="east", status="live"}', values: "1x66"}
      - {series: 'baton_has_leader{cluster="shop", instance="a"}', values: "1x66"}
      - {series: 'baton_has_leader{cluster="bank", instance="d"}', values: "0x66"}
      - {series: 'baton_agent_has_lease{job="baton-agents", cluster="bank", instance="east-9"}', values: "0x66"}
      - {series: 'up{job="baton-agents", cluster="shop", instance="west-1"}', values: "1x6 0x60"}
      - {series: 'baton_agent_has_lease{job="baton-agents", cluster="shop", instance="west-1"}', values: "1x6 stale"}
      - {series: 'up{job="baton-agents", cluster="shop", instance="west-2"}', values: "1x66"}
      - {series: 'baton_agent_has_lease{job="baton-agents", cluster="shop", instance="west-2"}', values: "1x66"}
      - {series: 'up{job="baton-agents", cluster="shop", instance="east-1"}', values: "1x66"}
      - {series: 'baton_agent_has_lease{job="baton-agents", cluster="shop", instance="east-1"}', values: "1x6 0x60"}
    alert_rule_test:
      - eval_time: 4m
        alertname: BatonRegionHasNoAgent
        exp_alerts:
          - exp_labels: {severity: page, cluster: shop, region: east}
            exp_annotations:
              summary: "No agent in region east is live and takes steps: no step can run there."
              action: "Start or resume an agent there, or fail over if the region is gone."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonregionhasnoagent"
      - eval_time: 10m
        alertname: BatonAgentIsDown
        exp_alerts:
          - exp_labels: {severity: ticket, job: baton-agents, cluster: shop, instance: east-1}
            exp_annotations:
              summary: "Agent east-1 does not answer, or no leader lets it start steps."
              action: "Start it again, or read in its log why it is refused. Until then, its region has fewer agents."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonagentisdown"
          - exp_labels: {severity: ticket, job: baton-agents, cluster: shop, instance: west-1}
            exp_annotations:
              summary: "Agent west-1 does not answer, or no leader lets it start steps."
              action: "Start it again, or read in its log why it is refused. Until then, its region has fewer agents."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonagentisdown"
  - name: a run waits for a person, and is answered
    interval: 10s
    input_series:
      - {series: 'baton_runs_awaiting_people{instance="a"}', values: "0x6 2x12 0x30"}
    alert_rule_test:
      - eval_time: 2m30s
        alertname: BatonRunNeedsPerson
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: "2 runs wait for a person's decision."
              action: "`baton run list --needs-person` lists them, and `baton run show RUN` has the question and the choices."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonrunneedsperson"
      - {eval_time: 5m, alertname: BatonRunNeedsPerson, exp_alerts: []}
  - name: a message is not delivered
    interval: 1m
    input_series:
      - {series: 'baton_notification_failed_timestamp_seconds{instance="a",plan="notification:oncall"}', values: "_ 60x70"}
    alert_rule_test:
      - eval_time: 2m
        alertname: BatonNotificationFailed
        exp_alerts:
          - exp_labels: {severity: page, plan: "notification:oncall"}
            exp_annotations:
              summary: "A message of notification:oncall was not delivered."
              action: "`baton run list --plan notification:oncall` lists the messages, and `baton run show RUN` has the cause."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonnotificationfailed"
      - {eval_time: 65m, alertname: BatonNotificationFailed, exp_alerts: []}
  - name: the outcome of steps stays unknown
    interval: 10s
    input_series:
      - {series: 'baton_steps_in_doubt{instance="a"}', values: "0x6 3x60"}
    alert_rule_test:
      - {eval_time: 5m, alertname: BatonStepInDoubt, exp_alerts: []}
      - eval_time: 7m
        alertname: BatonStepInDoubt
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: "The outcome of 3 steps is not known."
              action: "`baton run show RUN` says what would settle it: an agent that returns, a probe, or your word."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonstepindoubt"
  - name: a disk fills fast, another slowly, and a third is full
    interval: 1m
    input_series:
      - {series: 'baton_disk_free_bytes{instance="fast"}', values: "20000000000-20000000x480"}
      - {series: 'baton_disk_free_bytes{instance="slow"}', values: "20000000000-1000000x480"}
      - {series: 'baton_disk_free_bytes{instance="full"}', values: "60000000x480"}
      - {series: 'baton_takes_writes{instance="fast"}', values: "1x480"}
      - {series: 'baton_takes_writes{instance="full"}', values: "0x480"}
    alert_rule_test:
      - eval_time: 8h
        alertname: BatonDiskFills
        exp_alerts:
          - exp_labels: {severity: ticket, instance: fast}
            exp_annotations:
              summary: "The disk of fast has less than 512 MiB left, or will be full within a day."
              action: "Delete files that are not Baton's, or enlarge the disk."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batondiskfills"
          - exp_labels: {severity: ticket, instance: full}
            exp_annotations:
              summary: "The disk of full has less than 512 MiB left, or will be full within a day."
              action: "Delete files that are not Baton's, or enlarge the disk."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batondiskfills"
      - eval_time: 8h
        alertname: BatonTakesNoWrites
        exp_alerts:
          - exp_labels: {severity: ticket, instance: full}
            exp_annotations:
              summary: "Coordinator full cannot write to its disk."
              action: "`baton cluster status` says why; usually the disk is full."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batontakesnowrites"
  - name: all slots of a region are taken
    interval: 1m
    input_series:
      - {series: 'baton_slots_free{instance="a", region="east"}', values: "3x5 0x30"}
      - {series: 'baton_slots_free{instance="a", region="west"}', values: "3x35"}
    alert_rule_test:
      - eval_time: 20m
        alertname: BatonHasNoFreeSlot
        exp_alerts:
          - exp_labels: {severity: ticket, region: east}
            exp_annotations:
              summary: "All slots of the agents in region east are taken: a failover would wait."
              action: "Add an agent there, or raise `--slots`."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonhasnofreeslot"
  - name: a coordinator hangs behind while the others go on
    interval: 1m
    input_series:
      - {series: 'baton_applied_index{cluster="shop", instance="a"}', values: "0+6000x20"}
      - {series: 'baton_applied_index{cluster="shop", instance="b"}', values: "0+6000x2 12000x18"}
      - {series: 'baton_applied_index{cluster="bank", instance="d"}', values: "5x20"}
    alert_rule_test:
      - eval_time: 12m
        alertname: BatonLagsBehind
        exp_alerts:
          - exp_labels: {severity: ticket, cluster: shop, instance: b}
            exp_annotations:
              summary: "Coordinator b is 60000 log entries behind."
              action: "Look at its disk and at its connection to the leader."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonlagsbehind"
  - name: a plan would not work
    interval: 1m
    input_series:
      - {series: 'baton_plan_ready{instance="a", plan="shop"}', values: "0x30"}
      - {series: 'baton_plan_ready{instance="a", plan="bank"}', values: "1x30"}
    alert_rule_test:
      - eval_time: 20m
        alertname: BatonPlanIsNotReady
        exp_alerts:
          - exp_labels: {severity: ticket, plan: shop}
            exp_annotations:
              summary: "Plan shop would not work now, or cannot be checked."
              action: "Run `baton ready shop`, which names the cause."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonplanisnotready"
  - name: the cluster is not prepared
    interval: 1m
    input_series:
      - {series: 'baton_last_backup_timestamp_seconds{instance="a"}', values: "-200000x130"}
      - {series: 'baton_last_success_timestamp_seconds{instance="a", plan="shop"}', values: "-8000000x130"}
      - {series: 'baton_last_success_timestamp_seconds{instance="a", plan="bank"}', values: "0x130"}
      - {series: 'baton_recovery_seconds{instance="a", plan="shop"}', values: "40x130"}
      - {series: 'baton_objective_seconds{instance="a", plan="shop"}', values: "30x130"}
      - {series: 'baton_recovery_seconds{instance="a", plan="bank"}', values: "20x130"}
      - {series: 'baton_objective_seconds{instance="a", plan="bank"}', values: "30x130"}
    alert_rule_test:
      - eval_time: 2h
        alertname: BatonHasNoRecentBackup
        exp_alerts:
          - exp_labels: {severity: ticket}
            exp_annotations:
              summary: "The cluster was not backed up for two days."
              action: "Run `baton cluster backup FILE`, and put it on a schedule."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonhasnorecentbackup"
      - eval_time: 2h
        alertname: BatonPlanIsNotPractised
        exp_alerts:
          - exp_labels: {severity: ticket, plan: shop}
            exp_annotations:
              summary: "Plan shop did not succeed for 90 days, neither as a run nor as a drill."
              action: "Run `baton drill run shop`, or put a drill on a schedule."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonplanisnotpractised"
      - eval_time: 2h
        alertname: BatonMissesItsObjective
        exp_alerts:
          - exp_labels: {severity: ticket, plan: shop}
            exp_annotations:
              summary: "The last recovery by plan shop took 40 seconds, more than its objective."
              action: "`baton run show` has the steps that took longest."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonmissesitsobjective"
  - name: a certificate is not renewed
    interval: 1m
    input_series:
      - {series: 'baton_certificate_expiry_timestamp_seconds{instance="a"}', values: "1200000x130"}
      - {series: 'baton_certificate_expiry_timestamp_seconds{instance="b"}', values: "7000000x130"}
    alert_rule_test:
      - eval_time: 2h
        alertname: BatonCertificateExpires
        exp_alerts:
          - exp_labels: {severity: page, instance: a}
            exp_annotations:
              summary: "The certificate of a expires in less than 14 days, and was not renewed."
              action: "Its log says why; `baton cert show DIR` says until when it is valid."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batoncertificateexpires"
  - name: an agent does not renew its certificate
    interval: 1m
    input_series:
      - {series: 'baton_certificate_expiry_timestamp_seconds{job="baton-agents", instance="east-1"}', values: "1200000x130"}
      - {series: 'baton_certificate_expiry_timestamp_seconds{job="baton-agents", instance="east-2"}', values: "5200000x130"}
    alert_rule_test:
      - eval_time: 2h
        alertname: BatonCertificateExpires
        exp_alerts:
          - exp_labels: {severity: page, job: baton-agents, instance: east-1}
            exp_annotations:
              summary: "The certificate of east-1 expires in less than 14 days, and was not renewed."
              action: "Its log says why; `baton cert show DIR` says until when it is valid."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batoncertificateexpires"
  - name: one service stays down, and another fails over
    interval: 30s
    input_series:
      - {series: 'baton_service_health{instance="a", service="shop", health="down"}', values: "0 1x10"}
      - {series: 'baton_service_health{instance="a", service="web", health="down"}', values: "0x4 1 0x5"}
      - {series: 'baton_service_health{instance="a", service="web", health="serving"}', values: "1x4 0 1x5"}
    alert_rule_test:
      - eval_time: 3m
        alertname: BatonServiceIsDown
        exp_alerts:
          - exp_labels: {severity: page, service: shop}
            exp_annotations:
              summary: "Service shop does not serve."
              action: "`baton service show shop` has the cause, and the command that continues."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonserviceisdown"
  - name: one service keeps a problem, and another has one only while it moves
    interval: 1m
    input_series:
      - {series: 'baton_service_problems{instance="a", service="shop"}', values: "0 1x10"}
      - {series: 'baton_service_problems{instance="b", service="shop"}', values: "0 1x10"}
      - {series: 'baton_service_problems{instance="a", service="web"}', values: "0x5 1x5"}
    alert_rule_test:
      - {eval_time: 4m, alertname: BatonServiceHasProblems, exp_alerts: []}
      - eval_time: 8m
        alertname: BatonServiceHasProblems
        exp_alerts:
          - exp_labels: {severity: page, service: shop}
            exp_annotations:
              summary: "Service shop has had a problem for five minutes."
              action: "`baton service show shop` has the cause."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonservicehasproblems"
  - name: one lease stays untimed, and another is so only until its rebuild
    interval: 1m
    input_series:
      - {series: 'baton_service_lease_timed{instance="a", service="shop"}', values: "1 0x10"}
      - {series: 'baton_service_lease_timed{instance="a", service="cache"}', values: "1x5 0x3 1"}
    alert_rule_test:
      - eval_time: 8m
        alertname: BatonLeaseIsUntimed
        exp_alerts:
          - exp_labels: {severity: page, service: shop}
            exp_annotations:
              summary: "Service shop would not fail over without a person."
              action: "`baton service show shop` says why its standby cannot take over."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonleaseisuntimed"
  - name: a copy falls behind
    interval: 1m
    input_series:
      - {series: 'baton_copy_problems{instance="a", data="orders", copy="west"}', values: "0 1x10"}
      - {series: 'baton_copy_problems{instance="a", data="orders", copy="north"}', values: "0x11"}
    alert_rule_test:
      - {eval_time: 4m, alertname: BatonCopyHasProblems, exp_alerts: []}
      - eval_time: 8m
        alertname: BatonCopyHasProblems
        exp_alerts:
          - exp_labels: {severity: page, data: orders, copy: west}
            exp_annotations:
              summary: "The copy of orders in west is too far behind, or could not take over."
              action: "`baton data show orders` has the cause."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batoncopyhasproblems"
  - name: leaders come and go
    interval: 1m
    input_series:
      - {series: 'baton_leader_changes_total{instance="a"}', values: "1+1x70"}
      - {series: 'baton_leader_changes_total{instance="b"}', values: "1x70"}
    alert_rule_test:
      - eval_time: 65m
        alertname: BatonChangesLeadersOften
        exp_alerts:
          - exp_labels: {severity: ticket}
            exp_annotations:
              summary: "The leader changed more than six times in an hour."
              action: "Compare the round trips between regions with `--distance`, and look for overloaded disks."
              runbook_url: "file:///usr/share/doc/baton/cluster/runbooks/alerts.md#batonchangesleadersoften"
  - name: nothing is wrong
    interval: 10s
    input_series:
      - {series: 'up{job="baton-coordinators", instance="a"}', values: "1x60"}
      - {series: 'up{job="baton-agents", instance="e1"}', values: "1x60"}
      - {series: 'baton_has_leader{instance="a"}', values: "1x60"}
      - {series: 'baton_takes_writes{instance="a"}', values: "1x60"}
      - {series: 'baton_disk_free_bytes{instance="a"}', values: "2000000000x60"}
      - {series: 'baton_slots_free{instance="a", region="east"}', values: "3x60"}
      - {series: 'baton_steps_in_doubt{instance="a"}', values: "0x60"}
    alert_rule_test:
      - {eval_time: 9m, alertname: BatonHasNoLeader, exp_alerts: []}
      - {eval_time: 9m, alertname: BatonAgentIsDown, exp_alerts: []}
      - {eval_time: 9m, alertname: BatonCoordinatorIsDown, exp_alerts: []}
      - {eval_time: 9m, alertname: BatonTakesNoWrites, exp_alerts: []}
      - {eval_time: 9m, alertname: BatonHasNoFreeSlot, exp_alerts: []}
      - {eval_time: 9m, alertname: BatonStepInDoubt, exp_alerts: []}
