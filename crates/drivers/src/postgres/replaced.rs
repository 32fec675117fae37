//! The record of the settings that Baton has replaced on a server, with the values that a person had given them.

use std::collections::BTreeMap;

use anyhow::{Context, Result};

use super::session::Session;
use super::side::Side;
use crate::host::files;

/// It may have a password, so it is no setting. Any role can read those.
pub(super) const FILE: &str = "baton.replaced";

#[derive(Debug, Default)]
pub(super) struct Replaced(pub(super) BTreeMap<String, String>);

impl Replaced {
    pub(super) fn read(side: &Side) -> Result<Replaced> {
        Replaced::parse(files::read(&side.file(FILE))?)
    }

    /// That of another server. A standby takes over the login and the slot that its primary has had in this role.
    pub(super) fn of(session: &Session) -> Result<Replaced> {
        Replaced::parse(session.read_file(FILE)?)
    }

    fn parse(text: Option<String>) -> Result<Replaced> {
        let read = text.map(|text| serde_json::from_str(&text)).transpose();
        Ok(Replaced(
            read.with_context(|| format!("{FILE} in the data directory is damaged; remove it"))?
                .unwrap_or_default(),
        ))
    }

    /// Empty if Baton has not replaced it.
    pub(super) fn get(&self, name: &str) -> &str {
        self.0.get(name).map_or("", String::as_str)
    }

    /// The caller records a value before it replaces that.
    pub(super) fn note(side: &Side, name: &str, value: &str) -> Result<()> {
        let mut all = Replaced::read(side)?;
        if all.0.insert(name.to_owned(), value.to_owned()).as_deref() == Some(value) {
            return Ok(());
        }
        files::write(&side.file(FILE), &serde_json::to_vec_pretty(&all.0)?)
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::postgres::config::AUTO_CONF;
    use crate::postgres::launcher::Launcher;
    use crate::postgres::side::Scratch;
    use crate::postgres::stop::clear_targets;

    #[test]
    fn a_setting_is_not_replaced_without_its_record() {
        let scratch = Scratch::with("data/baton.replaced");
        let (side, launcher) = (&scratch.side, Launcher::without_systemd(&scratch.side).unwrap());
        fs::write(side.file(AUTO_CONF), "recovery_target_name = monday\n").unwrap();
        assert!(clear_targets(&launcher).is_err() && launcher.config().unwrap().targets().count() == 1);
        fs::remove_file(side.file(FILE)).unwrap();
        assert!(clear_targets(&launcher).is_ok() && launcher.config().unwrap().targets().count() == 0);
        assert_eq!(Replaced::read(side).unwrap().get("recovery_target_name"), "monday");
    }
}
