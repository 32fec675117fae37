//! The built-in drivers. A driver is a file with `params`, and with the `commands` and the `canary` that a user would otherwise write.

use crate::check::field::Field;
use crate::check::param;
use crate::check::report::Diagnostics;
use crate::check::values::read_keyword;
use crate::document::{self, Node, Value};
use crate::managed::{self, Capability, ManagedSide};
use crate::nearest::is_same;
use crate::plan::Param;

const DRIVERS: [(&str, &str); 7] = [
    ("postgres", include_str!("../../../../drivers/postgres.yaml")),
    ("patroni", include_str!("../../../../drivers/patroni.yaml")),
    ("redis", include_str!("../../../../drivers/redis.yaml")),
    ("mysql", include_str!("../../../../drivers/mysql.yaml")),
    ("haproxy", include_str!("../../../../drivers/haproxy.yaml")),
    ("systemd", include_str!("../../../../drivers/systemd.yaml")),
    ("kubernetes", include_str!("../../../../drivers/kubernetes.yaml")),
];

/// The values with the canary's login. If both are empty, they take those of the driver's own login.
pub(super) const CLIENT_LOGIN: [(&str, &str); 2] = [("client-user", "user"), ("client-password", "password")];

pub(super) struct Driver {
    name: &'static str,
    pub(super) params: Vec<Param>,
    file: Node,
    /// The commands under `watch` replace the usual ones.
    is_watching: bool,
}

/// The request that the driver with this name brings.
pub(in crate::check::automation) fn driver_canary(name: &str, is_watching: bool) -> Option<Node> {
    let file = file_of(name)?;
    if let Some(other) = file.child_node("canaryOf") {
        return driver_canary(other.text()?, is_watching);
    }
    if is_watching { file.child_node("watch")? } else { &file }.child_node("canary").cloned()
}

/// What the driver with this name changes on its servers, in sentences.
pub(crate) fn driver_changes(name: &str) -> Vec<String> {
    match file_of(name).as_ref().and_then(|file| file.child_node("changes")).map(|node| &node.value) {
        Some(Value::List(items)) => items.iter().filter_map(Node::text).map(str::to_owned).collect(),
        _ => Vec::new(),
    }
}

fn file_of(name: &str) -> Option<Node> {
    document::parse(DRIVERS.iter().find(|(own, _)| *own == name)?.1).ok()
}

/// Where to write a key that some driver takes as a value.
pub(in crate::check) fn advice_for_value(key: &str) -> Option<String> {
    DRIVERS.into_iter().find_map(|driver| {
        let params = Driver::parse(driver)?.params;
        let name = params.into_iter().find(|param| is_same(&param.name, key))?.name;
        Some(format!("write it under `with`: `with: {{{name}: …}}`"))
    })
}

impl Driver {
    /// The driver that `uses` names.
    pub(super) fn find(uses: Field<'_>, is_watching: bool) -> Option<Driver> {
        let driver = Driver::parse(read_keyword(uses, &DRIVERS.map(|driver| (driver.0, driver)))?)?;
        Some(Driver { is_watching, ..driver })
    }

    fn parse((name, source): (&'static str, &str)) -> Option<Driver> {
        let file = document::parse(source).ok()?;
        let params = param::read(Field::top(file.child_node("params")?, &Diagnostics::default()));
        Some(Driver { name, params, file, is_watching: false })
    }

    /// The form in which a service stores it.
    pub(super) fn stored(&self) -> managed::Driver {
        let keys = [("sentinel", Capability::Sentinel), ("read-only-start", Capability::ReadOnlyStart)];
        let further =
            keys.into_iter().filter_map(|(key, capability)| self.file.child_node(key).map(|_| capability));
        managed::Driver::new(Some(self.name), &Vec::from_iter(further))
    }

    /// Whether each of its sides is a cluster.
    pub(super) fn has_members(&self) -> bool {
        self.file.child_node("members").is_some()
    }

    /// Whether it is written in Rust, and knows its own defaults.
    pub(super) fn is_native(&self) -> bool {
        self.file.child_node("native").is_some()
    }

    /// Whether the steps of a native driver must store a value. The password is a secret of these steps.
    pub(super) fn needs(&self, name: &str, sides: &[ManagedSide]) -> bool {
        let default =
            self.params.iter().find(|param| param.name == name).and_then(|param| param.default.as_deref());
        let is_for_canary = CLIENT_LOGIN.iter().any(|(own, _)| *own == name);
        ["password", "api-password"].contains(&name)
            || !is_for_canary && sides.iter().any(|side| Some(side.value(name)) != default)
    }

    /// One of its commands. `has_value` says whether a parameter is given, because `onlyWith` can require that.
    pub(super) fn command(&self, verb: &str, has_value: impl Fn(&str) -> bool) -> Option<&Node> {
        let needed = self.file.child_node("onlyWith").and_then(|verbs| verbs.child_node(verb)?.text());
        let of_watch = self.file.child_node("watch").filter(|_| self.is_watching);
        let mut lists =
            of_watch.into_iter().chain([&self.file]).filter_map(|part| part.child_node("commands"));
        lists.find_map(|list| list.child_node(verb)).filter(|_| needed.is_none_or(has_value))
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_steps_of_a_native_driver_store_only_values_without_their_default() {
        let sides = "[{region: east, agent: e1, host: 10.0.1.7}, {region: west, agent: w1, host: 10.0.2.7, with: {owner: pg}}]";
        let source = format!(
            "{{apiVersion: baton/v1, kind: Service, metadata: {{name: shop}}, spec: {{uses: postgres, sides: {sides}}}}}"
        );
        let Ok(crate::Automation::Service(service)) = crate::check_automation(&source, crate::builtin())
        else {
            panic!("no service")
        };
        let has =
            |name| service.generated_plans()[0].steps[0].with.iter().any(|binding| binding.name == name);
        assert_eq!(["owner", "host", "user", "client-user"].map(has), [true, true, false, false]);
    }
}
