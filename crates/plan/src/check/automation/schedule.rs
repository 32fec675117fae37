//! Reads when a drill starts: `schedule`, `between`, `except` and `timeZone`.

use std::collections::BTreeSet;

use jiff::civil::Date;

use crate::check::field::Field;
use crate::check::fields::Fields;
use crate::check::lists;
use crate::check::values::{read_keyword, read_scalar};
use crate::fault::shortened;
use crate::keys::SCHEDULE;
use crate::schedule::{Hours, Monthly, Schedule, TimeZone};
use crate::stored::Since;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Period {
    Week,
    Month,
    Quarter,
}

/// `between` is `None` if the file lacks that key, and `Some(None)` if its value is wrong. Adds its own dates to `except`.
pub(super) fn schedule(
    field: Field<'_>,
    between: Option<Option<Hours>>,
    except: &mut BTreeSet<String>,
) -> Option<Schedule> {
    let fields = field.fields(&SCHEDULE)?;
    except.extend(fields.get("except").map(dates).unwrap_or_default());
    let days = fields.get("days").map(|field| {
        let items = lists::read_limited_list(&field, "write `days: [monday]`");
        items.into_iter().filter_map(|item| read_keyword(item, &Schedule::DAYS)).collect()
    });
    let monthly = Since(monthly(&fields));
    let minute = match (fields.get("at"), between) {
        (Some(at), _) => {
            let minute = minute(at)?;
            if let Some(hours) = between.flatten().filter(|hours| !hours.contains(minute)) {
                at.report(format!("this time is not {hours}"), "change `at` or `between`, or remove `at`");
            }
            minute
        }
        (None, Some(hours)) => hours?.from,
        (None, None) if fields.has("at") => return None,
        (None, None) => {
            return field.refuse("a schedule has no `at`", "add `at`: the time of day, such as \"03:00\"");
        }
    };
    Some(Schedule { days: days.unwrap_or_default(), minute, monthly })
}

fn monthly(fields: &Fields<'_>) -> Option<Monthly> {
    let periods = [("week", Period::Week), ("month", Period::Month), ("quarter", Period::Quarter)];
    let period = fields.get("every").map_or(Some(Period::Week), |field| read_keyword(field, &periods))?;
    if let Some(field) = fields.get("week").filter(|_| period == Period::Week) {
        field.report("a weekly schedule has no `week`", "add `every: month` or `every: quarter`");
    }
    if let Some(field) = fields.get("month").filter(|_| period != Period::Quarter) {
        field.report("only a quarterly schedule has a `month`", "write `every: quarter`, or remove it");
    }
    let week = fields.get("week").and_then(|field| read_keyword(field, &Monthly::WEEKS)).unwrap_or(0);
    let month = fields.get("month").and_then(|field| read_keyword(field, &Monthly::MONTHS)).unwrap_or(0);
    (period != Period::Week)
        .then(|| Monthly { month_of_quarter: (period == Period::Quarter).then_some(month), week })
}

pub(super) fn between(field: Field<'_>) -> Option<Hours> {
    let example = "write `between: [\"10:00\", \"15:00\"]`";
    if !field.is_list() {
        return field.refuse_type("a list", example);
    }
    let [from, until] = field.items()[..] else {
        return field.refuse("`between` needs two times of day", example);
    };
    let (from, until) = (minute(from), minute(until));
    let hours = Hours { from: from?, until: until? };
    if hours.from == hours.until {
        return field.refuse("the two times are the same, so the drill could never start", example);
    }
    Some(hours)
}

pub(super) fn dates(field: Field<'_>) -> BTreeSet<String> {
    let date = |item: Field<'_>| {
        let text = read_scalar(item)?;
        let is_date = text.parse::<Date>().is_ok_and(|date| date.to_string() == text);
        let help = "write the year, the month and the day, such as 2027-12-24";
        if is_date { Some(text) } else { item.refuse(format!("`{}` is not a date", shortened(&text)), help) }
    };
    lists::read_limited_list(&field, "write `except: [2027-12-24]`").into_iter().filter_map(date).collect()
}

pub(super) fn time_zone(field: Field<'_>) -> Option<TimeZone> {
    let name = read_scalar(field)?;
    let help = "write a name from the IANA database, such as Europe/Berlin or America/New_York";
    TimeZone::find(name.trim())
        .or_else(|| field.refuse(format!("there is no time zone `{}`", shortened(&name)), help))
}

/// Reads a time of day, as minutes after midnight.
fn minute(field: Field<'_>) -> Option<u32> {
    let text = read_scalar(field)?;
    let parts = text.trim().split_once(':');
    let number = |text: &str, most: u32| text.parse::<u32>().ok().filter(|number| *number <= most);
    let minute = parts.and_then(|(hour, minute)| Some(number(hour, 23)? * 60 + number(minute, 59)?));
    let help = "write hours and minutes in quotes, such as \"03:00\"";
    minute.or_else(|| field.refuse("this is not a time of day", help))
}
