apiVersion: baton/v1
kind: Notification
metadata: {name: notification-secret-url, owner: sre}
spec:
  on: [failed]
  uses: notify-chat
  with: {url: "env:CHAT_URL", message: "${params.reason}"}
