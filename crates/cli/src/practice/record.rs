//! The head of the report of a practice or a tabletop exercise. `baton report practice` reads it again.

use baton_report::markdown::escape_markdown;
use jiff::ZonedDateTime;
use jiff::civil::Date;

use crate::arguments::point_in_time::date;
use crate::report::cells;

/// The result of an exercise that counts for nobody.
pub(crate) const ABANDONED: &str = "abandoned";

/// The flag that names the participants.
#[derive(Debug, clap::Args)]
pub(crate) struct PeopleArgs {
    /// A participant, for `baton report practice`; may be repeated, or list several with commas
    #[arg(long = "with", value_name = "NAME", value_delimiter = ',', value_parser = parse_name)]
    pub(crate) people: Vec<String>,
}

fn parse_name(text: &str) -> Result<String, &'static str> {
    let name = Some(text.trim()).filter(|name| !name.is_empty() && !name.contains(char::is_control));
    name.map(str::to_owned).ok_or("a name must not be empty or contain control characters")
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Record {
    /// `practice` or `tabletop`.
    pub(crate) exercise: String,
    pub(crate) plan: String,
    pub(crate) date: Date,
    pub(crate) people: Vec<String>,
    pub(crate) result: String,
}

impl Record {
    pub(crate) fn today(exercise: &str, plan: &str, people: Vec<String>, result: &str) -> Record {
        Record {
            exercise: exercise.into(),
            plan: plan.into(),
            date: ZonedDateTime::now().date(),
            people,
            result: result.into(),
        }
    }

    /// A Markdown table, which ends with the rows of `more`.
    pub(crate) fn render(&self, more: &[(&str, &str)]) -> String {
        let (date, people) = (self.date.to_string(), self.people.join(", "));
        let rows = [
            ("exercise", &*self.exercise),
            ("plan", &self.plan),
            ("date", &date),
            ("people", &people),
            ("result", &self.result),
        ];
        let rows =
            rows.iter().chain(more).map(|(name, value)| format!("| {name} | {} |\n", escape_markdown(value)));
        format!("| | |\n|---|---|\n{}", String::from_iter(rows))
    }

    /// The table rows of each report in a text. Copies of a report have the same rows.
    pub(crate) fn split(text: &str) -> Vec<Vec<Vec<String>>> {
        let rows = Vec::from_iter(
            text.lines().map(cells).filter(|row| row.len() > 1 && row[0].contains(char::is_alphanumeric)),
        );
        let is_first =
            |row: &[String]| row.len() == 2 && row[0].trim_matches('*').eq_ignore_ascii_case("exercise");
        rows.chunk_by(|_, next| !is_first(next))
            .filter(|rows| is_first(&rows[0]))
            .map(<[_]>::to_vec)
            .collect()
    }

    pub(crate) fn parse(rows: &[Vec<String>], today: Date) -> Result<Record, String> {
        let value = |name: &str| {
            let row = rows.iter().find(|row| row[0].trim_matches('*').eq_ignore_ascii_case(name));
            row.map(|row| row[1].clone()).ok_or_else(|| format!("its table has no row `{name}`"))
        };
        let day = value("date")?;
        let date = date(&day).ok_or_else(|| format!("`{day}` is not a date such as 2027-01-15"))?;
        // It may be tomorrow in the time zone of the exercise.
        if (date - today).get_days() > 1 {
            return Err("its date is in the future".into());
        }
        let people = Vec::from_iter(value("people")?.split(',').flat_map(parse_name));
        if people.is_empty() {
            return Err("its row `people` names nobody".into());
        }
        Ok(Record {
            exercise: value("exercise")?,
            plan: value("plan")?,
            date,
            people,
            result: value("result")?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_read_as_it_was_written() {
        let record = Record::today("practice", "shop_db", vec!["Zoë | <b>".into(), "ben".into()], "no harm");
        let text = record.render(&[("plan", "another")]).replace('\n', "\r\n");
        let reports =
            Record::split(&[&*text, &text, &text.replace(&record.date.to_string(), "soon")].concat());
        assert!(reports[0] == reports[1] && Record::split("# Notes").is_empty());
        assert!(Record::parse(&reports[2], record.date).unwrap_err().contains("`soon`"));
        assert!(Record::parse(&reports[0], Date::ZERO).unwrap_err().contains("future"));
        assert_eq!(Record::parse(&reports[0], record.date), Ok(record));
    }
}
