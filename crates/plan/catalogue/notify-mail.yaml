# Sends a mail through the host's `sendmail`, or through an SMTP server.
#
# The step succeeds within 20 seconds, even if the message is not delivered. The output `delivered` has the result.
# In a notification, it fails instead, and is tried again.
#
# Idempotent: yes. A repeated mail has the same `Message-ID`, so many servers drop it.
# Probe:      none is needed.
# Undo:       none: a message cannot be recalled.
# Traps:      `delivered` means only that the server accepted the mail. No other step should need this one.
#             The agent's host needs `sendmail` or, with `smtp`, `curl`.
# Tested:     against a stub of `sendmail`, and an SMTP server that records the mails.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: notify-mail
  description: Sends a mail about what happens; never blocks.
spec:
  params:
    to: {type: list, pattern: "[^ ,<>@]+@[^ ,<>@]+", description: "The addresses."}
    from: {type: string, pattern: "[^ ,<>@]+@[^ ,<>@]+", description: "The sender's address."}
    message: {type: string, description: "The message."}
    smtp: {type: string, pattern: "(smtps?://.+)?", default: "", description: "The server, such as `smtp://mail.shop.test:25`; `sendmail` without it."}
    tls: {type: boolean, default: "true", description: "Whether `smtp://` must change to TLS (STARTTLS)."}
  outputs:
    delivered: "`true` or `false`."
  idempotent: true
  command:
    - sh
    - -fuc
    - !include notify-mail.sh
    - notify-mail
    - ${params.to}
    - ${params.from}
    - ${params.message}
    - ${params.smtp}
    - ${params.tls}
    - ${run.plan}
    - ${run.id}
  timeout: 30s
  estimate: 1s
