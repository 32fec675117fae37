# Says how an incident of a status page goes on, as Statuspage's API takes it: `notify-status-page` opened it and left its id behind.
#
#     - name: all-well
#       needs: [told, verify]
#       optional: true
#       uses: notify-status-page-update
#       with: {url: "https://api.statuspage.io/v1/pages/PAGE/incidents", incident: "${steps.told.outputs.incident}", status: resolved, …}
#
# It never blocks: whatever becomes of it within five seconds, the step is done, and its output `delivered` says which.
#
# Idempotent: yes, in that a message told twice does no harm.
# Probe:      none is needed.
# Undo:       none: what was said was said.
# Traps:      where the incident could not be opened it has no id, and this step fails: make it `optional`, as above. Let no other step
#             need it.
# Tested:     against a server that records what it is asked.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: notify-status-page-update
  description: Says how an incident of a status page goes on; never blocks.
spec:
  params:
    url: {type: string, pattern: "https?://.+[^/]", description: "Where incidents are opened."}
    incident: {type: string, pattern: "[A-Za-z0-9_-]+", description: "The incident's id."}
    message: {type: string, description: "What is said."}
    authorization: {type: string, default: "", description: "Where the agent reads the header `Authorization`: `env:NAME` or `file:PATH`."}
    status: {type: string, enum: [investigating, identified, monitoring, resolved], default: resolved, description: "How far it is."}
    escape: {type: boolean, default: "true", description: "Whether mentions, HTML and links in `message` are shown as text. Turn it off only if you wrote all of the message."}
  outputs:
    delivered: "`true` or `false`."
  idempotent: true
  http:
    url: ${params.url}/${params.incident}
    method: PATCH
    headers: {Authorization: {secret: "${params.authorization}"}}
    json: {incident: {status: "${params.status}", body: "${params.message}"}}
    escape: ${params.escape}
    mayFail: true
    timeout: 5s
  timeout: 10s
  estimate: 1s
