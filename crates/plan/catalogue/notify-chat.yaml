# Posts a message to an incoming webhook of Slack or Mattermost. For Microsoft Teams, use `notify-teams`.
#
# The step succeeds within five seconds, even if the message is not delivered. The output `delivered` has the result.
# In a notification, it fails instead, and is tried again.
#
# Idempotent: yes. A repeated message has the same header `Idempotency-Key`, so the receiver can drop it.
# Probe:      none is needed.
# Undo:       none: a message cannot be recalled.
# Traps:      mentions and links in `message` are shown as text, unless `escape` is false.
#             `delivered` means only that the webhook accepted the message. No other step should need this one.
# Tested:     against a server that records the requests.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: notify-chat
  description: Tells a chat room what happens; never blocks.
spec:
  params:
    url: {type: string, pattern: "https?://.+|env:[^ =]+|file:/.+", description: "Where it is sent, or where the agent reads that: `env:NAME` or `file:PATH`."}
    message: {type: string, description: "The message."}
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
