//! Chooses the login with which a standby replicates. The driver's superuser comes last.

use anyhow::Result;

use super::conninfo::{Conninfo, PASSFILE, find_password, write_passfile};
use super::replaced::Replaced;
use super::session::Session;
use super::side::Side;
use crate::fields::Fields;
use crate::host::{files, owner};

pub(super) const CONNINFO: &str = "primary_conninfo";

/// Whether a login is that of the driver's own user.
pub(super) fn is_superusers(side: &Side, login: &Conninfo) -> bool {
    login.user() == side.values.get("user")
}

/// The first login that works, of those that the server and its primary have or had. `own` is the server's present one.
pub(super) fn find_working(
    side: &Side,
    own: &Conninfo,
    primary: &Session,
    settings: &Fields,
) -> Result<Option<Conninfo>> {
    let parse = |text: &str| Conninfo::parse(text).unwrap_or_default();
    let mut logins = vec![
        (own.clone(), None),
        (parse(Replaced::read(side)?.get(CONNINFO)), None),
        (parse(settings.get(CONNINFO)), Some(primary)),
        (parse(Replaced::of(primary)?.get(CONNINFO)), Some(primary)),
    ];
    logins.retain(|(login, _)| *login != Conninfo::default());
    logins.sort_by_key(|(login, _)| is_superusers(side, login));
    // The password of a stream that runs may be in the server's environment, where nothing can try it.
    let streams = |login: &Conninfo| login == own && own.names(&primary.address) && side.is_receiving();
    for (login, host) in logins {
        let moved = login.clone().at(&primary.address);
        if moved.try_replication(side).is_ok() || streams(&login) && !login.has_password() {
            let is_exposed = host.is_some() && is_superusers(side, &moved);
            return Ok(Some(if is_exposed { hide_password(side, moved)? } else { moved }));
        }
        // Its passfile may exist only on the other host, or name only the former primary.
        let known = stored_password(side, &login, host).map(|password| moved.with("password", &password));
        if let Some(login) = known.filter(|login| login.try_replication(side).is_ok()) {
            return hide_password(side, login).map(Some);
        }
    }
    Ok(None)
}

/// The password that a server takes from its passfile for a login. `host` is that server, unless it is this one.
fn stored_password(side: &Side, login: &Conninfo, host: Option<&Session>) -> Option<String> {
    let path = login.get("passfile").map_or_else(|| owner::account().1.join(".pgpass"), Into::into);
    let text = match host {
        Some(session) => session.read_file(path.to_str()?),
        None => files::read(&side.data.join(path)),
    };
    let wanted = [
        login.get("host").or(login.get("hostaddr"))?,
        login.get("port").unwrap_or("5432"),
        "replication",
        &login.user(),
    ];
    find_password(&text.ok()??, wanted)
}

/// Roles for monitoring can read the settings, so the password goes into a file.
fn hide_password(side: &Side, login: Conninfo) -> Result<Conninfo> {
    let Some(password) = login.get("password") else { return Ok(login) };
    write_passfile(side, &login.user(), password)?;
    Ok(login.with("password", "").with("passfile", &side.file(PASSFILE).to_string_lossy()))
}

/// The same, or else the driver's own login. The login that it replaces is recorded.
pub(super) fn choose(side: &Side, own: &Conninfo, primary: &Session, settings: &Fields) -> Result<Conninfo> {
    let login = match find_working(side, own, primary, settings)? {
        Some(login) => login,
        None => {
            eprintln!(
                "warning: no primary_conninfo of the two servers works here, so this one replicates as the superuser {}; to avoid that, give primary_conninfo a role for replication",
                side.values.get("user")
            );
            hide_password(side, Conninfo::of_driver(side, &primary.address))?
        }
    };
    if *own != Conninfo::default() && own.user() != login.user() && !is_superusers(side, own) {
        Replaced::note(side, CONNINFO, &own.to_string())?;
    }
    Ok(login)
}
