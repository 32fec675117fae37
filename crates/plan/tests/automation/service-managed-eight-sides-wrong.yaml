apiVersion: baton/v1
kind: Service
metadata: {name: shop}
spec:
  uses: postgres
  sides:
    - {region: zone-1, agent: zone-1-1, host: 10.0.1.7}
    - {region: zone-2, agent: zone-2-1, host: 10.0.2.7}
    - {region: zone-3, agent: zone-3-1, host: 10.0.3.7}
    - {region: zone-4, agent: zone-4-1, host: 10.0.4.7}
    - {region: zone-5, agent: zone-5-1, host: 10.0.5.7}
    - {region: zone-6, agent: zone-6-1, host: 10.0.6.7}
    - {region: zone-7, agent: zone-7-1, host: 10.0.7.7}
    - {region: zone-8, agent: zone-8-1, host: 10.0.8.7}
