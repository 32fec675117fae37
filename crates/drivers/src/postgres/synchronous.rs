//! For which copies the commits of a primary wait, and the verb `synchronize`.

use std::time::Duration;

use anyhow::{Result, bail};
use serde::Deserialize;

use super::config::AutoConf;
use super::replaced::Replaced;
use super::session::Session;
use super::side::Side;
use super::slots::{AWAITED_SLOTS, PREFIX};
use crate::call::Outputs;
use crate::fields::Fields;
use crate::runtime::holds_within;

pub(super) const STANDBY_NAMES: &str = "synchronous_standby_names";
const ANYBODY: &str = "*";

/// The value of `synchronous_standby_names`.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Awaited<'a> {
    /// How many of them must confirm a commit.
    pub(super) count: usize,
    pub(super) names: Vec<&'a str>,
}

impl Awaited<'_> {
    pub(super) fn parse(text: &str) -> Awaited<'_> {
        let (head, list) =
            text.trim().strip_suffix(')').and_then(|text| text.split_once('(')).unwrap_or(("", text));
        let names = Vec::from_iter(
            list.split(',').map(|name| name.trim().trim_matches('"')).filter(|name| !name.is_empty()),
        );
        let count = head.split_whitespace().last().and_then(|count| count.parse().ok());
        Awaited { count: count.unwrap_or(names.len().min(1)), names }
    }

    pub(super) fn accepts(&self, name: &str) -> bool {
        self.names.iter().any(|own| *own == ANYBODY || own.eq_ignore_ascii_case(name))
    }

    /// The regions, if commits wait for any one of Baton's names.
    pub(super) fn regions(&self) -> Option<Vec<String>> {
        let regions = self
            .names
            .iter()
            .map(|name| Some(name.strip_prefix(PREFIX)?.split('$').next()?.replace('_', "-")));
        regions.collect::<Option<_>>().filter(|_| self.count == 1)
    }

    /// The same, unless a name is that of a server which its side has left.
    fn present_regions(&self, side: &Side) -> Option<Vec<String>> {
        self.regions().filter(|regions| {
            regions.iter().zip(&self.names).all(|(region, name)| side.standby_name(region) == *name)
        })
    }
}

/// What a primary knows about the confirmations of its commits.
#[derive(Debug, Deserialize)]
pub(super) struct Waiting {
    pub(super) receivers: Vec<Receiver>,
    has_late_commit: bool,
    /// No role and no database has a weaker `synchronous_commit`.
    applies_to_all: bool,
}

#[derive(Debug, Deserialize)]
pub(super) struct Receiver {
    pub(super) name: String,
    address: Option<String>,
    is_standby: bool,
    /// It could confirm commits, now or when another one has gone.
    fits: bool,
    confirms: bool,
    pub(super) answers: bool,
}

impl Waiting {
    pub(super) fn of(session: &Session) -> Result<Waiting> {
        session.row(include_str!("sql/waiting.sql"))
    }

    fn confirming(&self) -> impl Iterator<Item = &Receiver> {
        self.receivers.iter().filter(|one| one.confirms)
    }

    /// The value for which only the copy of a pair fits, if it can be told from all other receivers.
    fn only_standby(&self, side: &Side) -> Option<String> {
        let [only] = Vec::from_iter(self.receivers.iter().filter(|one| one.is_standby))[..] else {
            return None;
        };
        let is_unique =
            self.receivers.iter().filter(|one| one.name.eq_ignore_ascii_case(&only.name)).count() == 1;
        let is_plain = !only.name.is_empty() && !only.name.contains(['"', ',', '*']);
        (is_unique && is_plain && side.values.get("standbys").is_empty())
            .then(|| format!("\"{}\"", only.name))
    }

    /// The word for `status`. `alone` asks for `synchronize`. `None` if a commit may miss all sides.
    fn commits(&self, side: &Side, setting: &str) -> Option<&'static str> {
        let has_regions = Awaited::parse(setting).present_regions(side).is_some();
        let is_blocked = !self.confirming().any(|one| one.answers || !self.has_late_commit);
        let fitting = Vec::from_iter(self.receivers.iter().filter(|one| one.fits));
        let has_stranger = fitting.iter().any(|one| !one.is_standby);
        // The former host of a side keeps its name. A host that has rebooted can have two connections.
        let has_namesake = fitting.iter().any(|one| {
            fitting
                .iter()
                .any(|other| other.name.eq_ignore_ascii_case(&one.name) && other.address != one.address)
        });
        let is_only_copy = fitting.len() <= 1 && side.values.get("standbys").is_empty();
        if is_blocked && side.values.has("commit-alone") {
            Some("blocked")
        } else if side.names_standbys() && !has_regions
            || has_stranger && setting == ANYBODY && self.only_standby(side).is_some()
        {
            Some("alone")
        } else {
            (!has_stranger && !has_namesake && self.applies_to_all && (has_regions || is_only_copy))
                .then_some("synchronous")
        }
    }

    pub(super) fn outputs(&self, side: &Side, setting: &str) -> Outputs {
        let mut outputs = Vec::from_iter(
            Awaited::parse(setting).present_regions(side).map(|regions| ("awaits", regions.join(","))),
        );
        match self.commits(side, setting) {
            Some(word) => outputs.push(("commits", word.into())),
            None if !side.values.has("synchronous") || !side.values.get("standbys").is_empty() => {}
            None if self.applies_to_all => {
                let names = Vec::from_iter(self.receivers.iter().filter(|one| one.fits).map(|one| one.name.as_str())).join(", ");
                outputs.push(("warning", format!("a commit may miss the replica, because a receiver that is no side fits {STANDBY_NAMES}; stop that receiver, or name only the sides there. These fit: {names}")));
            }
            None => outputs.push(("warning", "a commit may miss the replica, because synchronous_commit is not on for all roles and databases; turn it on".into())),
        }
        outputs
    }
}

/// Gives a server that is no primary the settings back that a promotion or `synchronize` has replaced.
pub(super) fn resume_waits(file: &mut AutoConf) {
    for name in [STANDBY_NAMES, AWAITED_SLOTS] {
        if let Some(kept) =
            file.remove(|own, _| own.strip_prefix("baton.") == Some(name)).filter(|value| !value.is_empty())
        {
            file.set(name, &kept);
        }
    }
}

/// The standbys that a person wants.
pub(super) fn intended(settings: &Fields) -> &str {
    choose_intended(settings.get(STANDBY_NAMES), settings.get(&format!("baton.{STANDBY_NAMES}")))
}

/// One name in quotes is Baton's own choice for `*`.
fn choose_intended<'a>(present: &'a str, kept: &'a str) -> &'a str {
    match (present, kept) {
        ("", "") => ANYBODY,
        ("", kept) => kept,
        (_, ANYBODY) if present.starts_with('"') && !present.contains(',') => ANYBODY,
        _ => present,
    }
}

pub(super) fn synchronize(side: &Side) -> Result<()> {
    let session = Session::local(side)??;
    let settings = session.settings()?;
    let mut wanted = intended(&settings).to_owned();
    if side.values.get("commits") == "alone" {
        println!("commits do not wait for {wanted}");
        return session.replace_setting(STANDBY_NAMES, "", &wanted);
    }
    // A service that has had more sides goes on waiting for copies by their regions.
    let has_regions = Awaited::parse(&wanted).regions().is_some();
    if side.names_standbys() || has_regions {
        if !has_regions {
            Replaced::note(side, STANDBY_NAMES, &wanted)?;
        }
        wanted = format!(
            "ANY 1 ({})",
            Vec::from_iter(side.values.list("copies").into_iter().map(|region| side.standby_name(region)))
                .join(",")
        );
    }
    // A subscriber or an archiver would fit `*` too.
    let names = Waiting::of(&session)?
        .only_standby(side)
        .filter(|_| wanted == ANYBODY)
        .unwrap_or_else(|| wanted.clone());
    session.replace_setting(STANDBY_NAMES, &names, &wanted)?;
    if !holds_within(Duration::from_secs(3), || {
        Ok(Waiting::of(&session)?.confirming().count() >= Awaited::parse(&names).count)
    })? {
        if side.values.has("commit-alone") || settings.get(STANDBY_NAMES).is_empty() {
            session.replace_setting(STANDBY_NAMES, "", &wanted)?;
        }
        bail!(
            "no replica that streams fits {names}; if one streams, correct {STANDBY_NAMES}, or the application_name of the replica"
        );
    }
    println!("commits wait for {names}");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each receiver is a name, and letters for a standby, that it fits, confirms and answers. `2` is a second address.
    fn commits(
        values: &[(&str, &str)],
        setting: &str,
        receivers: &str,
        has_late_commit: bool,
    ) -> &'static str {
        let receivers = receivers.split_whitespace().map(|one| {
            let (name, flags) = one.split_once(':').unwrap();
            let [is_standby, fits, confirms, answers] = ['s', 'f', 'c', 'a'].map(|flag| flags.contains(flag));
            let address = Some(if flags.contains('2') { "10.0.0.2" } else { "10.0.0.1" }.into());
            Receiver { name: name.into(), address, is_standby, fits, confirms, answers }
        });
        let waiting = Waiting { receivers: receivers.collect(), has_late_commit, applies_to_all: true };
        waiting.commits(&Side::with("/".as_ref(), values), setting).unwrap_or("no claim")
    }

    #[test]
    fn commits_are_synchronous_only_while_nobody_else_can_confirm_them() {
        let three = &[("sides", "a,b-1,c")][..];
        for (values, setting, receivers, expected) in [
            (&[][..], "*", "west:sfc", "synchronous"),
            (&[], "west", "west:sfca feed:a", "synchronous"),
            (&[], "*", "west:sfca feed:fa", "alone"),
            (&[], "*", "west:sfca WEST:fa", "no claim"),
            (&[], "*", "west:sfca north:sfa", "no claim"),
            (&[], "barman", "west:sa barman:fca", "no claim"),
            (&[("standbys", "north:5432")], "*", "north:sfca", "no claim"),
            (&[], "*", "", "blocked"),
            (&[("commit-alone", "false")], "*", "", "synchronous"),
            (three, "*", "west:sfca", "alone"),
            (three, "ANY 1 (baton_b_1,baton_c)", "baton_b_1:sfca baton_c:sfca", "synchronous"),
            (three, "ANY 1 (baton_b_1,baton_c)", "baton_c:sfc baton_c:sfca", "synchronous"),
            (three, "ANY 1 (baton_b_1,baton_c)", "baton_c:sfc baton_c:sfca2", "no claim"),
        ] {
            assert_eq!(commits(values, setting, receivers, false), expected, "{setting} {receivers}");
        }
        assert_eq!(
            ["west:sfc", "west:sfca"].map(|one| commits(&[], "*", one, true)),
            ["blocked", "synchronous"]
        );
    }

    #[test]
    fn commits_that_an_earlier_host_could_confirm_are_not_synchronous() {
        let mut side = Side::with("/".as_ref(), &[("synchronous", "true")]);
        side.values.set_variable(baton_plan::managed::SERVER_NUMBERS, "b-1=17");
        let outputs = |setting: &str, name: &str| {
            let (name, address) = (name.into(), None);
            let receiver =
                Receiver { name, address, is_standby: true, fits: true, confirms: true, answers: true };
            let waiting = Waiting { receivers: vec![receiver], has_late_commit: false, applies_to_all: true };
            Vec::from_iter(waiting.outputs(&side, setting).into_iter().map(|(_, value)| value)).join(" ")
        };
        assert_eq!(outputs("\"15/main\"", "15/main"), "alone");
        assert_eq!(outputs("ANY 1 (baton_b_1)", "baton_b_1"), "alone");
        assert_eq!(outputs("ANY 1 (baton_b_1$17)", "baton_b_1$17"), "b-1 synchronous");
    }

    #[test]
    fn each_form_of_the_setting_is_read() {
        for (text, count, names) in [
            ("", 0, &[][..]),
            ("a, \"B\"", 1, &["a", "B"]),
            ("first 2 (a,b)", 2, &["a", "b"]),
            ("2(*)", 2, &["*"]),
            ("\"15/main (a)\"", 1, &["15/main (a)"]),
        ] {
            assert_eq!(Awaited::parse(text), Awaited { count, names: names.into() });
        }
        assert_eq!(Awaited::parse("ANY 1 (baton_b_1,baton_c)").regions().unwrap(), ["b-1", "c"]);
        assert_eq!(
            [("", ""), ("", "a"), ("\"a\"", "*"), ("b", "*")]
                .map(|(present, kept)| choose_intended(present, kept)),
            ["*", "a", "*", "b"]
        );
    }
}
