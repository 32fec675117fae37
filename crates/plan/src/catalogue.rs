//! The built-in step templates.

use std::sync::{LazyLock, OnceLock};

use crate::check::file::step_template;
use crate::plan::Uses;
use crate::template::{Catalogue, StepTemplate};

/// Where a template acts. A text is the name of one of its parameters.
#[derive(Clone, Copy)]
pub(crate) enum Target {
    /// Something that every host can reach, such as a cloud.
    AnyHost,
    OwnHost,
    OwnHostWithout(&'static str),
    /// Whatever its native actions connect to.
    Connections,
    Address(&'static str),
    Url(&'static str),
    /// HAProxy's paths or addresses, with commas.
    Sockets(&'static str),
    /// A connection to Oracle, which leads to another host only with `@`.
    Oracle(&'static str),
    /// Wherever a program of the plan's owner does.
    Program,
}

/// What a template does, as far as a rule depends on it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Effect {
    /// It only stops something, so it has nothing to do on a host that is off.
    Stops,
    /// The same, with a timeout so long that an outage must not wait for it.
    StopsSlowly,
    Promotes,
    StartsServer,
    Other,
}

pub(crate) struct Builtin {
    name: &'static str,
    /// With the scripts that `build.rs` has inlined.
    file: &'static str,
    pub(crate) target: Target,
    pub(crate) effect: Effect,
}

macro_rules! builtins {
    ($($name:literal: $target:ident $(($param:literal))?, $effect:ident;)*) => {
        &[$(Builtin {
            name: $name,
            file: include_str!(concat!(env!("OUT_DIR"), "/catalogue/", $name, ".yaml")),
            target: Target::$target $(($param))?,
            effect: Effect::$effect,
        }),*]
    };
}

/// All templates in the folder `catalogue`.
static TEMPLATES: &[Builtin] = builtins! {
    "ansible-check": AnyHost, Other;
    "ansible-playbook": AnyHost, Other;
    "aws-backup-restore": AnyHost, StartsServer;
    "aws-machines-off": AnyHost, Other;
    "aws-rds-failover": AnyHost, Promotes;
    "aws-rds-promote": AnyHost, Promotes;
    "azure-site-recovery-failover": AnyHost, Promotes;
    "azure-site-recovery-plan-failover": AnyHost, Promotes;
    "azure-site-recovery-test-failover": AnyHost, Other;
    "backup-age": AnyHost, Other;
    "backup-check": Program, Other;
    "backup-start": Program, Other;
    "backup-verify": OwnHost, Other;
    "backup-wait": Program, Other;
    "capacity-check": Program, Other;
    "chef-converge": OwnHost, Other;
    "dns-shift": Connections, Other;
    "dns-verify": AnyHost, Other;
    "dns-weight": Address("server"), Other;
    "fault-cut": OwnHost, Other;
    "fault-disk-full": OwnHost, Other;
    "fault-freeze": OwnHost, Other;
    "fault-kill": OwnHost, Other;
    "fault-load": OwnHost, Other;
    "fault-slow": OwnHost, Other;
    "filesystem-writable": OwnHost, Other;
    "galera-lag": AnyHost, Other;
    "google-sql-failover": AnyHost, Promotes;
    "google-sql-promote": AnyHost, Promotes;
    "haproxy-drain": Connections, Stops;
    "haproxy-maint": Connections, Stops;
    "haproxy-ready": Connections, Other;
    "haproxy-shift": Sockets("balancers"), Other;
    "haproxy-wait-idle": Sockets("socket"), Stops;
    "haproxy-wait-up": AnyHost, Other;
    "haproxy-watch": Sockets("balancers"), Other;
    "haproxy-weight": Sockets("socket"), Other;
    "ipmi-machines-off": AnyHost, Other;
    "kubernetes-apply": AnyHost, Other;
    "kubernetes-pvc-bound": AnyHost, Other;
    "kubernetes-scale": AnyHost, Other;
    "kubernetes-statefulset-names": AnyHost, Other;
    "kubernetes-statefulset-ready": AnyHost, Other;
    "kubernetes-volume-data": AnyHost, Other;
    "kubernetes-wait": AnyHost, Other;
    "members-joined": Address("member"), Other;
    "notify-chat": Connections, Other;
    "notify-mail": AnyHost, Other;
    "notify-status-page": Connections, Other;
    "notify-status-page-update": Connections, Other;
    "notify-teams": Connections, Other;
    "notify-webhook": Connections, Other;
    "patroni-demote": Url("url"), Stops;
    "patroni-promote": Url("url"), Promotes;
    "patroni-rebuild": OwnHost, Other;
    "pgbackrest-backup": OwnHost, Other;
    "pgbackrest-check": OwnHost, Other;
    "pgbackrest-restore": OwnHost, StartsServer;
    "postgres-check-standby": Connections, Other;
    "postgres-checkpoint": Connections, Other;
    "postgres-commit-alone": Address("host"), Other;
    "postgres-conflicts": Connections, Other;
    "postgres-fence": OwnHost, Stops;
    "postgres-finish-replay": Address("host"), Other;
    "postgres-lag": Connections, Other;
    "postgres-logical-lag": AnyHost, Other;
    "postgres-prepare": OwnHost, Other;
    "postgres-promote": Connections, Promotes;
    "postgres-rebuild": OwnHost, Other;
    "postgres-redirect": Address("host"), Other;
    "postgres-rehearse": OwnHost, Other;
    "postgres-rewind": OwnHost, Other;
    "postgres-start-standby": OwnHost, StartsServer;
    "postgres-stop": OwnHost, StopsSlowly;
    "postgres-stop-writes": Connections, Stops;
    "postgres-verify-write": Connections, Other;
    "postgres-wait-streaming": Connections, Other;
    "prometheus-query": Url("url"), Other;
    "prometheus-wait": Url("url"), Other;
    "rabbitmq-depth": OwnHostWithout("node"), Other;
    "rabbitmq-drain": OwnHostWithout("node"), Stops;
    "rabbitmq-maint": OwnHostWithout("node"), Stops;
    "rabbitmq-resume": OwnHostWithout("node"), Other;
    "redis-failover": AnyHost, Promotes;
    "rman-restore": Oracle("target"), Other;
    "route53-change": AnyHost, Other;
    "systemd-restart": OwnHost, Other;
    "terraform-apply": AnyHost, StartsServer;
    "terraform-drift": AnyHost, Other;
    "terraform-plan": AnyHost, Other;
    "write-file": OwnHost, Other;
};

impl Builtin {
    /// The file, with the target and the effect in its documentation.
    fn render(&self) -> String {
        let target = match self.target {
            Target::AnyHost => "a target that any agent may reach".to_owned(),
            Target::OwnHost => "its agent's host".to_owned(),
            Target::OwnHostWithout(param) => format!("its agent's host, unless `{param}` is set"),
            Target::Connections => "the host that it connects to".to_owned(),
            Target::Address(param) | Target::Url(param) | Target::Sockets(param) | Target::Oracle(param) => {
                format!("the host in `{param}`")
            }
            Target::Program => "whatever your program acts on".to_owned(),
        };
        let effect = match self.effect {
            Effect::Stops | Effect::StopsSlowly => " It only stops something.",
            Effect::Promotes => " It promotes a copy.",
            Effect::StartsServer => " It may start a server.",
            Effect::Other => "",
        };
        self.file.replacen("# Idempotent:", &format!("# Acts on:    {target}.{effect}\n# Idempotent:"), 1)
    }
}

static BUILTIN: LazyLock<BuiltinCatalogue> = LazyLock::new(|| {
    let file =
        |row: &Builtin| TemplateFile { name: row.name, source: row.render(), template: OnceLock::new() };
    BuiltinCatalogue(TEMPLATES.iter().map(file).collect())
});

/// The built-in step templates. All have version 0.
pub fn builtin() -> &'static dyn Catalogue {
    &*BUILTIN
}

/// The file of a built-in step template.
pub fn builtin_source(name: &str) -> Option<&'static str> {
    BUILTIN.0.iter().find(|file| file.name == name).map(|file| file.source.as_str())
}

impl Uses {
    /// Whether the template comes with Baton. One that was read from a file beside the plan has version 0 as well.
    pub fn is_builtin(&self) -> bool {
        self.builtin().is_some()
    }

    /// Whether the template has the name of a built-in one that may start a server.
    pub fn can_start_server(&self) -> bool {
        TEMPLATES.iter().any(|row| row.name == self.name && row.effect == Effect::StartsServer)
    }

    /// Whether the template is a built-in one that acts on the host of its agent.
    pub fn acts_on_own_host(&self) -> bool {
        self.builtin().is_some_and(|row| matches!(row.target, Target::OwnHost))
    }

    pub(crate) fn builtin(&self) -> Option<&'static Builtin> {
        TEMPLATES.iter().find(|row| self.version == 0 && row.name == self.name)
    }
}

struct BuiltinCatalogue(Vec<TemplateFile>);

/// A file is parsed when it is first used, because most commands need few templates or none.
struct TemplateFile {
    name: &'static str,
    source: String,
    template: OnceLock<Option<StepTemplate>>,
}

impl Catalogue for BuiltinCatalogue {
    fn find(&self, name: &str, version: Option<u32>) -> Option<(u32, StepTemplate)> {
        let file = self.0.iter().find(|file| file.name == name)?;
        let found = file.template.get_or_init(|| step_template(&file.source).ok()).as_ref()?;
        version.is_none_or(|version| version == 0).then(|| (0, found.clone()))
    }

    fn names(&self) -> Vec<String> {
        self.0.iter().map(|file| file.name.to_owned()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_file_of_the_folder_is_a_step_template() {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/catalogue");
        let files = std::fs::read_dir(folder).unwrap().flatten().map(|file| file.path());
        assert_eq!(files.filter(|path| path.extension().unwrap() == "yaml").count(), TEMPLATES.len());
        for Builtin { name, .. } in TEMPLATES {
            let source = builtin_source(name).unwrap();
            assert_eq!(
                step_template(source).unwrap_or_else(|problems| panic!("{name}: {problems:#?}")).name,
                *name
            );
            let file = std::fs::read_to_string(format!("{folder}/{name}.yaml")).unwrap();
            assert!(
                !file.contains("- |\n"),
                "{name} has a script that shellcheck cannot see; use `!include`"
            );
            // Each file begins with its documentation, as comments.
            let page: Vec<_> = source.lines().take_while(|line| line.starts_with('#')).collect();
            for word in ["Acts on:", "Idempotent:", "Probe:", "Undo:", "Traps:", "Tested:"] {
                let says = page.iter().any(|line| line.trim_start_matches("# ").starts_with(word));
                assert!(says, "{name} does not say `{word}`");
            }
        }
        assert!(builtin().names().is_sorted());
        assert!(builtin().find("write-file", Some(0)).is_some());
        assert!(builtin().find("write-file", Some(1)).is_none());
        assert_eq!(builtin_source("other"), None);
    }
}
