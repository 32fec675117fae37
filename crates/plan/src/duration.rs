//! Durations in the format of Go: `500ms`, `90s`, `15m`, `1h30m`. Text for people has [`describe`].

use crate::fault::{Fault, shortened};
use crate::since::Rules;

const UNITS: [(&str, u64); 4] = [("ms", 1), ("s", 1000), ("m", 60_000), ("h", 3_600_000)];

/// Parses a duration, and returns milliseconds.
///
/// # Errors
/// What is wrong and what to write instead.
pub fn parse(text: &str) -> Result<u64, Fault> {
    let short = shortened(text);
    if !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()) {
        let help = format!("write `{short}s` for seconds, or another of `ms`, `s`, `m`, `h`");
        return Err(Fault::new(format!("`{short}` has no unit"), help));
    }
    let days = text.strip_suffix('d').and_then(|days| days.parse::<u16>().ok());
    let help = match days {
        Some(days) => format!("write days as hours: `{}h`", u32::from(days) * 24),
        None => "write one like `500ms`, `90s`, `15m` or `1h30m`".to_owned(),
    };
    let wrong = || Fault::new(format!("`{short}` is not a duration"), help);
    sum_parts(text).filter(|_| !text.is_empty()).ok_or_else(wrong)
}

fn sum_parts(mut rest: &str) -> Option<u64> {
    let mut total_ms = 0_u64;
    while !rest.is_empty() {
        let digits = rest.bytes().take_while(u8::is_ascii_digit).count();
        let (number, after) = rest.split_at(digits);
        let (unit, unit_ms) = UNITS.into_iter().find(|(unit, _)| after.starts_with(unit))?;
        total_ms = number.parse::<u64>().ok()?.checked_mul(unit_ms)?.checked_add(total_ms)?;
        rest = &after[unit.len()..];
    }
    Some(total_ms)
}

/// Formats milliseconds for a file or a flag: `1h30m`, `20s`, `500ms`.
pub fn format(ms: u64) -> String {
    let mut text = String::new();
    let mut rest = ms;
    for (unit, unit_ms) in UNITS.into_iter().rev() {
        if rest >= unit_ms {
            text.push_str(&format!("{}{unit}", rest / unit_ms));
            rest %= unit_ms;
        }
    }
    if text.is_empty() { "0s".to_owned() } else { text }
}

/// Describes milliseconds for people: `300 ms`, `6.9 s`, `30 s`, `1 min 5 s`, `2 h 5 min`.
///
/// It rounds up, so that a bound of a loss stays one.
pub fn describe(ms: u64) -> String {
    let (tenths, seconds) = (ms.div_ceil(100), ms.div_ceil(1000));
    let (count, unit, smaller) = match (tenths / 10, tenths % 10) {
        _ if (1..1000).contains(&ms) => return format!("{ms} ms"),
        (whole @ 0..60, 0) => return format!("{whole} s"),
        (whole @ 0..60, tenth) => return format!("{whole}.{tenth} s"),
        _ if seconds < 3600 => (seconds, "min", "s"),
        _ => (seconds.div_ceil(60), "h", "min"),
    };
    match (count / 60, count % 60) {
        (whole, 0) => format!("{whole} {unit}"),
        (whole, rest) => format!("{whole} {unit} {rest} {smaller}"),
    }
}

impl Rules {
    /// [`describe`] for a text that the engine stores or replies. Older cluster versions have the format of files.
    pub fn describe_duration(self, ms: u64) -> String {
        if self.describes_durations() { describe(ms) } else { format(ms) }
    }
}

#[doc(hidden)]
#[deprecated(note = "use `format`")]
pub fn written(ms: u64) -> String {
    format(ms)
}

#[cfg(test)]
mod tests {
    use super::{Rules, describe, format, parse};

    #[test]
    fn durations() {
        let good = [("500ms", 500), ("90s", 90_000), ("15m", 900_000), ("1h30m", 5_400_000), ("0s", 0)];
        assert_eq!(good.map(|(text, _)| parse(text)), good.map(|(_, ms)| Ok(ms)));
        let bad =
            ["", "20", "s", "1d", "1.5h", "-1s", "1h 30m", "99999999999999999999s", "18446744073709551615h"];
        assert!(bad.iter().all(|text| parse(text).is_err()));
        assert!(parse("20").unwrap_err().help.contains("`20s`"));
    }
    #[test]
    fn a_duration_is_written_as_it_is_read() {
        for text in ["0s", "500ms", "1s500ms", "1h30m", "26h", "1m"] {
            assert_eq!(parse(text).map(format).as_deref(), Ok(text));
        }
    }

    #[test]
    fn a_description_is_never_rounded_down() {
        assert_eq!([0, 1, 999, 1000, 6801].map(describe), ["0 s", "1 ms", "999 ms", "1 s", "6.9 s"]);
        assert_eq!([59_900, 59_901, 64_001].map(describe), ["59.9 s", "1 min", "1 min 5 s"]);
        assert_eq!([3_599_001, 3_600_001, 90_000_000].map(describe), ["1 h", "1 h 1 min", "25 h"]);
        assert_eq!(describe(u64::MAX), "5124095576030 h 26 min");
    }

    #[test]
    fn stored_text_changes_with_cluster_version_7() {
        assert_eq!([6, 7].map(|version| Rules::of(version).describe_duration(6900)), ["6s900ms", "6.9 s"]);
    }
}
