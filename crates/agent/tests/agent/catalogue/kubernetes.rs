//! Kubernetes: the real `kubectl` against an API in memory.

use std::fs;

use baton_api::Outcome;
use serde_json::{Value, json};

use super::{Part, Step};
use crate::assert_report::AssertReport;
use crate::bench::{Bench, wait_until};
use crate::offline::rerun_offline;
use crate::targets::kubernetes::Cluster;

fn kubernetes_step(bench: &Bench, cluster: &Cluster, name: &str, with: &[(&str, &str)]) -> Step {
    let step = bench.step(name, &[&[("context", "west")][..], with].concat()).with_path();
    // kubectl caches the API's description in its home.
    step.with_variable("KUBECONFIG", cluster.config.to_str().unwrap())
        .with_variable("HOME", &bench.path_text("home"))
}

fn workload(kind: &str, name: &str, replicas: u64) -> Value {
    json!({
        "apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name},
        "spec": {
            "replicas": replicas, "selector": {"matchLabels": {"app": name}},
            "template": {
                "metadata": {"labels": {"app": name}},
                "spec": {"containers": [{"name": name, "image": "shop:1"}]},
            },
        },
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_workload_is_scaled_and_scaled_back_to_what_it_was() {
    if rerun_offline() {
        return;
    }
    let bench = Bench::start().await;
    let Some(cluster) = Cluster::start(&bench) else { return };
    for (resource, kind, name) in [
        ("deployments", "Deployment", "deployment/shop"),
        ("statefulsets", "StatefulSet", "statefulset/shop"),
    ] {
        cluster.add(resource, workload(kind, "shop", 2));
        let with = [("workload", name), ("replicas", "5")];
        let scale = kubernetes_step(&bench, &cluster, "kubernetes-scale", &with);
        let before = scale.probe().await;
        before.assert_outcome(Outcome::Failed);
        // The second attempt must not take the first one's number for the one before.
        for _ in 0..2 {
            scale.run().await.assert_success().assert_output("before", "2");
            assert_eq!(cluster.get(resource, "shop")["status"]["readyReplicas"], 5, "{name} was waited for");
        }
        scale.probe().await.assert_success();
        scale.undo().await.assert_success();
        assert_eq!(cluster.get(resource, "shop")["spec"]["replicas"], 2);
    }
}

/// `kubectl rollout status` refuses such a StatefulSet, and its revision never becomes the newest.
#[tokio::test(flavor = "multi_thread")]
async fn a_stateful_set_whose_pods_are_replaced_by_hand_is_waited_for() {
    if rerun_offline() {
        return;
    }
    let bench = Bench::start().await;
    let Some(cluster) = Cluster::start(&bench) else { return };
    let mut vault = workload("StatefulSet", "vault", 1);
    vault["spec"]["updateStrategy"] = json!({"type": "OnDelete"});
    cluster.add("statefulsets", vault.clone());
    let with = [("workload", "statefulset/vault"), ("replicas", "3")];
    kubernetes_step(&bench, &cluster, "kubernetes-scale", &with).run().await.assert_success();
    assert_eq!(cluster.get("statefulsets", "vault")["status"]["readyReplicas"], 3);
    let is_ready = kubernetes_step(&bench, &cluster, "kubernetes-statefulset-ready", &[("name", "vault")]);
    is_ready.run().await.assert_success();
    vault["metadata"]["name"] = json!("vault-two");
    bench.write("vault.yaml", &vault.to_string());
    let manifests = bench.path_text("vault.yaml");
    let with = [("manifests", manifests.as_str()), ("workload", "statefulset/vault-two")];
    kubernetes_step(&bench, &cluster, "kubernetes-apply", &with).run().await.assert_success();
}

/// Runs whose names begin alike keep their notes apart, and an undo takes back its own number only.
#[tokio::test(flavor = "multi_thread")]
async fn an_undo_takes_back_what_its_own_run_has_scaled() {
    if rerun_offline() {
        return;
    }
    let bench = Bench::start().await;
    let Some(cluster) = Cluster::start(&bench) else { return };
    cluster.add("deployments", workload("Deployment", "shop", 2));
    let name = "a-plan-with-a-name-that-is-far-longer-than-fifty-letters";
    let scale = |run: u32, replicas: &str| {
        let with = [("workload", "deployment/shop"), ("replicas", replicas)];
        kubernetes_step(&bench, &cluster, "kubernetes-scale", &with)
            .with_variable("BATON_RUN", &format!("{name}-{run}"))
    };
    scale(1, "5").run().await.assert_success();
    let second = scale(2, "7");
    second.run().await.assert_output("before", "5");
    scale(3, "9").run().await.assert_success();
    second.undo().await.assert_success();
    assert_eq!(cluster.get("deployments", "shop")["spec"]["replicas"], 9, "somebody else's number stays");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stateful_set_comes_up_in_order_and_waits_for_its_volumes() {
    if rerun_offline() {
        return;
    }
    let bench = Bench::start().await;
    let Some(cluster) = Cluster::start(&bench) else { return };
    let mut orders = workload("StatefulSet", "orders", 3);
    orders["spec"]["volumeClaimTemplates"] =
        json!([{"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"]}}]);
    cluster.add("statefulsets", orders);
    cluster.add_volumes(1);
    let is_ready = kubernetes_step(&bench, &cluster, "kubernetes-statefulset-ready", &[("name", "orders")]);
    let bound = kubernetes_step(&bench, &cluster, "kubernetes-pvc-bound", &[("name", "data-orders-1")]);
    let volumes_come = async {
        // The second pod's claim finds no volume, so both steps time out.
        let claim = || cluster.get("persistentvolumeclaims", "data-orders-1");
        wait_until("a claim that waits", || claim()["status"]["phase"] == "Pending").await;
        let asked = cluster.request_count();
        wait_until("more questions", || cluster.request_count() > asked + 30).await;
        assert_eq!(cluster.ready(), ["orders-0"]);
        cluster.add_volumes(2);
    };
    let (set, claim, ()) = tokio::join!(is_ready.run(), bound.run(), volumes_come);
    set.assert_success();
    claim.assert_success();
    assert_eq!(cluster.ready(), ["orders-0", "orders-1", "orders-2"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn manifests_are_applied_and_compared_without_overriding_other_managers() {
    if rerun_offline() {
        return;
    }
    let bench = Bench::start().await;
    let Some(cluster) = Cluster::start(&bench) else { return };
    bench.write("shop.yaml", &workload("Deployment", "shop", 3).to_string());
    let manifests = bench.path_text("shop.yaml");
    let with = [("manifests", manifests.as_str()), ("workload", "deployment/shop")];
    let apply = kubernetes_step(&bench, &cluster, "kubernetes-apply", &with);
    apply.probe().await.assert_outcome(Outcome::Failed);
    assert!(cluster.get("deployments", "shop").is_null(), "a question changes nothing");
    apply.run().await.assert_success();
    let applied = cluster.get("deployments", "shop");
    assert_eq!(applied["status"]["availableReplicas"], 3, "it was waited for: {applied}");
    apply.probe().await.assert_success();
    apply.run().await.assert_success();
    assert_eq!(cluster.get("deployments", "shop"), applied, "applied again it is the same");

    // Another client scales the workload, and then owns the number of replicas.
    let by_hand = [("workload", "deployment/shop"), ("replicas", "6")];
    kubernetes_step(&bench, &cluster, "kubernetes-scale", &by_hand).run().await.assert_success();
    apply.run().await.assert_failure(1).assert_stderr_has("conflict with \"kubectl\": .spec.replicas");
    assert_eq!(cluster.get("deployments", "shop")["spec"]["replicas"], 6);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cluster_that_does_not_answer_is_no_answer() {
    if rerun_offline() {
        return;
    }
    let bench = Bench::start().await;
    let Some(cluster) = Cluster::start(&bench) else { return };
    let nowhere = format!("http://127.0.0.1:{}", crate::targets::server::free_port());
    let config = fs::read_to_string(&cluster.config).unwrap();
    let mut config: Value = serde_json::from_str(&config).unwrap();
    config["clusters"][0]["cluster"]["server"] = json!(nowhere);
    fs::write(&cluster.config, config.to_string()).unwrap();
    bench.write("shop.yaml", &workload("Deployment", "shop", 3).to_string());
    let manifests = bench.path_text("shop.yaml");
    let table = [
        ("kubernetes-scale", vec![("workload", "deployment/shop"), ("replicas", "6")]),
        ("kubernetes-apply", vec![("manifests", manifests.as_str())]),
    ];
    for (name, with) in table {
        let course = [(Part::Probe, Outcome::Unknown), (Part::Do, Outcome::Failed)];
        kubernetes_step(&bench, &cluster, name, &with).assert_outcomes(&course).await;
    }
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

#[tokio::test(flavor = "multi_thread")]
async fn every_pod_of_a_stateful_set_answers_under_its_name() {
    if rerun_offline() {
        return;
    }
    let bench = Bench::start().await;
    let Some(cluster) = Cluster::start(&bench) else { return };
    let mut db = workload("StatefulSet", "db", 2);
    db["spec"]["serviceName"] = json!("peers");
    db["spec"]["ordinals"] = json!({"start": 3});
    cluster.add("statefulsets", db);
    let names = bench.path("names");
    let command = format!("grep,-qx,{{}},{}", names.display());
    let with = [("name", "db"), ("command", command.as_str())];
    let answer =
        kubernetes_step(&bench, &cluster, "kubernetes-statefulset-names", &with).with_stub("kubectl", EXEC);
    fs::write(&names, "db-3.peers\n").unwrap();
    answer.query().await.assert_outcome(Outcome::Failed).assert_stderr_has("db-4.peers does not answer");
    fs::write(&names, "db-3.peers\ndb-4.peers\n").unwrap();
    answer.run().await.assert_success();
}
