//! The real etcd, API server and controllers of Kubernetes. `kubernetes.py` starts them, and stands in for the node.

use std::process::Command;

use serde_json::Value;

use super::server::{Server, find_program};
use crate::bench::{Bench, wait_until};

const ROLE: &str = include_str!("../../../../../cluster/kubernetes/workloads.yaml");

/// The bench's file `kubeconfig` has three contexts: `admin`, `west` with the rights of [`ROLE`], and `silent` without a server.
pub(crate) struct Cluster {
    _server: Server,
    pub(crate) bench: Bench,
}

impl Cluster {
    /// Call `rerun_offline` first. `None` where a program is missing.
    pub(crate) async fn start() -> Option<Cluster> {
        find_program("kubernetes-client", &["/usr/bin/kubectl", "/usr/local/bin/kubectl"])?;
        find_program("etcd-server", &["/usr/bin/etcd"])?;
        let api = find_program("kubernetes-server", &["/opt/kubernetes/bin/kube-apiserver"])?;
        let bench = Bench::start().await;
        let mut python = Command::new("python3");
        python.args(["-c", include_str!("kubernetes.py")]).arg(api.parent()?).current_dir(bench.path(""));
        let server = Server::start(&mut python);
        wait_until("Kubernetes has started", || {
            assert!(!bench.path("failed").exists(), "{:#?}", bench.lines("kubernetes.log"));
            bench.path("started").exists()
        })
        .await;
        let cluster = Cluster { _server: server, bench };
        cluster.apply(&ROLE);
        Some(cluster)
    }

    /// Runs `kubectl` as the administrator.
    pub(crate) fn kubectl(&self, arguments: &str) -> String {
        let mut kubectl = Command::new("kubectl");
        kubectl.env("KUBECONFIG", self.bench.path("kubeconfig")).env("HOME", self.bench.path("home"));
        let ended = kubectl.args(arguments.split(' ')).current_dir(self.bench.path("")).output().unwrap();
        assert!(ended.status.success(), "{arguments}: {ended:?}");
        String::from_utf8(ended.stdout).unwrap()
    }

    pub(crate) fn apply(&self, manifest: &impl ToString) {
        self.bench.write("applied.yaml", &manifest.to_string());
        self.kubectl("apply --validate=false -f applied.yaml");
    }

    /// The object `KIND/NAME`; `null` if it does not exist.
    pub(crate) fn get(&self, object: &str) -> Value {
        serde_json::from_str(&self.kubectl(&format!("get {object} --ignore-not-found -o json")))
            .unwrap_or_default()
    }
}
