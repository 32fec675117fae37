//! When a drill starts: schedules, office hours and time zones. Nothing here reads a clock.
//!
//! The order of the fields is the format on disk: only append.

use std::fmt;

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::{Offset, TimeZoneDatabase};
use serde::{Deserialize, Serialize};

use crate::stored::Since;

const MINUTE_MS: i64 = 60_000;
const MINUTES_PER_DAY: u32 = 24 * 60;
const DAY_MS: i64 = 24 * 60 * MINUTE_MS;

/// A quarterly schedule has a day in any span of this length.
const MAX_DAYS_APART: i64 = 120;

/// A [`TimeZone`] has the offsets from 2025 to 2100. These are the two years in Unix seconds.
const ZONE_YEARS: std::ops::Range<i64> = 1_735_689_600..4_102_444_800;

/// On which days and at what time a drill starts.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Schedule {
    /// Days of the week, 0 for Monday. Empty: every day.
    pub days: Vec<u8>,
    /// Minutes after midnight.
    pub minute: u32,
    /// Limits it to one day in a month or a quarter.
    pub monthly: Since<3, Option<Monthly>>,
}

/// One week in each month or quarter. The drill starts on the first day of this week that its schedule allows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Monthly {
    /// The month of each quarter, from 0. `None`: every month.
    pub month_of_quarter: Option<u8>,
    /// A value of [`Monthly::WEEKS`]. The first week is the days 1 to 7, and the last week is the last seven days.
    pub week: u8,
}

impl Monthly {
    /// The words for the weeks of a month.
    pub const WEEKS: [(&str, u8); 5] =
        [("first", 0), ("second", 1), ("third", 2), ("fourth", 3), ("last", 4)];
    /// The words for the months of a quarter.
    pub const MONTHS: [(&str, u8); 3] = [("first", 0), ("second", 1), ("third", 2)];

    /// How many days of the week come before this date. `None` if the date is outside of the week.
    fn days_before(self, date: Date) -> Option<i64> {
        let month = (date.month() - 1).unsigned_abs() % 3;
        let first = match self.week {
            4 => i64::from(date.days_in_month()) - 6,
            week => i64::from(week) * 7 + 1,
        };
        let before = i64::from(date.day()) - first;
        (self.month_of_quarter.is_none_or(|wanted| wanted == month) && (0..7).contains(&before))
            .then_some(before)
    }
}

impl Schedule {
    /// The words for the days.
    pub const DAYS: [(&str, u8); 7] = [
        ("monday", 0),
        ("tuesday", 1),
        ("wednesday", 2),
        ("thursday", 3),
        ("friday", 4),
        ("saturday", 5),
        ("sunday", 6),
    ];

    /// The next time after this one if the schedule is in UTC, in milliseconds since 1970.
    pub fn after(&self, wall_ms: i64) -> i64 {
        self.after_in(&TimeZone::default(), wall_ms)
    }

    /// The next time after this one if the schedule is in this time zone.
    pub fn after_in(&self, zone: &TimeZone, wall_ms: i64) -> i64 {
        let today = zone.local_ms(wall_ms).div_euclid(DAY_MS);
        let days = (today..=today + MAX_DAYS_APART).filter(|day| self.is_due_on(*day));
        let mut times = days.map(|day| zone.wall_ms(day * DAY_MS + i64::from(self.minute) * MINUTE_MS));
        times.find(|time| *time > wall_ms).unwrap_or(i64::MAX)
    }

    /// `day` counts from 1 January 1970.
    fn is_due_on(&self, day: i64) -> bool {
        let Some(monthly) = self.monthly.0 else { return self.allows_weekday(day) };
        let date = Timestamp::from_millisecond(day * DAY_MS).map(|time| Offset::UTC.to_datetime(time).date());
        let before = date.ok().and_then(|date| monthly.days_before(date));
        before.is_some_and(|before| (day - before..=day).find(|day| self.allows_weekday(*day)) == Some(day))
    }

    fn allows_weekday(&self, day: i64) -> bool {
        // 1 January 1970 was a Thursday.
        self.days.is_empty() || self.days.contains(&u8::try_from((day + 3).rem_euclid(7)).unwrap_or(0))
    }

    /// The days in words: "tuesday, friday" or "the first monday of each month".
    pub fn format_days(&self) -> String {
        let days = Schedule::DAYS.iter().filter(|(_, day)| self.days.contains(day));
        let days: Vec<_> = days.map(|(word, _)| *word).collect();
        let Some(Monthly { month_of_quarter, week }) = self.monthly.0 else {
            return if days.is_empty() { "every day".to_owned() } else { days.join(", ") };
        };
        let ordinal = |number: u8| Monthly::WEEKS.get(usize::from(number)).map_or("", |(word, _)| *word);
        let month = match month_of_quarter {
            None => "each month".to_owned(),
            Some(month) => format!("the {} month of each quarter", ordinal(month)),
        };
        match days.as_slice() {
            [] => format!("the start of the {} week of {month}", ordinal(week)),
            [day] => format!("the {} {day} of {month}", ordinal(week)),
            days => format!("once in the {} week of {month} ({})", ordinal(week), days.join(", ")),
        }
    }
}

impl fmt::Display for Schedule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {} UTC", self.format_days(), format_minute(self.minute))
    }
}

/// Minutes after midnight as `09:30`.
pub(crate) fn format_minute(minute: u32) -> String {
    format!("{:02}:{:02}", minute / 60, minute % 60)
}

/// The hours of each day in which a drill may start. They may include midnight.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Hours {
    /// The first minute after midnight that is included.
    pub from: u32,
    /// The first minute that is not included.
    pub until: u32,
}

impl Hours {
    /// Whether they include this minute after midnight.
    pub fn contains(self, minute: u32) -> bool {
        self.minutes_until(minute) < self.minutes_until(self.until)
    }

    /// Their length in milliseconds.
    pub fn length_ms(self) -> i64 {
        i64::from(self.minutes_until(self.until)) * MINUTE_MS
    }

    fn minutes_until(self, minute: u32) -> u32 {
        (minute + MINUTES_PER_DAY - self.from) % MINUTES_PER_DAY
    }
}

impl fmt::Display for Hours {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "between {} and {}", format_minute(self.from), format_minute(self.until))
    }
}

/// A time zone with its offsets. They are stored, so that members with different zone databases cannot disagree. The
/// default is UTC.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TimeZone {
    /// Empty for the default.
    name: String,
    /// From which Unix second on each offset applies, and the offset in seconds. The first also applies before.
    offsets: Vec<(i64, i32)>,
}

impl TimeZone {
    /// The zone with a name such as `Europe/Berlin`, from the database that is built into the program.
    pub(crate) fn find(name: &str) -> Option<TimeZone> {
        let zone = TimeZoneDatabase::bundled().get(name).ok().filter(|zone| !zone.is_unknown())?;
        let first = Timestamp::from_second(ZONE_YEARS.start).ok()?;
        let changes =
            zone.following(first).map(|change| (change.timestamp().as_second(), change.offset().seconds()));
        let changes = changes.take_while(|(second, _)| ZONE_YEARS.contains(second));
        let offsets = std::iter::once((ZONE_YEARS.start, zone.to_offset(first).seconds())).chain(changes);
        Some(TimeZone { name: zone.iana_name().unwrap_or(name).to_owned(), offsets: offsets.collect() })
    }

    /// The zone's name.
    pub fn name(&self) -> &str {
        if self.name.is_empty() { "UTC" } else { &self.name }
    }

    /// The minute after midnight that the zone's clocks show at this time.
    pub fn minute_at(&self, wall_ms: i64) -> u32 {
        u32::try_from(self.local_ms(wall_ms).rem_euclid(DAY_MS) / MINUTE_MS).unwrap_or(0)
    }

    /// The date in the zone at this time. `None` after the year 9999.
    pub(crate) fn date_at(&self, wall_ms: i64) -> Option<Date> {
        Timestamp::from_millisecond(wall_ms).ok()?;
        Some(Offset::UTC.to_datetime(Timestamp::from_millisecond(self.local_ms(wall_ms)).ok()?).date())
    }

    fn local_ms(&self, wall_ms: i64) -> i64 {
        let current = self.offsets.iter().rfind(|(from, _)| from * 1000 <= wall_ms).or(self.offsets.first());
        wall_ms + current.map_or(0, |(_, offset)| i64::from(*offset) * 1000)
    }

    /// The first time at which the zone's clocks show `local_ms`. If they skip it, the time at which they do that.
    fn wall_ms(&self, local_ms: i64) -> i64 {
        let mut start_ms = i64::MIN;
        for (index, (_, offset)) in self.offsets.iter().enumerate() {
            let end_ms = self.offsets.get(index + 1).map_or(i64::MAX, |(from, _)| from * 1000);
            let wall_ms = (local_ms - i64::from(*offset) * 1000).max(start_ms);
            if wall_ms < end_ms {
                return wall_ms;
            }
            start_ms = end_ms;
        }
        local_ms
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn schedule(days: &[u8], minute: u32, monthly: Option<Monthly>) -> Schedule {
        Schedule { days: days.to_vec(), minute, monthly: Since(monthly) }
    }

    /// The next three starts after a time, in UTC.
    fn starts(schedule: &Schedule, zone: &str, after: &str) -> [String; 3] {
        let zone = TimeZone::find(zone).unwrap();
        let mut wall_ms = after.parse::<Timestamp>().unwrap().as_millisecond();
        [(); 3].map(|()| {
            wall_ms = schedule.after_in(&zone, wall_ms);
            Timestamp::from_millisecond(wall_ms).unwrap().strftime("%F %R").to_string()
        })
    }

    #[test]
    fn a_schedule_names_the_next_day_that_fits() {
        // 21 December 2026 is a Monday; 06:00 UTC.
        let monday = 1_797_832_800_000;
        const HOUR: i64 = 3_600_000;
        let at = |days: &[u8], minute| schedule(days, minute, None).after(monday) - monday;
        assert_eq!(at(&[], 7 * 60), HOUR);
        assert_eq!(at(&[], 6 * 60), 24 * HOUR, "not once more at this very moment");
        assert_eq!(at(&[0], 5 * 60), (7 * 24 - 1) * HOUR);
        assert_eq!(at(&[2, 4], 5 * 60), (2 * 24 - 1) * HOUR);
    }

    #[test]
    fn a_monthly_schedule_follows_summer_time() {
        let second_tuesday = schedule(&[1], 10 * 60, Some(Monthly { month_of_quarter: None, week: 1 }));
        assert_eq!(
            starts(&second_tuesday, "Europe/Berlin", "2027-02-01T00:00Z"),
            ["2027-02-09 09:00", "2027-03-09 09:00", "2027-04-13 08:00"]
        );
        let last_friday = schedule(&[4], 9 * 60, Some(Monthly { month_of_quarter: None, week: 4 }));
        assert_eq!(
            starts(&last_friday, "Pacific/Auckland", "2028-01-01T00:00Z"),
            ["2028-01-27 20:00", "2028-02-24 20:00", "2028-03-30 20:00"]
        );
    }

    #[test]
    fn a_quarterly_schedule_with_several_days_starts_once() {
        let first_workday =
            schedule(&[0, 1, 2, 3, 4], 600, Some(Monthly { month_of_quarter: Some(1), week: 0 }));
        assert_eq!(
            starts(&first_workday, "Asia/Kolkata", "2026-12-25T00:00Z"),
            ["2027-02-01 04:30", "2027-05-03 04:30", "2027-08-02 04:30"]
        );
    }

    #[test]
    fn a_time_that_clocks_skip_or_repeat_comes_once() {
        let daily = schedule(&[], 150, None);
        assert_eq!(
            starts(&daily, "Europe/Berlin", "2027-03-27T00:00Z"),
            ["2027-03-27 01:30", "2027-03-28 01:00", "2027-03-29 00:30"]
        );
        assert_eq!(
            starts(&daily, "Europe/Berlin", "2027-10-30T00:00Z"),
            ["2027-10-30 00:30", "2027-10-31 00:30", "2027-11-01 01:30"]
        );
    }

    #[test]
    fn hours_may_include_midnight() {
        let night = Hours { from: 22 * 60, until: 4 * 60 };
        let included = [21, 22, 0, 3, 4].map(|hour| night.contains(hour * 60));
        assert_eq!((included, night.length_ms()), ([false, true, true, true, false], 6 * 3_600_000));
    }
}
