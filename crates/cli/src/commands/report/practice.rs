//! `baton report practice`: who has practised which plan, and who is overdue.

use std::collections::BTreeMap;
use std::time::Duration;

use jiff::ZonedDateTime;
use jiff::civil::Date;
use serde::Serialize;

use super::reviews::files;
use crate::arguments::connection::duration;
use crate::arguments::file_name;
use crate::failure::{Exit, Failure};
use crate::output::{self, Data, Output, stderr};
use crate::plans::plan_file::read_text;
use crate::practice::record::{ABANDONED, Record};
use crate::render::{Table, or_dash};
use crate::report::inventory;

/// Flags of `baton report practice`.
#[derive(Debug, clap::Args)]
pub(crate) struct PracticeArgs {
    /// Reports of `baton plan practice` and `baton plan tabletop`, or directories with them as .md or .txt files
    #[arg(value_name = "FILE|DIR", required = true, value_parser = file_name::parser())]
    paths: Vec<String>,
    /// The people who must practise: one name per line, or CSV with a `name` column [default: everybody in the reports]
    #[arg(long, value_name = "FILE", value_parser = file_name::parser())]
    people: Option<String>,
    /// A person without an exercise in this time is overdue
    #[arg(long, value_name = "DURATION", default_value = "2160h", value_parser = duration)]
    within: Duration,
    /// Exit with 3 if somebody is overdue, or nobody has practised
    #[arg(long)]
    strict: bool,
    #[command(flatten)]
    output: Output,
}

#[derive(Debug, Serialize)]
struct Attendance {
    people: Vec<Person>,
}

#[derive(Debug, Serialize)]
struct Person {
    person: String,
    overdue: bool,
    plans: Vec<Practised>,
}

/// How often a person has practised a plan, and the newest exercise.
#[derive(Debug, Serialize)]
struct Practised {
    plan: String,
    times: usize,
    last: String,
    exercise: String,
    result: String,
}

pub(super) fn run(arguments: &PracticeArgs) -> Result<Exit, Failure> {
    let read_people = |file: &str| {
        inventory::people(&read_text(file)?)
            .map_err(|why| Failure::usage(format!("{file} is not a list of people: {why}")))
    };
    let (people, now) = (arguments.people.as_deref().map(read_people).transpose()?, ZonedDateTime::now());
    let mut records = BTreeMap::new();
    for path in &arguments.paths {
        for file in files(path, &["md", "markdown", "txt"])? {
            let reports = Record::split(&read_text(&file)?);
            if reports.is_empty() && file == *path {
                return Err(Failure::usage(format!("{file} is not the report of an exercise"))
                    .hint("`baton plan practice PLAN > FILE` writes one"));
            }
            for rows in reports {
                match Record::parse(&rows, now.date()) {
                    Ok(record) => drop(records.insert(rows, record)),
                    Err(why) => stderr::notice(
                        &format!("warning: a report in {file} does not count: {why}"),
                        arguments.output.format,
                    ),
                }
            }
        }
    }
    let attendance =
        Attendance::new(records.into_values().collect(), people, now.saturating_sub(arguments.within).date());
    output::print(&attendance, arguments.output)?;
    let overdue = Vec::from_iter(attendance.people.iter().filter(|one| one.overdue).map(|one| &*one.person));
    match arguments.strict {
        true if attendance.people.is_empty() => Err(Failure::new(Exit::InvalidPlan, "nobody has practised")),
        true if !overdue.is_empty() => {
            Err(Failure::new(Exit::InvalidPlan, format!("overdue: {}", overdue.join(", "))))
        }
        _ => Ok(Exit::Done),
    }
}

impl Attendance {
    fn new(mut records: Vec<Record>, people: Option<Vec<String>>, since: Date) -> Attendance {
        records.retain(|record| record.result != ABANDONED);
        records.sort_by_key(|record| (record.plan.clone(), record.date));
        let people =
            people.unwrap_or_else(|| records.iter().flat_map(|record| record.people.clone()).collect());
        let people = BTreeMap::from_iter(people.into_iter().map(|name| (name.to_lowercase(), name)));
        let person = |(key, person): (String, String)| {
            let own = Vec::from_iter(
                records.iter().filter(|record| record.people.iter().any(|name| name.to_lowercase() == key)),
            );
            let plans = own.chunk_by(|one, other| one.plan == other.plan).map(|all| {
                let Record { plan, date, exercise, result, .. } = all[all.len() - 1].clone();
                Practised { plan, times: all.len(), last: date.to_string(), exercise, result }
            });
            Person { person, overdue: own.iter().all(|record| record.date < since), plans: plans.collect() }
        };
        Attendance { people: people.into_iter().map(person).collect() }
    }
}

impl Data for Attendance {
    fn table(&self) -> String {
        if self.people.is_empty() {
            return "nobody has practised; `baton plan practice PLAN > FILE.md` writes a report\n".to_owned();
        }
        let rows = self
            .people
            .iter()
            .flat_map(|one| (0..one.plans.len().max(1)).map(move |at| (one, one.plans.get(at))));
        Table::of(&Vec::from_iter(rows))
            .column("PERSON", |(one, _)| &one.person)
            .column("STATUS", |(one, _)| if one.overdue { "overdue" } else { "ok" })
            .column("PLAN", |(_, plan)| or_dash(plan.map(|plan| &plan.plan)))
            .column("TIMES", |(_, plan)| plan.map_or(0, |plan| plan.times))
            .column("LAST", |(_, plan)| plan.map_or("never", |plan| &plan.last))
            .column("EXERCISE", |(_, plan)| or_dash(plan.map(|plan| &plan.exercise)))
            .column("RESULT", |(_, plan)| or_dash(plan.map(|plan| &plan.result)))
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.people.iter().map(|one| one.person.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use jiff::civil::date;

    use super::*;

    #[test]
    fn only_a_recent_exercise_that_was_not_abandoned_counts() {
        let records =
            [("ANA", 9, "no harm"), ("ana", 1, "no harm"), ("ben", 1, "no harm"), ("cy", 9, ABANDONED)];
        let records = records.map(|(name, month, result)| Record {
            date: date(2026, month, 1),
            ..Record::today("practice", "shop", vec![name.into()], result)
        });
        let people = inventory::people("Team;Person\r\ndb;Ana\r\n\r\ndb;ben\r\ndb;cy\r\n").unwrap();
        let found = Attendance::new(records.to_vec(), Some(people), date(2026, 6, 1)).people;
        assert_eq!(
            Vec::from_iter(found.iter().map(|one| (&*one.person, one.overdue))),
            [("Ana", false), ("ben", true), ("cy", true)]
        );
        assert_eq!((found[0].plans[0].times, &*found[0].plans[0].last), (2, "2026-09-01"));
    }
}
