//! Defaults that are made of other parameters, such as `db.${params.to}.example`.

use std::collections::BTreeMap;

use crate::plan::Param;
use crate::reference::{Missing, Reference, RunField, Scope, Template};

/// The default as a text with references, if it has some and all of them are parameters that are `known`. Any other text
/// stands for itself: `${HOME}` in a default is for a shell.
pub(crate) fn parse_with_params(default: &str, known: impl Fn(&str) -> bool) -> Option<Template> {
    let template = Template::parse(default).ok().filter(|template| template.references().next().is_some())?;
    let is_known = |reference: &Reference| matches!(reference, Reference::Param(name) if known(name));
    let is_open = template.references().all(is_known);
    is_open.then_some(template)
}

/// A default such as `${params.port-${params.to}}`, which takes the value of `port-west` if `to` is `west`.
pub(crate) struct Choice<'a> {
    prefix: &'a str,
    by: &'a str,
}

impl<'a> Choice<'a> {
    /// The choice, if the default is one among the parameters `above`.
    pub(crate) fn parse(default: &'a str, above: &[Param]) -> Option<Self> {
        let (prefix, by) = default.strip_prefix("${params.")?.strip_suffix("}}")?.split_once("${params.")?;
        let names = || above.iter().map(|param| param.name.as_str());
        (names().any(|name| name == by) && names().any(|name| name.starts_with(prefix)))
            .then_some(Self { prefix, by })
    }

    /// The chosen value. `None` if no parameter has the chosen name.
    pub(crate) fn value(
        &self,
        above: &[Param],
        values: &BTreeMap<String, String>,
    ) -> Result<Option<String>, Missing> {
        let value =
            |name: &str| values.get(name).cloned().ok_or_else(|| Missing(Reference::Param(name.to_owned())));
        let name = format!("{}{}", self.prefix, value(self.by)?);
        above.iter().any(|param| param.name == name).then(|| value(&name)).transpose()
    }
}

/// Fills in parameters outside of a run.
#[derive(Debug, Clone, Copy)]
pub struct ParamScope<'a>(pub &'a BTreeMap<String, String>);

impl Scope for ParamScope<'_> {
    fn param(&self, name: &str) -> Option<String> {
        self.0.get(name).cloned()
    }
    fn run(&self, _: RunField) -> String {
        String::new()
    }
    fn output(&self, _: &str, _: &str) -> Option<String> {
        None
    }
    fn item(&self) -> Option<String> {
        None
    }
}
