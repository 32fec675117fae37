//! The lineage and the position. Offsets begin again at a restart, so both are in a key, which is copied and saved with the data.

use anyhow::Result;

use super::session::Session;
use super::side::Side;
use crate::host::daemon::Daemon;
use crate::host::files;
use crate::lineage;

pub(super) const KEY: &str = "baton:lineage";

pub(super) struct Mark {
    pub(super) is_primary: bool,
    pub(super) follows: bool,
    /// It was the primary, and has loaded its data from its files since.
    pub(super) has_restarted: bool,
    pub(super) lineage: String,
    pub(super) position: u64,
    pub(super) committed: u64,
}

impl Mark {
    /// On a primary, this also advances the position.
    pub(super) fn read(side: &Side, session: &mut Session) -> Result<Mark> {
        Mark::renew(side, session, false)
    }

    pub(super) fn begin_lineage(side: &Side, session: &mut Session) -> Result<()> {
        Mark::renew(side, session, true).map(drop)
    }

    fn renew(side: &Side, session: &mut Session, is_promotion: bool) -> Result<Mark> {
        let file = side.data().join(lineage::FILE);
        let kept = files::read(&file)?.unwrap_or_default();
        let arguments =
            [side.values.get("region"), kept.trim(), &lineage::new_id(), &is_promotion.to_string()];
        let (is_primary, follows, has_restarted, lineage, position, committed, to_keep): (
            _,
            _,
            _,
            _,
            _,
            _,
            String,
        ) = session.ask(&[["EVAL", include_str!("mark.lua"), "1", KEY], arguments].concat())?;
        if to_keep.trim() != kept.trim() {
            files::write_mark(&file, &to_keep);
        }
        Ok(Mark { is_primary, follows, has_restarted, lineage, position, committed })
    }
}
