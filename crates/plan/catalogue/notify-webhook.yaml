# Posts a JSON object with `run`, `plan`, `mode` and `message` to a webhook.
#
# The step succeeds within five seconds, even if the message is not delivered. The output `delivered` has the result.
# In a notification, it fails instead, and is tried again.
#
# Idempotent: yes. A repeated message has the same header `Idempotency-Key`, so the receiver can drop it.
# Probe:      none is needed.
# Undo:       none: a message cannot be recalled.
# Traps:      no other step should need this one.
# Tested:     against a server that records the requests.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: notify-webhook
  description: Tells a webhook what happens; never blocks.
spec:
  params:
    url: {type: string, pattern: "https?://.+|env:[^ =]+|file:/.+", description: "Where it is sent, or where the agent reads that: `env:NAME` or `file:PATH`."}
    message: {type: string, description: "The message."}
    authorization: {type: string, default: "", description: "Where the agent reads the header `Authorization`: `env:NAME` or `file:PATH`."}
  outputs:
    delivered: "`true` or `false`."
  idempotent: true
  http:
    url: ${params.url}
    method: POST
    headers: {Authorization: {secret: "${params.authorization}"}}
    json: {run: "${run.id}", plan: "${run.plan}", mode: "${run.mode}", message: "${params.message}"}
    idempotencyKey: Idempotency-Key
    mayFail: true
    timeout: 5s
  timeout: 10s
  estimate: 1s
