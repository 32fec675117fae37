# The driver `systemd`. Its code is in the crate `drivers`.
native: true
params:
  unit: {type: string, pattern: '\w[\w:@.\\-]*', description: "The unit that runs the application, such as shopweb."}
  port: {type: string, pattern: '[0-9]*', default: "", description: "The port of the application, for its canary and for balancers."}
  accept: {type: list, pattern: '[\w-]+(:\S+)?', default: "", description: "The findings of `examine` that you accept, each NAME or NAME:OBJECT, such as triggers."}
commands:
  status: {run: exec "$BATON_PROGRAM" driver systemd status}
  examine: {run: exec "$BATON_PROGRAM" driver systemd examine}
  start: {run: exec "$BATON_PROGRAM" driver systemd start}
  stop: {run: exec "$BATON_PROGRAM" driver systemd stop}
