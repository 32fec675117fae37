//! The verb `release`: the server starts in its present role again.

use std::fs;

use anyhow::{Context, Result};

use super::config::GUARD;
use super::session::Session;
use super::side::{COMMENT, FOLLOW_NOBODY, Side};
use crate::host::daemon::Daemon;
use crate::host::owner::as_owner_of;
use crate::host::{boot_guard, files};

pub(super) fn release(side: &Side) -> Result<()> {
    let mut session = if side.is_absent() { None } else { Some(Session::local(side)?) };
    let info = session.as_mut().map(Session::info).transpose()?.unwrap_or_default();
    // Any other side may have writes of its own, so it goes on following nobody.
    let source = match side.values.is_primary().unwrap_or(info.get("role") == "master") {
        true => "no one".to_owned(),
        false if info.get("role") == "slave" => {
            format!("{} {}", info.get("master_host"), info.get("master_port"))
        }
        false => FOLLOW_NOBODY[1..].join(" "),
    };
    let (config, guard) = (&side.config, side.config.with_added_extension(GUARD));
    let old = files::read(config)?.unwrap_or_default();
    if side.is_guarded() || guard.exists() {
        let new = with_source(&old, &guard.to_string_lossy(), &source);
        // An agent that is not root may be allowed to write only to the file itself.
        as_owner_of(&config.with_file_name(""), || files::write(config, new.as_bytes()))
            .or_else(|_| fs::write(config, &new))
            .with_context(|| format!("cannot write {}", config.display()))?;

        files::unlink(&guard)?;
    }
    if let Some(session) = session.as_mut().filter(|_| info.get("role") == "slave") {
        let settings = session.settings()?;
        // Baton has kept the login of the copy only in the server's memory.
        if ["masterauth", "masteruser"].iter().any(|name| settings.get(name) != side.directives.get(name)) {
            session
                .run(&["CONFIG", "REWRITE"])
                .with_context(|| format!("add masterauth to {}", config.display()))?;
        }
    }
    boot_guard::remove(side.values.service())
}

/// The last `replicaof` counts, also against one in an included file.
fn with_source(config: &str, guard: &str, source: &str) -> String {
    let own = [COMMENT.to_owned(), FOLLOW_NOBODY.join(" "), format!("include \"{guard}\"")];
    let kept = String::from_iter(
        config.split_inclusive('\n').filter(|line| own.iter().all(|own| own != line.trim())),
    );
    format!("{}\nreplicaof {source}\n", kept.trim_end())
}
