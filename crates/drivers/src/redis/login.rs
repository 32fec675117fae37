//! The login with which a copy replicates. That of the user stays in use for as long as it works.

use anyhow::Result;

use super::connection::PASSWORD;
use super::session::Session;
use super::side::Side;
use crate::call::Address;
use crate::failure::{Cause, has_cause, has_code};
use crate::fields::Fields;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Login {
    pub(super) user: String,
    pub(super) password: String,
}

impl Login {
    pub(super) fn of_baton(side: &Side) -> Login {
        Login { user: side.values.get("user").into(), password: side.values.variable(PASSWORD).into() }
    }

    /// From the settings or the directives of a server.
    pub(super) fn of(fields: &Fields) -> Login {
        let get = |name: &str| {
            let value = ["master", "primary"].iter().find_map(|role| fields.0.get(&format!("{role}{name}")));
            value.cloned().unwrap_or_default()
        };
        Login { user: get("user"), password: get("auth") }
    }

    /// A promoted server still has the login with which it was a copy, so the old primary can take that.
    pub(super) fn choose(side: &Side, own: &mut Session, address: &Address) -> Result<Login> {
        let known = [&own.settings()?, &side.directives, &Session::remote(side, address)?.settings()?];
        for login in rank(known.map(Login::of), &Login::of_baton(side)) {
            if login.may_replicate(side, address)? {
                return Ok(login);
            }
        }
        Ok(Login::of_baton(side))
    }

    /// A server checks the rights first, and then rejects this form of `PSYNC` without any effect.
    fn may_replicate(&self, side: &Side, address: &Address) -> Result<bool> {
        let attempt = || {
            let mut session = Session::remote_as(side, address, self)?;
            session.run(&["PING"])?;
            session.run(&["REPLCONF", "capa", "psync2"])?;
            session
                .run(&["PSYNC", "?", "-1", "FAILOVER"])
                .or_else(|error| if has_code(&error, &["ERR"]) { Ok(()) } else { Err(error) })
        };
        match attempt() {
            Err(error) if has_cause(&error, &[Cause::Refused]) => Ok(false),
            done => done.map(|()| true),
        }
    }

    pub(super) fn apply(&self, session: &mut Session) -> Result<()> {
        session.run(&["CONFIG", "SET", "masteruser", &self.user])?;
        session.run(&["CONFIG", "SET", "masterauth", &self.password])
    }
}

/// The logins that are tried before that of Baton. The last one is none at all.
fn rank(known: [Login; 3], of_baton: &Login) -> Vec<Login> {
    let named = known.into_iter().filter(|login| *login != Login::default());
    let mut all = Vec::from_iter(named.chain([Login::default()]).filter(|login| login != of_baton));
    all.dedup();
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_of_the_user_is_tried_first_wherever_it_is_kept() {
        let login = |text| Login::of(&Fields::default().with(text));
        let (own, of_baton) =
            (login("primaryuser=repl; primaryauth=a"), login("masteruser=baton; masterauth=b"));
        assert_eq!(rank([of_baton.clone(), login(""), own.clone()], &of_baton), [own, login("")]);
    }
}
