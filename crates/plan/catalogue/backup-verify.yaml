# Checks the newest backup in a directory before anybody relies on it: its age, its size and its checksum. A backup is a file, or a
# directory of files.
#
# Idempotent: yes, it only reads.
# Probe:      none is needed.
# Undo:       none is needed.
# Traps:      exit 3: there is no backup; 4: it is too old; 5: it is too small; 6: its checksum is missing or wrong.
#             A backup that is still being written counts as the newest. Exclude it with `name`.
#             A correct checksum does not prove that the backup can be restored.
# Tested:     on Linux.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: backup-verify
  description: Checks the age, size and checksum of the newest backup in a directory.
spec:
  params:
    dir: {type: string, pattern: "/.+", description: "The directory that holds the backups."}
    name: {type: string, pattern: "[^/]+", default: "*", description: "Their names, such as `shop-*.dump`."}
    max-age: {type: duration, default: 26h, description: "How old the newest may be."}
    min-size: {type: integer, min: 0, default: "1", description: "How many bytes it must have."}
    checksum: {type: string, enum: [sha256, sha512, md5, none], default: sha256, description: "Of a file, in `FILE.sha256` beside it; of a directory, in `SHA256SUMS` within."}
  outputs:
    path: The newest backup.
    age_s: Its age in seconds.
    bytes: Its size.
  idempotent: true
  command:
    - sh
    - -euc
    - !include backup-verify.sh
    - backup-verify
    - ${params.dir}
    - ${params.name}
    - ${params.max-age}
    - ${params.min-size}
    - ${params.checksum}
  timeout: 2h
  estimate: 1m
  # It changes nothing that would stay.
  undo: {noop: {}}
