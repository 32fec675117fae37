//! Parses a list of services or people: one name per line, a table with a column of names, or JSON. Has no side effects.

use std::collections::BTreeSet;

use csv::{ReaderBuilder, StringRecord, Trim};
use serde_json::Value;

/// The possible titles of the column or key with the names. An earlier title in this list wins, whatever the order of
/// the columns.
type Titles = &'static [&'static str];
/// Messages use the first two titles as the singular and the plural.
const SERVICES: Titles = &["service", "services", "service name", "name"];
const PEOPLE: Titles = &["person", "people", "name", "names", "full name", "operator", "user"];
/// How many rows with several cells can be titles or headings.
const MAX_HEADING_ROWS: usize = 3;
/// The possible separators of columns.
const SEPARATORS: [u8; 3] = *b",;\t";
/// The first bytes of a spreadsheet file, which is a ZIP archive.
const SPREADSHEET_MAGIC: &str = "PK\u{3}\u{4}";

/// Characters that no service name contains. They indicate another file format or encoding.
const FORBIDDEN_CHARACTERS: &str = "[]{}<>*`\"\u{FFFD}";

fn format_hint(noun: &str) -> String {
    format!("write one {noun} name per line, or CSV with a `{noun}` column, in UTF-8")
}

/// The services, each once. The error says which form is expected.
pub(crate) fn services(text: &str) -> Result<Vec<String>, String> {
    names(text, SERVICES)
}

/// The same for people.
pub(crate) fn people(text: &str) -> Result<Vec<String>, String> {
    names(text, PEOPLE)
}

fn names(text: &str, known: Titles) -> Result<Vec<String>, String> {
    let (noun, plural, hint) = (known[0], known[1], format_hint(known[0]));
    if text.starts_with(SPREADSHEET_MAGIC) {
        return Err("it is a spreadsheet; save it as CSV".to_owned());
    }
    let names = match serde_json::from_str(text) {
        Ok(list @ (Value::Array(_) | Value::Object(_))) => names_in_list(&list, known)
            .ok_or_else(|| format!("its JSON is not a list of {plural}; {hint}"))?,
        _ => names_in_lines(text, known)?,
    };
    let mut known = BTreeSet::new();
    let names: Vec<_> = names.into_iter().filter(|name| known.insert(name.to_lowercase())).collect();
    if names.is_empty() { Err(format!("it names no {noun}; {hint}")) } else { Ok(names) }
}

/// The index of the title whose column has the names.
fn find_title<'a>(titles: impl Iterator<Item = &'a str>, known: Titles) -> Option<usize> {
    let ranks = titles.map(|text| {
        let text = text.trim().trim_end_matches(':').replace(['_', '-'], " ").to_lowercase();
        known.iter().position(|title| *title == text)
    });
    let known = ranks.enumerate().filter_map(|(at, rank)| Some((rank?, at)));
    known.min().map(|(_, at)| at)
}

/// The names in a JSON list of texts or of objects, or in the list that an object has.
fn names_in_list(value: &Value, known: Titles) -> Option<Vec<String>> {
    match value {
        Value::Array(items) => {
            items.iter().map(|item| name_field(item, known)?.as_str().map(str::to_owned)).collect()
        }
        Value::Object(_) => names_in_list(name_field(value, known).filter(|list| list.is_array())?, known),
        _ => None,
    }
}

fn name_field(value: &Value, known: Titles) -> Option<&Value> {
    match value {
        Value::Object(fields) => fields.values().nth(find_title(fields.keys().map(String::as_str), known)?),
        other => Some(other),
    }
}

/// The rows of a table with any usual separator, without comments.
pub(crate) fn rows(text: &str) -> csv::Result<Vec<StringRecord>> {
    let count = |separator: &u8| text.bytes().filter(|byte| byte == separator).count();
    let separator = SEPARATORS.into_iter().max_by_key(count).unwrap_or(b',');
    let mut reader = ReaderBuilder::new();
    reader.delimiter(separator).has_headers(false).flexible(true).trim(Trim::All).comment(Some(b'#'));
    reader.from_reader(text.as_bytes()).records().collect()
}

fn names_in_lines(text: &str, known: Titles) -> Result<Vec<String>, String> {
    let (noun, hint) = (known[0], format_hint(known[0]));
    let rows = rows(text).map_err(|error| format!("it cannot be read: {error}; {hint}"))?;
    let heading = heading(&rows, known);
    let (column, first) = heading.unwrap_or((0, 0));
    let mut names = Vec::new();
    for row in &rows[first..] {
        // A list in YAML has a dash before each name.
        let cell = row.get(column).unwrap_or_default();
        let cell = cell.strip_prefix("- ").unwrap_or(cell);
        let name = cell.split(" #").next().unwrap_or_default().trim().trim_matches(['"', '\'']);
        if name.contains(|letter: char| letter.is_control() || FORBIDDEN_CHARACTERS.contains(letter))
            || name.ends_with(':')
            || name.contains(": ")
        {
            let line = row.position().map_or(0, csv::Position::line);
            let name = name.escape_debug();
            return Err(format!("line {line}: `{name}` is not a {noun} name; {hint}"));
        }
        names.extend((!name.is_empty()).then(|| name.to_owned()));
    }
    if heading.is_none() && rows.iter().any(has_columns) {
        return Err(format!("it has several columns, and none is called `{noun}`; {hint}"));
    }
    // Spreadsheets end with the sums of their columns.
    names.pop_if(|last| first > 0 && last.eq_ignore_ascii_case("total"));
    Ok(names)
}

fn has_columns(row: &StringRecord) -> bool {
    row.iter().filter(|cell| !cell.is_empty()).count() > 1
}

/// The column with the names, and the row after the heading. Titles of the table or of groups of columns may stand above that.
fn heading(rows: &[StringRecord], known: Titles) -> Option<(usize, usize)> {
    let wide = (0..rows.len()).filter(|at| has_columns(&rows[*at])).take(MAX_HEADING_ROWS);
    std::iter::once(0).chain(wide).find_map(|at| Some((find_title(rows.get(at)?.iter(), known)?, at + 1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_means_the_same_however_it_was_saved() {
        let forms = [
            "cart\nshop web\n",
            "id,service_name\r\n1,cart\r\n2,shop web\r\n,Total\r\n",
            "Inventory,2026-12-01\nDetails,Contact\nowner,service\nana,cart\nben,shop web\n",
            "# ours\ncart  # ops\n\n  shop web\ncart\n",
            "\"service\",\"owner\"\n\"cart\",\"ops, shop\"\n\"shop web\",\"web\"\n",
            "Owner;Service\nops;cart\nweb;shop web\n;\n",
            "Services in 2027;;\n;;\nowner;SERVICE ;\nops;cart;\nweb;shop web;\n",
            "name\towner\ncart\tops, web\nshop web\tweb; ops\n",
            "name,service,owner\nAna,cart,ops\nBen,shop web,web\n",
            r#"[{"name": "Ana", "service": "cart"}, {"name": "Ben", "service": "shop web"}]"#,
            "- cart\n- \"shop web\"\n",
            "services:\n  - cart\n  - shop web\n",
            r#"["cart", "shop web"]"#,
            r#"{"services": [{"Name": "cart", "owner": "ops"}, {"Name": "shop web"}]}"#,
        ];
        for form in forms {
            assert_eq!(services(form), Ok(vec!["cart".into(), "shop web".into()]), "{form}");
        }
    }

    #[test]
    fn what_is_no_list_is_told_which_form_is_expected() {
        let wrong = [
            ("PK\x03\x04rest", "save it as CSV"),
            ("", "names no service"),
            ("cart, mail\n", "several columns"),
            ("id,app\n1,cart\n", "several columns"),
            ("service,owner\n", "names no service"),
            ("cart\nb\u{FFFD}cher\n", "line 2"),
            ("- service: cart\n  owner: ops\n", "line 1"),
            ("[\"cart\",]", "line 1"),
            ("```\ncart\n```\n", "line 1"),
            ("[1, 2]", "not a list of services"),
            (r#"{"cart": "ops"}"#, "not a list of services"),
        ];
        for (text, why) in wrong {
            let message = services(text).unwrap_err();
            assert!(message.contains(why), "{message}");
        }
    }
}
