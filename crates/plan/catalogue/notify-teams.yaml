# Tells a channel of Microsoft Teams what happens. It sends an Adaptive Card, as a workflow takes it that begins with "when a Teams
# webhook request is received".
#
# It never blocks: whatever becomes of it within five seconds, the step is done, and its output `delivered` says which.
#
# Idempotent: yes, in that a message told twice does no harm.
# Probe:      none is needed.
# Undo:       none: what was said was said.
# Traps:      `delivered` says that the workflow was begun. Whether it could post the card stands in its own history. Teams
#             takes no card of more than 28 KB. Let no other step need it.
# Tested:     against a server that records what it is asked.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: notify-teams
  description: Tells a channel of Microsoft Teams what happens; never blocks.
spec:
  params:
    url: {type: string, pattern: "https?://.+", description: "The workflow's address."}
    message: {type: string, description: "What is said."}
    escape: {type: boolean, default: "true", description: "Whether mentions, HTML and links in `message` are shown as text. Turn it off only if you wrote all of the message."}
  outputs:
    delivered: "`true` or `false`."
  idempotent: true
  http:
    url: ${params.url}
    method: POST
    json:
      type: message
      attachments:
        - contentType: application/vnd.microsoft.card.adaptive
          content:
            type: AdaptiveCard
            version: "1.2"
            body: [{type: TextBlock, wrap: true, text: "[${run.plan} ${run.id}] ${params.message}"}]
    escape: ${params.escape}
    mayFail: true
    timeout: 5s
  timeout: 10s
  estimate: 1s
