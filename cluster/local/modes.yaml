# The same move in three modes: gracefully, while the old side still answers; ungracefully, when it does not; and as a
# drill, which leaves it alone. And the change from the first to the second in the middle.
#
# With `baton dev` running in another terminal, and BATON_SERVERS as it says:
#
#   touch world/stubborn                                                      # the old side does not stop when asked
#   baton run start cluster/local/modes.yaml --param w=$PWD/world --mode graceful
#   baton run escalate RUN --reason "it does not stop"                        # the polite way is ended, the hard one taken
#   baton drill run cluster/local/modes.yaml --param w=$PWD/world           # inconclusive, because it has no objective
apiVersion: baton/v1
kind: Plan
metadata:
  name: move-away
  owner: demo
  description: Stop the old side as kindly as it allows, and open the new one.
spec:
  params:
    w: {type: string, description: the folder that plays the world}
  locks: [move-away]
  defaults: {timeout: 1m}
  onFailure: pause
  steps:
    - name: old-side
      description: There is something to move away from, a process that counts.
      region: east
      idempotent: false
      estimate: 100ms
      probe: {command: 'kill -0 "$(cat "$BATON_PARAM_W/old.pid")" 2>/dev/null', timeout: 10s}
      command: |
        set -eu
        W=$BATON_PARAM_W; mkdir -p "$W"
        setsid sh -c 'while test ! -e "$1/asked" || test -e "$1/stubborn"; do sleep 0.1; done; echo bye >> "$1/farewell"' \
          - "$W" > /dev/null 2>&1 &
        echo $! > "$W/old.pid"
      undo: {noop: {}}

    - name: drain
      description: Only who can still answer can be drained.
      needs: [old-side]
      region: east
      idempotent: true
      estimate: 100ms
      modes: [graceful]
      command: 'echo "$BATON_RUN" >> "$BATON_PARAM_W/drained"'
      undo: {noop: {}}

    - name: stop
      description: Asks and waits; or fences; or only pretends.
      needs: [drain]
      region: east
      idempotent: true
      estimate: 1s
      command: |
        set -eu
        W=$BATON_PARAM_W; touch "$W/asked"
        while kill -0 "$(cat "$W/old.pid")" 2>/dev/null; do sleep 0.1; done
        echo "how=politely" >> "$BATON_OUTPUT"
      inMode:
        ungraceful:
          idempotent: true
          command: |
            W=$BATON_PARAM_W
            kill -9 "$(cat "$W/old.pid")" 2>/dev/null
            echo "how=hard" >> "$BATON_OUTPUT"
        drill: {noop: {}}
      undo: {noop: {}}

    - name: clean-up
      description: A drill leaves no process behind.
      needs: [stop]
      region: east
      idempotent: true
      estimate: 100ms
      modes: [drill]
      command: 'kill -9 "$(cat "$BATON_PARAM_W/old.pid")" 2>/dev/null || true'
      undo: {noop: {}}

    - name: open
      description: The new side, once the old one is out of the way.
      needs: [stop]
      region: west
      idempotent: true
      estimate: 100ms
      command: 'echo "$BATON_RUN $BATON_MODE" >> "$BATON_PARAM_W/opened"'
      undo: {command: 'echo "$BATON_RUN closed" >> "$BATON_PARAM_W/opened"', idempotent: false, probe: {command: 'grep -qxF "$BATON_RUN closed" "$BATON_PARAM_W/opened"'}}
      inMode:
        drill: {noop: {}}
