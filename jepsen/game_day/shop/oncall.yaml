apiVersion: baton/v1
kind: Notification
metadata: {name: oncall, owner: sre}
spec:
  on: [needs_person, failed, region_silent, held]
  http:
    method: POST
    url: http://10.0.3.5:8001/
    json: {event: "${params.event}", reason: "${params.reason}", next: "${params.next}"}
