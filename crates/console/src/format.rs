//! Numbers and lists as text.

use baton_plan::duration::describe;

/// Like [`describe`], with a dash for a missing value.
pub(crate) fn optional_duration(ms: Option<u64>) -> String {
    ms.map_or("–".to_owned(), describe)
}

/// What the promotion of a copy would lose.
pub(crate) fn data_loss(ms: Option<u64>) -> String {
    match ms {
        None => "unknown".to_owned(),
        Some(0) => "nothing".to_owned(),
        Some(ms) => describe(ms),
    }
}

/// The median and the 90th percentile of a duration.
pub(crate) fn duration_range(p50_ms: u64, p90_ms: u64) -> String {
    format!("Median {}, 90\u{a0}% within {}", describe(p50_ms), describe(p90_ms))
}

/// A number with its noun: `1 step`, `2 steps`.
pub(crate) fn count(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// The first names of a list, and the number of the others.
pub(crate) fn names(names: &[&str], max: usize) -> String {
    match names.len().checked_sub(max) {
        None | Some(0) => names.join(", "),
        Some(more) => format!("{} and {more} more", names[..max].join(", ")),
    }
}

/// The texts that are not empty, with dots in between.
pub(crate) fn join_with_dots(texts: &[&str]) -> String {
    let texts: Vec<_> = texts.iter().map(|text| text.trim()).filter(|text| !text.is_empty()).collect();
    texts.join(" · ")
}

/// The beginning of a text, in at most `max` characters.
pub(crate) fn shorten(text: &str, max: usize) -> String {
    match text.chars().count() > max {
        true => text.chars().take(max - 1).chain(['…']).collect(),
        false => text.to_owned(),
    }
}

/// Capitalises a phrase and ends it with a full stop.
pub(crate) fn sentence(phrase: &str) -> String {
    let mut sentence = phrase.trim().to_owned();
    if let Some(first) = sentence.get_mut(..1) {
        first.make_ascii_uppercase();
    }
    if !sentence.is_empty() && !sentence.ends_with(['.', '?', '!']) {
        sentence.push('.');
    }
    sentence
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_loss_does_not_look_like_none() {
        let losses = [None, Some(0), Some(1), Some(400), Some(5001), Some(93_001)].map(data_loss);
        assert_eq!(losses, ["unknown", "nothing", "1 ms", "400 ms", "5.1 s", "1 min 34 s"]);
    }

    #[test]
    fn a_long_list_counts_the_names_that_it_leaves_out() {
        assert_eq!([3, 2].map(|max| names(&["a", "b", "c"], max)), ["a, b, c", "a, b and 1 more"]);
    }
}
