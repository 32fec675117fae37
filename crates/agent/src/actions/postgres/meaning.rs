//! What an error of the server proves about the outcome. Pure.

use tokio_postgres::error::{DbError, ErrorPosition};

use super::text::RollbackSafety;

/// The outcome of the SQL.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum SqlOutcome {
    /// All changes were rolled back, and the SQL cannot have had an effect outside the database.
    NothingHappened,
    /// The SQL failed. Before that, it may have had an effect outside the database.
    Failed,
    Unknown,
}

/// The parts of a server's error that tell what was done before it.
#[derive(Debug, Clone, Copy)]
pub(super) struct ServerError<'a> {
    code: &'a str,
    message: &'a str,
    /// The error has a position in the text that was sent: the server could not parse or analyse a statement, and never
    /// began it.
    points_at_text: bool,
    /// The functions and triggers that were running, innermost first, one per line.
    context: Option<&'a str>,
}

impl<'a> From<&'a DbError> for ServerError<'a> {
    fn from(db_error: &'a DbError) -> Self {
        ServerError {
            code: db_error.code().code(),
            message: db_error.message(),
            points_at_text: matches!(db_error.position(), Some(ErrorPosition::Original(_))),
            context: db_error.where_(),
        }
    }
}

impl ServerError<'_> {
    /// Whether the error can come from a function or a trigger. A deadlock's context may only name the awaited row,
    /// such as `(0,1)`.
    fn is_from_function(&self) -> bool {
        let names_a_row = |line: &str| {
            let numbers =
                line.split_once('(').and_then(|(_, rest)| rest.split_once(')')).map(|(pair, _)| pair);
            let pair = numbers.and_then(|pair| pair.split_once(','));
            let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
            pair.is_some_and(|(page, row)| is_number(page) && is_number(row))
        };
        self.context.is_some_and(|context| context.lines().count() > 1 || !names_a_row(context))
    }
}

/// What an error proves if `complete` statements of the text had succeeded before it.
pub(super) fn meaning(server_error: ServerError<'_>, safety: RollbackSafety, complete: usize) -> SqlOutcome {
    let ServerError { code, message, points_at_text, .. } = server_error;
    // Functions and triggers of earlier statements may have had an effect outside the database.
    let is_first = complete == 0;
    let is_of = |classes: &[&str]| classes.iter().any(|class| code.starts_with(class));
    match code {
        "40003" => SqlOutcome::Unknown,
        // A cancelled function may have had a lasting effect, such as a promotion that it was waiting for.
        "57014" => SqlOutcome::Unknown,
        _ if is_of(&["08", "57P", "58", "XX"]) => SqlOutcome::Unknown,
        _ if is_first && !server_error.is_from_function() => match code {
            _ if is_of(&["42"]) && (points_at_text || safety == RollbackSafety::Changes) => {
                SqlOutcome::NothingHappened
            }
            _ if is_of(&["40"]) && safety == RollbackSafety::Changes => SqlOutcome::NothingHappened,
            // A standby refuses a change before it begins, but refuses a function such as `nextval()` only when it is
            // called.
            "25006" if !message.contains("()") => SqlOutcome::NothingHappened,
            _ => reported_failure(safety),
        },
        _ => reported_failure(safety),
    }
}

fn reported_failure(safety: RollbackSafety) -> SqlOutcome {
    match safety {
        // Changes that were committed before the error stay.
        RollbackSafety::Commits => SqlOutcome::Unknown,
        RollbackSafety::Changes | RollbackSafety::Calls => SqlOutcome::Failed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PLAIN: ServerError<'_> =
        ServerError { code: "", message: "", points_at_text: false, context: None };

    #[test]
    fn each_class_of_sqlstate_has_its_meaning() {
        use SqlOutcome::{Failed, NothingHappened as Nothing, Unknown};
        //                                            changes  calls    commits
        let table = [
            ("40001", "serialization failure", [Nothing, Failed, Unknown]),
            ("40P01", "deadlock", [Nothing, Failed, Unknown]),
            ("40003", "statement completion unknown", [Unknown, Unknown, Unknown]),
            ("42501", "not permitted", [Nothing, Failed, Unknown]),
            ("25006", "a standby", [Nothing, Nothing, Nothing]),
            ("23505", "unique violation", [Failed, Failed, Unknown]),
            ("55000", "recovery is not in progress", [Failed, Failed, Unknown]),
            ("57014", "canceled", [Unknown, Unknown, Unknown]),
            ("57P01", "the server is stopped", [Unknown, Unknown, Unknown]),
            ("08006", "connection failure", [Unknown, Unknown, Unknown]),
            ("58030", "disk", [Unknown, Unknown, Unknown]),
            ("XX000", "defect", [Unknown, Unknown, Unknown]),
        ];
        for (code, what, expected) in table {
            let forms = [RollbackSafety::Changes, RollbackSafety::Calls, RollbackSafety::Commits];
            let found = forms.map(|safety| meaning(ServerError { code, message: what, ..PLAIN }, safety, 0));
            assert_eq!(found, expected, "{code}: {what}");
        }
    }

    #[test]
    fn a_statement_that_never_began_had_no_effect() {
        let unknown_name = ServerError { code: "42P01", points_at_text: true, ..PLAIN };
        for safety in [RollbackSafety::Changes, RollbackSafety::Calls, RollbackSafety::Commits] {
            assert_eq!(meaning(unknown_name, safety, 0), SqlOutcome::NothingHappened);
        }
        // Earlier statements may have had an effect.
        assert_eq!(meaning(unknown_name, RollbackSafety::Calls, 1), SqlOutcome::Failed);
        assert_eq!(meaning(unknown_name, RollbackSafety::Commits, 1), SqlOutcome::Unknown);
        assert_eq!(meaning(unknown_name, RollbackSafety::Changes, 1), SqlOutcome::Failed);
    }

    #[test]
    fn functions_and_triggers_prove_nothing() {
        let trigger = "SQL statement \"DELETE FROM t\"\nPL/pgSQL function tell() line 1 at SQL statement";
        let table = [
            ("40P01", Some("while updating tuple (0,1) in relation \"t\""), SqlOutcome::NothingHappened),
            ("40P01", Some(trigger), SqlOutcome::Failed),
            ("42P01", Some("PL/pgSQL function pay(integer,text) line 1 at RAISE"), SqlOutcome::Failed),
        ];
        for (code, context, expected) in table {
            let error = ServerError { code, context, ..PLAIN };
            assert_eq!(meaning(error, RollbackSafety::Changes, 0), expected, "{context:?}");
        }
        let sequence = ServerError { code: "25006", message: "cannot execute nextval() in …", ..PLAIN };
        assert_eq!(meaning(sequence, RollbackSafety::Calls, 0), SqlOutcome::Failed);
    }
}
