# Updates an incident that `notify-status-page` has opened, through Statuspage's API.
#
#     - name: all-well
#       needs: [told, verify]
#       optional: true
#       uses: notify-status-page-update
#       with: {url: "https://api.statuspage.io/v1/pages/PAGE/incidents", incident: "${steps.told.outputs.incident}", status: resolved, …}
#
# The step succeeds within five seconds, even if the message is not delivered. The output `delivered` has the result.
# In a notification, it fails instead, and is tried again.
#
# Idempotent: yes: a repeated message does no harm.
# Probe:      none is needed.
# Undo:       none: a message cannot be recalled.
# Traps:      if the incident could not be opened, this step fails, so make it `optional`. No other step should need this one.
# Tested:     against a server that records the requests.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: notify-status-page-update
  description: Says how an incident of a status page goes on; never blocks.
spec:
  params:
    url: {type: string, pattern: "https?://.+[^/]", description: "Where incidents are opened."}
    incident: {type: string, pattern: "[A-Za-z0-9_-]+", description: "The incident's id."}
    message: {type: string, description: "The message."}
    authorization: {type: string, default: "", description: "Where the agent reads the header `Authorization`: `env:NAME` or `file:PATH`."}
    status: {type: string, enum: [investigating, identified, monitoring, resolved], default: resolved, description: "The incident's status."}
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
