//! What SQL text can do to its transaction, as far as the text shows. Pure.

/// How much of the SQL's effect can stay when it fails, in ascending order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RollbackSafety {
    /// Only changes in one transaction: nothing stays.
    Changes,
    /// The text calls functions, which can have effects outside the database that no rollback undoes; or it has a
    /// statement that cannot run in a transaction.
    Calls,
    /// The text can commit before its end, as a procedure does.
    Commits,
}

/// What the SQL text shows about its transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct SqlProperties {
    pub(super) safety: RollbackSafety,
    /// Whether the server can execute it inside a transaction that was begun before.
    pub(super) fits_in_transaction: bool,
}

/// Statements that end a transaction, or that run something which can.
const COMMITTING: [&str; 11] = [
    "ABORT",
    "BEGIN",
    "CALL",
    "COMMIT",
    "END",
    "EXECUTE",
    "PREPARE",
    "RELEASE",
    "ROLLBACK",
    "SAVEPOINT",
    "START",
];
/// The same inside a `DO` block, where BEGIN and END only delimit a block.
const COMMITTING_IN_BLOCK: [&str; 4] = ["CALL", "COMMIT", "EXECUTE", "ROLLBACK"];
const CHANGING: [&str; 12] = [
    "ALTER", "COMMENT", "CREATE", "DELETE", "DROP", "GRANT", "INSERT", "LOCK", "MERGE", "REVOKE", "TRUNCATE",
    "UPDATE",
];
/// What the server refuses inside a transaction: these statements, and ALTER, CREATE or DROP with one of the words
/// below.
const NON_TRANSACTIONAL: [&str; 3] = ["CLUSTER", "REINDEX", "VACUUM"];
const NON_TRANSACTIONAL_WORDS: [&str; 5] =
    ["CONCURRENTLY", "DATABASE", "SUBSCRIPTION", "SYSTEM", "TABLESPACE"];

/// Classifies SQL text.
pub(super) fn read(sql: &str) -> SqlProperties {
    let statements = statements(sql);
    let safety = statements.iter().map(|words| rollback_safety(words)).max().unwrap_or(RollbackSafety::Calls);
    let is_transactional = !statements.iter().any(|words| is_non_transactional(words));
    SqlProperties { safety, fits_in_transaction: safety != RollbackSafety::Commits && is_transactional }
}

fn rollback_safety(words: &[String]) -> RollbackSafety {
    let has = |among: &[&str]| words.iter().any(|word| among.contains(&word.as_str()));
    match words[0].as_str() {
        first if COMMITTING.contains(&first) => RollbackSafety::Commits,
        "DO" if has(&COMMITTING_IN_BLOCK) => RollbackSafety::Commits,
        first if CHANGING.contains(&first) && !has(&["SELECT"]) && !is_non_transactional(words) => {
            RollbackSafety::Changes
        }
        _ => RollbackSafety::Calls,
    }
}

fn is_non_transactional(words: &[String]) -> bool {
    let first = words[0].as_str();
    let is_about = || words.iter().any(|word| NON_TRANSACTIONAL_WORDS.contains(&word.as_str()));
    NON_TRANSACTIONAL.contains(&first) || ["ALTER", "CREATE", "DROP"].contains(&first) && is_about()
}

/// The words of each statement in upper case, without comments and quoted text. For a `DO`, the words of its block are
/// included.
fn statements(sql: &str) -> Vec<Vec<String>> {
    let mut statements = vec![Vec::new()];
    let mut rest = sql;
    while let Some(next) = rest.chars().next() {
        let words = statements.last_mut().expect("there is one from the beginning");
        let (length, quoted) = match next {
            '-' if rest.starts_with("--") => (rest.find('\n').unwrap_or(rest.len()), None),
            '/' if rest.starts_with("/*") => (comment_len(rest), None),
            '"' => (1 + end_of_quote(&rest[1..], "\""), None),
            '\'' => {
                let has_escapes = words.last().is_some_and(|word| word == "E");
                let length =
                    if has_escapes { escaped_string_len(rest) } else { 1 + end_of_quote(&rest[1..], "'") };
                (length, Some(&rest[..length]))
            }
            '$' => match dollar_tag(rest) {
                Some(tag) => {
                    let length = tag.len() + end_of_quote(&rest[tag.len()..], tag);
                    (length, Some(&rest[..length]))
                }
                None => (1, None),
            },
            _ if is_word_char(next) => {
                let length = rest.find(|c| !is_word_char(c)).unwrap_or(rest.len());
                words.push(rest[..length].to_uppercase());
                (length, None)
            }
            _ => (next.len_utf8(), None),
        };
        if let Some(quoted) = quoted.filter(|_| words.first().is_some_and(|first| first == "DO")) {
            let within = quoted.split(|c| !is_word_char(c)).filter(|word| !word.is_empty());
            words.extend(within.map(str::to_uppercase));
        }
        if next == ';' {
            statements.push(Vec::new());
        }
        rest = &rest[length..];
    }
    statements.retain(|words| !words.is_empty());
    statements
}

fn is_word_char(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// The index right after the next `mark`, or the end of the text. A doubled quote counts as the end of one text and the
/// beginning of another.
fn end_of_quote(text: &str, mark: &str) -> usize {
    text.find(mark).map_or(text.len(), |at| at + mark.len())
}

/// The length of a quoted text in which a backslash escapes the next character.
fn escaped_string_len(text: &str) -> usize {
    let mut characters = text.char_indices().skip(1);
    while let Some((at, character)) = characters.next() {
        match character {
            '\\' => drop(characters.next()),
            '\'' => return at + 1,
            _ => {}
        }
    }
    text.len()
}

/// The length of a comment, which may contain other comments.
fn comment_len(text: &str) -> usize {
    let (mut depth, mut at) = (0, 0);
    while at < text.len() {
        let (step, deeper) = match &text.as_bytes()[at..] {
            [b'/', b'*', ..] => (2, 1),
            [b'*', b'/', ..] => (2, -1),
            _ => (1, 0),
        };
        (at, depth) = (at + step, depth + deeper);
        if depth == 0 {
            return at;
        }
    }
    text.len()
}

/// The opening delimiter of a dollar-quoted text: `$$` or `$name$`.
fn dollar_tag(text: &str) -> Option<&str> {
    let end = 1 + text[1..].find('$')?;
    text[1..end].chars().all(is_word_char).then(|| &text[..=end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_least_safe_statement_classifies_the_whole_text() {
        use RollbackSafety::{Calls, Changes, Commits};
        let table = [
            ("INSERT INTO orders VALUES (1, 'COMMIT; CALL pay()')", Changes, true),
            ("UPDATE orders SET paid = true; DELETE FROM cart -- ; COMMIT", Changes, true),
            ("insert into orders select * from cart", Calls, true),
            ("SELECT pg_promote(true, 60)", Calls, true),
            ("/* a /* b */ COMMIT; */ SELECT E'it\\'s; COMMIT;' AS \"x;COMMIT\"", Calls, true),
            ("SELECT $a$; COMMIT; $$; $a$, $1", Calls, true),
            ("CHECKPOINT;", Calls, true),
            ("DO $$ BEGIN RAISE 'not ready'; END $$", Calls, true),
            ("DO $$ BEGIN INSERT INTO t VALUES (1); COMMIT; END $$", Commits, false),
            ("DO 'BEGIN call pay(); END'", Commits, false),
            (" call pay()", Commits, false),
            ("BEGIN; CREATE TABLE t (); COMMIT; SELECT 1", Commits, false),
            ("CREATE DATABASE shop", Calls, false),
            ("CREATE INDEX CONCURRENTLY ON orders (id)", Calls, false),
            ("VACUUM orders", Calls, false),
            ("", Calls, true),
            ("SELECT 'never closed; COMMIT", Calls, true),
        ];
        for (sql, safety, fits_in_transaction) in table {
            assert_eq!(read(sql), SqlProperties { safety, fits_in_transaction }, "{sql}");
        }
    }
}
