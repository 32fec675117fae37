route: {receiver: baton, group_by: [alertname, region], group_wait: 0s, group_interval: 1s}
receivers:
  - name: baton
    # One coordinator in each region, because one region may be gone.
    webhook_configs:
      - url: http://10.0.1.5:7001/signals/alertmanager
      - url: http://10.0.2.5:7001/signals/alertmanager
      - url: http://10.0.3.5:7001/signals/alertmanager
