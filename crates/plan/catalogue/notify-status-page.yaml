# Opens an incident on a status page, through Statuspage's API. `notify-status-page-update` updates it.
#
# The step succeeds within five seconds, even if the message is not delivered. The output `delivered` has the result.
# In a notification, it fails instead, and is tried again.
#
# Idempotent: yes. A repeated message has the same header `Idempotency-Key`, so the receiver can drop it.
# Probe:      none is needed.
# Undo:       none: a message cannot be recalled.
# Traps:      every use opens a new incident, even with the status `resolved`. Only `notify-status-page-update` should need this
#             step.
# Tested:     against a server that records the requests.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: notify-status-page
  description: Opens an incident on a status page; never blocks.
spec:
  params:
    url: {type: string, pattern: "https?://.+", description: "Where it is sent."}
    message: {type: string, description: "The message."}
    authorization: {type: string, default: "", description: "Where the agent reads the header `Authorization`: `env:NAME` or `file:PATH`."}
    status: {type: string, enum: [investigating, identified, monitoring, resolved], default: identified, description: "The incident's status."}
    escape: {type: boolean, default: "true", description: "Whether mentions, HTML and links in `message` are shown as text. Turn it off only if you wrote all of the message."}
  outputs:
    delivered: "`true` or `false`."
    incident: The incident's id, where it was opened.
  idempotent: true
  http:
    url: ${params.url}
    method: POST
    headers: {Authorization: {secret: "${params.authorization}"}}
    json: {incident: {name: "${run.plan} ${run.id}", status: "${params.status}", body: "${params.message}"}}
    outputs: {incident: /id}
    idempotencyKey: Idempotency-Key
    escape: ${params.escape}
    mayFail: true
    timeout: 5s
  timeout: 10s
  estimate: 1s
