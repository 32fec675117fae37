//! Files that survive a power cut, with errors that name them.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io::{self, ErrorKind, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{
    DirBuilderExt, FileExt, MetadataExt, OpenOptionsExt, PermissionsExt, lchown, symlink,
};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use nix::unistd::{Gid, Uid};

use super::owner::as_agent;

/// `None` if it does not exist. Any other failure stays one.
pub(crate) fn optional<T>(result: io::Result<T>, path: &Path) -> Result<Option<T>> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some).with_context(|| format!("cannot use {}", path.display())),
    }
}

pub(crate) fn read(path: &Path) -> Result<Option<String>> {
    Ok(optional(fs::read(path), path)?.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
}

/// The entries of a directory in the order of their names, without `lost+found`. A missing directory has none.
pub(crate) fn list(path: &Path) -> Result<Vec<PathBuf>> {
    let entries = optional(fs::read_dir(path), path)?.into_iter().flatten();
    let mut paths = entries.map(|entry| Ok(entry?.path())).collect::<Result<Vec<_>>>()?;
    paths.retain(|path| name(path) != "lost+found");
    paths.sort();
    Ok(paths)
}

pub(crate) fn name(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

/// The path that an entry has in another directory.
pub(crate) fn within(directory: &Path, entry: &Path) -> PathBuf {
    directory.join(entry.file_name().unwrap_or_default())
}

pub(crate) fn matching(pattern: &str) -> impl Iterator<Item = PathBuf> + use<> {
    glob::glob(pattern).into_iter().flatten().flatten()
}

pub(crate) fn is_same(one: &Path, other: &Path) -> bool {
    let identity = |path: &Path| fs::metadata(path).ok().map(|found| (found.dev(), found.ino()));
    one == other || identity(one).is_some_and(|one| Some(one) == identity(other))
}

/// A path that leads to an open file.
pub(crate) fn path_of(open: &File) -> PathBuf {
    format!("/proc/self/fd/{}", open.as_raw_fd()).into()
}

pub(crate) fn sync(path: &Path) -> Result<()> {
    File::open(path)
        .and_then(|file| file.sync_all())
        .with_context(|| format!("cannot sync {}", path.display()))
}

fn sync_parent(path: &Path) -> Result<()> {
    path.parent().map_or(Ok(()), |parent| sync(parent).or_else(|_| as_agent(|| sync(parent))))
}

/// Creates an empty file, which works on a full disk too.
pub(crate) fn touch(path: &Path) -> Result<()> {
    if !path.exists() {
        File::options()
            .append(true)
            .create(true)
            .mode(0o600)
            .open(path)
            .with_context(|| format!("cannot create {}", path.display()))?;
    }
    sync_parent(path)
}

/// Replaces a file in one step. It keeps its mode and its owner, and a link to it stays one.
pub(crate) fn write(path: &Path, bytes: &[u8]) -> Result<()> {
    let path = fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    let draft = path.with_file_name("baton.draft");
    let write_draft = || {
        let mut file = File::options().write(true).create(true).truncate(true).mode(0o600).open(&draft)?;
        file.set_permissions(
            fs::metadata(&path).map_or(Permissions::from_mode(0o600), |old| old.permissions()),
        )?;
        if let Ok(old) = fs::metadata(&path) {
            // Only root can give a file away.
            _ = std::os::unix::fs::fchown(&file, Some(old.uid()), Some(old.gid()));
        }
        file.write_all(bytes)?;
        file.sync_all()
    };
    write_draft().with_context(|| format!("cannot write {}", path.display()))?;
    rename(&draft, &path)
}

/// Replaces a mark of `status` in one step, without a sync. It follows no link, and a full disk leaves the old mark.
pub(crate) fn write_mark(path: &Path, text: &str) {
    let write = || {
        let mut draft = tempfile::Builder::new().prefix(".baton").tempfile_in(path.parent()?).ok()?;
        draft.as_file().set_permissions(Permissions::from_mode(0o644)).ok()?;
        writeln!(draft, "{text}").ok()?;
        draft.persist(path).ok()
    };
    write();
}

/// The end of a log.
pub(crate) fn tail(path: &Path) -> Result<String> {
    const MAX_BYTES: u64 = 16 << 10;
    let found = fs::metadata(path)?;
    anyhow::ensure!(found.is_file(), "{} is no file", path.display());
    let mut bytes = vec![0; found.len().min(MAX_BYTES) as usize];
    File::open(path)?.read_exact_at(&mut bytes, found.len().saturating_sub(MAX_BYTES))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

pub(crate) fn is_writable(path: &Path) -> bool {
    rustix::fs::access(path, rustix::fs::Access::WRITE_OK).is_ok()
}

pub(crate) fn rename(from: &Path, to: &Path) -> Result<()> {
    fs::rename(from, to).with_context(|| format!("cannot move {} to {}", from.display(), to.display()))?;
    sync_parent(to)
}

/// Removes a signal or a lock file. Those have no data.
pub(crate) fn unlink(path: &Path) -> Result<()> {
    optional(fs::remove_file(path), path).map(drop)
}

/// Creates a directory for the owner, also in a place where only root may.
pub(crate) fn make_directory(path: &Path) -> Result<()> {
    let (user, group) = (Uid::effective().as_raw(), Gid::effective().as_raw());
    let as_root = || {
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        DirBuilder::new().mode(0o700).create(path)?;
        lchown(path, Some(user), Some(group))
    };
    let made = DirBuilder::new().recursive(true).mode(0o700).create(path).or_else(|_| as_agent(as_root));
    made.with_context(|| format!("cannot create {}", path.display()))?;
    sync_parent(path)
}

/// The same for a directory that all users may enter.
pub(crate) fn make_open_directory(path: &Path) -> Result<()> {
    make_directory(path)?;
    fs::set_permissions(path, Permissions::from_mode(0o755))
        .with_context(|| format!("cannot change {}", path.display()))
}

/// Copies a file, a link or a directory, and syncs the copy. It replaces files of the same name.
pub(crate) fn copy(from: &Path, to: &Path) -> Result<()> {
    let cannot = || format!("cannot copy {} to {}", from.display(), to.display());
    let found = fs::symlink_metadata(from).with_context(cannot)?;
    if found.is_dir() {
        DirBuilder::new().recursive(true).mode(found.mode() | 0o700).create(to).with_context(cannot)?;
        list(from)?.iter().try_for_each(|entry| copy(entry, &within(to, entry)))?;
    } else if found.is_symlink() {
        unlink(to)?;
        symlink(fs::read_link(from)?, to).with_context(cannot)?;
    } else if found.is_file() {
        unlink(to)?;
        fs::copy(from, to).with_context(cannot)?;
        // A server takes a key of root that its group may read, and no such key of its own.
        if found.uid() != Uid::effective().as_raw() {
            fs::set_permissions(to, Permissions::from_mode(found.mode() & 0o700 | 0o400))?;
        }
        sync(to)?;
    }
    sync_parent(to)
}

/// The mount points at or below these paths. A link leads to none.
pub(crate) fn mounts_within(paths: &[PathBuf]) -> Result<Vec<PathBuf>> {
    let paths = Vec::from_iter(
        paths.iter().filter(|path| !path.is_symlink() && path.is_dir()).flat_map(fs::canonicalize),
    );
    if paths.is_empty() {
        return Ok(Vec::new());
    }
    let table = read("/proc/self/mountinfo".as_ref())?.context("cannot list the mounts")?;
    Ok(parse_mounts(&table).filter(|mount| paths.iter().any(|path| mount.starts_with(path))).collect())
}

fn parse_mounts(table: &str) -> impl Iterator<Item = PathBuf> {
    const ESCAPES: [(&str, &str); 4] = [(r"\040", " "), (r"\011", "\t"), (r"\012", "\n"), (r"\134", "\\")];
    let points = table.lines().filter_map(|line| line.split(' ').nth(4));
    points.map(|point| {
        ESCAPES.iter().fold(point.to_owned(), |text, (code, sign)| text.replace(code, sign)).into()
    })
}

/// Whether two files have the same bytes. It reads them piece by piece.
pub(crate) fn have_same_bytes(one: &Path, other: &Path) -> bool {
    const PIECE_BYTES: u64 = 1 << 20;
    let piece = |file: &File| {
        let mut bytes = Vec::new();
        file.take(PIECE_BYTES).read_to_end(&mut bytes).ok().map(|_| bytes)
    };
    let compare = || {
        let (one, other) = (File::open(one).ok()?, File::open(other).ok()?);
        loop {
            let (own, others) = (piece(&one)?, piece(&other)?);
            if own != others || own.is_empty() {
                return Some(own == others);
            }
        }
    };
    [one, other].iter().all(|path| !path.is_symlink() && path.is_file()) && compare() == Some(true)
}

pub(crate) fn free_bytes(path: &Path) -> Result<u64> {
    let disk = rustix::fs::statvfs(path)
        .with_context(|| format!("cannot measure the disk of {}", path.display()))?;
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}

/// The space that a directory takes while a program fills it.
pub(crate) fn used_bytes(path: &Path) -> u64 {
    let files = walkdir::WalkDir::new(path).into_iter().filter_map(|entry| entry.ok()?.metadata().ok());
    files.map(|file| file.len()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mount_is_found_below_a_directory_and_not_behind_a_link() {
        let folder = tempfile::tempdir().unwrap();
        let link = folder.path().join("link");
        symlink("/", &link).unwrap();
        assert!(mounts_within(&["/".into()]).unwrap().contains(&"/proc".into()));
        assert!(mounts_within(&[link, folder.path().to_owned()]).unwrap().is_empty());
        assert!(parse_mounts(r"36 35 98:0 / /my\040data rw - ext4 /dev/a rw").eq([Path::new("/my data")]));
    }
}
