# Prometheus rules that warn before a failure. Score them on your own data before a trigger acts on them: see ../docs/plans/predictions.md.
# The first five need a trend and a level, because a trend alone also fires for a nightly job.
groups:
  - name: foresight
    interval: 1m
    rules:
      # From node_exporter.
      - alert: MemoryRunsOut
        expr: |
          predict_linear(node_memory_MemAvailable_bytes[30m], 3600) < 0
          and node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes < 0.2
        for: 5m
        annotations: {summary: "{{ $labels.instance }} will be out of memory within an hour"}
      - alert: DiskRunsOut
        expr: |
          predict_linear(node_filesystem_avail_bytes[1h], 7200) < 0
          and node_filesystem_avail_bytes / node_filesystem_size_bytes < 0.15
        for: 5m
        annotations: {summary: "{{ $labels.mountpoint }} on {{ $labels.instance }} will be full within two hours"}
      # From postgres_exporter.
      - alert: ConnectionsRunOut
        expr: |
          sum by (region, instance) (predict_linear(pg_stat_database_numbackends[30m], 3600))
            > max by (region, instance) (pg_settings_max_connections)
          and sum by (region, instance) (pg_stat_database_numbackends)
            > 0.8 * max by (region, instance) (pg_settings_max_connections)
        for: 5m
        annotations: {summary: "{{ $labels.instance }} will refuse connections within an hour"}
      # For a recovery point objective of 300 seconds.
      - alert: ReplicaFallsBehind
        expr: |
          predict_linear(pg_replication_lag_seconds[30m], 3600) > 300
          and pg_replication_lag_seconds > 150
        for: 5m
        annotations: {summary: "{{ $labels.instance }} will be five minutes behind within an hour"}
      # From Baton's leader. `region` is the side that serves, so a trigger can leave it. The median ignores single slow requests.
      - alert: CanaryGetsSlower
        expr: |
          max by (service, region, from) (quantile_over_time(0.5, baton_canary_latency_seconds[5m]))
            > 3 * max by (service, region, from) (quantile_over_time(0.5, baton_canary_latency_seconds[1h] offset 15m))
          and max by (service, region, from) (quantile_over_time(0.5, baton_canary_latency_seconds[5m])) > 0.25
        for: 5m
        annotations: {summary: "{{ $labels.service }} in {{ $labels.region }} answers {{ $labels.from }} three times slower than before"}
      # The last two need counters of your own. This one compares with two weeks, so that a holiday causes no alert a week later.
      - alert: TrafficIsUnusual
        expr: |
          abs(sum by (region, job) (rate(http_requests_total[1h])) / sum by (region, job) (rate(http_requests_total[1h] offset 1w)) - 1) > 0.5
          and
          abs(sum by (region, job) (rate(http_requests_total[1h])) / sum by (region, job) (rate(http_requests_total[1h] offset 2w)) - 1) > 0.5
        for: 15m
        annotations: {summary: "The traffic of {{ $labels.job }} differs from this hour of the last two weeks"}
      - alert: LogErrorsRise
        expr: |
          sum by (region, job) (rate(log_messages_total{level="error"}[10m])) > 0.1
          unless sum by (region, job) (rate(log_messages_total{level="error"}[10m]))
            < 5 * sum by (region, job) (rate(log_messages_total{level="error"}[6h] offset 1h))
        for: 5m
        annotations: {summary: "{{ $labels.job }} logs five times its usual errors"}
