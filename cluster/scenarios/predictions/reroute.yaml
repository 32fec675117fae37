# The servers of HAProxy's backend `shop` are named after their regions. The step refuses to drain the last one.
apiVersion: baton/v1
kind: Plan
metadata: {name: reroute, owner: shop-sre, description: Send new requests to the other regions.}
spec:
  objectives: {rto: 5m}
  params:
    from: {type: region}
    socket: {type: string, default: /run/haproxy/admin.sock}
  steps:
    - name: drain
      region: north
      uses: haproxy-drain
      with: {socket: "${params.socket}", server: "shop/${params.from}"}
