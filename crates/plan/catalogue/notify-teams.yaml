# Posts an Adaptive Card to a channel of Microsoft Teams, through a workflow with the trigger "when a Teams webhook request is
# received".
#
# The step succeeds within five seconds, even if the message is not delivered. The output `delivered` has the result.
# In a notification, it fails instead, and is tried again.
#
# Idempotent: yes: a repeated message does no harm.
# Probe:      none is needed.
# Undo:       none: a message cannot be recalled.
# Traps:      mentions and links in `message` are shown as text, unless `escape` is false.
#             `delivered` means only that the workflow has started. Its history shows whether it posted the card.
#             Teams refuses cards above 28 KB. No other step should need this one.
# Tested:     against a server that records the requests.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: notify-teams
  description: Tells a channel of Microsoft Teams what happens; never blocks.
spec:
  params:
    url: {type: string, pattern: "https?://.+|env:[^ =]+|file:/.+", description: "The workflow's address, or where the agent reads that: `env:NAME` or `file:PATH`."}
    message: {type: string, description: "The message."}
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
