# Tells a chat room what happens. It sends `{text: …}`, as Slack and Mattermost take it at an incoming webhook. For Microsoft Teams,
# whose workflows take cards only, there is `notify-teams`.
#
# It never blocks: whatever becomes of it within five seconds, the step is done, and its output `delivered` says which.
#
# Idempotent: yes, in that a message told twice does no harm; the header `Idempotency-Key` lets the other side see that it is
#             the same one.
# Probe:      none is needed.
# Undo:       none: what was said was said.
# Traps:      `delivered` says that the webhook took it, and a workflow of Teams takes it without showing it. Let no other step need it.
# Tested:     against a server that records what it is asked.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: notify-chat
  description: Tells a chat room what happens; never blocks.
spec:
  params:
    url: {type: string, pattern: "https?://.+", description: "Where it is sent."}
    message: {type: string, description: "What is said."}
    authorization: {type: string, default: "", description: "Where the agent reads the header `Authorization`: `env:NAME` or `file:PATH`."}
    escape: {type: boolean, default: "true", description: "Whether mentions, HTML and links in `message` are shown as text. Turn it off only if you wrote all of the message."}
  outputs:
    delivered: "`true` or `false`."
  idempotent: true
  http:
    url: ${params.url}
    method: POST
    headers: {Authorization: {secret: "${params.authorization}"}}
    json: {text: "[${run.plan} ${run.id}] ${params.message}"}
    idempotencyKey: Idempotency-Key
    escape: ${params.escape}
    mayFail: true
    timeout: 5s
  timeout: 10s
  estimate: 1s
