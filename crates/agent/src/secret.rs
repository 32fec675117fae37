//! Secrets. A plan only names them. They are read here right before they are used, and masked in everything that is
//! reported.
//!
//! A process gets its secrets through environment variables, never through arguments. Nothing that Baton writes
//! contains a secret.

mod sources;
mod spelling;

use std::collections::BTreeMap;
use std::fs;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};
use serde_json::Value;

pub(crate) use sources::KnownSources;
pub use spelling::mask;
use spelling::{MASK, MIN_MASKED_IN_WORDS};

use crate::attempt::Call;

/// Bytes. Single lines of a longer secret, such as a key, are masked as well, but only from this length on: a shorter
/// line reveals nothing.
const MIN_MASKED_LINE: usize = 8;

/// The secrets of one call.
#[derive(Debug, Default)]
pub(crate) struct Secrets {
    /// Where the values were read.
    places: Vec<String>,
    variables: Vec<(String, String)>,
    /// Texts to mask, longest first.
    masked: Vec<String>,
    /// The texts that are also masked in results, by their places. A secret that only another step names is not among them.
    in_results: BTreeMap<String, Vec<String>>,
}

impl Secrets {
    /// Reads the secrets that a call needs.
    ///
    /// # Errors
    /// Which secret cannot be read, and why. The text never contains a value.
    pub(crate) fn of(call: &Call) -> Result<Secrets, String> {
        let places: Vec<(String, String)> = match call {
            Call::Process { secrets, .. } => {
                secrets.clone().into_iter().filter(|(_, place)| !place.is_empty()).collect()
            }
            Call::Native { asked, .. } => secret_variables(asked),
        };
        let variables = places.iter().map(|(name, place)| Ok((name.clone(), read(place)?)));
        let variables: Vec<_> = variables.collect::<Result<_, String>>()?;
        let masked = sort_longest_first(
            variables.iter().flat_map(|(_, value)| encodings(value).into_iter().chain(url_path(value))),
        );
        let places: Vec<_> = places.into_iter().map(|(_, place)| place).collect();
        let in_results =
            places.iter().cloned().zip(variables.iter().map(|(_, value)| encodings(value))).collect();
        Ok(Secrets { places, variables, masked, in_results })
    }

    /// Where the values were read.
    pub(crate) fn places(&self) -> impl Iterator<Item = &str> {
        self.places.iter().map(String::as_str)
    }

    /// Also masks the secrets of this agent's other steps, except short ones, which may be ordinary words.
    /// `affects_results` chooses the places whose values are masked in results too.
    pub(crate) fn mask_also(&mut self, known: &KnownSources, affects_results: impl Fn(&str) -> bool) {
        for place in known.places().filter(|place| !self.places.iter().any(|own| own == place)) {
            let Some(value) = read(place).ok().filter(|value| value.len() >= MIN_MASKED_LINE) else {
                continue;
            };
            self.masked.extend(encodings(&value));
            if affects_results(place) {
                self.in_results.insert(place.to_owned(), whole_encodings(&value));
            }
        }
        self.masked = sort_longest_first(self.masked.drain(..));
    }

    /// Also masks the login in the address of the proxy, which steps inherit.
    pub(crate) fn mask_proxy_login(&mut self, address: &str) {
        let address = address.trim().split_once("://").map_or(address.trim(), |(_, rest)| rest);
        let Some((login, _)) = address.rsplit_once('@') else { return };
        let Some((_, password)) = login.split_once(':') else { return };
        let spellings = [login, password].into_iter().flat_map(|text| {
            [text.to_owned(), percent_encoding::percent_decode_str(text).decode_utf8_lossy().into_owned()]
        });
        let long =
            spellings.filter(|text| text.len() >= MIN_MASKED_LINE).flat_map(|text| whole_encodings(&text));
        let texts = Vec::from_iter(long.chain([format!("{login}@")]));
        self.masked = sort_longest_first(self.masked.drain(..).chain(texts.clone()));
        self.in_results.insert("env:BATON_PROXY".to_owned(), texts);
    }

    /// The place of a secret that this result contains.
    pub(crate) fn find_in_result(&self, text: &str) -> Option<&str> {
        let mut secrets = self.in_results.iter();
        secrets
            .find(|(_, texts)| spelling::mask(text.as_bytes(), texts) != text.as_bytes())
            .map(|(place, _)| place.as_str())
    }

    /// The environment variables that pass the secrets to the process.
    pub(crate) fn variables(&self) -> &[(String, String)] {
        &self.variables
    }

    /// Replaces all secrets in the text.
    pub(crate) fn mask(&self, text: &str) -> String {
        String::from_utf8_lossy(&self.mask_bytes(text.as_bytes())).into_owned()
    }

    /// [`Self::mask`] for text that may end within a character.
    pub(crate) fn mask_bytes(&self, text: &[u8]) -> Vec<u8> {
        spelling::mask(text, &self.masked)
    }

    /// The secrets that are masked in text on which the run depends: outputs, and the text for a `success` that the leader evaluates.
    pub(crate) fn for_results(&self) -> Secrets {
        Secrets {
            masked: sort_longest_first(self.in_results.values().flatten().cloned()),
            ..Secrets::default()
        }
    }

    /// [`Self::mask`] for the end of a longer text, which may begin in the middle of a secret.
    pub(crate) fn mask_tail(&self, text: &str) -> String {
        let long = self.masked.iter().filter(|secret| secret.len() >= MIN_MASKED_IN_WORDS);
        let ends = long.flat_map(|secret| secret.char_indices().skip(1).map(|(at, _)| &secret[at..]));
        let begun = ends.filter(|end| text.starts_with(end)).map(str::len).max();
        match begun {
            Some(length) => format!("{MASK}{}", self.mask(&text[length..])),
            None => self.mask(text),
        }
    }
}

/// The variables that pass secrets to a native action, each with the place where its value is read. They are numbered
/// in the order in which the parameters name the places.
fn secret_variables(asked: &str) -> Vec<(String, String)> {
    let asked: Value = serde_json::from_str(asked).unwrap_or_default();
    let mut places = Vec::new();
    collect_sources(&asked, &mut places);
    places.into_iter().enumerate().map(|(index, place)| (variable(index), place)).collect()
}

fn variable(index: usize) -> String {
    format!("BATON_SECRET_{index}")
}

fn secret_source(value: &Value) -> Option<&str> {
    let object = value.as_object().filter(|object| object.len() == 1)?;
    object.get("secret")?.as_str()
}

fn collect_sources(value: &Value, places: &mut Vec<String>) {
    if let Some(place) = secret_source(value) {
        // A step template has a field for a secret, and a plan may leave it empty. An empty place is not a secret.
        if !place.is_empty() && !places.iter().any(|known| known == place) {
            places.push(place.to_owned());
        }
        return;
    }
    match value {
        Value::Array(items) => items.iter().for_each(|item| collect_sources(item, places)),
        Value::Object(entries) => entries.values().for_each(|value| collect_sources(value, places)),
        _ => {}
    }
}

/// Fills the secrets into an action's parameters.
///
/// # Errors
/// If a secret's variable is missing.
pub(crate) fn fill_in(asked: Value, value_of: impl Fn(&str) -> Option<String>) -> Result<Value, String> {
    let mut places = Vec::new();
    collect_sources(&asked, &mut places);
    let values = places.into_iter().enumerate().map(|(index, place)| {
        let value = value_of(&variable(index));
        value.map(|value| (place, value)).ok_or_else(|| "a secret did not reach the action".to_owned())
    });
    let values: BTreeMap<String, String> = values.collect::<Result<_, _>>()?;
    Ok(fill_secrets(asked, &values))
}

fn fill_secrets(value: Value, values: &BTreeMap<String, String>) -> Value {
    if let Some(place) = secret_source(&value) {
        return values.get(place).map_or(Value::Null, |value| Value::from(value.as_str()));
    }
    match value {
        Value::Array(items) => items.into_iter().map(|item| fill_secrets(item, values)).collect(),
        Value::Object(entries) => Value::Object(
            entries.into_iter().map(|(key, value)| (key, fill_secrets(value, values))).collect(),
        ),
        plain => plain,
    }
}

pub(crate) fn read(place: &str) -> Result<String, String> {
    let cannot = |why: String| format!("the secret {place} cannot be read on the agent: {why}");
    let value = match place.split_once(':') {
        Some(("env", name)) => std::env::var(name).map_err(|error| cannot(error.to_string()))?,
        Some(("file", path)) => {
            let text = fs::read_to_string(path).map_err(|error| cannot(error.to_string()))?;
            // Editors end a file with a newline, which is not part of the secret.
            text.strip_suffix('\n').map_or(text.as_str(), |text| text.trim_end_matches('\r')).to_owned()
        }
        // The text may be the secret itself, so the error does not show it.
        _ => return Err("a secret is neither `env:NAME` nor `file:PATH`, so nothing is read".into()),
    };
    match value {
        value if value.is_empty() => Err(cannot("it is empty".into())),
        value if value.contains('\0') => Err(cannot("it holds a NUL character".into())),
        value => Ok(value),
    }
}

/// All texts that would reveal a secret: the value in its usual encodings, and its longer lines.
fn encodings(value: &str) -> Vec<String> {
    let lines = value.lines().map(str::trim).filter(|line| line.len() >= MIN_MASKED_LINE);
    whole_encodings(value).into_iter().chain(lines.map(str::to_owned)).collect()
}

/// The path and query of a secret URL. They are the credential of a webhook, and error pages repeat them.
fn url_path(value: &str) -> Option<String> {
    let (scheme, rest) = value.trim().split_once("://")?;
    let (_, path) = rest.split_once('/')?;
    (scheme.contains("http") && path.len() >= MIN_MASKED_LINE).then(|| path.to_owned())
}

fn whole_encodings(value: &str) -> Vec<String> {
    let befores = if value.len() >= MIN_MASKED_LINE { 0..3 } else { 0..0 };
    befores.flat_map(|before| base64_fragments(value, before)).chain([value.to_owned()]).collect()
}

/// The base64 characters that the value produces inside a longer text, if `before` bytes (modulo three) precede it.
/// Characters that also depend on neighbouring bytes are left out.
fn base64_fragments(value: &str, before: usize) -> [String; 2] {
    let bytes = [&[0; 2][..before], value.as_bytes()].concat();
    let own = (before * 8).div_ceil(6)..bytes.len() * 8 / 6;
    [STANDARD_NO_PAD.encode(&bytes)[own.clone()].to_owned(), URL_SAFE_NO_PAD.encode(&bytes)[own].to_owned()]
}

/// Sorts the longest first, because a shorter text may be part of a longer one.
fn sort_longest_first(masked: impl Iterator<Item = String>) -> Vec<String> {
    let mut masked: Vec<_> = masked.collect();
    masked.sort_by(|one, other| other.len().cmp(&one.len()).then_with(|| one.cmp(other)));
    masked.dedup();
    masked
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_file(value: &str) -> (tempfile::TempDir, Secrets) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        fs::write(&path, value).unwrap();
        let secrets = BTreeMap::from([("KEY".to_owned(), format!("file:{}", path.display()))]);
        let secrets = Secrets::of(&Call::Process { argv: Vec::new(), secrets }).unwrap();
        (folder, secrets)
    }

    #[test]
    fn every_occurrence_of_a_secret_is_masked() {
        let (_folder, secrets) = of_file("s3cr\"et\n");
        assert_eq!(secrets.variables(), [("KEY".to_owned(), "s3cr\"et".to_owned())]);
        assert_eq!(secrets.mask("a s3cr\"et b {\"k\":\"s3cr\\\"et\"}"), "a *** b {\"k\":\"***\"}");
    }

    #[test]
    fn other_words_do_not_spell_a_very_short_secret() {
        let (_folder, secrets) = of_file("pw");
        assert_eq!(secrets.mask("pw: upward pwd, ana:pw@host, pw"), "***: upward pwd, ana:***@host, ***");
        assert_eq!(secrets.mask_tail("word"), "word");
        assert_eq!(of_file("pass").1.mask("-ppass"), "-p***");
    }

    #[test]
    fn a_key_is_masked_line_by_line_as_well() {
        let (_folder, secrets) = of_file("-----BEGIN-----\nMIIEvQIBADANBg\nshort\n");
        assert_eq!(secrets.mask("> MIIEvQIBADANBg <"), "> *** <");
        assert_eq!(secrets.mask("short"), "short");
    }

    #[test]
    fn a_secret_is_masked_in_base64_and_in_an_address() {
        let (_folder, secrets) = of_file("p@ss/wörd>>?");
        for before in ["", "u", "u:", "user:"] {
            let encoded = STANDARD_NO_PAD.encode(format!("{before}p@ss/wörd>>?{before}"));
            let masked = secrets.mask(&encoded);
            assert!(masked.contains(MASK) && masked.len() < encoded.len() - 8, "{encoded} {masked}");
        }
        assert_eq!(secrets.mask("?key=p%40ss%2Fw%C3%B6rd%3E%3E%3F&a"), "?key=***&a");
    }

    #[test]
    fn a_secret_is_masked_as_usual_tools_spell_it() {
        let (_folder, secrets) = of_file("Pass/wörd+(1)'x %");
        let spellings = [
            "Pass/w%C3%B6rd%2B%281%29%27x%20%25",
            "Pass%2fw%c3%b6rd%2b(1)'x+%25",
            r"Pass\/w\u00f6rd+(1)'x %",
            r"Pass/wörd+(1)'\''x %",
            "Pass/wörd+(1)&#39;x %",
            "Pass/wö\r\nrd+(1)'x %",
            "Pass/wö\n1 250 rd+(1)'x %",
        ];
        for spelling in spellings {
            assert_eq!(secrets.mask(&format!("<{spelling}>")), "<***>", "{spelling}");
        }
        assert_eq!(secrets.mask("Pass/wörd+(2)'x %"), "Pass/wörd+(2)'x %");
    }

    #[test]
    fn secrets_of_other_steps_are_masked_unless_they_are_short() {
        let home = tempfile::tempdir().unwrap();
        let place = |name: &str, value: &str| {
            let path = home.path().join(name);
            fs::write(&path, value).unwrap();
            format!("file:{}", path.display())
        };
        let places = [place("long", "correct horse"), place("short", "shop")];
        KnownSources::learn(home.path(), places.iter().map(String::as_str)).unwrap();
        let mut secrets = Secrets::default();
        secrets.mask_also(&KnownSources::read(home.path()), |_| false);
        assert_eq!(secrets.mask("a correct horse in a shop"), "a *** in a shop");
        assert_eq!(secrets.for_results().mask("a correct horse"), "a correct horse");
        for (configured, found) in [(&places[..], Some(places[0].as_str())), (&[], None)] {
            KnownSources::configure(home.path(), configured).unwrap();
            let (mut secrets, configured) = (Secrets::default(), KnownSources::read_configured(home.path()));
            secrets.mask_also(&KnownSources::read(home.path()), |place| configured.contains(place));
            assert_eq!(secrets.find_in_result("a correct horse"), found);
        }
    }

    #[test]
    fn the_password_of_the_proxy_is_masked() {
        let mut secrets = Secrets::default();
        secrets.mask_proxy_login("http://proxy.test:3128");
        secrets.mask_proxy_login("http://ana:correct%20horse@proxy.test:3128");
        let shown = "http://ana:correct%20horse@proxy.test:3128, correct horse, YW5hOmNvcnJlY3QgaG9yc2U=";
        assert_eq!(secrets.mask(shown), "http://***proxy.test:3128, ***, ***U=");
        secrets.mask_proxy_login("bo:shop@proxy.test:3128");
        assert_eq!(secrets.for_results().mask("bo:shop@proxy.test for shop"), "***proxy.test for shop");
    }

    #[test]
    fn a_tail_that_begins_within_a_secret_is_masked() {
        let (_folder, secrets) = of_file("correct horse");
        assert_eq!(secrets.mask_tail("horse and correct horse"), "*** and ***");
        assert_eq!(secrets.mask_tail("no horse"), "no horse");
    }

    #[test]
    fn an_unreadable_secret_is_named_without_its_value() {
        let native = |place: &str| Call::Native {
            kind: "http".into(),
            asked: serde_json::json!({"headers": {"a": {"secret": place}}}).to_string(),
        };
        let refused = |place: &str| Secrets::of(&native(place)).unwrap_err();
        assert_eq!(
            refused("env:BATON_NO_SUCH_VARIABLE"),
            "the secret env:BATON_NO_SUCH_VARIABLE cannot be read on the agent: environment variable not found"
        );
        assert!(refused("file:/nonexistent/x").contains("No such file"));
        assert!(!refused("hunter2").contains("hunter2"));
        let process =
            Call::Process { argv: Vec::new(), secrets: BTreeMap::from([("KEY".into(), "".into())]) };
        for left_empty in [native(""), process] {
            assert!(Secrets::of(&left_empty).unwrap().variables().is_empty());
        }
    }

    #[test]
    fn secrets_are_filled_into_the_parameters_of_a_native_action() {
        let asked = serde_json::json!({
            "a": {"secret": "env:A"}, "b": [{"secret": "file:/b"}, {"secret": "env:A"}], "c": {"secret": 1, "d": 2},
        });
        let variables: Vec<_> =
            secret_variables(&asked.to_string()).into_iter().map(|(name, _)| name).collect();
        assert_eq!(variables, ["BATON_SECRET_0", "BATON_SECRET_1"]);
        let filled = fill_in(asked.clone(), |name| Some(format!("<{name}>"))).unwrap();
        let expected = serde_json::json!({
            "a": "<BATON_SECRET_0>", "b": ["<BATON_SECRET_1>", "<BATON_SECRET_0>"], "c": {"secret": 1, "d": 2},
        });
        assert_eq!(filled, expected);
        assert!(fill_in(asked, |_| None).is_err());
    }
}
