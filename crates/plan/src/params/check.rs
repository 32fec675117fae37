//! Checks whether a parameter accepts a value.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use regex::{Regex, RegexBuilder};

use super::{is_region, items};
use crate::fault::shortened;
use crate::plan::{Param, ParamKind};
use crate::since::Rules;
use crate::stored::FIRST;
use crate::{duration, since};

/// The largest number of items in a list. Each item may become a step.
pub(crate) const MAX_ITEMS: usize = 10_000;
/// The same in clusters with a version before [`since::LONG_LISTS`].
const MAX_ITEMS_BEFORE_LONG_LISTS: usize = 1000;
/// The longest value, in bytes.
pub(super) const MAX_VALUE_BYTES: usize = 64 << 10;
/// The longest item in characters.
pub(crate) const MAX_ITEM: usize = 200;
/// The largest compiled regular expression, in bytes.
const MAX_REGEX: usize = 256 << 10;
/// The most compiled regular expressions that are kept.
const MAX_COMPILED: usize = 64;
/// A parameter with this in its pattern says where a secret is.
const SECRET_SOURCE: &str = "(env|file):";

/// The largest number of items in a list, in a cluster of this version.
pub fn max_items(version: u32) -> usize {
    if !Rules::of(version).allows_long_lists() { MAX_ITEMS_BEFORE_LONG_LISTS } else { MAX_ITEMS }
}

/// The oldest cluster version in which a list can have so many items.
pub(crate) fn version_for_items(items: usize) -> u32 {
    if items > MAX_ITEMS_BEFORE_LONG_LISTS { since::LONG_LISTS } else { FIRST }
}

impl Param {
    /// Checks a value in a cluster of this version. The error says what the value should be.
    pub fn check(&self, value: &str, version: u32) -> Result<(), String> {
        if let Some(wanted) = self.kind.unmet_requirement(value, version) {
            return Err(self.refusal(value, &wanted));
        }
        let pattern = self.pattern.as_deref().map(regex).transpose()?;
        let is_secret_source = self.pattern.as_deref().is_some_and(|pattern| pattern.contains(SECRET_SOURCE));
        match self.kind {
            // The value is probably the secret itself, so the message must not repeat it.
            ParamKind::String if is_secret_source && Rules::of(version).hides_secret_values() => {
                self.check_choice(value, pattern.as_deref()).map_err(|_| {
                    format!(
                        "parameter `{}` must say where the secret is, as `env:NAME` or `file:PATH`; do not give the secret itself",
                        self.name
                    )
                })
            }
            ParamKind::List => {
                let items =
                    items(value, version).map_err(|wrong| format!("parameter `{}`: {wrong}", self.name))?;
                items.iter().try_for_each(|item| self.check_choice(item, pattern.as_deref()))
            }
            _ => self.check_choice(value, pattern.as_deref()),
        }?;
        self.check_bounds(value)
    }

    fn refusal(&self, value: &str, wanted: &str) -> String {
        format!("parameter `{}` is `{}`, but must be {wanted}", self.name, shortened(value))
    }

    /// Checks `enum` and `pattern`, for a whole value or for an item of a list.
    fn check_choice(&self, value: &str, pattern: Option<&Regex>) -> Result<(), String> {
        let name = &self.name;
        let refused = |wanted: String| match self.kind {
            ParamKind::List => {
                format!("parameter `{name}` has the item `{}`, but each must {wanted}", shortened(value))
            }
            _ => format!("parameter `{name}` is `{}`, but must {wanted}", shortened(value)),
        };
        if !self.choices.is_empty() && !self.choices.iter().any(|choice| choice == value) {
            let listed: Vec<_> = self.choices.iter().take(20).map(|choice| format!("`{choice}`")).collect();
            let more = if self.choices.len() > 20 { " and others" } else { "" };
            return Err(refused(format!("be one of {}{more}", listed.join(", "))));
        }
        if pattern.is_some_and(|pattern| !pattern.is_match(value)) {
            let written = self.pattern.as_deref().unwrap_or_default();
            return Err(refused(format!("fit the pattern `{}` as a whole", shortened(written))));
        }
        Ok(())
    }

    /// Checks `min` and `max`.
    fn check_bounds(&self, value: &str) -> Result<(), String> {
        let Some(number) = self.kind.measure(value) else { return Ok(()) };
        let bound = |bound: i64| self.kind.format_bound(bound);
        match (self.min, self.max) {
            (Some(min), _) if number < min => Err(self.refusal(value, &format!("at least {}", bound(min)))),
            (_, Some(max)) if number > max => Err(self.refusal(value, &format!("at most {}", bound(max)))),
            _ => Ok(()),
        }
    }
}

impl ParamKind {
    /// What a value of this type must be; `None` if the value is valid.
    fn unmet_requirement(self, value: &str, version: u32) -> Option<String> {
        let (right, wanted) = match self {
            Self::String => (fits_env_variable(value), "at most 64 KiB of text without NUL characters"),
            Self::Region => (is_region(value), "the name of a region: lower-case letters, digits and dashes"),
            Self::Integer => (value.parse::<i64>().is_ok(), "a whole number"),
            Self::Boolean if Rules::of(version).has_parameter_syntax() => {
                (["true", "false"].iter().any(|word| value.eq_ignore_ascii_case(word)), "`true` or `false`")
            }
            Self::Boolean => (matches!(value, "true" | "false"), "`true` or `false`"),
            Self::Duration => (duration::parse(value).is_ok(), "a duration such as `90s` or `15m`"),
            Self::List if fits_env_variable(value) => {
                // Unbalanced brackets are reported elsewhere, with their own message.
                return items(value, version).ok().and_then(|items| list_violation(&items, version));
            }
            Self::List => (false, "items between commas, 64 KiB of text at most"),
        };
        (!right).then(|| wanted.to_owned())
    }

    /// The number to compare with `min` and `max`.
    pub(crate) fn measure(self, value: &str) -> Option<i64> {
        match self {
            Self::Integer => value.parse().ok(),
            Self::Duration => duration::parse(value).ok().map(|ms| i64::try_from(ms).unwrap_or(i64::MAX)),
            _ => None,
        }
    }

    /// Formats a bound as in the plan file.
    pub(crate) fn format_bound(self, number: i64) -> String {
        match (self, u64::try_from(number)) {
            (Self::Duration, Ok(ms)) => duration::format(ms),
            _ => number.to_string(),
        }
    }
}

/// The requirement for lists that these items violate in a cluster of this version; `None` if they are valid.
pub(crate) fn list_violation(items: &[String], version: u32) -> Option<String> {
    let most = max_items(version);
    if items.len() > most {
        Some(format!("{most} items at most, and it has {}", items.len()))
    } else if let Some(long) = items.iter().find(|item| item.chars().count() > MAX_ITEM) {
        Some(format!("items of {MAX_ITEM} characters at most, and one begins with `{}`", shortened(long)))
    } else if let Some(odd) = items.iter().find(|item| item.contains([',', '\n', '\r'])) {
        Some(format!(
            "items between commas, and one of them has a comma or a line end in it: `{}`",
            shortened(odd)
        ))
    } else {
        let odd = items.iter().find(|item| item.contains(char::is_control))?;
        Some(format!("items without control characters, and one has some: `{}`", shortened(odd)))
    }
}

/// Drivers, steps and triggers use the same regular expressions again and again, and compiling takes far longer than matching.
static COMPILED: Mutex<BTreeMap<String, Arc<Regex>>> = Mutex::new(BTreeMap::new());

/// Compiles a regular expression that must match a whole value.
pub(crate) fn regex(pattern: &str) -> Result<Arc<Regex>, String> {
    let compiled = || COMPILED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(built) = compiled().get(pattern) {
        return Ok(Arc::clone(built));
    }
    let build = |text: &str| RegexBuilder::new(text).size_limit(MAX_REGEX).nest_limit(32).build();
    // Compiled alone first: otherwise an unbalanced `)` in it could close the group around it.
    let built = build(pattern).and_then(|_| build(&format!(r"\A(?:{pattern})\z")));
    let built = Arc::new(built.map_err(|error| format_regex_error(&error))?);
    let mut compiled = compiled();
    if compiled.len() >= MAX_COMPILED {
        compiled.pop_last();
    }
    compiled.insert(pattern.to_owned(), Arc::clone(&built));
    Ok(built)
}

fn format_regex_error(error: &regex::Error) -> String {
    if let regex::Error::CompiledTooBig(_) = error {
        return "the pattern is too large once its repetitions are written out".to_owned();
    }
    // The last line has the error. The lines above only show its position.
    let text = error.to_string();
    let last = text.lines().last().unwrap_or_default();
    format!("the pattern is no regular expression: {}", last.trim_start_matches("error: "))
}

/// Whether a value fits into an environment variable, by which steps get it.
fn fits_env_variable(value: &str) -> bool {
    value.len() <= MAX_VALUE_BYTES && !value.contains('\0')
}
