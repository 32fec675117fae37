//! Compares names that people type, such as those of operators, roles and locks. From cluster version 2, upper and
//! lower case and extra blanks make no difference. Names are stored and shown as they were typed.

use baton_plan::since::Rules;

/// The name in lower case, without extra blanks.
pub fn normalize(name: &str) -> String {
    let words: Vec<_> = name.split_whitespace().collect();
    words.join(" ").to_lowercase()
}

/// The person in an operator's name, without the host: the default is `USER@HOST`, and people use several machines.
pub fn person(operator: &str) -> String {
    let name = normalize(operator);
    match name.split_once('@') {
        Some((user, _)) if !user.trim().is_empty() => user.trim_end().to_owned(),
        _ => name,
    }
}

/// Whether two operator names mean the same person.
pub fn is_same_person(rules: Rules, one: &str, other: &str) -> bool {
    one == other || rules.matches_names() && person(one) == person(other)
}

/// Whether `names` contains this name.
pub fn is_among(rules: Rules, name: &str, names: &[String]) -> bool {
    names.iter().any(|other| other == name || rules.matches_names() && normalize(other) == normalize(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_person_matches_on_every_machine_and_in_every_spelling() {
        for ann in ["ann", "Ann", " ann ", "ann@laptop", "ANN@bastion.example.com", "ann @laptop"] {
            assert!(is_same_person(Rules::of(2), "ann", ann), "{ann}");
        }
        for other in ["anna", "bo@laptop", "@ann", ""] {
            assert!(!is_same_person(Rules::of(2), "ann", other), "{other}");
        }
        assert!(
            is_same_person(Rules::of(2), "Ann  Lee", "ann lee")
                && is_same_person(Rules::of(2), "Jürgen", "JÜRGEN")
        );
    }

    #[test]
    fn the_first_version_compares_what_was_typed() {
        assert!(is_same_person(Rules::of(1), "ann", "ann") && !is_same_person(Rules::of(1), "ann", "Ann"));
        assert!(
            is_among(Rules::of(1), "sre", &["sre".into()]) && !is_among(Rules::of(1), "SRE", &["sre".into()])
        );
        assert!(is_among(Rules::of(2), "SRE", &["dba".into(), "sre".into()]));
    }
}
