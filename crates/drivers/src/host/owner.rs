//! A verb works as the owner of its server, so a link in the server's files never leads it to a file of root.

use std::ffi::CString;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use nix::unistd::{Gid, ROOT, Uid, User, getgroups, getresuid, initgroups, setgid, setgroups, setresuid};

/// Becomes this user if the agent runs as root. Programs that the verb starts cannot become root again.
pub(crate) fn assume(name: &str) -> Result<()> {
    if Uid::effective().is_root() {
        let by_number = || User::from_uid(Uid::from_raw(name.parse().ok()?)).ok()?;
        let user = User::from_name(name)?.or_else(by_number);
        let user = user.with_context(|| format!("this host has no user {name}; correct the value owner"))?;
        initgroups(&CString::new(user.name)?, user.gid)?;
        setgid(user.gid)?;
        setresuid(user.uid, user.uid, ROOT)?;
    }
    Ok(())
}

/// Does something as the owner of a directory, in a verb that otherwise keeps the rights of the agent.
pub(crate) fn as_owner_of<T>(directory: &Path, work: impl FnOnce() -> Result<T>) -> Result<T> {
    if !Uid::effective().is_root() {
        return work();
    }
    let owner = fs::metadata(directory).with_context(|| format!("cannot use {}", directory.display()))?.uid();
    as_user(&owner.to_string(), || Ok(work()))
        .with_context(|| format!("cannot act as the owner of {}", directory.display()))?
}

pub(super) fn as_user<T>(user: &str, work: impl FnOnce() -> Result<T>) -> Result<T> {
    if !Uid::effective().is_root() {
        return work();
    }
    let (group, groups) = (Gid::current(), getgroups()?);
    assume(user)?;
    let result = work();
    setresuid(ROOT, ROOT, ROOT)?;
    setgid(group)?;
    setgroups(&groups)?;
    result
}

pub(crate) fn is_agent_root() -> bool {
    getresuid().is_ok_and(|ids| ids.saved.is_root())
}

/// Does something with the rights of the agent.
pub(crate) fn as_agent<T>(work: impl FnOnce() -> T) -> T {
    let owner = Uid::effective();
    let is_root = setresuid(ROOT, ROOT, ROOT).is_ok();
    let result = work();
    if is_root {
        setresuid(owner, owner, ROOT).expect("root can become any user");
    }
    result
}

/// The name and the home directory.
pub(crate) fn account() -> (String, PathBuf) {
    let user = User::from_uid(Uid::effective()).ok().flatten();
    user.map_or_else(|| (Uid::effective().to_string(), "/".into()), |user| (user.name, user.dir))
}

/// Whether this is a directory that no other user can have made, or can write to.
pub(crate) fn owns(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|found| {
        found.is_dir() && found.uid() == Uid::effective().as_raw() && found.mode() & 0o002 == 0
    })
}
