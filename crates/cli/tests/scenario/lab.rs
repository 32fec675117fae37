//! The lab: two regions on loopback, a Baton cluster, a client that places orders, and a client that monitors the
//! databases.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};

use rustix::process::Signal;
use tempfile::TempDir;

use crate::support::{Cluster, REGIONS, SHORT_LEASES, send};

/// A running lab. Dropping it stops the cluster, the clients and the regions.
pub(crate) struct Lab {
    pub(crate) cluster: Cluster,
    clients: Vec<Child>,
    folder: TempDir,
}

impl Lab {
    /// Starts the lab. If packages are missing, prints why and returns `None`.
    pub(crate) fn set_up() -> Option<Lab> {
        Lab::set_up_with(&[])
    }

    /// Starts the lab with a backup repository of limited size. This needs root.
    pub(crate) fn set_up_with_repository(size: &str) -> Option<Lab> {
        if !rustix::process::geteuid().is_root() {
            crate::skip::skip("only root can give the repository a file system of its own");
            return None;
        }
        Lab::set_up_with(&[("REPO_SIZE", size)])
    }

    fn set_up_with(environment: &[(&str, &str)]) -> Option<Lab> {
        let folder = tempfile::Builder::new().prefix("baton-lab-").tempdir().expect("a folder");
        for _ in 0..20 {
            let place = folder.path().to_str().expect("UTF-8");
            match run_script_with("lab", &["up", place, &next_subnet()], environment) {
                Ok(_) => return Some(Lab::start_cluster_and_clients(folder)),
                Err(why) if why.contains("not installed") => {
                    crate::skip::skip(why.trim());
                    return None;
                }
                // The subnet is in use: try the next one.
                Err(why) if why.contains("choose another NET") => {
                    std::fs::remove_file(folder.path().join("net")).expect("the half laboratory's net");
                }
                Err(why) => panic!("{why}"),
            }
        }
        panic!("no free addresses were found");
    }

    fn start_cluster_and_clients(folder: TempDir) -> Lab {
        let cluster = Cluster::start(&REGIONS, SHORT_LEASES);
        let service = scenario_path("plans/service.yaml");
        cluster.baton(&["service", "register", service.to_str().expect("UTF-8")]).success();
        let mut lab = Lab { cluster, clients: Vec::new(), folder };
        lab.clients = ["orders", "watch"].map(|what| lab.spawn_client(what)).into();
        lab.wait_for_orders(10);
        lab
    }

    fn spawn_client(&self, what: &str) -> Child {
        let log = self.path(&format!("{what}.log"));
        let mut command = Command::new(scenario_path("client.py"));
        command.args([what, &self.net()]).arg(log).stdin(Stdio::null()).stdout(Stdio::null());
        command.spawn().expect("a customer")
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(crate) fn folder(&self) -> &str {
        self.folder.path().to_str().expect("UTF-8")
    }

    pub(crate) fn net(&self) -> String {
        std::fs::read_to_string(self.path("net")).expect("its addresses").trim().to_owned()
    }

    /// Runs `lab WHAT DIR …`, and panics if it fails.
    #[track_caller]
    pub(crate) fn run_lab(&self, what: &str, more: &[&str]) -> String {
        let arguments = [&[what, self.folder()], more].concat();
        run_script("lab", &arguments).unwrap_or_else(|why| panic!("lab {what}: {why}"))
    }

    /// Kills the region's database. The last `held_back` seconds of its WAL do not reach the standby.
    pub(crate) fn lose_database(&self, region: &str, held_back: &str) {
        self.run_lab("lose", &[region, held_back]);
    }

    /// Runs a query in a region's database and returns the result.
    #[track_caller]
    pub(crate) fn sql(&self, region: &str, statement: &str) -> String {
        self.run_shell("sql \"$3\" \"$4\"", &[region, statement])
    }

    /// Runs shell code with the functions of the scenario's `lib.sh`. Its arguments begin at `$3`.
    #[track_caller]
    pub(crate) fn run_shell(&self, text: &str, arguments: &[&str]) -> String {
        let script = format!(r#"LAB=$1; . "$2/lib.sh"; lab_addresses; {text}"#);
        let folder = scenario_path("").display().to_string();
        let mut command = Command::new("bash");
        command.args(["-c", &script, "by-hand", self.folder(), &folder]).args(arguments);
        let output = command.output().expect("bash runs");
        String::from_utf8(output.stdout).expect("UTF-8").trim().to_owned()
    }

    /// Waits until this many more orders have been acknowledged.
    pub(crate) fn wait_for_orders(&self, more: usize) {
        let count = || {
            let log = std::fs::read_to_string(self.path("orders.log")).unwrap_or_default();
            log.lines().filter(|line| line.split(' ').nth(3) == Some("200")).count()
        };
        let before = count();
        self.cluster.wait_until("customers to be served", || count() >= before + more);
    }

    /// Starts a run of a plan that moves the shop, with additional parameters.
    pub(crate) fn start(&self, plan: &str, params: &[&str]) -> String {
        self.start_file(&scenario_path(&format!("plans/{plan}.yaml")), params)
    }

    /// Starts the restore beside production.
    pub(crate) fn start_drill(&self) -> String {
        let file = scenario_path("plans/drill.yaml");
        self.cluster.run_with(file.to_str().expect("UTF-8"), &["--param", &format!("lab={}", self.folder())])
    }

    fn start_file(&self, file: &Path, more: &[&str]) -> String {
        let params = self.run_lab("params", &[]);
        let more = more.iter().flat_map(|param| ["--param", param]);
        let arguments: Vec<_> = params.split_whitespace().chain(more).collect();
        self.cluster.run_with(file.to_str().expect("UTF-8"), &arguments)
    }

    /// Starts a failover from the lost region, with additional parameters.
    pub(crate) fn start_failover(&self, params: &[&str]) -> String {
        self.start_edited_failover(None, params)
    }

    /// [`Self::start_failover`], with some words of the plan replaced.
    pub(crate) fn start_failover_with(&self, text: &str, replacement: &str) -> String {
        self.start_edited_failover(Some((text, replacement)), &[])
    }

    /// Writes the failover plan with `rpo: 1m`, because the last order that reached west can be seconds old on a busy machine.
    pub(crate) fn write_failover(&self, edit: Option<(&str, &str)>) -> PathBuf {
        let mut plan = std::fs::read_to_string(scenario_path("plans/failover.yaml")).expect("the plan");
        for (text, replacement) in [("rpo: 2s", "rpo: 1m")].into_iter().chain(edit) {
            assert!(plan.contains(text), "the plan does not say {text}");
            plan = plan.replace(text, replacement);
        }
        let file = self.path("failover.yaml");
        std::fs::write(&file, plan).expect("the plan");
        file
    }

    fn start_edited_failover(&self, edit: Option<(&str, &str)>, params: &[&str]) -> String {
        let file = self.write_failover(edit);
        let lost = std::fs::read_to_string(self.path("lost-at")).expect("when it was lost");
        let lost = format!("lost-at={}", lost.trim());
        self.start_file(&file, &[&[lost.as_str()], params].concat())
    }

    /// The pid of the region's database process with this title.
    pub(crate) fn database_process(&self, region: &str, title: &str) -> u32 {
        let postmaster = std::fs::read_to_string(self.path(&format!("pids/postgres-{region}")));
        let postmaster = postmaster.expect("its record");
        let postmaster = postmaster.split(' ').next().expect("its id");
        let pattern = format!("postgres: {region}: {title}");
        self.find_pid(&["-P", postmaster, "-f", &pattern]).expect("the database's process")
    }

    /// Waits for a process whose command line matches, and returns its pid.
    pub(crate) fn wait_for_process(&self, pattern: &str) -> u32 {
        self.cluster.wait_for(pattern, || self.find_pid(&["-f", pattern]))
    }

    fn find_pid(&self, arguments: &[&str]) -> Option<u32> {
        let output = Command::new("pgrep").args(arguments).output().expect("pgrep runs");
        String::from_utf8(output.stdout).ok()?.lines().next()?.parse().ok()
    }

    /// Waits until `pg_promote` is running on the standby, blocked by its startup process.
    pub(crate) fn wait_for_promotion(&self, region: &str) {
        let asked = "SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'SELECT pg_promote%' AND state = 'active'";
        self.cluster.wait_until("pg_promote to wait", || self.sql(region, asked) == "1");
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        for client in &mut self.clients {
            let _ = client.kill();
            let _ = client.wait();
        }
        if let Err(why) = run_script("lab", &["down", self.folder()]) {
            eprintln!("{why}");
        }
    }
}

/// A process that is frozen until this is dropped.
pub(crate) struct Frozen(u32);

impl Frozen {
    pub(crate) fn freeze(pid: u32) -> Frozen {
        send(pid, Signal::STOP);
        Frozen(pid)
    }
}

impl Drop for Frozen {
    fn drop(&mut self) {
        send(self.0, Signal::CONT);
    }
}

/// The scenario's folder, or something in it.
pub(crate) fn scenario_path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../cluster/scenarios/postgres").join(name)
}

/// Runs one of the scenario's scripts. Returns its stdout, or all its output if it fails.
pub(crate) fn run_script(name: &str, arguments: &[&str]) -> Result<String, String> {
    run_script_with(name, arguments, &[])
}

fn run_script_with(name: &str, arguments: &[&str], environment: &[(&str, &str)]) -> Result<String, String> {
    let mut command = Command::new(scenario_path(name));
    let output = command.args(arguments).envs(environment.iter().copied()).stdin(Stdio::null()).output();
    let output = output.expect("the script runs");
    let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
    match output.status.success() {
        true => Ok(text(output.stdout)),
        false => Err(format!("{name} {arguments:?}: {}{}", text(output.stdout), text(output.stderr))),
    }
}

/// A subnet that no other lab of this process uses. Collisions with other processes are rare.
fn next_subnet() -> String {
    static LABS: AtomicU32 = AtomicU32::new(0);
    let lab = LABS.fetch_add(1, Ordering::Relaxed);
    format!("127.{}", 60 + (std::process::id() * 7 + lab) % 190)
}
