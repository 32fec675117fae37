//! The contract of the idempotent templates that change a target: the step fails if its target is missing, and succeeds only once
//! the target shows the effect. The targets are scripts in `contract/`.

use baton_api::Outcome;
use baton_plan::builtin;
use baton_plan::plan::Action;

use super::contract::{self, Target, check_missing_target};
use super::rights::Verdict;
use crate::assert_report::AssertReport;
use crate::bench::Bench;
use crate::offline::rerun_offline;
use Effect::{AwaitedBy, Late, Synchronous};
use Missing::{CheckedByEngine, CheckedInPart, NotReady};

/// What `ready` says if the target is missing. The step itself always fails.
#[derive(Clone, Copy)]
enum Missing {
    NotReady,
    /// An earlier step may create the target.
    CheckedInPart,
    /// The template has no `ready`, so only the built-in check of its action applies.
    CheckedByEngine,
}

#[derive(Clone, Copy, PartialEq)]
enum Effect {
    /// The target accepts the request, and holds the effect back.
    Late,
    /// The tool answers only after the effect, so that cannot come late.
    Synchronous,
    /// The step only starts the work, and this template waits for it.
    AwaitedBy(&'static str),
}

/// Makes a test of each target, with its rows.
macro_rules! effects {
    ($($(#[$attribute:meta])* $target:ident { $($template:literal: $missing:expr, $effect:expr;)* })*) => {
        const TEMPLATES: &[&str] = &[$($($template,)*)*];
        $(#[tokio::test(flavor = "multi_thread")]
        $(#[$attribute])*
        async fn $target() {
            check(stringify!($target), &[$(($template, $missing, $effect)),*]).await;
        })*
    };
}

effects! {
    #[ignore = "part of `scripts/soak processes`"]
    ansible {
        "ansible-playbook": CheckedInPart, Synchronous;
    }
    file {
        "write-file": NotReady, Synchronous;
    }
    haproxy {
        "haproxy-drain": CheckedByEngine, Synchronous;
        "haproxy-maint": CheckedByEngine, Synchronous;
        "haproxy-ready": CheckedByEngine, Synchronous;
        "haproxy-weight": NotReady, Synchronous;
        "haproxy-shift": NotReady, Late;
    }
    #[ignore = "part of `scripts/soak processes`"]
    kubernetes {
        "kubernetes-apply": NotReady, Late;
        "kubernetes-scale": NotReady, Late;
    }
    #[ignore = "has real servers, so `scripts/servers` runs it"]
    pair {
        "postgres-checkpoint": NotReady, Synchronous;
        "postgres-verify-write": NotReady, Synchronous;
        "postgres-stop-writes": NotReady, Late;
        "postgres-commit-alone": NotReady, Late;
        "postgres-start-standby": CheckedInPart, Late;
        "postgres-finish-replay": NotReady, Late;
        "postgres-redirect": NotReady, Late;
        "postgres-rebuild": NotReady, Late;
        "postgres-stop": NotReady, Late;
        "postgres-fence": NotReady, Late;
    }
    #[ignore = "has real servers, so `scripts/servers` runs it"]
    patroni {
        "patroni-rebuild": NotReady, Late;
        "patroni-demote": NotReady, Late;
    }
    pgbackrest {
        "pgbackrest-restore": NotReady, Synchronous;
    }
    // Here, `Synchronous` is an assumption about the real tool.
    stubs {
        "aws-backup-restore": NotReady, Late;
        "aws-machines-off": NotReady, Late;
        "backup-start": CheckedByEngine, AwaitedBy("backup-wait");
        "chef-converge": NotReady, Synchronous;
        "ipmi-machines-off": NotReady, Late;
        "rabbitmq-drain": NotReady, Synchronous;
        "rabbitmq-maint": NotReady, Synchronous;
        "rabbitmq-resume": NotReady, Synchronous;
        "rman-restore": CheckedInPart, Synchronous;
        "systemd-restart": NotReady, Synchronous;
    }
}

/// The commands that only measure, check or rehearse.
const CHECKS: &str = "ansible-check backup-age backup-check backup-verify backup-wait capacity-check galera-lag haproxy-watch
    pgbackrest-check postgres-check-standby postgres-conflicts postgres-lag postgres-logical-lag postgres-prepare postgres-rehearse
    prometheus-query rabbitmq-depth terraform-drift terraform-plan";

#[test]
fn every_template_that_changes_a_target_has_a_row() {
    for name in builtin().names() {
        let work = builtin().find(&name, None).unwrap().1.work;
        let is_check = !matches!(work.action, Action::Command(_))
            || CHECKS.split_whitespace().any(|check| check == name);
        // A lost message must not fail its step. A fault has no end to check: it lasts, and `cluster/scenarios/faults` tries each.
        let is_exempt = is_check || name.starts_with("notify-") || work.is_fault();
        let has_row = TEMPLATES.iter().chain(contract::TEMPLATES).any(|template| *template == name);
        assert_eq!(has_row, !is_exempt, "{name}");
    }
}

async fn check(script: &str, rows: &[(&str, Missing, Effect)]) {
    if script == "kubernetes" && rerun_offline() {
        return;
    }
    let bench = Bench::start().await;
    let Some(target) = Target::start(script) else { return };
    for &(template, missing, effect) in rows {
        println!("{template}");
        target.call(&format!("choose {template}"));
        target.call("arrange ComesLate");
        let absent = check_missing_target(&bench, template, &target).await;
        match missing {
            NotReady => assert_ne!(absent.ready().await.outcome(), Outcome::Succeeded),
            CheckedInPart => absent.assert_ready(Verdict::InPart).await,
            CheckedByEngine => assert!(absent.template.ready.0.is_none()),
        }
        let step = target.step(&bench, template, "");
        if step.template.ready.0.is_some() {
            step.ready().await.assert_success();
        }
        if effect != Synchronous {
            target.call("delay");
        }
        target.call("lacks_effect");
        let report = step.run().await;
        report.assert_success();
        if let AwaitedBy(waiter) = effect {
            target.step(&bench, waiter, &format!("id={}", report.outputs["id"])).run().await.assert_success();
        }
        target.call("shows_effect");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_written_file_keeps_its_link_and_mode_and_its_newest_text_for_the_undo() {
    use std::os::unix::fs::{PermissionsExt, symlink};

    let bench = Bench::start().await;
    let (file, link) = (bench.path_text("motd"), bench.path_text("link"));
    symlink(&file, &link).unwrap();
    let step = bench.step("write-file", &[("path", &link), ("text", "closed")]);
    for text in ["first", "second"] {
        bench.write("motd", text);
        std::fs::set_permissions(&file, PermissionsExt::from_mode(0o600)).unwrap();
        step.run().await.assert_success();
        assert_eq!(bench.lines("motd"), ["closed"]);
        assert_eq!(std::fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
        step.undo().await.assert_success();
        assert_eq!(bench.lines("link"), [text]);
    }
    assert_eq!(bench.step("write-file", &[("path", &bench.path_text("."))]).run().await.exit_code, Some(1));
}
