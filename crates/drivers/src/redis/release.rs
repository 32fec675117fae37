//! The verb `release`: the server starts in its present role again, and gets back the login that Baton has replaced.

use std::fs;

use anyhow::{Context, Result};
use baton_plan::managed::REMAINS;

use super::config::GUARD;
use super::login::Login;
use super::mark::WRITTEN;
use super::session::Session;
use super::side::{COMMENT, FOLLOW_NOBODY, Side};
use super::surplus::DISCARDED;
use crate::call::Outputs;
use crate::host::daemon::Daemon;
use crate::host::owner::as_owner_of;
use crate::host::{boot_guard, discard, files};
use crate::lineage;

pub(super) fn release(side: &Side) -> Result<Outputs> {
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
    let mut remains = Vec::new();
    if side.is_guarded() || guard.exists() {
        remains.push(format!(
            "{} has the line `replicaof {source}`, which keeps the server's role",
            config.display()
        ));
        let new = with_source(&old, &guard.to_string_lossy(), &source);
        // An agent that is not root may be allowed to write only to the file itself.
        as_owner_of(&config.with_file_name(""), || files::write(config, new.as_bytes()))
            .or_else(|_| fs::write(config, &new))
            .with_context(|| format!("cannot write {}", config.display()))?;

        files::unlink(&guard)?;
    }
    if let Some(session) = &mut session {
        remains.extend(give_login_back(side, session, info.get("role") == "slave")?);
    }
    boot_guard::remove(side.values.service())?;
    remains.push(
        "the keys `baton:lineage` and `baton:canary:*` stay in database 0. You can delete them on the primary".to_owned(),
    );
    remains.push(format!(
        "the files {} and {WRITTEN} in {} can be removed",
        lineage::FILE,
        side.data().display()
    ));
    let mut saved = files::list(side.data())?;
    saved.retain(|path| files::name(path).starts_with(DISCARDED));
    remains.extend(discard::describe(&saved));
    Ok(vec![(REMAINS, remains.join("\n"))])
}

/// Returns what remains changed.
fn give_login_back(side: &Side, session: &mut Session, is_copy: bool) -> Result<Option<String>> {
    let (settings, of_file, of_baton) =
        (session.settings()?, Login::of(&side.directives), Login::of_baton(side));
    let mut login = Login::of(&settings);
    if login == of_baton && login != of_file {
        login = match side.values.primary() {
            _ if !is_copy => of_file.clone(),
            primary => primary.and_then(|address| Login::choose(side, session, &address)).unwrap_or(login),
        };
        login.apply(session)?;
    }
    let has_new_tls =
        settings.get("tls-replication") == "yes" && side.directives.get("tls-replication") != "yes";
    if !is_copy || login == of_file && !has_new_tls {
        return Ok(None);
    }
    // Baton has kept these only in the server's memory.
    let config = side.config.display();
    session.run(&["CONFIG", "REWRITE"]).with_context(|| format!("add masterauth to {config}"))?;
    let user = if login.user.is_empty() { "default" } else { &login.user };
    let whose = if login == of_baton { ", which is Baton's login" } else { "" };
    let tls = if has_new_tls { " with TLS" } else { "" };
    Ok(Some(format!(
        "the replica replicates{tls} as the user {user}{whose}. `CONFIG REWRITE` has stored that in {config}"
    )))
}

/// The last `replicaof` counts, also against one in an included file.
fn with_source(config: &str, guard: &str, source: &str) -> String {
    let own = [COMMENT.to_owned(), FOLLOW_NOBODY.join(" "), format!("include \"{guard}\"")];
    let kept = String::from_iter(
        config.split_inclusive('\n').filter(|line| own.iter().all(|own| own != line.trim())),
    );
    format!("{}\nreplicaof {source}\n", kept.trim_end())
}
