# Writes a text to a file, atomically. It follows a link, and keeps the owner and the mode if the agent may.
#
# Idempotent: yes.
# Probe:      the file is there and holds the text.
# Ready:      the directory exists, and the agent may write to it.
# Undo:       restores the previous file from `.NAME.before-RUN-NUMBER`, of which each step has its own. It deletes the file if there
#             was none, or if only a repeated attempt found one, with the same text. A file that someone else has changed since stays.
# Traps:      the text is visible in the process list, so it must not be secret.
# Tested:     on Linux.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: write-file
  description: Writes a text to a file, all of it or nothing.
spec:
  params:
    path: {type: string, pattern: "/.+", description: "The file's absolute path."}
    text: {type: string, default: "", description: "The content of the file."}
  outputs:
    bytes: The length of the file.
  idempotent: true
  command:
    - sh
    - -euc
    # The name of the temporary file carries the token, so that two attempts never write into the same one.
    - !include write-file.sh
    - write-file
    - ${params.path}
    - ${params.text}
  probe:
    command:
      - sh
      - -c
      - '[ -f "$1" ] && [ "$(cat -- "$1"; printf x)" = "$2x" ]'
      - write-file
      - ${params.path}
      - ${params.text}
  ready:
    command:
      - sh
      - -uc
      - !include write-file.ready.sh
      - write-file
      - ${params.path}
  timeout: 1m
  estimate: 1s
  undo:
    idempotent: true
    command:
      - sh
      - -euc
      - !include write-file.undo.sh
      - write-file
      - ${params.path}
      - ${params.text}
    timeout: 1m
