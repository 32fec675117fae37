//! The time that the leader gives to each log entry.

use serde::{Deserialize, Serialize};

/// The time of a log entry. Only `time_ms` decides anything.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Stamp {
    /// Cluster time, milliseconds. It continues from the highest stamp in the log with the leader's monotonic clock, so
    /// a jump of the wall clock moves no deadline.
    pub time_ms: u64,
    /// Wall time, Unix milliseconds, for people.
    pub wall_ms: i64,
}

impl Stamp {
    /// The time that lies so far back.
    pub fn earlier_by(self, ms: u64) -> Stamp {
        Stamp { time_ms: self.time_ms.saturating_sub(ms), wall_ms: self.wall_ms.saturating_sub_unsigned(ms) }
    }
}

/// A wall time for people: `2026-12-22 01:00 UTC`.
pub fn utc(wall_ms: i64) -> String {
    const DAY_MS: i64 = 24 * 3_600_000;
    let days = wall_ms.div_euclid(DAY_MS);
    let minutes = wall_ms.rem_euclid(DAY_MS) / 60_000;
    // Years that begin in March end with the leap day, so every 400 of them have the same days.
    let since_march = days + 719_468;
    let era = since_march.div_euclid(146_097);
    let day = since_march.rem_euclid(146_097);
    let year = (day - day / 1460 + day / 36_524 - day / 146_096) / 365;
    let day_of_year = day - (365 * year + year / 4 - year / 100);
    let month_from_march = (5 * day_of_year + 2) / 153;
    let day_of_month = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let month = if month_from_march < 10 { month_from_march + 3 } else { month_from_march - 9 };
    let year = era * 400 + year + i64::from(month < 3);
    format!("{year}-{month:02}-{day_of_month:02} {:02}:{:02} UTC", minutes / 60, minutes % 60)
}

/// When and where in the log something happened.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Moment {
    /// The log index of the entry.
    pub index: u64,
    /// The entry's stamp. Its cluster time is never before an earlier entry's.
    pub stamp: Stamp,
}

#[cfg(test)]
mod tests {
    use super::utc;

    #[test]
    fn a_wall_time_is_a_date_in_utc() {
        assert_eq!(utc(0), "1970-01-01 00:00 UTC");
        assert_eq!(utc(951_825_600_000), "2000-02-29 12:00 UTC");
        assert_eq!(utc(1_797_858_000_000), "2026-12-21 13:00 UTC");
        assert_eq!(utc(-60_000), "1969-12-31 23:59 UTC");
    }
}
