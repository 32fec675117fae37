//! The built-in step templates.

use std::sync::{LazyLock, OnceLock};

use crate::check::file::step_template;
use crate::plan::Uses;
use crate::template::{Catalogue, StepTemplate};

/// All files in the folder `catalogue`.
const FILES: [&str; 86] = [
    include_str!("../catalogue/ansible-check.yaml"),
    include_str!("../catalogue/ansible-playbook.yaml"),
    include_str!("../catalogue/aws-backup-restore.yaml"),
    include_str!("../catalogue/aws-machines-off.yaml"),
    include_str!("../catalogue/aws-rds-failover.yaml"),
    include_str!("../catalogue/aws-rds-promote.yaml"),
    include_str!("../catalogue/azure-site-recovery-failover.yaml"),
    include_str!("../catalogue/azure-site-recovery-plan-failover.yaml"),
    include_str!("../catalogue/azure-site-recovery-test-failover.yaml"),
    include_str!("../catalogue/backup-age.yaml"),
    include_str!("../catalogue/backup-check.yaml"),
    include_str!("../catalogue/backup-start.yaml"),
    include_str!("../catalogue/backup-verify.yaml"),
    include_str!("../catalogue/backup-wait.yaml"),
    include_str!("../catalogue/capacity-check.yaml"),
    include_str!("../catalogue/chef-converge.yaml"),
    include_str!("../catalogue/dns-shift.yaml"),
    include_str!("../catalogue/dns-verify.yaml"),
    include_str!("../catalogue/dns-weight.yaml"),
    include_str!("../catalogue/fault-cut.yaml"),
    include_str!("../catalogue/fault-disk-full.yaml"),
    include_str!("../catalogue/fault-kill.yaml"),
    include_str!("../catalogue/fault-load.yaml"),
    include_str!("../catalogue/fault-slow.yaml"),
    include_str!("../catalogue/filesystem-writable.yaml"),
    include_str!("../catalogue/galera-lag.yaml"),
    include_str!("../catalogue/google-sql-failover.yaml"),
    include_str!("../catalogue/google-sql-promote.yaml"),
    include_str!("../catalogue/haproxy-drain.yaml"),
    include_str!("../catalogue/haproxy-maint.yaml"),
    include_str!("../catalogue/haproxy-ready.yaml"),
    include_str!("../catalogue/haproxy-shift.yaml"),
    include_str!("../catalogue/haproxy-wait-idle.yaml"),
    include_str!("../catalogue/haproxy-wait-up.yaml"),
    include_str!("../catalogue/haproxy-watch.yaml"),
    include_str!("../catalogue/haproxy-weight.yaml"),
    include_str!("../catalogue/ipmi-machines-off.yaml"),
    include_str!("../catalogue/kubernetes-apply.yaml"),
    include_str!("../catalogue/kubernetes-pvc-bound.yaml"),
    include_str!("../catalogue/kubernetes-scale.yaml"),
    include_str!("../catalogue/kubernetes-statefulset-names.yaml"),
    include_str!("../catalogue/kubernetes-statefulset-ready.yaml"),
    include_str!("../catalogue/kubernetes-volume-data.yaml"),
    include_str!("../catalogue/kubernetes-wait.yaml"),
    include_str!("../catalogue/members-joined.yaml"),
    include_str!("../catalogue/notify-chat.yaml"),
    include_str!("../catalogue/notify-mail.yaml"),
    include_str!("../catalogue/notify-status-page.yaml"),
    include_str!("../catalogue/notify-status-page-update.yaml"),
    include_str!("../catalogue/notify-teams.yaml"),
    include_str!("../catalogue/notify-webhook.yaml"),
    include_str!("../catalogue/patroni-demote.yaml"),
    include_str!("../catalogue/patroni-promote.yaml"),
    include_str!("../catalogue/patroni-rebuild.yaml"),
    include_str!("../catalogue/pgbackrest-backup.yaml"),
    include_str!("../catalogue/pgbackrest-check.yaml"),
    include_str!("../catalogue/pgbackrest-restore.yaml"),
    include_str!("../catalogue/postgres-check-standby.yaml"),
    include_str!("../catalogue/postgres-checkpoint.yaml"),
    include_str!("../catalogue/postgres-conflicts.yaml"),
    include_str!("../catalogue/postgres-fence.yaml"),
    include_str!("../catalogue/postgres-lag.yaml"),
    include_str!("../catalogue/postgres-logical-lag.yaml"),
    include_str!("../catalogue/postgres-promote.yaml"),
    include_str!("../catalogue/postgres-rebuild.yaml"),
    include_str!("../catalogue/postgres-rehearse.yaml"),
    include_str!("../catalogue/postgres-rewind.yaml"),
    include_str!("../catalogue/postgres-start-standby.yaml"),
    include_str!("../catalogue/postgres-stop.yaml"),
    include_str!("../catalogue/postgres-stop-writes.yaml"),
    include_str!("../catalogue/postgres-verify-write.yaml"),
    include_str!("../catalogue/postgres-wait-streaming.yaml"),
    include_str!("../catalogue/prometheus-query.yaml"),
    include_str!("../catalogue/prometheus-wait.yaml"),
    include_str!("../catalogue/rabbitmq-depth.yaml"),
    include_str!("../catalogue/rabbitmq-drain.yaml"),
    include_str!("../catalogue/rabbitmq-maint.yaml"),
    include_str!("../catalogue/rabbitmq-resume.yaml"),
    include_str!("../catalogue/redis-failover.yaml"),
    include_str!("../catalogue/rman-restore.yaml"),
    include_str!("../catalogue/route53-change.yaml"),
    include_str!("../catalogue/systemd-restart.yaml"),
    include_str!("../catalogue/terraform-apply.yaml"),
    include_str!("../catalogue/terraform-drift.yaml"),
    include_str!("../catalogue/terraform-plan.yaml"),
    include_str!("../catalogue/write-file.yaml"),
];

static BUILTIN: LazyLock<BuiltinCatalogue> = LazyLock::new(|| {
    let file = |source: &'static str| {
        let name = source.lines().find_map(|line| line.strip_prefix("  name: "))?;
        Some(TemplateFile { name, source, template: OnceLock::new() })
    };
    BuiltinCatalogue(FILES.into_iter().filter_map(file).collect())
});

/// The built-in step templates. All have version 0.
pub fn builtin() -> &'static dyn Catalogue {
    &*BUILTIN
}

/// The file of a built-in step template.
pub fn builtin_source(name: &str) -> Option<&'static str> {
    BUILTIN.0.iter().find(|file| file.name == name).map(|file| file.source)
}

impl Uses {
    /// Whether the template comes with Baton. One that was read from a file beside the plan has version 0 as well.
    pub fn is_builtin(&self) -> bool {
        self.version == 0 && builtin_source(&self.name).is_some()
    }
}

struct BuiltinCatalogue(Vec<TemplateFile>);

/// A file is parsed when it is first used, because most commands need few templates or none.
struct TemplateFile {
    name: &'static str,
    source: &'static str,
    template: OnceLock<Option<StepTemplate>>,
}

impl Catalogue for BuiltinCatalogue {
    fn find(&self, name: &str, version: Option<u32>) -> Option<(u32, StepTemplate)> {
        let file = self.0.iter().find(|file| file.name == name)?;
        let found = file.template.get_or_init(|| step_template(file.source).ok()).as_ref()?;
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
        assert_eq!(std::fs::read_dir(folder).unwrap().count(), FILES.len());
        let describe = |problems: Vec<crate::Problem>| format!("{problems:#?}");
        let wrong: Vec<_> =
            FILES.iter().filter_map(|source| step_template(source).err().map(describe)).collect();
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
        for source in FILES {
            let name = step_template(source).unwrap().name;
            assert_eq!(builtin_source(&name), Some(source));
            // Each file begins with its documentation, as comments.
            let page: Vec<_> = source.lines().take_while(|line| line.starts_with('#')).collect();
            for word in ["Idempotent:", "Probe:", "Undo:", "Traps:", "Tested:"] {
                let says = page.iter().any(|line| line.trim_start_matches("# ").starts_with(word));
                assert!(says, "{name} does not say `{word}`");
            }
        }
        assert!(builtin().names().is_sorted());
        assert!(builtin().find("write-file", Some(0)).is_some());
        assert!(builtin().find("write-file", Some(1)).is_none());
        assert_eq!(builtin_source("write-file"), FILES.last().copied());
        assert_eq!(builtin_source("other"), None);
    }
}
