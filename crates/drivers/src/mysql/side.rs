//! The values of a side, and its socket.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::Result;

use super::connection::PASSWORD;
use crate::call::Values;
use crate::exit::refuse;
use crate::host::program;

pub(super) const DEFAULTS: [(&str, &str); 3] = [("port", "3306"), ("user", "root"), ("scratch", "/var/tmp")];

pub(super) struct Side {
    pub(super) values: Values,
    pub(super) socket: PathBuf,
}

impl Side {
    pub(super) fn find(values: Values) -> Result<Side> {
        let socket = match (values.get("socket"), values.get("config")) {
            ("", "") if Path::new("/etc/mysql").is_dir() => "/var/run/mysqld/mysqld.sock",
            ("", "") => "/var/lib/mysql/mysql.sock",
            ("", _) => refuse!("the side has a value config, so give it `with: {{socket: …}}` too"),
            (socket, _) => socket,
        };
        Ok(Side { socket: socket.into(), values: values.with_defaults(&DEFAULTS) })
    }

    pub(super) fn password(&self) -> &str {
        self.values.variable(PASSWORD)
    }

    pub(super) fn program(&self, name: &str) -> Result<Command> {
        let mut command = program::command(program::find(self.values.get("bin"), &[name])?);
        // Even with `--no-defaults`, the programs would read the logins in `.mylogin.cnf`.
        command.env("MYSQL_TEST_LOGIN_FILE", "/nonexistent");
        Ok(command)
    }
}
