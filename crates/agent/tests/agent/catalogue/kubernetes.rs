//! Kubernetes: the real `kubectl` against a real control plane.

use std::fs;

use baton_api::Outcome;
use serde_json::{Value, json};

use super::rights::Verdict::{InDepth, InPart, No};
use super::{Part, Step, parse_params};
use crate::assert_report::AssertReport;
use crate::bench::{Bench, wait_until};
use crate::offline::rerun_offline;
use crate::targets::kubernetes::Cluster;

/// The cases share a control plane, because it is slow to start.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "has real servers, so `scripts/servers` runs it"]
async fn the_templates_work_with_the_rights_of_the_shipped_role() {
    if rerun_offline() {
        return;
    }
    let Some(cluster) = Cluster::start().await else { return };
    a_workload_is_scaled_and_scaled_back(&cluster).await;
    a_stop_waits_for_the_last_pod(&cluster).await;
    pods_that_are_replaced_by_hand_are_waited_for(&cluster).await;
    an_undo_takes_back_what_its_own_run_has_scaled(&cluster).await;
    a_rollout_ends_at_its_partition(&cluster).await;
    a_stateful_set_waits_for_its_volumes(&cluster).await;
    manifests_are_applied_without_overriding_other_managers(&cluster).await;
    a_cluster_that_does_not_answer_is_no_answer(&cluster).await;
    readiness_reads_the_target(&cluster).await;
    every_pod_answers_under_its_name(&cluster).await;
}

impl Cluster {
    fn step(&self, name: &str, with: &str) -> Step {
        let step = self.bench.step(name, &parse_params(&format!("context=west {with}"), ' ')).with_path();
        // kubectl caches the API's description in its home.
        step.with_variable("KUBECONFIG", &self.bench.path_text("kubeconfig"))
            .with_variable("HOME", &self.bench.path_text("home"))
    }

    fn scale_step(&self, workload: &str, replicas: u64) -> Step {
        self.step("kubernetes-scale", &format!("workload={workload} replicas={replicas}"))
    }

    fn apply_step(&self, manifest: &Value, with: &str) -> Step {
        self.bench.write("manifest.json", &manifest.to_string());
        self.step("kubernetes-apply", &format!("manifests={} {with}", self.bench.path_text("manifest.json")))
    }
}

fn workload(kind: &str, name: &str, replicas: u64) -> Value {
    json!({
        "apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name},
        "spec": {
            "replicas": replicas, "selector": {"matchLabels": {"app": name}},
            "template": {
                "metadata": {"labels": {"app": name}},
                "spec": {"nodeName": "node", "containers": [{"name": name, "image": "shop:1"}]},
            },
        },
    })
}

/// The pods of both workloads have the same labels.
async fn a_workload_is_scaled_and_scaled_back(cluster: &Cluster) {
    for (kind, name) in [("Deployment", "deployment/shop"), ("StatefulSet", "statefulset/shop")] {
        cluster.apply(&workload(kind, "shop", 2));
        let scale = cluster.scale_step(name, 3);
        scale.probe().await.assert_outcome(Outcome::Failed);
        // The second attempt must not take the first one's number for the one before.
        for _ in 0..2 {
            scale.run().await.assert_success().assert_output("before", "2");
            assert_eq!(cluster.get(name)["status"]["readyReplicas"], 3, "{name} was waited for");
        }
        scale.probe().await.assert_success();
        scale.undo().await.assert_success();
        assert_eq!(cluster.get(name)["spec"]["replicas"], 2);
    }
}

async fn a_stop_waits_for_the_last_pod(cluster: &Cluster) {
    let bench = &cluster.bench;
    let batch = |replicas| {
        cluster.apply_step(&workload("Deployment", "batch", replicas), "workload=deployment/batch")
    };
    batch(1).run().await.assert_success();
    cluster.apply(&workload("Deployment", "worker", 2));
    cluster.apply(&workload("StatefulSet", "queue", 2));
    cluster.kubectl("rollout status deployment/worker");
    cluster.kubectl("rollout status statefulset/queue");
    for (app, stop) in [
        ("worker", cluster.scale_step("deployment/worker", 0)),
        ("queue", cluster.scale_step("statefulset/queue", 0)),
        ("batch", batch(0)),
    ] {
        bench.write("hold", "");
        // The step fails at its first pause.
        let stop = stop.with_stub("sleep", "exit 9");
        stop.run().await.assert_failure(9);
        stop.probe().await.assert_outcome(Outcome::Failed);
        bench.remove("stubs/sleep");
        bench.remove("hold");
        stop.run().await.assert_success();
        assert_eq!(cluster.kubectl(&format!("get pods -o name -l app={app}")), "");
        stop.probe().await.assert_success();
    }
    cluster.scale_step("deployment/missing", 0).run().await.assert_failure(1).assert_stderr_has("not found");
}

/// `kubectl rollout status` refuses such a StatefulSet, and its revision never becomes the newest.
async fn pods_that_are_replaced_by_hand_are_waited_for(cluster: &Cluster) {
    let mut vault = workload("StatefulSet", "vault", 1);
    vault["spec"]["updateStrategy"] = json!({"type": "OnDelete"});
    cluster.apply_step(&vault, "workload=statefulset/vault").run().await.assert_success();
    cluster.scale_step("statefulset/vault", 3).run().await.assert_success();
    assert_eq!(cluster.get("statefulset/vault")["status"]["readyReplicas"], 3);
    cluster.kubectl("set image statefulset/vault vault=shop:2");
    cluster.step("kubernetes-statefulset-ready", "name=vault").run().await.assert_success();
}

/// Runs whose names begin alike keep their notes apart, and an undo takes back its own number only.
async fn an_undo_takes_back_what_its_own_run_has_scaled(cluster: &Cluster) {
    cluster.apply(&workload("Deployment", "cart", 1));
    let name = "a-plan-with-a-name-that-is-far-longer-than-fifty-letters";
    let scale = |replicas| {
        cluster
            .scale_step("deployment/cart", replicas)
            .with_variable("BATON_RUN", &format!("{name}-{replicas}"))
    };
    scale(2).run().await.assert_success();
    let second = scale(3);
    second.run().await.assert_output("before", "2");
    cluster.kubectl("scale deployment/cart --replicas=1");
    second.undo().await.assert_success();
    assert_eq!(cluster.get("deployment/cart")["spec"]["replicas"], 1, "somebody else's number stays");

    let later = || scale(3).with_variable("BATON_STEP", "later");
    later().run().await.assert_output("before", "1");
    // This undo gets no outputs, as after a timeout.
    later().undo().await.assert_success();
    assert_eq!(cluster.get("deployment/cart")["spec"]["replicas"], 1);
}

async fn a_rollout_ends_at_its_partition(cluster: &Cluster) {
    let mut canary = workload("StatefulSet", "canary", 2);
    canary["spec"]["updateStrategy"] = json!({"rollingUpdate": {"partition": 1}});
    cluster.apply(&canary);
    let is_ready = cluster.step("kubernetes-statefulset-ready", "name=canary");
    is_ready.run().await.assert_success();
    cluster.kubectl("set image statefulset/canary canary=shop:2");
    is_ready.run().await.assert_success();
    assert_eq!(
        cluster.kubectl("get pods -l app=canary -o jsonpath={.items[*].spec.containers[0].image}"),
        "shop:1 shop:2"
    );
}

async fn a_stateful_set_waits_for_its_volumes(cluster: &Cluster) {
    let (modes, size) = (json!(["ReadWriteOnce"]), json!({"storage": "1Mi"}));
    let add_volume = |name: &str| {
        cluster.apply(&json!({
            "apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name},
            "spec": {"accessModes": modes, "capacity": size, "hostPath": {"path": "/unused"}},
        }));
    };
    let mut orders = workload("StatefulSet", "orders", 2);
    orders["spec"]["volumeClaimTemplates"] = json!([{"metadata": {"name": "data"}, "spec": {"accessModes": modes, "resources": {"requests": size}}}]);
    add_volume("first");
    cluster.apply(&orders);
    wait_until("a claim without a volume", || !cluster.get("pvc/data-orders-1").is_null()).await;
    let waits = [
        cluster.step("kubernetes-statefulset-ready", "name=orders"),
        cluster.step("kubernetes-pvc-bound", "name=data-orders-1"),
    ];
    for wait in &waits {
        wait.query().await.assert_outcome(Outcome::Failed);
    }
    add_volume("second");
    let pod = cluster.step("kubernetes-wait", "object=pod/orders-1 for=condition=Ready");
    for wait in [&pod].into_iter().chain(&waits) {
        wait.ready().await.assert_success();
        wait.run().await.assert_success();
    }
}

async fn manifests_are_applied_without_overriding_other_managers(cluster: &Cluster) {
    let mail = workload("Deployment", "mail", 3);
    let apply = cluster.apply_step(&mail, "workload=deployment/mail");
    apply.probe().await.assert_outcome(Outcome::Failed);
    assert!(cluster.get("deployment/mail").is_null(), "a question changes nothing");
    apply.run().await.assert_success();
    let applied = cluster.get("deployment/mail");
    assert_eq!(applied["status"]["availableReplicas"], 3, "it was waited for: {applied}");
    apply.probe().await.assert_success();
    apply.run().await.assert_success();
    assert_eq!(cluster.get("deployment/mail")["metadata"]["generation"], applied["metadata"]["generation"]);

    // Another client scales the workload, and then owns the number of replicas.
    cluster.kubectl("scale deployment/mail --replicas=1");
    apply.run().await.assert_failure(1).assert_stderr_has("conflict with");
    assert_eq!(cluster.get("deployment/mail")["spec"]["replicas"], 1);
    apply.assert_ready(No("set `force: true`")).await;
    let forced = cluster.apply_step(&mail, "force=true");
    forced.assert_ready(InDepth).await;
    forced.run().await.assert_success();
    assert_eq!(cluster.get("deployment/mail")["spec"]["replicas"], 3);
}

async fn readiness_reads_the_target(cluster: &Cluster) {
    cluster.apply(&workload("Deployment", "idle", 0));
    cluster.scale_step("deployment/idle", 1).assert_ready(InDepth).await;
    cluster.scale_step("deployment/missing", 1).assert_ready(No("not found")).await;
    cluster.step("kubernetes-statefulset-ready", "name=missing").assert_ready(No("not found")).await;
    cluster.step("kubernetes-pvc-bound", "name=missing").assert_ready(InPart).await;
    cluster.apply(&workload("StatefulSet", "idle", 0));
    for name in ["kubernetes-statefulset-ready", "kubernetes-statefulset-names"] {
        cluster
            .step(name, "name=idle")
            .query()
            .await
            .assert_outcome(Outcome::Failed)
            .assert_stderr_has("0 replicas");
    }
    let new = workload("Deployment", "new", 1);
    let namespace = json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "own"}});
    let both = json!({"apiVersion": "v1", "kind": "List", "items": [namespace, new]});
    for (manifest, with, verdict) in [
        (&new, "workload=deployment/new", InDepth),
        (&new, "workload=deploy/new", InDepth),
        (&new, "workload=statefulset/new", No("not found")),
        (&new, "workload=service/new", No("has no rollout")),
        (&new, "workload=deployment/missing", No("not found")),
        (&new, "context=admin namespace=own", No("not found")),
        (&both, "context=admin namespace=own", InPart),
    ] {
        cluster.apply_step(manifest, with).assert_ready(verdict).await;
    }
}

async fn a_cluster_that_does_not_answer_is_no_answer(cluster: &Cluster) {
    for step in [
        cluster.step("kubernetes-scale", "context=silent workload=deployment/shop replicas=6"),
        cluster.apply_step(&workload("Deployment", "shop", 3), "context=silent"),
    ] {
        step.assert_outcomes(&[(Part::Probe, Outcome::Unknown), (Part::Do, Outcome::Failed)]).await;
    }
}

async fn every_pod_answers_under_its_name(cluster: &Cluster) {
    let mut db = workload("StatefulSet", "db", 2);
    db["spec"]["serviceName"] = json!("peers");
    db["spec"]["ordinals"] = json!({"start": 3});
    cluster.apply(&db);
    let with = format!("name=db command=grep,-qx,{{}},{}", cluster.bench.path_text("names"));
    let answer = cluster.step("kubernetes-statefulset-names", &with).with_stub("kubectl", EXEC);
    cluster.bench.write("names", "db-3.peers\n");
    answer.query().await.assert_outcome(Outcome::Failed).assert_stderr_has("db-4.peers does not answer");
    cluster.bench.write("names", "db-3.peers\ndb-4.peers\n");
    answer.run().await.assert_success();
}

/// Commands for a pod run locally. Everything else goes to the real `kubectl`.
const EXEC: &str = r#"case "$*" in
  *" exec no-pod "*) echo 'pods "no-pod" not found' >&2; exit 1 ;;
  *" exec "*) while [ "$1" != -- ]; do shift; done; shift; exec "$@" ;;
  *) PATH=${PATH#*:} exec kubectl "$@" ;;
esac"#;

#[tokio::test(flavor = "multi_thread")]
async fn a_volume_has_data_once_a_pod_finds_a_file_in_it() {
    let bench = Bench::start().await;
    let volume = bench.path("volume");
    fs::create_dir_all(volume.join("lost+found")).unwrap();
    fs::write(volume.join("PG_VERSION"), "").unwrap();
    let path = volume.display().to_string();
    let ask = async |pod, file| {
        let with = [("context", "west"), ("pod", pod), ("path", &path), ("file", file)];
        let data = bench.step("kubernetes-volume-data", &with).with_stub("kubectl", EXEC);
        data.query().await.outcome()
    };
    assert_eq!(ask("db-0", "*").await, Outcome::Failed, "an empty file is no data");
    fs::write(volume.join("PG_VERSION"), "15\n").unwrap();
    assert_eq!(ask("statefulset/db", "PG_*").await, Outcome::Succeeded);
    assert_eq!(ask("db-0", "*.ibd").await, Outcome::Failed);
    assert_eq!(ask("no-pod", "*").await, Outcome::Unknown);
}
