//! Parses the review that people have written into a report. Has no side effects.

use std::fmt;

use baton_report::{ALERT_QUESTION, QUESTIONS};
use jiff::civil::Date;
use serde::Serialize;

use crate::arguments::point_in_time::date;

/// The columns of the table of actions, each with the titles that people give it.
const COLUMNS: [&[&str]; 4] = [
    &["what", "action", "task"],
    &["owner", "who", "assignee"],
    &["until", "due", "due date", "deadline", "by"],
    &["done", "status"],
];

/// Values of the column `done` that mean that an action is still open.
const NOT_DONE: [&str; 17] = [
    "",
    "-",
    "–",
    "no",
    "n",
    "false",
    "0",
    "[ ]",
    "☐",
    "open",
    "todo",
    "to do",
    "wip",
    "in progress",
    "pending",
    "not yet",
    "not done",
];

/// A filled-in review.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Review {
    pub(crate) run: String,
    /// How many of its questions have an answer.
    pub(crate) answered: usize,
    pub(crate) questions: usize,
    pub(crate) actions: Vec<Action>,
    /// What cannot be read, so that a late action could go unnoticed. Each sentence says how to write it.
    #[serde(skip)]
    pub(crate) problems: Vec<String>,
}

/// An action item of a review.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Action {
    pub(crate) what: String,
    pub(crate) owner: String,
    pub(crate) until: String,
    pub(crate) status: ActionStatus,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ActionStatus {
    Done,
    Open,
    Late,
}

impl fmt::Display for ActionStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl Review {
    /// Reads a report in Markdown. `None` if the text is something else.
    pub(crate) fn read(text: &str, today: Date) -> Option<Review> {
        let title = text.lines().map(str::trim).find(|line| !line.is_empty())?;
        let run = title.strip_prefix('#')?.trim().strip_prefix("Report of ")?;
        let questions = Vec::from_iter(
            QUESTIONS.into_iter().chain(text.contains(ALERT_QUESTION).then_some(ALERT_QUESTION)),
        );
        let answered = questions.iter().filter(|question| is_answered(text, question)).count();
        let after = text.lines().skip_while(|line| !is_heading(line, "Actions")).skip(1);
        let lines: Vec<_> = after.take_while(|line| !line.trim_start().starts_with('#')).collect();
        let is_rule =
            |row: &[String]| row.iter().all(|cell| cell.chars().all(|letter| "-: ".contains(letter)));
        let mut rows = lines.iter().map(|line| cells(line)).filter(|row| !is_rule(row));
        let head = rows.next().unwrap_or_default();
        let titles: Vec<_> =
            head.iter().map(|title| title.trim_matches(['*', '_', '`']).to_lowercase()).collect();
        let columns = COLUMNS.map(|names| titles.iter().position(|title| names.contains(&title.as_str())));
        let rows: Vec<_> = rows.collect();
        let actions: Vec<_> = rows.iter().filter_map(|row| action(row, columns, today)).collect();
        let undated = actions.iter().filter(|action| action.is_undated());
        let mut problems: Vec<_> = undated
            .map(|Action { what, until, .. }| {
                format!("`{until}` is not a date, so `{what}` can never count as late; write a date such as 2027-01-15")
            })
            .collect();
        let is_item =
            |line: &&str| ["- ", "* ", "1. "].iter().any(|mark| line.trim_start().starts_with(mark));
        if lines.iter().any(is_item) || !rows.is_empty() && (columns[0].is_none() || columns[2].is_none()) {
            let problem =
                "its actions cannot be read; write them as a table `| what | owner | until | done |`";
            problems.push(problem.into());
        }
        Some(Review { run: unescaped(run), answered, questions: questions.len(), actions, problems })
    }

    /// Whether nobody has written anything into it.
    pub(crate) fn is_empty(&self) -> bool {
        self.answered == 0 && self.actions.is_empty()
    }
}

fn is_heading(line: &str, name: &str) -> bool {
    let line = line.trim();
    line.starts_with('#') && line.trim_start_matches('#').trim().eq_ignore_ascii_case(name)
}

/// Whether there is text between a question and the next question or heading.
fn is_answered(text: &str, question: &str) -> bool {
    let Some((_, after)) = text.split_once(question) else { return false };
    let mut lines = after.lines().map(str::trim);
    // The rest of the question's own line is its emphasis, or an answer that somebody has put beside it.
    let beside = lines.next().is_some_and(|rest| !rest.trim_start_matches(['*', '_', ' ']).is_empty());
    let next = |line: &&str| {
        line.starts_with('#') || QUESTIONS.iter().chain([&ALERT_QUESTION]).any(|other| line.contains(other))
    };
    beside || lines.take_while(|line| !next(line)).any(|line| !line.is_empty())
}

/// The cells of a table's row; none for other lines. A line between two cells can be written as `\|`.
pub(crate) fn cells(line: &str) -> Vec<String> {
    if !line.contains('|') {
        // A table that was pasted from a spreadsheet.
        let cells = line.split('\t').filter(|_| line.trim().contains('\t'));
        return cells.map(|cell| cell.trim().to_owned()).collect();
    }
    let row = line.trim().strip_prefix('|').unwrap_or(line.trim());
    let (mut cells, mut cell, mut letters) = (Vec::new(), String::new(), row.chars());
    while let Some(letter) = letters.next() {
        match letter {
            '\\' => cell.extend([Some(letter), letters.next()].into_iter().flatten()),
            '|' => cells.push(std::mem::take(&mut cell)),
            letter => cell.push(letter),
        }
    }
    if !cell.trim().is_empty() {
        cells.push(cell);
    }
    cells.iter().map(|cell| unescaped(cell.trim())).collect()
}

fn unescaped(text: &str) -> String {
    let (mut plain, mut letters) = (String::new(), text.chars());
    while let Some(letter) = letters.next() {
        plain.extend(if letter == '\\' { letters.next() } else { Some(letter) });
    }
    plain.replace("&lt;", "<").replace("&amp;", "&")
}

impl Action {
    /// Whether the action is open and its due date cannot be parsed.
    fn is_undated(&self) -> bool {
        self.status == ActionStatus::Open
            && !matches!(self.until.as_str(), "" | "-" | "–")
            && date(&self.until).is_none()
    }
}

/// An action, if the row names one. Reports of earlier versions have no column `done`.
fn action(row: &[String], columns: [Option<usize>; 4], today: Date) -> Option<Action> {
    let [what, owner, until, done] =
        columns.map(|column| column.and_then(|at| row.get(at)).cloned().unwrap_or_default());
    let done = done.to_lowercase();
    let is_done = !NOT_DONE.contains(&done.as_str());
    let is_late = date(&until).is_some_and(|until| until < today);
    let status = match (is_done, is_late) {
        (true, _) => ActionStatus::Done,
        (false, true) => ActionStatus::Late,
        (false, false) => ActionStatus::Open,
    };
    (!what.is_empty()).then_some(Action { what, owner, until, status })
}

#[cfg(test)]
mod tests {
    use super::ActionStatus::{Done, Late, Open};
    use super::*;

    fn read(text: &str) -> Option<Review> {
        Review::read(text, jiff::civil::date(2027, 1, 15))
    }

    #[test]
    fn a_due_date_can_begin_with_its_year_and_have_slashes() {
        assert_eq!(date("2026/12/01"), Some(jiff::civil::date(2026, 12, 1)));
        assert_eq!(date("01/12/26"), None);
    }

    #[test]
    fn what_people_have_written_is_found() {
        let text = format!(
            "\n# Report of shop\\_1\n\n## Review\n\n**{}**\n\nThe gate.\n\n**{}**\n\n\n**{}** nothing\n\n## Actions\n\n\
             | what | owner | until | done |\n|---|---|---|---|\n| buy a\\|b | ana | 2027-01-14 | |\n\
             | test it | ben | 2027-01-15 | no |\n|write it down|ana|soon|x|\n| | | | |\n\n## More\n\n| not | an | action |\n",
            QUESTIONS[0], QUESTIONS[1], QUESTIONS[2]
        );
        let review = read(&text).unwrap();
        assert_eq!((review.run.as_str(), review.answered), ("shop_1", 2));
        let actions: Vec<_> =
            review.actions.iter().map(|action| (action.what.as_str(), action.status)).collect();
        assert_eq!(actions, [("buy a|b", Late), ("test it", Open), ("write it down", Done)]);
        assert_eq!(read(&text.replace('\n', "\r\n")).unwrap(), review, "as some editors save it");
    }

    #[test]
    fn a_late_action_is_found_in_each_usual_table_or_the_review_has_a_problem() {
        let review = |actions: &str| read(&format!("# Report of a-1\n## Actions\n{actions}\n")).unwrap();
        for table in [
            "| **what** | **owner** | **due** | **done** |\n|:--|--|--|--|\n| fix | ana | 2026-01-15 | FALSE |",
            "what | owner | until | status\n---|---|---|---\nfix | ana | 2026-01-15 | In progress",
            "what\towner\tuntil\tdone\nfix\tana\t2026-01-15\t",
        ] {
            let Review { actions, problems, .. } = review(table);
            assert_eq!((actions[0].status, actions.len(), problems.len()), (Late, 1, 0), "{table}");
        }
        for text in ["- fix (ana, 2026-01-15)", "| what | wann |\n|--|--|\n| fix | 2026-01-15 |"] {
            assert!(review(text).problems[0].contains("write them as a table"), "{text}");
        }
    }

    #[test]
    fn other_texts_are_no_reviews_and_an_old_one_has_three_columns() {
        assert_eq!(read("# Notes\n"), None);
        assert_eq!(read(""), None);
        let old = "# Report of a-1\n## actions\n| what | owner | until |\n|---|---|---|\n| wait | ana | 2026-12-01 |\n";
        assert_eq!(read(old).unwrap().actions[0].status, Late);
        assert!(read("# Report of a-1\n").unwrap().is_empty());
    }

    #[test]
    fn columns_are_found_by_their_names_and_odd_days_are_noticed() {
        let text = "# Report of a-1\n## Actions\n| Done | Until | What | Owner |\n|---|---|---|---|\n\
            | | 14.01.2027 | wait | ana |\n| yes | 2027-01-01 | look | ben |\n| | 01/02/2027 | ask | kim |\n| | - | rest | ana |\n";
        let actions = read(text).unwrap().actions;
        let found: Vec<_> = actions
            .iter()
            .map(|one| (one.what.as_str(), one.owner.as_str(), one.status, one.is_undated()))
            .collect();
        let expected = [
            ("wait", "ana", Late, false),
            ("look", "ben", Done, false),
            ("ask", "kim", Open, true),
            ("rest", "ana", Open, false),
        ];
        assert_eq!(found, expected);
    }
}
