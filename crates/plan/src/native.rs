//! Native actions, which an agent performs without an external program. The table of keys defines the fields of each
//! kind. A plan stores them as a tree, so a new key does not change the stored format.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::reference::Template;

/// The exit code of a native action that provably had no effect.
pub const NOTHING_HAPPENED: i32 = 75;

/// The kinds of faults, as step templates and agents' configurations name them.
pub const FAULTS: &[&str] = &["cut", "slow", "load", "disk-full", "kill", "freeze"];

#[doc(hidden)]
#[deprecated(note = "use `FAULTS`, which has all kinds")]
pub const FAULT_KINDS: [&str; 5] = ["cut", "slow", "load", "disk-full", "kill"];

/// The resource of which every fault draws one unit.
pub const FAULT_RESOURCE: &str = "faults";

/// The longest `lasts` of a fault, in milliseconds.
pub const MAX_FAULT_MS: u64 = 15 * 60_000;

/// One request to one kind of target. In a probe or a `wait`, it is a question and changes nothing.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Native {
    /// The kind of target.
    pub kind: Kind,
    /// The fields with the keys of the plan file, in their order in the table of keys.
    pub fields: Vec<(String, FieldValue)>,
}

/// The kinds of targets for native actions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// An HTTP server.
    Http,
    /// A PostgreSQL server.
    Postgres,
    /// A name server that takes updates (RFC 2136).
    Dns,
    /// HAProxy's runtime API.
    Haproxy,
    /// The agent's own host, on which a drill injects a fault.
    Fault,
}

/// A value of a native action.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum FieldValue {
    /// Text with references.
    Text(Template),
    /// A number, a boolean or null, as JSON.
    Scalar(String),
    /// Milliseconds.
    Duration(u64),
    /// A list of values.
    List(Vec<FieldValue>),
    /// Values by name.
    Map(Vec<(String, FieldValue)>),
    /// A value that only the agent reads: `env:NAME` or `file:PATH`.
    Secret(Template),
}

impl Kind {
    /// All kinds.
    pub const ALL: [Kind; 5] = [Kind::Http, Kind::Postgres, Kind::Dns, Kind::Haproxy, Kind::Fault];

    /// The key in a plan.
    pub fn word(self) -> &'static str {
        match self {
            Kind::Http => "http",
            Kind::Postgres => "postgres",
            Kind::Dns => "dns",
            Kind::Haproxy => "haproxy",
            Kind::Fault => "fault",
        }
    }
}

impl Native {
    /// The value of a field, if it is given.
    pub fn get(&self, name: &str) -> Option<&FieldValue> {
        self.fields.iter().find(|(key, _)| key == name).map(|(_, given)| given)
    }

    /// The fields as JSON, with references filled in by `fill`. A secret becomes `{"secret": "env:NAME"}`.
    ///
    /// # Errors
    /// The first error of `fill`.
    pub fn render<E>(&self, mut fill: impl FnMut(&Template) -> Result<String, E>) -> Result<String, E> {
        let mut asked = object(&self.fields, &mut fill)?;
        if let (Kind::Http, Some(FieldValue::Text(url))) = (self.kind, self.get("url")) {
            asked["url"] = url.render_url(&mut fill)?.into();
        }
        let escape = asked.as_object_mut().and_then(|fields| fields.remove("escape"));
        if let Some(json) = self.get("json").filter(|_| escape.is_some_and(|escape| escape != "false")) {
            asked["json"] = json.json(&mut |text: &Template| text.render_chat(&mut fill))?;
        }
        Ok(asked.to_string())
    }

    /// The question whether the wanted state is already there. Only some kinds can ask that.
    pub(crate) fn as_question(&self) -> Option<Native> {
        let changing: &[&str] = match self.kind {
            Kind::Dns => &["from", "ttl", "tsig"],
            Kind::Haproxy => &["cutSessions", "last"],
            Kind::Http | Kind::Postgres | Kind::Fault => return None,
        };
        let fields = self.fields.iter().filter(|(name, _)| !changing.contains(&name.as_str()));
        Some(Native { kind: self.kind, fields: fields.cloned().collect() })
    }

    /// Removes `tls` if its authority is empty. Agents of the first release would look for a file with an empty name.
    pub(crate) fn remove_unused(&mut self, filled: &dyn Fn(&Template) -> Template) {
        let is_empty = |(_, given): &(String, FieldValue)| matches!(given, FieldValue::Text(text) if filled(text).as_literal() == Some(""));
        let is_unused =
            |given: &FieldValue| matches!(given, FieldValue::Map(keys) if keys.iter().any(is_empty));
        self.fields.retain(|(name, given)| name != "tls" || !is_unused(given));
    }

    /// Makes the URL of a step template a secret if `with` names the source of one. The value of a reference never does, or
    /// whoever starts a run could choose a secret.
    pub(crate) fn mark_secret_url(&mut self, filled: &dyn Fn(&Template) -> Template) {
        let is_source = |text: &str| text.starts_with("env:") || text.starts_with("file:/");
        if let Some((_, value)) = self.fields.iter_mut().find(|(name, _)| name == "url")
            && let FieldValue::Text(url) = value
            && filled(url).as_literal().is_some_and(is_source)
        {
            *value = FieldValue::Secret(url.clone());
        }
    }

    /// All texts in which references are filled in.
    pub(crate) fn texts(&self) -> Vec<&Template> {
        let texts = self.leaves().filter_map(|value| match value {
            FieldValue::Text(text) | FieldValue::Secret(text) => Some(text),
            _ => None,
        });
        texts.collect()
    }

    /// All single values, also those in lists and mappings.
    pub(crate) fn leaves(&self) -> impl Iterator<Item = &FieldValue> {
        self.fields.iter().flat_map(|(_, value)| value.leaves())
    }
}

impl FieldValue {
    fn leaves(&self) -> Vec<&FieldValue> {
        match self {
            FieldValue::List(items) => items.iter().flat_map(FieldValue::leaves).collect(),
            FieldValue::Map(entries) => entries.iter().flat_map(|(_, value)| value.leaves()).collect(),
            single => vec![single],
        }
    }

    pub(crate) fn secret_source(&self) -> Option<&Template> {
        let FieldValue::Secret(source) = self else { return None };
        Some(source)
    }

    pub(crate) fn change_texts(&mut self, change: &dyn Fn(&mut Template)) {
        match self {
            FieldValue::Text(text) | FieldValue::Secret(text) => change(text),
            FieldValue::Scalar(_) | FieldValue::Duration(_) => {}
            FieldValue::List(items) => items.iter_mut().for_each(|item| item.change_texts(change)),
            FieldValue::Map(entries) => entries.iter_mut().for_each(|(_, value)| value.change_texts(change)),
        }
    }

    /// Recursive. The file's limits also limit the depth.
    fn json<E>(&self, fill: &mut impl FnMut(&Template) -> Result<String, E>) -> Result<Value, E> {
        Ok(match self {
            FieldValue::Text(text) => Value::from(fill(text)?),
            // The check of the plan has made sure that this is valid JSON.
            FieldValue::Scalar(literal) => serde_json::from_str(literal).unwrap_or(Value::Null),
            FieldValue::Duration(ms) => Value::from(*ms),
            FieldValue::List(items) => items.iter().map(|item| item.json(fill)).collect::<Result<_, E>>()?,
            FieldValue::Map(entries) => object(entries, fill)?,
            FieldValue::Secret(text) => serde_json::json!({"secret": fill(text)?}),
        })
    }
}

fn object<E>(
    entries: &[(String, FieldValue)],
    fill: &mut impl FnMut(&Template) -> Result<String, E>,
) -> Result<Value, E> {
    let entries = entries.iter().map(|(name, value)| Ok((name.clone(), value.json(fill)?)));
    Ok(Value::Object(entries.collect::<Result<_, E>>()?))
}

#[doc(hidden)]
#[deprecated(note = "use `FieldValue`")]
pub type Given = FieldValue;

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn a_value_cannot_change_the_path_or_the_query_of_a_url() {
        let table = [
            (
                "http://h/services/${item}/restart?force=false",
                "db/delete?all=1#",
                "http://h/services/db%2Fdelete%3Fall%3D1%23/restart?force=false",
            ),
            ("http://h?name=${item}", "a&b ü", "http://h?name=a%26b%20%C3%BC"),
            ("http://h/a/${item}/b", "..", "http://h/a/%2E%2E/b"),
            ("${item}/health", "https://h/a", "https://h/a/health"),
            ("https://${item}/health", "[::1]:80", "https://[::1]:80/health"),
            ("https://h${item}", "/a/b?c=d", "https://h/a/b?c=d"),
        ];
        for (url, value, expected) in table {
            let fields = vec![("url".to_owned(), FieldValue::Text(Template::parse(url).unwrap()))];
            let asked = Native { kind: Kind::Http, fields }.render(|_| Ok::<_, !>(value.to_owned()));
            assert_eq!(serde_json::from_str::<Value>(&asked.unwrap()).unwrap()["url"], expected);
        }
    }

    #[test]
    fn what_is_asked_is_json_with_its_references_filled_in() {
        let text = |text: &str| FieldValue::Text(Template::parse(text).unwrap());
        let fields = [
            ("url", text("http://${params.host}/a")),
            ("expect", FieldValue::List(vec![FieldValue::Scalar("201".into())])),
            ("timeout", FieldValue::Duration(5000)),
            (
                "json",
                FieldValue::Map(vec![
                    ("on".into(), FieldValue::Scalar("true".into())),
                    ("n".into(), text("x")),
                ]),
            ),
            ("password", FieldValue::Secret(Template::literal("env:P"))),
        ];
        let fields = fields.map(|(name, given)| (name.to_owned(), given)).to_vec();
        let native = Native { kind: Kind::Http, fields };
        let filled = native.render(|text| Ok::<_, !>(text.to_string().replace("${params.host}", "h")));
        let filled: Value = serde_json::from_str(&filled.unwrap()).unwrap();
        let expected = serde_json::json!({
            "url": "http://h/a", "expect": [201], "timeout": 5000, "json": {"on": true, "n": "x"},
            "password": {"secret": "env:P"},
        });
        assert_eq!(filled, expected);
        assert_eq!(native.texts().len(), 3);
    }
}
