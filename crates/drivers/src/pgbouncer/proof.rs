//! Shows, without any change, that a pooler would follow a move with all of its clients.

use std::path::Path;

use anyhow::{Result, bail, ensure};

use super::console::Console;
use super::included;
use super::settings::{Definition, Settings, Target};
use crate::call::{Address, Values};
use crate::fields::Fields;
use crate::host::files;
use crate::host::owner::as_agent;

/// The word with which a file accepts a database that stays at one side.
const ACCEPTED: &str = "pooler-database";

/// Only the files show whether Baton's own is in use. A pooler whose files the agent cannot read passes.
pub(super) fn check(values: &Values) -> Result<()> {
    let console = Console::enter(values)?;
    let Some((process, settings)) = as_agent(|| Settings::find(console.socket, console.port)) else {
        return Ok(());
    };
    let file = Path::new(values.get("file"));
    let is_own = |one: &Definition| {
        one.file == file
            || as_agent(|| {
                process.find_settings(&one.file).is_some_and(|found| files::is_open_as(&found, file))
            })
    };
    let has_names = settings.targets().iter().any(Target::is_name);
    let lookups = if has_names { console.ask("SHOW DNS_HOSTS")? } else { Vec::new() };
    judge(values, &settings, &as_agent(|| included::read(values))?, is_own, &lookups)
}

fn judge(
    values: &Values,
    settings: &Settings,
    names: &[String],
    is_own: impl Fn(&Definition) -> bool,
    lookups: &[Fields],
) -> Result<()> {
    let (file, definitions) = (values.get("file"), settings.definitions());
    for name in names {
        ensure!(
            definitions.iter().any(|one| one.name == *name && is_own(one)),
            "PgBouncer does not take {name} from {file}; end its section [databases] with `%include {file}`"
        );
    }
    let (servers, local) = (values.list("servers"), Address::parse(values.get("local-server")));
    let is_side = |target: &Target| {
        local.as_ref().is_some_and(|local| target.is_local(local.port))
            || servers
                .iter()
                .filter_map(|server| Address::parse(server))
                .any(|side| target.is_at(&side, lookups))
    };
    for one in definitions.into_iter().filter(|one| !names.contains(&one.name)) {
        let entry = format!("{ACCEPTED}:{}", one.name);
        let is_accepted = values.list("accept").iter().any(|own| [ACCEPTED, &entry].contains(own));
        if !is_accepted && settings.targets_of(one).iter().any(is_side) {
            let remedy = if one.name == "*" { "name each of its databases in" } else { "move its line into" };
            bail!(
                "its database {} leads to one side, and would stay there; {remedy} {file}, or add `{entry}` to `accept`",
                one.name
            );
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_database_that_leads_to_a_side_must_come_from_batons_file() {
        let lookups = [Fields::default().with("hostname=db.example.com; addrs=10.9.9.9:0,10.0.2.7:0")];
        for (lines, accept, expected) in [
            ("%include own\nmail = host=10.0.9.9", "", None),
            ("shop = host=10.0.1.7\n%include own", "", None),
            ("shop = host=10.0.1.7", "", Some("does not take shop")),
            ("%include own\nshop = host=10.0.1.7", "", Some("does not take shop")),
            ("* = host=10.0.1.7\n%include own", "", Some("name each of its databases")),
            ("%include own\nreports = host=10.0.2.7", "", Some("`pooler-database:reports`")),
            ("%include own\nreports = host=10.0.2.7", "pooler-database:reports", None),
            ("%include own\nreports = host=10.0.2.7 port=5433", "", None),
            ("%include own\nreports = host=db.example.com", "", Some("reports")),
            ("%include own\nreports = host=127.0.0.1", "", Some("reports")),
        ] {
            let read = |path: &Path| match path.to_str()? {
                "own" => Some("shop = host=10.0.1.7".to_owned()),
                _ => Some(format!("[databases]\n{lines}")),
            };
            let values = Values::of_west(&[
                ("servers", "10.0.1.7:5432,10.0.2.7:5432"),
                ("local-server", "10.0.2.7:5432"),
                ("accept", accept),
            ]);
            let settings = Settings::read("main".as_ref(), &read).unwrap();
            let found =
                judge(&values, &settings, &["shop".into()], |one| one.file == Path::new("own"), &lookups);
            let found = found.err().map(|error| error.to_string());
            assert_eq!(found.is_some(), expected.is_some(), "{lines}: {found:?}");
            assert!(found.unwrap_or_default().contains(expected.unwrap_or_default()), "{lines}");
        }
    }
}
