# Compares the free capacity of a place with what is needed, before traffic moves there.
#
#     - name: room
#       needs: [grow]
#       region: ${params.to}
#       uses: capacity-check
#       with: {command: [/usr/local/bin/free-slots, "${params.to}"], needed: "12"}
#       retry: {attempts: 20, backoff: 5s}      # where machines still start
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      exit 1: there is not enough capacity. Exit 2: the command failed, or printed no number.
#             The step reserves nothing, so others can still take the capacity.
# Tested:     on Linux.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: capacity-check
  description: Compares free capacity with what is needed, before traffic moves.
spec:
  params:
    command: {type: list, description: "A program with its arguments, none of which has a comma. The last line that it prints is the free capacity, a number."}
    needed: {type: string, pattern: "[0-9]+([.][0-9]+)?", description: "How much is needed, in the same unit."}
  outputs:
    free: The free capacity.
    spare: What is left of it afterwards; negative if there is not enough.
  idempotent: true
  command:
    - sh
    - -uc
    - !include capacity-check.sh
    - capacity-check
    - ${params.command}
    - ${params.needed}
  timeout: 1m
  estimate: 1s
  # It changes nothing that would stay.
  undo: {noop: {}}
