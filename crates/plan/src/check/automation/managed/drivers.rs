//! The built-in drivers. A driver is a file with `params`, and with the `commands` and the `canary` that a user would otherwise write.

use crate::check::field::Field;
use crate::check::param;
use crate::check::report::Diagnostics;
use crate::check::values::read_keyword;
use crate::document::{self, Node};
use crate::nearest::is_same;
use crate::plan::Param;

const DRIVERS: [(&str, &str); 4] = [
    ("postgres", include_str!(concat!(env!("OUT_DIR"), "/drivers/postgres.yaml"))),
    ("redis", include_str!(concat!(env!("OUT_DIR"), "/drivers/redis.yaml"))),
    ("mysql", include_str!(concat!(env!("OUT_DIR"), "/drivers/mysql.yaml"))),
    ("haproxy", include_str!(concat!(env!("OUT_DIR"), "/drivers/haproxy.yaml"))),
];

pub(super) struct Driver {
    pub(super) params: Vec<Param>,
    file: Node,
}

/// The request that the driver with this name brings.
pub(in crate::check::automation) fn driver_canary(name: &str) -> Option<Node> {
    let (_, source) = DRIVERS.iter().find(|(own, _)| *own == name)?;
    document::parse(source).ok()?.child_node("canary").cloned()
}

/// Where to write a key that some driver takes as a value.
pub(in crate::check) fn advice_for_value(key: &str) -> Option<String> {
    DRIVERS.iter().find_map(|(_, source)| {
        let params = Driver::parse(source)?.params;
        let name = params.into_iter().find(|param| is_same(&param.name, key))?.name;
        Some(format!("write it under `with`: `with: {{{name}: …}}`"))
    })
}

impl Driver {
    /// The driver that `uses` names.
    pub(super) fn find(uses: Field<'_>) -> Option<Driver> {
        Driver::parse(read_keyword(uses, &DRIVERS)?)
    }

    fn parse(source: &str) -> Option<Driver> {
        let file = document::parse(source).ok()?;
        let params = param::read(Field::top(file.child_node("params")?, &Diagnostics::default()));
        Some(Driver { params, file })
    }

    /// One of its commands. `has_value` says whether a parameter is given, because `onlyWith` can require that.
    pub(super) fn command(&self, verb: &str, has_value: impl Fn(&str) -> bool) -> Option<&Node> {
        let needed = self.file.child_node("onlyWith").and_then(|verbs| verbs.child_node(verb)?.text());
        self.file.child_node("commands")?.child_node(verb).filter(|_| needed.is_none_or(has_value))
    }
}
