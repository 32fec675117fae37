//! The plans and automations of the small world, and how its story begins.

/// One start of the search.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Setting {
    pub(crate) version: u32,
    /// The failover is the only step of a parent plan.
    pub(crate) is_child: bool,
    pub(crate) story: Story,
    /// The steps say what they do to a service, so people may start a move at any time.
    pub(crate) has_service: bool,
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
    /// A person takes west out of a service that east serves too.
    Traffic,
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

const TRAFFIC: &str = r#"| params: {to: {type: region}}
| steps:
|   - name: drain
|     region: north
|     deactivates: {service: shop, region: "${params.to}"}
|     idempotent: false
|     command: [drain, "${params.to}"]
|     probe: {command: [is-drained]}
|     undo: {idempotent: true, command: [serve, "${params.to}"]}
"#;

impl Setting {
    pub(crate) fn all(version: u32, is_child: bool) -> impl Iterator<Item = Setting> {
        let stories = [Story::Silence, Story::Alert, Story::Person, Story::PlannedMove, Story::Drill];
        stories.into_iter().map(move |story| Setting { version, is_child, story, has_service: false })
    }

    pub(crate) fn with_service() -> impl Iterator<Item = Setting> {
        let stories = [Story::Silence, Story::PlannedMove, Story::Drill, Story::Traffic];
        stories.into_iter().map(|story| Setting {
            version: baton_plan::stored::NEWEST,
            is_child: story == Story::Silence,
            story,
            has_service: true,
        })
    }

    /// The file of the service, and the plan.
    fn files(self) -> (Option<&'static str>, String) {
        match self.story {
            _ if !self.has_service => (None, FAILOVER.to_owned()),
            Story::Traffic => (
                Some("regions: [east, west], active: [east, west], limits: {atLeast: 1}"),
                TRAFFIC.to_owned(),
            ),
            _ => {
                let plan = FAILOVER
                    .replace("| locks: [shop]\n", "")
                    .replace("name: stop-old,", "name: stop-old, deactivates: shop,")
                    .replace("name: promote\n", "name: promote\n|     activates: shop\n");
                (Some("regions: [east, west, north], active: [east], limits: {atMost: 1}"), plan)
            }
        }
    }

    /// The script that prepares the cluster.
    pub(crate) fn preparation(self) -> String {
        let mut script = format!(
            "> version {}\n> office 1 1\n> join e1 east\n> join w1 west\n> join n1 north\n",
            self.version
        );
        script += "> observe east west=heard north=heard\n";
        let (service, plan) = self.files();
        if let Some(spec) = service {
            script += &format!(
                "> automation\n| {{apiVersion: baton/v1, kind: Service, metadata: {{name: shop}}, spec: {{{spec}}}}}\n"
            );
        }
        script += &if self.is_child {
            format!("> plan db\n{plan}> plan shop\n{PARENT}")
        } else {
            format!("> plan shop\n{plan}")
        };
        let when = match self.story {
            Story::Person | Story::Traffic => return script,
            Story::Alert => "{signal: {alertname: Down}}",
            Story::Silence | Story::PlannedMove | Story::Drill => "{region: east, silent: 20s}",
        };
        script
            + "> automation\n| apiVersion: baton/v1\n| kind: Trigger\n| metadata: {name: lost}\n"
            + &format!("| spec: {{when: {when}, then: {{plan: shop, params: {{to: west}}, start: run}}}}\n")
    }
}
