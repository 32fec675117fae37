//! Takes over a rebuild that release 0.7 or a template has begun. Its marker lies beside the data, and has the server's own files.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use anyhow::Result;

use super::rebuild::create_marker;
use super::save;
use crate::host::discard::remove;
use crate::host::files;
use crate::host::owner::{as_agent, owns};
use crate::postgres::layout::{CONTROL_FILE, LINKS};
use crate::postgres::side::Side;

/// Release 0.7 gave incomplete content this mode, with which no server starts. So a restore that has run lacks it.
const LISTED_BY_ALL: u32 = 0o004;

fn marker(side: &Side) -> Option<PathBuf> {
    side.places_beside("baton-rebuild").into_iter().find(|place| owns(place))
}

pub(super) fn is_incomplete(side: &Side) -> bool {
    let has_mode = || fs::metadata(&side.data).is_ok_and(|found| found.mode() & LISTED_BY_ALL != 0);
    marker(side).is_some() && (has_mode() || !side.file(CONTROL_FILE).exists())
}

/// Replaces such a marker by one of this release, or ends it. A rewind may have put the primary's files over the server's own.
pub(super) fn adopt(side: &Side) -> Result<()> {
    let Some(marker) = marker(side) else { return Ok(()) };
    if is_incomplete(side) {
        create_marker(side, &marker)?;
        for entry in
            files::list(&marker)?.iter().filter(|entry| ![LINKS, "copied"].contains(&files::name(entry)))
        {
            let present = files::within(&side.data, entry);
            save::entries(side, Vec::from_iter(Some(present.clone()).filter(|present| present.exists())))?;
            files::copy(entry, &present)?;
        }
    }
    save::entries(side, vec![marker.clone()])?;
    // The directory beside the data may belong to root.
    remove(&marker).or_else(|_| as_agent(|| fs::remove_dir(&marker).map_err(Into::into)))
}

#[cfg(test)]
mod tests {
    use std::fs::Permissions;
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;
    use crate::postgres::side::Scratch;

    #[test]
    fn an_earlier_marker_counts_only_while_the_directory_has_its_mode() {
        for (mode, is_incomplete, key) in
            [(0o704, true, "data.baton-rebuild/key"), (0o700, false, "data/key")]
        {
            let scratch = Scratch::with("data/global/pg_control data/key data.baton-rebuild/key");
            fs::set_permissions(&scratch.side.data, Permissions::from_mode(mode)).unwrap();
            assert_eq!(scratch.side.is_incomplete(), is_incomplete);
            adopt(&scratch.side).unwrap();
            assert_eq!((scratch.side.is_incomplete(), &*scratch.text("data/key")), (is_incomplete, key));
            assert!(
                marker(&scratch.side).is_none()
                    && scratch.files().contains("directories/data.baton-rebuild/key")
            );
        }
    }

    #[test]
    fn a_marker_that_another_user_could_have_made_does_not_count() {
        let scratch = Scratch::with("");
        let [beside, in_scratch] = scratch.side.places_beside("baton-rebuild");
        symlink(scratch.path(""), beside).unwrap();
        fs::create_dir(&in_scratch).unwrap();
        for (mode, counts) in [(0o777, false), (0o700, true)] {
            fs::set_permissions(&in_scratch, Permissions::from_mode(mode)).unwrap();
            assert_eq!(scratch.side.is_incomplete(), counts);
        }
    }
}
