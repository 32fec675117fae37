//! Plays the pilot of a managed service, and the `status` of its sides.

use baton_engine::Command;
use baton_engine::clients::ClientNews;
use baton_engine::managed::{Clearance, Order, Role, Status, Wish};
use baton_plan::managed::Job;

use super::{Script, number, pairs};

const PAIR: &str = "sides: [{region: east, agent: e1, host: 10.0.1.7}, {region: west, agent: w1, host: 10.0.2.7}], \
    with: {port: 5432}, failover: automatic, \
    commands: {status: [status], start: [start], stop: [stop], promote: [promote], follow: [follow]}";

impl Script {
    /// `managed-pair [OUTPUT=VALUE…]`: the service `shop` has its primary in east, with these further outputs, and a copy in west.
    /// Both are at position 100 of the lineage `a`. Their agents are e1 and w1.
    pub(super) fn managed_pair(&mut self, outputs: &str) -> Vec<String> {
        let answers = format!(
            "> status shop east role=primary position=100 lineage=a {outputs}\n\
             > status shop west role=standby position=100 lineage=a follows=yes"
        );
        self.replay(&format!(
            "> office 1 1\n> join e1 east\n> join w1 west\n> automation\n\
             | {{apiVersion: baton/v1, kind: Service, metadata: {{name: shop}}, spec: {{{PAIR}}}}}\n\
             {answers}\n> steer shop adopt east\n{answers}\n> keepers shop east west"
        ));
        self.sides("shop")
    }

    /// `status SERVICE REGION OUTPUT=VALUE…`. It takes a tenth of a second, because an answer counts only after the last change.
    pub(super) fn record_status(&mut self, words: &[&str]) -> Command {
        self.time_ms += 100;
        let service = self.state.managed(words[1], self.now()).expect("a managed service");
        let answer = Status::parse(&pairs(&words[3..]), service.topology);
        Command::RecordStatus { service: words[1].into(), region: words[2].into(), asked: self.now(), answer }
    }

    /// `acknowledged SERVICE`: the primary acknowledges a new write of the canary.
    pub(super) fn acknowledge(&mut self, name: &str) -> Command {
        self.time_ms += 100;
        let revision = self.state.service(name).expect("a service").1.clients().revision;
        Command::RecordClients {
            service: name.into(),
            revision,
            news: ClientNews::Acknowledged { sent_ms: self.time_ms },
        }
    }

    /// `steer SERVICE adopt|open|close|JOB REGION [late]`, `steer SERVICE clear yes|no`, or `steer SERVICE share REGION PERCENT`. A late order has missed a change.
    pub(super) fn steer(&self, words: &[&str]) -> Command {
        let region = words[3].to_owned();
        let order = match words[2] {
            "adopt" => Order::Adopt(region),
            "open" => Order::Open(region),
            "close" => Order::Close(region),
            "clear" if region == "no" => Order::Clear(Clearance::Denied),
            "clear" => Order::Clear(Clearance::Granted),
            "share" => Order::Share(region, number(words[4]) as u8),
            job => {
                Order::Run(Job::WORDS.into_iter().find(|(word, _)| *word == job).expect("a job").1, region)
            }
        };
        let generation = self.state.service(words[1]).expect("a service").1.generation
            - u64::from(words.contains(&"late"));
        Command::Steer { service: words[1].into(), generation, orders: vec![order], salt: String::new() }
    }

    /// `wish SERVICE pause|resume`, or `wish SERVICE discard|accept-loss REGION`
    pub(super) fn wish(&mut self, words: &[&str]) -> Command {
        let wish = match words[2..] {
            ["pause"] => Wish::Pause,
            ["resume"] => Wish::Resume,
            ["discard", region] => Wish::Discard(region.into()),
            ["accept-loss", region] => Wish::AcceptLoss(region.into()),
            _ => panic!("wish {words:?}"),
        };
        let (request, service) = (self.request(), words[1].into());
        Command::Wish { request, service, wish, reason: "a reason".into(), salt: String::new() }
    }

    /// One line for each side.
    pub(super) fn sides(&self, name: &str) -> Vec<String> {
        let service = self.state.managed(name, self.now()).expect("a managed service");
        let lines = service.record.sides.iter().map(|(region, side)| {
            let role = service.role(region).map_or("unknown", Role::word);
            let ports = if service.is_open(region) { "open" } else { "closed" };
            let data = match service.loss_ms(region) {
                _ if service.has_all_data(region) => "the writer, with all data".to_owned(),
                _ if service.primary() == Some(region) => "the writer".to_owned(),
                Some(ms) => format!("{:?}, would lose {ms} ms", side.relation),
                None => format!("{:?}", side.relation),
            };
            format!("{region}: {role}, {ports}, {data}")
        });
        let shared = self
            .state
            .shared_server(name)
            .map(|(region, other)| format!("{other} has the server in {region} too"));
        lines.chain(shared).collect()
    }
}
