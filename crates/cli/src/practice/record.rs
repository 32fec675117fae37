//! The head of the report of a practice or a tabletop exercise. `baton report practice` reads it again.

use jiff::Zoned;
use jiff::civil::Date;

use crate::arguments::point_in_time::date;
use crate::report::{cells, escape_markdown};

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
            date: Zoned::now().date(),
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

    /// `None` if the text is another kind of page.
    pub(crate) fn parse(text: &str) -> Result<Option<Record>, String> {
        let rows = Vec::from_iter(text.lines().map(cells).filter(|row| row.len() == 2));
        let value = |name: &str| {
            let row = rows.iter().find(|row| row[0].trim_matches('*').eq_ignore_ascii_case(name));
            row.map(|row| row[1].clone()).ok_or_else(|| format!("its table has no row `{name}`"))
        };
        let Ok(exercise) = value("exercise") else { return Ok(None) };
        let day = value("date")?;
        let date = date(&day).ok_or_else(|| format!("`{day}` is not a date such as 2027-01-15"))?;
        let people = value("people")?.split(',').flat_map(parse_name).collect();
        Ok(Some(Record { exercise, plan: value("plan")?, date, people, result: value("result")? }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_record_is_read_as_it_was_written() {
        let record = Record::today("practice", "shop_db", vec!["Zoë | <b>".into(), "ben".into()], "no harm");
        let text = record.render(&[("plan", "another")]).replace('\n', "\r\n");
        assert!(
            Record::parse(&text.replace(&record.date.to_string(), "soon")).unwrap_err().contains("`soon`")
        );
        assert_eq!((Record::parse(&text), Record::parse("# Notes")), (Ok(Some(record)), Ok(None)));
    }
}
