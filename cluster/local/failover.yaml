# The plan of `baton demo`: a tiny shop moves from one region to another.
#
# Everything in it is real, only small: the shop is a process that listens on a port and writes
# orders to a file; its regions are folders of this machine. Change what you like and run it again:
#
#   baton demo --plan cluster/local/failover.yaml
#
# The service in shop.yaml says where the shop is active, and that it never is in two regions.
#
# Each step appends a line "token attempt pid" to $W/witness/STEP when it acts. At the end the demo
# counts those lines: the proof is the target's, not Baton's.
apiVersion: baton/v1
kind: Plan
metadata:
  name: shop-failover
  owner: demo
  description: Move the shop from a lost region to a healthy one.
spec:
  pattern: warm-standby
  objectives: {rto: 1m, rpo: 0s}
  params:
    from: {type: region, default: "${services.shop.active}"}
    to: {type: region, default: "${services.shop.standby}"}
    w: {type: string, description: the folder that plays the world}
    baton: {type: string, description: the baton binary; its `shop` subcommand is the shop}
    from-port: {type: integer}
    to-port: {type: integer}
  limits: {parallel: 8, perRegion: 4}
  defaults: {timeout: 1m}
  onFailure: pause
  steps:
    - name: fence-old-shop
      description: The old shop is stopped, and nobody answers on its port any more.
      region: ${params.from}
      deactivates: shop
      idempotent: true
      estimate: 300ms
      command: |
        set -eu
        W=$BATON_PARAM_W FROM=$BATON_PARAM_FROM
        mkdir -p "$W/witness" && echo "$BATON_TOKEN $BATON_ATTEMPT $$" >> "$W/witness/$BATON_STEP"
        if [ -e "$W/$FROM/shop.pid" ]; then
          kill "$(cat "$W/$FROM/shop.pid")" 2>/dev/null || true
        fi
        "$BATON_PARAM_BATON" shop closed --port "$BATON_PARAM_FROM_PORT"

    - name: copy-orders
      description: The orders are copied, and the copy compared.
      needs: [fence-old-shop]
      region: ${params.to}
      idempotent: true
      estimate: 200ms
      command: |
        set -eu
        W=$BATON_PARAM_W FROM=$BATON_PARAM_FROM TO=$BATON_PARAM_TO
        echo "$BATON_TOKEN $BATON_ATTEMPT $$" >> "$W/witness/$BATON_STEP"
        mkdir -p "$W/$TO"
        cp "$W/$FROM/orders" "$W/$TO/orders.copy" && mv "$W/$TO/orders.copy" "$W/$TO/orders"
        cmp "$W/$FROM/orders" "$W/$TO/orders"
        echo "orders=$(wc -l < "$W/$TO/orders" | tr -d ' ')" >> "$BATON_OUTPUT"

    - name: prepare-catalogue
      description: The shop's catalogue is laid out in the new region.
      region: ${params.to}
      idempotent: true
      estimate: 200ms
      command: |
        set -eu
        W=$BATON_PARAM_W TO=$BATON_PARAM_TO
        mkdir -p "$W/witness" "$W/$TO" && echo "$BATON_TOKEN $BATON_ATTEMPT $$" >> "$W/witness/$BATON_STEP"
        truncate -s 192M "$W/$TO/catalogue"

    - name: rotate-credential
      description: A new credential. No probe can tell whether it was rotated, so it must happen once.
      needs: [fence-old-shop]
      region: north
      idempotent: false
      estimate: 100ms
      command: |
        set -eu
        W=$BATON_PARAM_W
        echo "$BATON_TOKEN $BATON_ATTEMPT $$" >> "$W/witness/$BATON_STEP"
        head -c 16 /dev/urandom | od -An -tx1 | tr -d ' \n' >> "$W/credentials" && echo >> "$W/credentials"

    - name: promote
      description: The new shop opens a new generation. Twice would be a split brain.
      needs: [copy-orders, prepare-catalogue]
      region: ${params.to}
      activates: shop
      idempotent: false
      estimate: 3s
      probe: {command: 'test -e "$BATON_PARAM_W/$BATON_PARAM_TO/open"', timeout: 10s}
      command: |
        set -eu
        W=$BATON_PARAM_W TO=$BATON_PARAM_TO
        echo "$BATON_TOKEN $BATON_ATTEMPT $$" >> "$W/witness/$BATON_STEP"
        echo "generation of token $BATON_TOKEN" >> "$W/generations"
        sha256sum "$W/$TO/catalogue" | cut -d' ' -f1 > "$W/$TO/catalogue.sum"
        "$BATON_PARAM_BATON" shop open --region "$TO" --port "$BATON_PARAM_TO_PORT" \
          --orders "$W/$TO/orders" --pid-file "$W/$TO/shop.pid"
        touch "$W/$TO/open"

    - name: move-traffic
      description: Customers find the new shop, from one instant to the next.
      needs: [promote, rotate-credential]
      region: north
      idempotent: true
      estimate: 100ms
      command: |
        set -eu
        W=$BATON_PARAM_W
        echo "$BATON_TOKEN $BATON_ATTEMPT $$" >> "$W/witness/$BATON_STEP"
        echo "$BATON_PARAM_TO_PORT" > "$W/endpoint.new" && mv "$W/endpoint.new" "$W/endpoint"

    - name: verify
      description: An order goes through the front door, and is there; every earlier one is, too.
      needs: [move-traffic, copy-orders]
      region: ${params.to}
      idempotent: true
      estimate: 100ms
      command: |
        set -eu
        W=$BATON_PARAM_W TO=$BATON_PARAM_TO
        echo "$BATON_TOKEN $BATON_ATTEMPT $$" >> "$W/witness/$BATON_STEP"
        "$BATON_PARAM_BATON" shop order --port "$(cat "$W/endpoint")" "order of $BATON_REQUEST_ID"
        grep -q "order of $BATON_REQUEST_ID" "$W/$TO/orders"
        test "$(wc -l < "$W/$TO/orders")" -gt "$BATON_OUTPUT_COPY_ORDERS_ORDERS"
