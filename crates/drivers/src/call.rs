//! The values that a verb gets, and the outputs that it gives.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::{env, fmt};

use anyhow::{Context, Result};
use baton_plan::managed::WATCHED;

pub(crate) type Outputs = Vec<(&'static str, String)>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Address {
    pub(crate) host: String,
    pub(crate) port: u16,
}

impl Address {
    /// Reads `HOST:PORT`.
    pub(crate) fn parse(text: &str) -> Option<Address> {
        let (host, port) = text.rsplit_once(':')?;
        Some(Address { host: host.trim_matches(['[', ']']).to_owned(), port: port.parse().ok()? })
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.host, self.port)
    }
}

fn variable_of(name: &str) -> String {
    format!("BATON_PARAM_{}", name.to_uppercase().replace('-', "_"))
}

/// The environment of a verb.
pub(crate) struct Values(pub(crate) BTreeMap<String, String>);

impl Values {
    /// Values for a server that belongs to no service. `password` has the name of its variable first.
    pub(crate) fn of(values: &[(&str, &str)], password: (&str, &str)) -> Values {
        Values([(password.0.to_owned(), password.1.to_owned())].into()).with_defaults(values)
    }

    /// The same for a verb that must change nothing.
    pub(crate) fn watching(mut self) -> Values {
        self.0.insert(WATCHED.to_owned(), true.to_string());
        self
    }

    pub(crate) fn is_watching(&self) -> bool {
        self.variable(WATCHED) == "true"
    }

    #[cfg(test)]
    pub(crate) fn set_variable(&mut self, name: &str, value: &str) {
        self.0.insert(name.to_owned(), value.to_owned());
    }

    /// A missing variable is empty.
    pub(crate) fn variable(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    /// The position that a replica must have applied before its promotion.
    pub(crate) fn announced_position(&self) -> Option<u64> {
        self.variable(baton_plan::managed::ANNOUNCED_POSITION).parse().ok()
    }

    /// A value of the side.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.variable(&variable_of(name))
    }

    /// Steps leave out the values that have their default. Registered services rely on the defaults, so these never change.
    pub(crate) fn with_defaults(mut self, defaults: &[(&str, &str)]) -> Values {
        for (name, default) in defaults {
            if self.get(name).is_empty() {
                self.0.insert(variable_of(name), (*default).to_owned());
            }
        }
        self
    }

    /// The same with another primary.
    pub(crate) fn with_primary(&self, Address { host, port }: &Address) -> Values {
        let primary = [("primary-host", host.clone()), ("primary-port", port.to_string())];
        Values(
            self.0
                .clone()
                .into_iter()
                .chain(primary.map(|(name, value)| (variable_of(name), value)))
                .collect(),
        )
    }

    /// Whether a value exists, if only as an empty one.
    pub(crate) fn is_given(&self, name: &str) -> bool {
        self.0.contains_key(&variable_of(name))
    }

    pub(crate) fn has(&self, flag: &str) -> bool {
        self.get(flag) == "true"
    }

    pub(crate) fn service(&self) -> &str {
        self.variable("BATON_SERVICE")
    }

    pub(crate) fn is_planned(&self) -> bool {
        self.variable("BATON_MODE") == "graceful" && self.variable("BATON_DRILL") != "true"
    }

    /// Whether `stop` belongs to a restart, and so must end the process of a copy.
    pub(crate) fn stops_for_restart(&self) -> Result<bool> {
        Ok(self.is_planned() && !self.is_primary()?)
    }

    /// Whether `stop` ends the primary of a planned move, and not a side that must take no writes.
    pub(crate) fn hands_over(&self) -> Result<bool> {
        Ok(self.is_planned() && self.standby()? != self.address()?)
    }

    /// Whether `stop` ends a fenced primary for its rescue. Clients wait meanwhile.
    pub(crate) fn stops_for_rescue(&self) -> bool {
        !self.is_planned() && self.is_primary().is_ok_and(|is_primary| is_primary)
    }

    /// Whether the data of this side counts, whatever its server says.
    pub(crate) fn is_primary(&self) -> Result<bool> {
        Ok(self.address()? == self.primary()?)
    }

    pub(crate) fn address(&self) -> Result<Address> {
        self.address_in("host", "port")
    }

    pub(crate) fn primary(&self) -> Result<Address> {
        self.address_in("primary-host", "primary-port")
    }

    /// The other side of a move.
    pub(crate) fn standby(&self) -> Result<Address> {
        self.address_in("standby-host", "standby-port")
    }

    fn address_in(&self, host: &str, port: &str) -> Result<Address> {
        let port = self.get(port).parse().with_context(|| format!("the value {port} is no port"))?;
        Ok(Address { host: self.get(host).to_owned(), port })
    }

    /// The side in west of a pair, with further values.
    #[cfg(test)]
    pub(crate) fn of_west(more: &[(&str, &str)]) -> Values {
        let usual =
            [("region", "west"), ("sides", "east,west"), ("host", "10.0.2.7"), ("primary-host", "10.0.1.7")];
        Values(usual.iter().chain(more).map(|(name, value)| (variable_of(name), value.to_string())).collect())
    }

    pub(crate) fn list(&self, name: &str) -> Vec<&str> {
        self.get(name).split(',').map(str::trim).filter(|item| !item.is_empty()).collect()
    }
}

pub(crate) fn perform(verb: impl FnOnce(Values) -> Result<Outputs>) -> Result<()> {
    let variables =
        env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()));
    let values = Values(variables.collect());
    // The verb gives up the right to open this file.
    let file = File::options().create(true).append(true).open(values.variable("BATON_OUTPUT"));
    let mut file = file.context("cannot open the file that BATON_OUTPUT names")?;
    env::set_current_dir("/")?;
    let lines = verb(values)?.into_iter().map(|(name, value)| {
        if value.contains('\n') {
            format!("{name}<<END\n{value}\nEND\n")
        } else {
            format!("{name}={value}\n")
        }
    });
    file.write_all(String::from_iter(lines).as_bytes()).context("cannot write the outputs")
}

/// Compares the defaults in the code of a driver with those in its YAML file.
#[cfg(test)]
pub(crate) fn assert_defaults(driver: &str, defaults: &[(&str, &str)]) {
    let sides = "[{region: east, agent: e1, host: 10.0.1.7}, {region: west, agent: w1, host: 10.0.2.7}]";
    let source = format!(
        "{{apiVersion: baton/v1, kind: Service, metadata: {{name: shop}}, spec: {{uses: {driver}, sides: {sides}}}}}"
    );
    let Ok(baton_plan::Automation::Service(service)) =
        baton_plan::check_automation(&source, baton_plan::builtin())
    else {
        panic!("no service")
    };
    let values = Values::of_west(&[]).with_defaults(defaults);
    for (name, value) in
        service.managed.unwrap().sides[1].values.iter().filter(|(name, _)| *name != "client-user")
    {
        assert_eq!(values.get(name), value.replace("false", ""), "{name}");
    }
}
