# Turns off all EC2 instances that have a tag, and waits until they are off. It suits `isolates` and `deactivates`.
#
# One-time Spot instances cannot be stopped, so they are terminated: AWS may do that at any time as well.
#
# Idempotent: yes: an instance that is off stays off.
# Probe:      every instance with the tag is stopped or terminated. A tag that no instance has proves nothing.
# Ready:      instances have the tag, and EC2's dry run allows the agent to stop them. If the dry run gives neither yes nor no,
#             the step is checked in part.
# Undo:       none. Start the instances yourself when the region is back.
# Traps:      run it outside of the region that it turns off.
#             Functions, containers without instances and managed databases keep running.
#             An auto-scaling group replaces the instances: suspend it first, or set it to 0.
#             An instance with stop protection, or with its root on an instance store, stays on. The step stops the others, and
#             fails.
#             The agent needs `ec2:DescribeInstances`, `ec2:StopInstances` and, for Spot instances, `ec2:TerminateInstances`.
#             The systems do not shut down, so they lose what they have not written to disk.
# Tested:     with aws 1.46 against moto 5.2, and a stub that refuses as AWS does; not with AWS.
apiVersion: baton/v1
kind: StepTemplate
metadata:
  name: aws-machines-off
  description: Turns off all EC2 instances with a tag, and proves that they are off.
spec:
  params:
    region: {type: string, pattern: "[a-z0-9-]+", description: "The AWS region of the instances."}
    tag: {type: string, pattern: "[^=]+=.+", description: "The tag that they have, NAME=VALUE."}
  idempotent: true
  command:
    - sh
    - -euc
    - !include aws-machines-off.sh
    - aws-machines-off
    - ${params.region}
    - ${params.tag}
  probe:
    command:
      - sh
      - -uc
      - !include aws-machines-off.probe.sh
      - aws-machines-off
      - ${params.region}
      - ${params.tag}
  retry: {attempts: 3, backoff: 5s, maxBackoff: 30s}
  ready:
    command:
      - sh
      - -euc
      - !include aws-machines-off.ready.sh
      - aws-machines-off
      - ${params.region}
      - ${params.tag}
  timeout: 5m
  estimate: 30s
