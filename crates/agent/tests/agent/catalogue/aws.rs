//! Databases and name servers of AWS: the real `aws` against moto, and a stub for what moto does not do.

use std::fs;

use super::rights::Verdict;
use super::{DONE_ONCE, REPLACED_AND_PUT_BACK, REQUESTED_ONCE};
use crate::assert_report::AssertReport;
use crate::bench::{Bench, wait_until};
use crate::offline::rerun_offline;
use crate::targets::aws::{self, Aws};

/// The cases share moto, because it is slow to start.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "has real servers, so `scripts/servers` runs it"]
async fn the_templates_work_with_the_real_command() {
    if rerun_offline() {
        return;
    }
    let bench = Bench::start().await;
    let Some(aws) = aws::start(&bench).await else { return };
    clusters_of_rds_are_failed_over_and_promoted(&bench, &aws).await;
    instances_are_stopped_and_a_tag_without_instances_fails(&bench, &aws).await;
    records_and_weights_of_route_53_are_changed_and_changed_back(&bench, &aws).await;
}

async fn clusters_of_rds_are_failed_over_and_promoted(bench: &Bench, aws: &Aws) {
    let new = "--engine aurora-postgresql --master-username shop --master-user-password made-up-word";
    let source = aws.run(
        bench,
        &format!("--region eu-west-1 rds create-db-cluster --db-cluster-identifier orders {new} --query DBCluster.DBClusterArn --output text"),
    );
    for name in ["one", "two"] {
        aws.run(bench, &format!("--region eu-west-1 rds create-db-instance --db-cluster-identifier orders --db-instance-identifier {name} --engine aurora-postgresql --db-instance-class db.r5.large"));
    }
    aws.run(bench, &format!("--region eu-central-1 rds create-db-cluster --db-cluster-identifier copy {new} --replication-source-identifier {source}"));
    let place =
        [("region", "eu-west-1"), ("kind", "cluster"), ("database", "orders"), ("to", "two"), ("poll", "0")];
    bench
        .step("aws-rds-failover", &place)
        .with_stub("aws", &aws.command)
        .assert_outcomes(&REQUESTED_ONCE)
        .await;
    for (to, verdict) in [("one", Verdict::InPart), ("three", Verdict::No("no standby at three"))] {
        let with = [&place[..], &[("to", to)]].concat();
        bench.step("aws-rds-failover", &with).with_stub("aws", &aws.command).assert_ready(verdict).await;
    }
    let place = [("region", "eu-central-1"), ("kind", "cluster"), ("database", "copy"), ("poll", "0")];
    bench
        .step("aws-rds-promote", &place)
        .with_stub("aws", &aws.command)
        .assert_outcomes(&REQUESTED_ONCE)
        .await;
    // moto has no policy simulator.
    bench.step("aws-rds-promote", &place).with_stub("aws", &aws.command).assert_ready(Verdict::InPart).await;
    let asked = bench.lines("asked");
    for request in ["failover-db-cluster", "promote-read-replica-db-cluster"] {
        assert_eq!(asked.iter().filter(|line| line.contains(request)).count(), 1, "{asked:?}");
    }
}

async fn instances_are_stopped_and_a_tag_without_instances_fails(bench: &Bench, aws: &Aws) {
    aws.run(bench, "ec2 run-instances --image-id ami-1 --tag-specifications 'ResourceType=instance,Tags=[{Key=site,Value=east}]'");
    let off = |tag| {
        bench
            .step("aws-machines-off", &[("region", "eu-west-1"), ("tag", tag)])
            .with_stub("aws", &aws.command)
    };
    off("site=eats").run().await.assert_failure(2).assert_stderr_has("no instance has the tag site=eats");
    off("site=east").assert_outcomes(&DONE_ONCE).await;
}

const INSTANCE: &str = r#"case "$*" in
  *describe-events*) cat "$D/events" ;;
  *SecondaryAvailabilityZone*) echo eu-west-1b ;;
  *" describe-"*) cat "$D/state" ;;
  *) touch "$D/requests" ;;
esac"#;

/// AWS shows the previous zone for a while.
#[tokio::test(flavor = "multi_thread")]
async fn an_instance_that_aws_has_just_failed_over_is_left_where_it_is() {
    let bench = Bench::start().await;
    bench.write("events", "2");
    bench.write("state", "eu-west-1a available");
    let failover = |to| {
        let with =
            [("region", "eu-west-1"), ("kind", "instance"), ("database", "shop"), ("to", to), ("poll", "0")];
        bench.step("aws-rds-failover", &with).with_stub("aws", INSTANCE)
    };
    let (there, elsewhere) = (failover("eu-west-1b"), failover("eu-west-1c"));
    let shown = async {
        let asked = || bench.lines("asked").iter().any(|line| line.contains("describe-events"));
        wait_until("a question for events", asked).await;
        bench.write("new", "eu-west-1b available");
        fs::rename(bench.path("new"), bench.path("state")).unwrap();
    };
    let (report, ()) = tokio::join!(there.run(), shown);
    report.assert_success();
    elsewhere.run().await.assert_stderr_has("standby of shop is in eu-west-1b");
    assert!(!bench.path("requests").exists(), "nothing was asked for");
}

async fn records_and_weights_of_route_53_are_changed_and_changed_back(bench: &Bench, aws: &Aws) {
    let zone = aws.run(
        bench,
        "route53 create-hosted-zone --name example.com --caller-reference one --query HostedZone.Id --output text",
    );
    let record = |more: &str, value: &str| {
        format!(
            r#"{{"Action":"UPSERT","ResourceRecordSet":{{"Type":"A","TTL":60,{more},"ResourceRecords":[{{"Value":"{value}"}}]}}}}"#
        )
    };
    let records = [
        record(r#""Name":"app.example.com""#, "192.0.2.1"),
        record(r#""Name":"shop.example.com","SetIdentifier":"east","Weight":100"#, "192.0.2.1"),
        record(r#""Name":"shop.example.com","SetIdentifier":"west","Weight":0"#, "192.0.2.2"),
    ];
    bench.write("records", &format!(r#"{{"Changes":[{}]}}"#, records.join(",")));
    aws.run(
        bench,
        &format!("route53 change-resource-record-sets --hosted-zone-id {zone} --change-batch file://records"),
    );
    let zone = zone.trim_start_matches("/hostedzone/");
    let table = [
        ("app.example.com", "192.0.2.1", "192.0.2.8,192.0.2.9"),
        ("shop.example.com", "east=100,west=0", "west=10,east=90"),
    ];
    for (name, from, to) in table {
        let with = [("zone", zone), ("name", name), ("from", from), ("to", to), ("poll", "0")];
        let change = bench.step("route53-change", &with).with_stub("aws", &aws.command);
        change.assert_outcomes(&REPLACED_AND_PUT_BACK).await;
    }
    for (name, from, verdict) in [
        ("app.example.com", "192.0.2.1", Verdict::InPart),
        ("app.example.com", "192.0.2.7", Verdict::No("has 192.0.2.1, not 192.0.2.7")),
        ("api.example.com", "192.0.2.1", Verdict::No("no such record")),
        ("shop.example.com", "east=90,west=10", Verdict::InPart),
        ("shop.example.com", "north=0", Verdict::No("has east=100,west=0, not north=0")),
    ] {
        let with = [("zone", zone), ("name", name), ("from", from), ("to", from)];
        bench.step("route53-change", &with).with_stub("aws", &aws.command).assert_ready(verdict).await;
    }
    let list = format!("route53 list-resource-record-sets --hosted-zone-id {zone} --output text --query");
    let shown = "ResourceRecordSets[?Type=='A'].[Name, SetIdentifier, Weight, ResourceRecords[0].Value]";
    let shown = aws.run(bench, &format!("{list} \"{shown}\""));
    let mut shown: Vec<_> = shown.lines().collect();
    shown.sort_unstable();
    let before = [
        "app.example.com.\tNone\tNone\t192.0.2.1",
        "shop.example.com.\teast\t100\t192.0.2.1",
        "shop.example.com.\twest\t0\t192.0.2.2",
    ];
    assert_eq!(shown, before);
}
