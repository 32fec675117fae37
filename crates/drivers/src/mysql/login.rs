//! The login with which the copies replicate. That of the user stays in use for as long as it works.

use anyhow::Result;

use super::connection::quote;
use super::session::Session;
use super::side::Side;

/// A promotion removes the channel with its login. A definition of a server keeps it: that enters no log, and only administrators can read it.
const RECORD: &str = "baton_replication";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Login {
    pub(super) user: String,
    pub(super) password: String,
}

impl Login {
    pub(super) fn of_baton(side: &Side) -> Login {
        Login { user: side.values.get("user").to_owned(), password: side.password().to_owned() }
    }

    pub(super) fn of_channel(session: &mut Session) -> Result<Option<Login>> {
        Login::read(
            session,
            "SELECT user_name AS user, user_password AS password FROM mysql.slave_master_info WHERE channel_name = '' AND user_name <> ''",
        )
    }

    pub(super) fn recorded(session: &mut Session) -> Result<Option<Login>> {
        Login::read(
            session,
            &format!("SELECT username AS user, password FROM mysql.servers WHERE server_name = '{RECORD}'"),
        )
    }

    fn read(session: &mut Session, sql: &str) -> Result<Option<Login>> {
        let row = session.rows(sql)?.pop();
        Ok(row.map(|row| Login { user: row.get("user").into(), password: row.get("password").into() }))
    }

    /// Keeps it for the sides that will follow this server. A failure holds nothing up, because Baton's login remains.
    pub(super) fn record(&self, side: &Side, session: &mut Session) {
        let sql = format!(
            "DROP SERVER IF EXISTS {RECORD}; CREATE SERVER {RECORD} FOREIGN DATA WRAPPER mysql OPTIONS (USER {}, PASSWORD {})",
            quote(&self.user),
            quote(&self.password)
        );
        if self.user != side.values.get("user")
            && let Err(error) = session.run_unlogged(&sql)
        {
            eprintln!("warning: the login {} for replication is not recorded: {error:#}", self.user);
        }
    }

    pub(super) fn forget(session: &mut Session) -> Result<()> {
        Login::recorded(session)?.map_or(Ok(()), |_| session.run_unlogged(&format!("DROP SERVER {RECORD}")))
    }

    /// The logins that a copy tries, in this order.
    pub(super) fn candidates(side: &Side, own: &mut Session, primary: &mut Session) -> Result<Vec<Login>> {
        let known = [Login::of_channel(own)?, Login::recorded(primary)?, Login::recorded(own)?];
        Ok(rank(known, Login::of_baton(side)))
    }

    /// Sets it in a channel whose receiver is stopped.
    pub(super) fn apply(&self, session: &mut Session) -> Result<()> {
        let [change, user, password] = ["CHANGE REPLICATION SOURCE TO", "SOURCE_USER", "SOURCE_PASSWORD"]
            .map(|sql| session.translate(sql));
        session.run(&format!(
            "{change} {user} = {}, {password} = {} FOR CHANNEL ''",
            quote(&self.user),
            quote(&self.password)
        ))
    }
}

fn rank(known: [Option<Login>; 3], of_baton: Login) -> Vec<Login> {
    let mut all = Vec::from_iter(known.into_iter().flatten().filter(|login| login.user != of_baton.user));
    all.dedup();
    all.push(of_baton);
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_login_of_baton_is_tried_last_even_if_the_channel_has_it() {
        let login = |user: &str, password: &str| Login { user: user.into(), password: password.into() };
        let known = [login("baton", "old"), login("repl", "a"), login("repl", "a")].map(Some);
        assert_eq!(rank(known, login("baton", "new")), [login("repl", "a"), login("baton", "new")]);
    }
}
