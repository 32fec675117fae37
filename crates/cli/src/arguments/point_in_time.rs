//! Parses points in time as people write them: `02:00 Europe/Berlin`, `2026-12-22 02:00 UTC`, `2am`, RFC 3339, or a
//! duration from now.

use std::time::Duration;

use jiff::civil::{Date, Time};
use jiff::fmt::temporal::DateTimeParser;
use jiff::{Timestamp, ToSpan as _, ZonedDateTime};

use crate::arguments::connection::duration;

const FORMAT_HINT: &str =
    "write one such as `02:00 Europe/Berlin`, `2026-12-22 02:00 UTC` or `2026-12-22T02:00:00+01:00`";

/// Whether a time of day without a date is in the past or in the future.
#[derive(Clone, Copy, PartialEq)]
enum Side {
    Before,
    After,
}

/// Parses a future time. A time of day without a date is the next one after `now`. The default zone is that of `now`.
/// `+30m` is relative to `now`.
pub(crate) fn read(text: &str, now: &ZonedDateTime) -> Result<ZonedDateTime, String> {
    let ahead = text.trim().strip_prefix('+').map(duration);
    if let Some(ahead) = ahead {
        return now.checked_add(ahead?).map_err(|error| error.to_string());
    }
    let time = parse_point(text, now, Side::After)?;
    match time.timestamp() > now.timestamp() {
        true => Ok(time),
        false => Err(format!("{time} is in the past; {FORMAT_HINT}")),
    }
}

/// Parses a past time, and returns how long ago it was: `168h`, `2026-12-20`, or `02:00` for the most recent one.
pub(crate) fn parse_time_ago(text: &str) -> Result<Duration, String> {
    since(text, &ZonedDateTime::now())
}

/// Parses a time from a file. Without a zone, it is in that of `now`.
pub(crate) fn parse_past(text: &str, now: &ZonedDateTime) -> Result<ZonedDateTime, String> {
    parse_point(text, now, Side::Before)
}

fn since(text: &str, now: &ZonedDateTime) -> Result<Duration, String> {
    let as_duration = match duration(text.trim()) {
        Ok(duration) => return Ok(duration),
        Err(wrong) => wrong,
    };
    if !text.contains(['-', ':']) && parse_time_of_day(text.trim()).is_none() && date(text.trim()).is_none() {
        return Err(format!("{as_duration}; a day is written as 2026-12-25"));
    }
    let time = parse_point(text, now, Side::Before)?;
    let ago = now.timestamp().duration_since(time.timestamp());
    Duration::try_from(ago).map_err(|_| format!("{time} is in the future"))
}

fn parse_point(text: &str, now: &ZonedDateTime, side: Side) -> Result<ZonedDateTime, String> {
    let text = text.trim();
    if let Ok(zoned) = text.parse::<ZonedDateTime>() {
        return Ok(zoned);
    }
    if let Ok(timestamp) = text.parse::<Timestamp>() {
        return Ok(timestamp.to_zoned_datetime(now.time_zone().clone()));
    }
    parse_date_time_zone(text, now, side).ok_or_else(|| format!("`{text}` is not a time; {FORMAT_HINT}"))?
}

/// Parses `[DATE] [TIME] [ZONE]`. Returns `None` if the text has another form.
fn parse_date_time_zone(
    text: &str,
    now: &ZonedDateTime,
    side: Side,
) -> Option<Result<ZonedDateTime, String>> {
    // `2 am` is one time.
    let lower = text.to_ascii_lowercase();
    let joined = ["am", "pm"]
        .iter()
        .find_map(|half| lower.strip_suffix(&format!(" {half}")).map(|hour| format!("{hour}{half}")));
    let text = joined.as_deref().unwrap_or(text);
    let mut words: Vec<_> = text.split_whitespace().collect();
    // `2026-12-22T02:00` are two words.
    if let Some((day, time)) = words.first()?.split_once(['T', 't'])
        && date(day).is_some()
    {
        words.splice(..1, [day, time]);
    }
    let last = words.last()?;
    let zone = match parse_time_of_day(last).is_some() || date(last).is_some() {
        true => now.time_zone().clone(),
        false if words.len() == 1 => return None,
        false => {
            let name = words.pop()?;
            match DateTimeParser::new().parse_time_zone(name) {
                Ok(zone) => zone,
                Err(_) => return Some(Err(format!("there is no time zone `{name}`; {FORMAT_HINT}"))),
            }
        }
    };
    let there = now.with_time_zone(zone.clone());
    let at = |date: Date, time: Time| {
        date.to_datetime(time).to_zoned_datetime(zone.clone()).map_err(|error| error.to_string())
    };
    if let [day] = words[..]
        && let Some(day) = date(day)
    {
        return Some(at(day, Time::midnight()));
    }
    let time = parse_time_of_day(words.pop()?)?;
    match words[..] {
        [] => {
            let today = at(there.date(), time);
            let is_over = today.as_ref().is_ok_and(|today| today.timestamp() <= now.timestamp());
            Some(match side {
                Side::After if is_over => at(there.date().saturating_add(1.day()), time),
                Side::Before if !is_over => at(there.date().saturating_sub(1.day()), time),
                _ => today,
            })
        }
        [day] => Some(at(date(day)?, time)),
        _ => None,
    }
}

/// Parses `2026-12-22` or `22.12.2026`. Dates with slashes are rejected, because the position of the month is
/// ambiguous. jiff's own parser is not used, because it accepts a date with a time and drops the time.
pub(crate) fn date(word: &str) -> Option<Date> {
    // `01/12/26` must not become the year 1.
    let mut forms =
        ["%Y-%m-%d", "%d.%m.%Y"].into_iter().chain((word.find('/') == Some(4)).then_some("%Y/%m/%d"));
    forms.find_map(|form| Date::strptime(form, word).ok())
}

/// A time of day: `02:00`, `2:30pm` or `2am`.
fn parse_time_of_day(word: &str) -> Option<Time> {
    let lower = word.to_ascii_lowercase();
    let halves = [("am", 0), ("pm", 12)];
    let Some((hour, later)) =
        halves.iter().find_map(|(half, later)| Some((lower.strip_suffix(half)?, *later)))
    else {
        return ["%H:%M", "%H:%M:%S"].iter().find_map(|form| Time::strptime(form, word).ok());
    };
    let (hour, minute) = hour.split_once(':').unwrap_or((hour, "0"));
    let hour = hour.parse::<i8>().ok().filter(|hour| (1..=12).contains(hour))?;
    Time::new(hour % 12 + later, minute.parse().ok()?, 0, 0).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn now() -> ZonedDateTime {
        "2026-12-21T13:00[UTC]".parse().unwrap()
    }

    fn at(text: &str) -> Result<String, String> {
        read(text, &now()).map(|time| time.timestamp().to_string())
    }

    #[test]
    fn a_time_of_day_is_the_next_one_in_its_zone() {
        assert_eq!(at("02:00 Europe/Berlin").unwrap(), "2026-12-22T01:00:00Z");
        assert_eq!(at("23:30").unwrap(), "2026-12-21T23:30:00Z");
        assert_eq!(at("12:59 UTC").unwrap(), "2026-12-22T12:59:00Z");
        assert_eq!(at("2027-03-28 01:30 America/New_York").unwrap(), "2027-03-28T05:30:00Z");
        assert_eq!(at("2026-12-22T02:00:00+01:00").unwrap(), "2026-12-22T01:00:00Z");
    }

    #[test]
    fn people_write_hours_and_distances_too() {
        assert_eq!(at("2am").unwrap(), "2026-12-22T02:00:00Z");
        assert_eq!(at("2:30 PM").unwrap(), "2026-12-21T14:30:00Z");
        assert_eq!(at("12am Europe/Berlin").unwrap(), "2026-12-21T23:00:00Z");
        assert_eq!(at("+30m").unwrap(), "2026-12-21T13:30:00Z");
        assert_eq!(at("2026-12-24").unwrap(), "2026-12-24T00:00:00Z");
    }

    #[test]
    fn no_part_of_a_time_is_dropped() {
        for (text, means) in [
            ("2027-01-05T22:00", "2027-01-05T22:00:00Z"),
            ("2027-01-05t22:00:30", "2027-01-05T22:00:30Z"),
            ("2027-01-05T22:00 Europe/Berlin", "2027-01-05T21:00:00Z"),
            ("2027-01-05T22:00:00 UTC", "2027-01-05T22:00:00Z"),
            ("2027-01-05T22:00[Europe/Berlin]", "2027-01-05T21:00:00Z"),
            ("2027-01-05T10:00 pm", "2027-01-05T22:00:00Z"),
            ("2027-01-05 22:00 +01:00", "2027-01-05T21:00:00Z"),
            ("2027-01-05 22:00+01:00", "2027-01-05T21:00:00Z"),
            ("2027-01-05T22:00Z", "2027-01-05T22:00:00Z"),
            ("2027-01-05T22:00+0100", "2027-01-05T21:00:00Z"),
            ("05.01.2027 22:00", "2027-01-05T22:00:00Z"),
        ] {
            assert_eq!(at(text).as_deref(), Ok(means), "{text}");
        }
        for wrong in [
            "22:00+01:00",
            "22:00Z",
            "2027-01-05T22",
            "2027-01-05T22:00:00 at night",
            "2027-01-05T25:00",
            "2027-01-05x",
            "05.01. 22:00",
            "05.01.27",
            "01/05/2027",
            "2027-01-05 22:00 22:00",
        ] {
            assert!(at(wrong).is_err(), "{wrong}: {:?}", at(wrong));
        }
    }

    #[test]
    fn what_is_no_time_or_over_says_so() {
        assert!(at("02:00 Berlin").unwrap_err().contains("no time zone `Berlin`"));
        assert!(at("soon").unwrap_err().contains("`soon` is not a time"));
        assert!(at("2026-12-20 02:00 UTC").unwrap_err().contains("in the past"));
        assert!(at("+5").unwrap_err().contains("unit"));
    }

    #[test]
    fn the_past_is_a_distance_or_a_time() {
        let minutes_ago = |text: &str| since(text, &now()).map(|ago| ago.as_secs() / 60);
        assert_eq!(
            ["168h", "2026-12-20", "20.12.2026", "2026-12-21 12:00 UTC"]
                .map(|text| minutes_ago(text).unwrap()),
            [10080, 2220, 2220, 60]
        );
        assert_eq!(["12:30", "23:00", "2am"].map(|text| minutes_ago(text).unwrap()), [30, 14 * 60, 11 * 60]);
        assert!(minutes_ago("2026-12-24").unwrap_err().contains("in the future"));
        assert!(minutes_ago("5").unwrap_err().contains("unit"));
    }
}
