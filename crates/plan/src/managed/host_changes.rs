//! What a change of `failover` does to the hosts of a service with data.

use super::Managed;
use crate::check::driver_changes;

impl Managed {
    /// One sentence for each change, if this file replaces `old`. Empty if its mode stays, or it has no data.
    pub fn host_changes(&self, old: Option<&Managed>) -> Vec<String> {
        let acted = old.filter(|old| !old.is_watched);
        let texts: &[&str] = match acted {
            _ if !self.has_data() => &[],
            None if self.is_watched && old.is_some() => &[],
            None if self.is_watched => &["nothing changes: Baton only reads"],
            None => return self.first_changes(),
            Some(_) if self.is_watched => &[
                "Baton removes its boot guard and its settings from each server, as for a deletion. The data of the canary stays",
                "each keeper then removes its firewall rules",
                "from then on, Baton starts no server, and nothing of it fails over",
            ],
            Some(old) if old.is_automatic == self.is_automatic => &[],
            Some(_) if self.is_automatic => {
                &["nothing changes now. Baton will promote a replica without asking"]
            }
            Some(_) => &["nothing changes now. Baton will ask before it promotes a replica"],
        };
        texts.iter().map(|text| (*text).to_owned()).collect()
    }

    fn first_changes(&self) -> Vec<String> {
        let ports = self.sides.iter().map(|side| format!("{} in {}", side.value("port"), side.region));
        let lease = format!(
            "each keeper adds an nftables table for its port ({}). That fences a primary whose lease expires, and each server after a boot until Baton has seen it",
            Vec::from_iter(ports).join(", ")
        );
        let guard = self.guard.as_ref().map(|_| {
            "the systemd unit of each server gets a boot guard, which starts it only behind its keeper"
                .to_owned()
        });
        let driver = self.driver.iter().flat_map(|driver| &driver.name).flat_map(|name| driver_changes(name));
        let poolers = self.poolers.iter().map(|pooler| {
            format!("the agent {} writes {}, and reloads PgBouncer", pooler.agent, pooler.file)
        });
        let route = self.routes_clients().then(|| "Baton runs `route` for the present primary".to_owned());
        let repairs = format!(
            "from then on, Baton starts a server that has stopped, rebuilds a replica that does not follow, and {}",
            if self.is_automatic {
                "promotes a replica without asking"
            } else {
                "asks before it promotes one"
            }
        );
        [lease].into_iter().chain(guard).chain(driver).chain(poolers).chain(route).chain([repairs]).collect()
    }
}

#[cfg(test)]
mod tests {
    use crate::{Automation, builtin, check_automation};

    fn changes(old: Option<&str>, new: &str) -> String {
        let read = |mode: &str| {
            let sides = "[{region: east, agent: e1, host: a}, {region: west, agent: w1, host: b}]";
            let source = format!(
                "{{apiVersion: baton/v1, kind: Service, metadata: {{name: shop}}, spec: {{uses: redis, sides: {sides}, failover: {mode}}}}}"
            );
            let Ok(Automation::Service(service)) = check_automation(&source, builtin()) else {
                panic!("{mode}")
            };
            *service.managed.unwrap()
        };
        read(new).host_changes(old.map(read).as_ref()).join("\n")
    }

    #[test]
    fn only_a_change_of_the_mode_changes_the_hosts() {
        let up = changes(Some("watch"), "ask");
        assert!(up.contains("6379 in east, 6379 in west") && up.contains("replicaof 127.0.0.1 1"), "{up}");
        assert_eq!(changes(None, "ask"), up);
        assert!(changes(Some("automatic"), "watch").contains("removes its firewall rules"));
        assert!(changes(None, "watch").starts_with("nothing changes"));
        assert!(changes(Some("ask"), "automatic").contains("without asking"));
        assert_eq!(["watch", "ask", "automatic"].map(|mode| changes(Some(mode), mode)), ["", "", ""]);
    }
}
