//! Shows that a pooler serves its clients, and would follow a move with all of them.

use std::fs::File;
use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use anyhow::{Error, Result, anyhow, bail, ensure};
use futures::future::select_all;
use rustix::fs::{AtFlags, StatxAttributes, StatxFlags, statx};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};

use super::console::{Console, Dead};
use super::follower::boot_ms;
use super::included::{self, TRIAL_PREFIX};
use super::record::Record;
use super::settings::{Definition, Settings, Target};
use crate::call::{Address, Values};
use crate::fields::Fields;
use crate::host::owner::{self, as_agent};
use crate::host::{files, sockets};
use crate::runtime::block_on;

/// The word with which a file accepts a database that stays at one side.
const ACCEPTED: &str = "pooler-database";
const CONNECT_TIMEOUT: Duration = Duration::from_millis(1500);
/// TCP would repeat a lost packet only after a second.
const CONNECT_INTERVAL: Duration = Duration::from_millis(200);
const MAX_CONNECTS: u32 = 6;

pub(super) fn ignores(values: &Values, name: &str) -> Error {
    let file = values.get("file");
    anyhow!(
        "PgBouncer does not take {name} from {file}; end its section [databases] with `%include {file}`, and correct any error in its log"
    )
}

/// Whether the host of a server answers, if only with a refusal.
fn reaches(server: &Address) -> Result<bool> {
    let connect = async |number: u32| {
        sleep(CONNECT_INTERVAL * number).await;
        match TcpStream::connect((server.host.as_str(), server.port)).await {
            Err(error) if error.kind() != ErrorKind::ConnectionRefused => std::future::pending().await,
            _ => {}
        }
    };
    let tries = (0..MAX_CONNECTS).map(|number| Box::pin(connect(number)));
    block_on(async { timeout(CONNECT_TIMEOUT, select_all(tries)).await.is_ok() })
}

/// Fails if no client can get through to the primary.
pub(super) fn check_clients(values: &Values, console: &Console<'_>, names: &[String]) -> Result<()> {
    let primary = values.primary()?;
    ensure!(reaches(&primary)?, Dead(format!("its host does not reach {primary}")));
    ensure!(
        !console.databases(names)?.iter().all(|one| one.is_starved),
        Dead(
            "its clients get no connection to the server; read its log, and use RESUME if it is paused"
                .into()
        )
    );
    Ok(())
}

/// Lets the pooler read a changed file before a move relies on that. Only this shows an error anywhere in its settings.
pub(super) fn reload(values: &Values, console: &Console<'_>, record: &mut Record) -> Result<()> {
    let name = format!("{TRIAL_PREFIX}{}", boot_ms());
    let read_with =
        |line: &str| as_agent(|| included::write(values, line)).and_then(|_| console.ask("RELOAD"));
    let taken =
        read_with(&format!("{name} = host=127.0.0.1 port=1\n")).and_then(|_| console.databases(&[name]));
    let restored = read_with("");
    record.fails_reload = !taken.as_ref().is_ok_and(|found| !found.is_empty());
    record.save()?;
    ensure!(!taken?.is_empty(), ignores(values, "a change"));
    restored.map(drop)
}

/// Changes nothing. A pooler whose files the agent cannot read is only checked for its way to the next primary.
pub(super) fn check(values: &Values) -> Result<()> {
    let console = Console::enter(values)?;
    if let Some(next) = Address::parse(values.get("successor")) {
        ensure!(reaches(&next)?, "its host does not reach {next}");
    }
    let Some((process, settings)) = as_agent(|| Settings::find(console.socket, console.port)) else {
        return Ok(());
    };
    let listens = || anyhow::Ok(sockets::tcp_listeners()?.iter().any(|(_, own)| own.port() == console.port));
    ensure!(
        !settings.has_address() || listens()?,
        Dead("PgBouncer does not listen on its `listen_addr`; read its log".into())
    );
    for path in &settings.files {
        let found = as_agent(|| process.find_settings(path));
        let is_readable = found.is_none_or(|found| File::open(files::path_of(&found)).is_ok());
        ensure!(is_readable, "the user {} cannot read {}", owner::account().0, path.display());
    }
    let file = Path::new(values.get("file"));
    let open_own = |path: &Path| {
        as_agent(|| process.find_settings(path).filter(|found| files::is_same(&files::path_of(found), file)))
    };
    let own = Vec::from_iter(settings.files.iter().filter_map(|path| Some((path, open_own(path)?))));
    ensure!(
        !own.iter().any(|(_, found)| is_mount(found)),
        "{} is a mount of its own, which Baton cannot replace; mount its directory instead",
        file.display()
    );
    let is_own = |one: &Definition| own.iter().any(|(path, _)| **path == one.file);
    let has_names = settings.targets().iter().any(Target::is_name);
    let lookups = if has_names { console.ask("SHOW DNS_HOSTS")? } else { Vec::new() };
    judge(values, &settings, &as_agent(|| included::read(values))?, is_own, &lookups)
}

fn is_mount(file: &File) -> bool {
    let found = statx(file, "", AtFlags::EMPTY_PATH, StatxFlags::empty());
    found.is_ok_and(|own| own.stx_attributes.contains(StatxAttributes::MOUNT_ROOT))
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
        ensure!(definitions.iter().any(|one| one.name == *name && is_own(one)), ignores(values, name));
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
