//! A value stays text. One that comes from a reference is not compared with the parameter's `pattern`.

use baton_plan::plan::Action;

use super::parse_params;
use crate::assert_report::AssertReport;
use crate::bench::Bench;
use crate::targets::http::{MockServer, answer};

#[tokio::test(flavor = "multi_thread")]
async fn a_message_mentions_nobody_and_hides_no_link() {
    let bench = Bench::start().await;
    let chat = MockServer::start(&[&answer("200 OK", "")]);
    let message = "<!channel> @here [a](b) & ops@shop.test";
    let escaped = "&lt;!channel&gt; @\u{200b}here [a]\u{200b}(b) &amp; ops@shop.test";
    for (name, with, expected) in [
        ("notify-chat", "", escaped),
        ("notify-teams", "", escaped),
        ("notify-status-page", "", escaped),
        ("notify-status-page-update", "incident=7", escaped),
        ("notify-chat", "escape=false", message),
        ("notify-webhook", "", message),
    ] {
        let with = [parse_params(with, ' '), vec![("url", &chat.address), ("message", message)]].concat();
        bench.step(name, &with).run().await.assert_output("delivered", "true");
        let request = chat.requests().pop().unwrap();
        assert!(request.contains(expected), "{name}: {request}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_value_that_a_tool_would_read_as_syntax_never_reaches_it() {
    let bench = Bench::start().await;
    // The last value is refused.
    let table = [
        ("aws-backup-restore", "region=r role=r metadata={} recovery-point=a'b"),
        ("aws-machines-off", "region=r tag=site=*"),
        ("azure-site-recovery-failover", "item=/i/other?"),
        ("azure-site-recovery-plan-failover", "plan=/p providers=a\"b"),
        ("azure-site-recovery-test-failover", "item=/i network=a\"b"),
        ("backup-verify", "dir=/nonexistent max-age=a[1]"),
        ("dns-weight", "server=s zone=z from=a to=b key-name=k key= name=a\nsend"),
        ("google-sql-failover", "project=p to=b instance=i/other#"),
        ("google-sql-promote", "project=p instance=i/other#"),
        ("haproxy-shift", "balancers=/s percent=1 server=a;help/b"),
        ("haproxy-wait-idle", "server=a/b socket=/s,retry=1"),
        ("haproxy-watch", "backend=a balancers=/s!!/t"),
        ("haproxy-weight", "socket=/s weights=a/b=1;help"),
        ("kubernetes-apply", "context=c manifests=/m workload=--all"),
        ("kubernetes-scale", "context=c replicas=0 workload=--all"),
        ("kubernetes-wait", "context=c for=delete object=--all"),
        ("patroni-demote", "url=u leader=l port=1}"),
        ("pgbackrest-restore", "stanza=s data=/dev/null/d slot=a\nb"),
        ("postgres-logical-lag", "host=h source=s database=d subscription=a'b"),
        ("postgres-rewind", "data=/dev/null/d source=s slot=a'b"),
        ("postgres-start-standby", "data=/dev/null/d log=$HOME"),
        ("rabbitmq-resume", "limit=--help"),
        ("rman-restore", "until=a;b"),
        ("route53-change", "zone=Z from=a to=b name=a'b"),
    ];
    let tools = "aws az curl gcloud kubectl nsupdate pgbackrest psql rabbitmq-upgrade rabbitmqctl rman sendmail socat";
    let step = |name, with: &[(&str, &str)]| {
        tools.split(' ').fold(bench.step(name, with), |step, tool| step.with_stub(tool, "exit 1"))
    };
    for (name, with) in table {
        let with = parse_params(with, ' ');
        let step = step(name, &with);
        let is_wait = !matches!(step.template.work.action, Action::Command(_));
        let report = if is_wait { step.query().await } else { step.run().await };
        assert!(
            report.exit_code != Some(0) && report.stderr.starts_with(with.last().unwrap().1),
            "{name}: {report:?}"
        );
    }
    let mail =
        step("notify-mail", &[("to", "a@shop.test\nSubject: b"), ("from", "c@shop.test"), ("message", "")]);
    mail.run().await.assert_output("delivered", "false");
    assert_eq!(bench.lines("asked"), [""; 0]);
}
