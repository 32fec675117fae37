# promtool test rules foresight.test.yaml
rule_files: [foresight.yaml]
evaluation_interval: 5m
tests:
  - name: only a trend together with a level fires
    interval: 1m
    input_series:
      - {series: 'node_memory_MemAvailable_bytes{instance="both"}', values: 70-1x60}
      - {series: 'node_memory_MemAvailable_bytes{instance="trend"}', values: 100-1x60}
      - {series: 'node_memory_MemAvailable_bytes{instance="level"}', values: 10+0x60}
      - {series: 'node_memory_MemTotal_bytes{instance="both"}', values: 100+0x60}
      - {series: 'node_memory_MemTotal_bytes{instance="trend"}', values: 100+0x60}
      - {series: 'node_memory_MemTotal_bytes{instance="level"}', values: 100+0x60}
      - {series: 'node_filesystem_avail_bytes{instance="both"}', values: 65-1x60}
      - {series: 'node_filesystem_avail_bytes{instance="trend"}', values: 100-1x60}
      - {series: 'node_filesystem_avail_bytes{instance="level"}', values: 5+0x60}
      - {series: 'node_filesystem_size_bytes{instance="both"}', values: 100+0x60}
      - {series: 'node_filesystem_size_bytes{instance="trend"}', values: 100+0x60}
      - {series: 'node_filesystem_size_bytes{instance="level"}', values: 100+0x60}
      - {series: 'pg_stat_database_numbackends{instance="both"}', values: 30+1x60}
      - {series: 'pg_stat_database_numbackends{instance="trend"}', values: 0+1x60}
      - {series: 'pg_stat_database_numbackends{instance="level"}', values: 90+0x60}
      - {series: 'pg_settings_max_connections{instance="both"}', values: 100+0x60}
      - {series: 'pg_settings_max_connections{instance="trend"}', values: 100+0x60}
      - {series: 'pg_settings_max_connections{instance="level"}', values: 100+0x60}
      - {series: 'pg_replication_lag_seconds{instance="both"}', values: 0+3x60}
      - {series: 'pg_replication_lag_seconds{instance="trend"}', values: 0+0x29 0+4x30}
      - {series: 'pg_replication_lag_seconds{instance="level"}', values: 200+0x60}
      - {series: 'baton_canary_latency_seconds{service="both"}', values: 0.05+0x44 0.1+0.05x15}
      - {series: 'baton_canary_latency_seconds{service="trend"}', values: 0.001+0x44 0.01+0.01x15}
      - {series: 'baton_canary_latency_seconds{service="level"}', values: 0.5+0x60}
    promql_expr_test:
      - expr: &firing sum without (alertstate) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="MemoryRunsOut", instance="both"}', value: 1}
          - {labels: '{alertname="DiskRunsOut", instance="both"}', value: 1}
          - {labels: '{alertname="ConnectionsRunOut", instance="both"}', value: 1}
          - {labels: '{alertname="ReplicaFallsBehind", instance="both"}', value: 1}
          - {labels: '{alertname="CanaryGetsSlower", service="both"}', value: 1}
  - name: traffic must differ from both earlier weeks
    interval: 15m
    input_series:
      - {series: 'http_requests_total{job="drops"}', values: 0+100x1344 134410+10x8}
      - {series: 'http_requests_total{job="had-a-holiday"}', values: 0+100x660 66010+10x39 66500+100x652}
    promql_expr_test:
      - expr: *firing
        eval_time: 338h
        exp_samples: [{labels: '{alertname="TrafficIsUnusual", job="drops"}', value: 1}]
  - name: errors must be frequent and unusual
    interval: 5m
    input_series:
      - {series: 'log_messages_total{level="error", job="rises"}', values: 0+1x90 390+300x6}
      - {series: 'log_messages_total{level="error", job="noisy"}', values: 0+300x96}
      - {series: 'log_messages_total{level="error", job="rare"}', values: 0+0x90 1+1x6}
    promql_expr_test:
      - expr: *firing
        eval_time: 8h
        exp_samples: [{labels: '{alertname="LogErrorsRise", job="rises"}', value: 1}]
