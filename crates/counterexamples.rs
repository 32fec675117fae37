//! Stored counterexamples, for the tests that show why each rule is needed. Replaying one is far quicker than finding it.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// A file with one line for each rule: its name, and the story that does harm without it.
pub(crate) struct Counterexamples {
    path: PathBuf,
    pub(crate) stories: BTreeMap<String, String>,
}

impl Counterexamples {
    pub(crate) fn open(name: &str) -> Counterexamples {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/counterexamples/{name}.txt"));
        let text = std::fs::read_to_string(&path).expect("a file of counterexamples");
        let lines = text.lines().map(|line| line.split_once(": ").expect("RULE: STORY"));
        let stories = lines.map(|(rule, story)| (rule.to_owned(), story.to_owned())).collect();
        Counterexamples { path, stories }
    }

    /// Requires a story that does harm without a rule. It searches only if the stored one is harmless, and `UPDATE=1` stores the new one.
    pub(crate) fn require(
        &mut self,
        rule: &str,
        is_harmful: impl Fn(&str) -> bool,
        search: impl FnOnce() -> Option<String>,
    ) {
        if self.stories.get(rule).is_some_and(|story| is_harmful(story)) {
            return;
        }
        let story = search().unwrap_or_else(|| panic!("no story does harm without `{rule}`"));
        assert!(is_harmful(&story), "the counterexample of `{rule}` cannot be replayed: {story}");
        self.stories.insert(rule.to_owned(), story);
        if std::env::var_os("UPDATE").is_some() {
            let lines = self.stories.iter().map(|(rule, story)| format!("{rule}: {story}\n"));
            std::fs::write(&self.path, String::from_iter(lines)).expect("a writable file");
        }
    }
}

/// The candidate that is printed as this text.
pub(crate) fn parse<T: std::fmt::Debug>(text: &str, candidates: impl IntoIterator<Item = T>) -> Option<T> {
    candidates.into_iter().find(|candidate| format!("{candidate:?}") == text)
}
