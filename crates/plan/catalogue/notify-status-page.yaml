# Opens an incident on a status page, as Statuspage's API takes it. `notify-status-page-update` says how it goes on.
#
# It never blocks: whatever becomes of it within five seconds, the step is done, and its output `delivered` says which.
#
# Idempotent: yes, in that a message told twice does no harm; the header `Idempotency-Key` lets the other side see that it is
#             the same one.
# Probe:      none is needed.
# Undo:       none: what was said was said.
# Traps:      each use opens an incident of its own, also one that is `resolved` from the beginning. Let no other step need it but
#             `notify-status-page-update`.
# Tested:     against a server that records what it is asked.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: notify-status-page
  description: Opens an incident on a status page; never blocks.
spec:
  params:
    url: {type: string, pattern: "https?://.+", description: "Where it is sent."}
    message: {type: string, description: "What is said."}
    authorization: {type: string, default: "", description: "Where the agent reads the header `Authorization`: `env:NAME` or `file:PATH`."}
    status: {type: string, enum: [investigating, identified, monitoring, resolved], default: identified, description: "How far it is."}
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
