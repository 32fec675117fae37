//! Reserved disk space. sled cannot even open on a full disk, so each data folder has a file of a few megabytes that is
//! deleted in that case, and created again when there is room.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use rustix::fs::{FallocateFlags, fallocate, statvfs};

use crate::file;

/// The size of the reserve in each data folder, in bytes.
pub const BALLAST_BYTES: u64 = 16 * 1024 * 1024;

/// Below this many free bytes a member accepts no more writes, so that its disk never becomes full.
pub const LOW_BYTES: u64 = 64 * 1024 * 1024;

fn path_in(folder: &Path) -> PathBuf {
    folder.join("ballast")
}

/// Whether an error says that the disk has no room for this process.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

/// Creates the reserve. A full disk is no error: there is nothing left to reserve.
///
/// # Errors
/// Those of the file system, except a full disk and a file system that cannot reserve space.
pub fn create(folder: &Path) -> io::Result<()> {
    let path = path_in(folder);
    if fs::metadata(&path).is_ok_and(|known| known.len() == BALLAST_BYTES) {
        return Ok(());
    }
    let reserve = || -> io::Result<()> {
        let ballast = File::create(&path)?;
        fallocate(&ballast, FallocateFlags::empty(), 0, BALLAST_BYTES)?;
        Ok(())
    };
    let Err(error) = reserve() else { return Ok(()) };
    release(folder)?;
    match is_full(&error) || error.kind() == io::ErrorKind::Unsupported {
        true => Ok(()),
        false => Err(file::named("reserve", &path, &error)),
    }
}

/// Deletes the reserve.
///
/// # Errors
/// Those of the file system.
pub fn release(folder: &Path) -> io::Result<()> {
    file::remove_durably(&path_in(folder))
}

/// Bytes that are free for this process on the disk of `folder`.
///
/// # Errors
/// Those of the file system.
pub fn free_bytes(folder: &Path) -> io::Result<u64> {
    let disk = statvfs(folder)?;
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}
