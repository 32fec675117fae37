//! The plans and automations of the small world, and how its story begins.

/// One start of the search.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Setting {
    pub(crate) version: u32,
    /// The failover is the only step of a parent plan.
    pub(crate) is_child: bool,
    pub(crate) story: Story,
}

/// What happens without any disturbance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Story {
    /// East is lost, and a trigger for its silence recovers.
    Silence,
    /// East is lost, and an alert's trigger recovers.
    Alert,
    /// East is lost, and a person starts the failover. There is no trigger.
    Person,
    /// A person moves the service while east answers. The trigger for its silence is ready.
    PlannedMove,
    /// The same as a drill whose steps act.
    Drill,
}

const FAILOVER: &str = r#"| params: {to: {type: region}}
| regionLoss: {after: 10s, agree: 2}
| locks: [shop]
| steps:
|   - {name: stop-old, region: east, modes: [graceful], elsewhere: false, idempotent: true, command: [stop], undo: {idempotent: true, command: [start]}}
|   - {name: power-off, region: "${params.to}", modes: [ungraceful], isolates: east, idempotent: true, timeout: 2s, command: [power-off], probe: {command: [is-off]}}
|   - {name: scale, region: "${params.to}", idempotent: true, retry: {attempts: 1}, command: [scale]}
|   - name: promote
|     needs: [stop-old, power-off, scale]
|     region: "${params.to}"
|     elsewhere: false
|     idempotent: false
|     command: [promote]
|     probe: {command: [is-promoted]}
|     undo: {idempotent: true, command: [demote]}
| finally:
|   - {name: tell, region: north, idempotent: false, command: [tell]}
"#;

const PARENT: &str = r#"| params: {to: {type: region}}
| steps: [{name: db, plan: {name: db, params: {to: "${params.to}"}}}]
"#;

impl Setting {
    pub(crate) fn all(version: u32, is_child: bool) -> impl Iterator<Item = Setting> {
        let stories = [Story::Silence, Story::Alert, Story::Person, Story::PlannedMove, Story::Drill];
        stories.into_iter().map(move |story| Setting { version, is_child, story })
    }

    /// The script that prepares the cluster.
    pub(crate) fn preparation(self) -> String {
        let mut script = format!(
            "> version {}\n> office 1 1\n> join e1 east\n> join w1 west\n> join n1 north\n",
            self.version
        );
        script += "> observe east west=heard north=heard\n";
        script += &if self.is_child {
            format!("> plan db\n{FAILOVER}> plan shop\n{PARENT}")
        } else {
            format!("> plan shop\n{FAILOVER}")
        };
        let when = match self.story {
            Story::Person => return script,
            Story::Alert => "{signal: {alertname: Down}}",
            Story::Silence | Story::PlannedMove | Story::Drill => "{region: east, silent: 20s}",
        };
        script
            + "> automation\n| apiVersion: baton/v1\n| kind: Trigger\n| metadata: {name: lost}\n"
            + &format!("| spec: {{when: {when}, then: {{plan: shop, params: {{to: west}}, start: run}}}}\n")
    }
}
