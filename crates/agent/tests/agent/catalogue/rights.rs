//! A template's `ready` finds a missing right, and says when the target cannot tell.

use baton_api::Outcome;
use baton_plan::reserved::CHECKED;

use super::{Step, parse_params};
use crate::bench::Bench;
use crate::targets::dns;
use crate::targets::server::find_program;
use Verdict::{InDepth, InPart, No};

#[derive(Debug, Clone, Copy)]
pub(super) enum Verdict {
    InDepth,
    InPart,
    /// With a part of the message.
    No(&'static str),
}

impl Step {
    pub(super) async fn assert_ready(&self, expected: Verdict) {
        let report = self.ready().await;
        let (passes, is_partial) =
            (report.outcome() == Outcome::Succeeded, report.outputs.contains_key(CHECKED));
        let holds = match expected {
            InDepth => passes && !is_partial,
            InPart => passes && is_partial,
            No(why) => !passes && report.stderr.lines().last().is_some_and(|line| line.contains(why)),
        };
        assert!(holds, "{} is not {expected:?}: {report:?}", self.template.name);
    }
}

/// What a tool does when it is asked for the right, and what follows from that.
type Answers = &'static [(&'static str, Verdict)];

const IAM: Answers = &[
    (r"printf 'allowed\t0\tNone'", InDepth),
    (r"printf 'implicitDeny\t0\tTrue'", No("arn:aws:iam::1:role/baton lacks")),
    (r"printf 'implicitDeny\t1\tTrue'", InPart),
    (r"printf 'explicitDeny\t0\tFalse'", InPart),
    ("exit 254", InPart),
];
const EC2: Answers = &[
    ("echo '(DryRunOperation)' >&2; exit 254", InDepth),
    ("echo '(UnauthorizedOperation)' >&2; exit 254", No("lacks ec2:StopInstances")),
    ("exit 255", InPart),
];
const AZURE: Answers = &[
    ("echo '*/read;'; echo '*;Microsoft.Authorization/*/Write'", InDepth),
    ("echo 'Microsoft.Network/*,Microsoft.RecoveryServices/Vaults/*;'", InDepth),
    ("echo '*/read;'", No("Failover/action")),
    ("echo '*;Microsoft.RecoveryServices/*'", No("Failover/action")),
    ("exit 1", InPart),
];
const GOOGLE: Answers =
    &[(r#"echo "$*""#, InDepth), ("echo {}", No("lacks cloudsql.instances.")), ("exit 22", InPart)];
const PATRONI: Answers = &[("echo 400", InDepth), ("echo 401", No("HTTP 401")), ("echo 403", No("HTTP 403"))];
const RABBITMQ: Answers = &[("echo orders", InDepth), ("exit 69", No("Erlang cookie"))];
const CAN_I: Answers = &[("echo yes", InDepth), ("echo no; exit 1", No("may not"))];
const DRY_RUN: Answers = &[
    (":", InDepth),
    ("echo 'shop is forbidden: User a'; exit 1", No("forbidden")),
    ("exit 1", No("has failed")),
];

#[tokio::test(flavor = "multi_thread")]
async fn each_template_asks_for_the_right_that_it_needs() {
    let bench = Bench::start().await;
    // The template, its parameters, and a part of the call that asks for the right. Every other call prints `yes`.
    let table = [
        ("aws-rds-failover", "region=r kind=cluster database=d to=yes", "rds:FailoverDBCluster", IAM),
        ("aws-rds-promote", "region=r database=d", "rds:PromoteReadReplica", IAM),
        ("route53-change", "zone=Z name=n from=a to=yes", "arn:aws:route53:::hostedzone/Z", IAM),
        ("aws-machines-off", "region=r tag=site=east", "stop-instances --dry-run", EC2),
        ("azure-site-recovery-failover", "item=/i", "/permissions", AZURE),
        ("azure-site-recovery-plan-failover", "plan=/p", "/permissions", AZURE),
        ("azure-site-recovery-test-failover", "item=/i network=/n", "/permissions", AZURE),
        ("google-sql-failover", "project=p instance=i to=yes", "p:testIamPermissions", GOOGLE),
        (
            "google-sql-failover",
            "project=p instance=i to=c",
            "describe",
            &[("echo a,b", No("no standby in c"))],
        ),
        ("google-sql-promote", "project=p instance=i", "p:testIamPermissions", GOOGLE),
        ("patroni-promote", "url=u position=1", "PATCH -d {}", PATRONI),
        ("patroni-demote", "url=u leader=l", "PATCH -d {}", PATRONI),
        ("rabbitmq-depth", "", "list_queues", RABBITMQ),
        ("rabbitmq-drain", "", "list_vhosts", RABBITMQ),
        ("rabbitmq-maint", "", "list_vhosts", RABBITMQ),
        ("rabbitmq-resume", "", "list_vhosts", RABBITMQ),
        ("kubernetes-apply", "context=c manifests=/m", "--dry-run=server", DRY_RUN),
        ("kubernetes-scale", "context=c workload=w replicas=1", "--subresource=scale", CAN_I),
        ("kubernetes-volume-data", "context=c pod=p path=/", "--subresource=exec", CAN_I),
        ("kubernetes-statefulset-names", "context=c name=n", "--subresource=exec", CAN_I),
        ("kubernetes-wait", "context=c object=o for=delete", "can-i watch o", CAN_I),
        (
            "ipmi-machines-off",
            "controllers=a,b user=u",
            "-H b",
            &[(":", InDepth), ("exit 1", No("b does not"))],
        ),
    ];
    for (name, with, question, answers) in table {
        let with = parse_params(with, ' ');
        let caller = "*get-caller-identity*) echo arn:aws:sts::1:assumed-role/baton/i-1";
        let stub =
            format!(r#"case "$*" in *'{question}'*) eval "$ANSWER" ;; {caller} ;; *) echo yes ;; esac"#);
        let programs = ["aws", "az", "gcloud", "curl", "rabbitmqctl", "kubectl", "ipmitool"];
        let mut step =
            programs.iter().fold(bench.step(name, &with), |step, program| step.with_stub(program, &stub));
        for (answer, verdict) in answers {
            step = step.with_variable("ANSWER", answer);
            step.assert_ready(*verdict).await;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_name_server_checks_the_key_and_keeps_its_zone() {
    let bench = Bench::start().await;
    let Some(dig) = find_program("bind9-dnsutils", &["/usr/bin/dig"]) else { return };
    let key = bench.secret(dns::KEY);
    for zone in dns::zones(&bench).await {
        for (key_name, verdict) in
            [("coordinator", InDepth), ("stranger", No("does not let the key stranger"))]
        {
            let place =
                [("server", zone.address.as_str()), ("zone", "shop.test"), ("name", "_shop._tcp.shop.test")];
            let change = [("from", ""), ("to", ""), ("key-name", key_name), ("key", &key)];
            bench.step("dns-weight", &[&place[..], &change].concat()).assert_ready(verdict).await;
        }
        let question =
            ["@127.0.0.1", "-p", zone.address.rsplit(':').next().unwrap(), "+short", "shop.test", "SOA"];
        let soa = String::from_utf8(std::process::Command::new(&dig).args(question).output().unwrap().stdout)
            .unwrap();
        assert_eq!(soa.split(' ').nth(2), Some("1"), "the serial of {}", zone.by);
    }
}
