//! Checks the parameters of a new run, and adds the defaults.

pub(crate) mod check;
pub(crate) mod default;
pub(crate) mod list;

use std::collections::BTreeMap;

use crate::fault::shortened;
use crate::nearest::suggestion;
use crate::plan::{Child, Param, ParamKind, Plan};
use crate::reference::Missing;
use crate::rule::Rule;
use crate::service::ServiceDefault;
use crate::since::Rules;
use crate::stored::NEWEST;

pub use default::ParamScope;

pub use check::max_items;
pub use list::items;

/// A sentence about a parameter, with its name if the problem is that it has no value.
type ParamProblem<'a> = (Option<&'a str>, String);

impl Plan {
    /// The values of all parameters for a run that is started with `given`, in a cluster of this version.
    ///
    /// # Errors
    /// One sentence for each value that is missing, unknown or invalid.
    pub fn resolve_params(
        &self,
        given: &BTreeMap<String, String>,
        version: u32,
    ) -> Result<BTreeMap<String, String>, Vec<String>> {
        self.check_params(given, version, |_| false)
    }

    /// Like [`Self::resolve_params`], but leaves out the parameters that have no value yet.
    ///
    /// # Errors
    /// One sentence for each value that is unknown or invalid.
    pub fn known_params(
        &self,
        given: &BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, String>, Vec<String>> {
        let (values, mut problems) = self.resolve(given, NEWEST);
        problems.retain(|(missing, _)| missing.is_none());
        self.judge(values, problems, |_| false)
    }

    /// Like [`Self::resolve_params`], if the parameters that `is_open` accepts get their values later.
    ///
    /// # Errors
    /// The sentences about all others. There are none if only open values are missing.
    pub fn check_params(
        &self,
        given: &BTreeMap<String, String>,
        version: u32,
        is_open: impl Fn(&str) -> bool,
    ) -> Result<BTreeMap<String, String>, Vec<String>> {
        let (values, problems) = self.resolve(given, version);
        self.judge(values, problems, is_open)
    }

    /// The parameters for which a step that runs this plan is certain to fail, each with a sentence.
    pub fn wrong_params(&self, call: &Child, version: u32) -> Vec<(String, String)> {
        let given = call.params.iter().filter_map(|(name, value)| {
            let Some(param) = self.params.iter().find(|param| param.name == *name) else {
                return Some((name.clone(), self.describe_unknown_param(name)));
            };
            let value = value.as_literal().filter(|value| Some(*value) != param.default.as_deref())?;
            Some((name.clone(), format!("plan `{}`: {}", self.name, param.normalize(value, version).err()?)))
        });
        let is_missing = |param: &&Param| {
            param.default.is_none() && call.params.iter().all(|(name, _)| *name != param.name)
        };
        let missing = self.params.iter().filter(is_missing).map(|param| {
            (param.name.clone(), format!("plan `{}` gets no value for `{}`", self.name, param.name))
        });
        given.chain(missing).collect()
    }

    fn describe_unknown_param(&self, name: &str) -> String {
        let help =
            suggestion(name, "the parameters are", self.params.iter().map(|param| param.name.as_str()));
        format!("plan `{}` has no parameter `{}`; {help}", self.name, shortened(name))
    }

    fn judge(
        &self,
        values: BTreeMap<String, String>,
        problems: Vec<ParamProblem<'_>>,
        is_open: impl Fn(&str) -> bool,
    ) -> Result<BTreeMap<String, String>, Vec<String>> {
        if !problems.is_empty() {
            return Err(problems
                .into_iter()
                .filter(|(missing, _)| !missing.is_some_and(&is_open))
                .map(|(_, text)| text)
                .collect());
        }
        let broken = Vec::from_iter(self.broken_rules(&values));
        if broken.is_empty() { Ok(values) } else { Err(broken) }
    }

    fn resolve(
        &self,
        given: &BTreeMap<String, String>,
        version: u32,
    ) -> (BTreeMap<String, String>, Vec<ParamProblem<'_>>) {
        let mut problems: Vec<_> = given
            .keys()
            .filter(|name| !self.params.iter().any(|param| param.name == **name))
            .map(|name| (None, self.describe_unknown_param(name)))
            .collect();
        let mut values = BTreeMap::new();
        for (position, param) in self.params.iter().enumerate() {
            let value = match given.get(&param.name) {
                Some(given) => Ok(Some(given.clone())),
                None => param.default_for(&self.params[..position], &values, version),
            };
            // The parameter that this default refers to has been reported already.
            let Ok(value) = value else { continue };
            match value.map(|value| param.normalize(&value, version)) {
                None => problems.push((Some(param.name.as_str()), param.describe_missing_value())),
                Some(Ok(value)) => drop(values.insert(param.name.clone(), value)),
                Some(Err(problem)) => problems.push((None, problem)),
            }
        }
        (values, problems)
    }

    /// The values of a profile, overridden by those in `given`.
    ///
    /// # Errors
    /// A sentence if there is no such profile.
    pub fn with_profile(
        &self,
        profile: &str,
        given: BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, String>, String> {
        let Some(set) = self.profiles.0.get(profile) else {
            let names = self.profiles.0.keys().map(String::as_str);
            let help = suggestion(profile, "the profiles are", names);
            return Err(format!("plan `{}` has no profile `{}`; {help}", self.name, shortened(profile)));
        };
        Ok(set.clone().into_iter().chain(given).collect())
    }

    /// One sentence for each rule that these values break.
    fn broken_rules(&self, values: &BTreeMap<String, String>) -> Vec<String> {
        let is_known = |rule: &&Rule| rule.test.params().iter().all(|name| values.contains_key(*name));
        let broken =
            self.rules.0.iter().filter(is_known).filter(|rule| !rule.test.holds(&self.params, values));
        let messages = broken.map(|rule| {
            let shown = |name: &str| format!("{name} is `{}`", shortened(&values[name]));
            let given: Vec<_> = rule.test.params().into_iter().map(shown).collect();
            let why = rule.message.as_deref().unwrap_or("the plan does not allow that");
            format!("`{rule}` does not hold ({}): {why}", given.join(", "))
        });
        messages.collect()
    }
}

impl Param {
    /// The default in a run whose parameters `above` have these values. The first release did not fill defaults in.
    fn default_for(
        &self,
        above: &[Param],
        values: &BTreeMap<String, String>,
        version: u32,
    ) -> Result<Option<String>, Missing> {
        let Some(default) = self.default.as_ref().filter(|_| self.service_default().is_none()) else {
            return Ok(None);
        };
        if let Some(choice) =
            default::Choice::parse(default, above).filter(|_| Rules::of(version).chooses_defaults())
        {
            return choice.value(above, values);
        }
        let known = |name: &str| above.iter().any(|param| param.name == name);
        match default::parse_with_params(default, known).filter(|_| Rules::of(version).has_parameter_syntax())
        {
            // No type takes a value of that length, so the start is enough to refuse it.
            Some(open) => open.render_start(&ParamScope(values), 2 * check::MAX_VALUE_BYTES).map(Some),
            None => Ok(Some(default.clone())),
        }
    }

    fn describe_missing_value(&self) -> String {
        let name = &self.name;
        match self.service_default() {
            None => format!("parameter `{name}` has no default and must be given: `--param {name}=…`"),
            Some(ServiceDefault { service, side }) => format!(
                "parameter `{name}` must be given, because no single {side} region of service `{service}` is known: \
                 `--param {name}=…`"
            ),
        }
    }

    /// Checks a value, and returns it in the form that steps get. Lists always have commas between their items.
    fn normalize(&self, value: &str, version: u32) -> Result<String, String> {
        self.check(value, version)?;
        match self.kind {
            ParamKind::List => items(value, version).map(|items| items.join(",")),
            ParamKind::Boolean if Rules::of(version).has_parameter_syntax() => Ok(value.to_ascii_lowercase()),
            _ => Ok(value.to_owned()),
        }
    }
}

/// Whether a text is a valid name for a region: lower-case letters, digits and dashes.
pub fn is_region(text: &str) -> bool {
    let allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    (1..=63).contains(&text.len()) && text.bytes().all(allowed)
}

/// The regions of a site, which requests and results write with commas, as in `east-a,east-b`.
pub fn site_regions(site: &str) -> impl Iterator<Item = &str> + Clone {
    site.split(',')
}

/// A site with its regions in order, each once.
pub fn tidy_site(site: &str) -> String {
    Vec::from_iter(std::collections::BTreeSet::from_iter(site_regions(site).map(str::trim))).join(",")
}

/// Whether a site has this region.
pub fn is_in_site(site: &str, region: &str) -> bool {
    site_regions(site).any(|own| own == region)
}

#[cfg(test)]
mod tests;
