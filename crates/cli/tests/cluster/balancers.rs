//! A real HAProxy follows a service, with the lines that the kits write.

use std::collections::BTreeSet;
use std::fs;
use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Child, Command};

use crate::console::request;
use crate::skip::skip;
use crate::support::Cluster;

const HAPROXY: &str = "/usr/sbin/haproxy";

/// HAProxy beside the agent `n1`, in front of two sides that answer with their names.
struct Balancer {
    cluster: Cluster,
    agent: String,
    address: String,
    processes: Vec<Child>,
}

impl Balancer {
    fn start(kit: &str, params: &[&str], spec: &str) -> Balancer {
        let mut cluster = Cluster::start(&[("n1", "north")], "");
        let agent = cluster.observe_agent("n1");
        let service = format!(
            "{{apiVersion: baton/v1, kind: Service, metadata: {{name: shop}}, spec: {{regions: [east, west], {spec}}}}}"
        );
        cluster.register("service", "shop", &service);
        cluster.baton(&[&["plan", "new", "--from", kit, &cluster.file("shop")], params].concat()).success();
        let [address, east, west, relay] = cluster.free_addresses();
        let mut config = fs::read_to_string(cluster.path("shop/haproxy.cfg"))
            .unwrap()
            .replace("/run/haproxy", &cluster.file("shop"))
            .replace("127.0.0.1 port 7080", &agent.replace(':', " port "))
            .replace("agent 127.0.0.1:7080", &format!("agent {agent}"))
            .replace("127.0.0.1 port 7081", &relay.replace(':', " port "))
            .replace("127.0.0.1:7081", &relay)
            .replace("127.0.0.1:5000", &address)
            .replace("backend shop\n", &format!("listen shop\n bind {address}\n timeout client 1m\n"));
        for (side, own) in [("east", east), ("west", west)] {
            config = config.replace(&format!("{side}.example.com:80"), &own);
            config += &format!("frontend {side}\n bind {own}\n mode http\n timeout client 1m\n");
            config += &format!(" http-request return content-type text/plain string {side}\n");
        }
        cluster.write("shop/haproxy.cfg", &config);
        let mut balancer = Balancer { cluster, agent, address, processes: Vec::new() };
        balancer.wait_for_answer("shop/east", 200);
        balancer.load(false);
        balancer
    }

    fn ask(&self, command: &str) -> Option<String> {
        let mut socket = UnixStream::connect(self.cluster.path("shop/admin.sock")).ok()?;
        socket.write_all(format!("{command}\n").as_bytes()).ok()?;
        let mut answer = String::new();
        socket.read_to_string(&mut answer).ok().map(|_| answer)
    }

    fn load(&mut self, keeps_state: bool) {
        let state = if keeps_state { self.ask("show servers state").unwrap() } else { "1\n".into() };
        self.cluster.write("shop/state", &state);
        let mut command = Command::new(HAPROXY);
        command.args(["-q", "-n", "100", "-f", &self.cluster.file("shop/haproxy.cfg")]);
        if let Some(old) = self.processes.last() {
            command.args(["-sf", &old.id().to_string()]);
        }
        self.processes.push(command.spawn().unwrap());
        if let [.., old, _] = &mut self.processes[..] {
            self.cluster.wait_until("the end of the old HAProxy", || old.try_wait().unwrap().is_some());
        }
    }

    /// Who answers a few clients.
    fn sides(&self) -> Vec<String> {
        let ask = |_| request(&self.address, "GET", "/", "", "").map_or("nobody".into(), |page| page.text);
        Vec::from_iter((0..20).map(ask).collect::<BTreeSet<_>>())
    }

    fn wait_for_sides(&self, sides: &[&str]) {
        self.cluster.wait_until(&format!("clients in {sides:?}"), || self.sides() == sides);
    }

    fn wait_for_answer(&self, side: &str, status: u16) {
        self.cluster.wait_until(&format!("{status} for {side}"), || {
            request(&self.agent, "GET", &format!("/services/{side}"), "", "")
                .is_some_and(|page| page.status == status)
        });
    }

    fn set(&self, region: &str, state: &str) {
        self.cluster.baton(&["service", "set", "shop", region, state, "--reason", "by hand"]).success();
    }

    fn assert_clients_stay_in_west(&mut self) {
        self.wait_for_sides(&["west"]);
        (1..=3).for_each(|id| self.cluster.kill_server(id));
        self.load(true);
        assert_eq!(self.sides(), ["west"]);
        self.cluster.kill_agent("n1");
        self.cluster.start_agent("n1");
        self.wait_for_answer("shop/west", 200);
        self.wait_for_answer("shop/east", 503);
        self.load(false);
        self.wait_for_sides(&["west"]);
    }
}

impl Drop for Balancer {
    fn drop(&mut self) {
        for process in &mut self.processes {
            let _ = (process.kill(), process.wait());
        }
    }
}

#[test]
fn clients_reach_the_primary_through_reloads_and_without_coordinators() {
    if !Path::new(HAPROXY).exists() {
        return skip("haproxy is not installed");
    }
    let hosts = [
        "--param=primary-host=east.example.com",
        "--param=standby-host=west.example.com",
        "--param=primary-port=80",
    ];
    let mut balancer = Balancer::start("postgres", &hosts, "active: [east], limits: {atMost: 1}");
    balancer.wait_for_sides(&["east"]);
    balancer.wait_for_answer("shop/north", 404);
    balancer.cluster.replace_leader();
    balancer.set("east", "inactive");
    balancer.set("west", "active");
    balancer.assert_clients_stay_in_west();
}

#[test]
fn a_region_leaves_when_its_stages_are_over_and_stays_out() {
    if !Path::new(HAPROXY).exists() {
        return skip("haproxy is not installed");
    }
    let mut balancer = Balancer::start(
        "active-active",
        &["--param=balancers=/admin.sock"],
        "active: [east, west], limits: {atLeast: 1}",
    );
    let steps = format!(
        "  steps:
    - {{name: first, region: north, deactivates: {{service: shop, region: east}}, idempotent: true, command: 'true'}}
    - {{name: last, needs: [first], region: north, idempotent: true, command: '{}'}}\n",
        balancer.cluster.blocking_command("go")
    );
    balancer.cluster.run_plan("leave", &steps);
    balancer.wait_for_answer("shop/east", 503);
    balancer.wait_for_answer("shop/east?or-moving", 200);
    balancer.wait_for_sides(&["east", "west"]);
    balancer.cluster.release("go");
    balancer.assert_clients_stay_in_west();
}
