//! Values as people read them, in reports and on the command line.

use std::fmt::Display;

use baton_client::is_terminal_control;
use baton_client::view::Promotion;
use baton_plan::duration::describe;

/// A share between 0 and 1, as in `75 %`.
pub fn percent(share: f64) -> String {
    format!("{:.0} %", share * 100.0)
}

/// The value, or a dash if there is none.
pub fn or_dash(value: Option<impl Display>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

/// The median and the 90th percentile of a duration.
pub fn percentiles(p50_ms: u64, p90_ms: u64) -> String {
    format!("median {}, 90 % within {}", describe(p50_ms), describe(p90_ms))
}

/// Where a run has moved a dataset, and what it lost.
pub fn format_promotion(promotion: &Promotion) -> String {
    let Promotion { data, from, loss_ms, objective_ms, loss_if_writing_ms, .. } = promotion;
    let loss = match *loss_ms {
        None => "the loss is unknown".to_owned(),
        Some(0) => "lost nothing".to_owned(),
        Some(ms) => format!("lost up to {}", describe(ms)),
    };
    let verdict = |ms: Option<u64>| match ms.zip(*objective_ms) {
        Some((ms, most_ms)) => {
            format!(" (objective {}: {})", describe(most_ms), if ms <= most_ms { "kept" } else { "missed" })
        }
        None => String::new(),
    };
    let more = match *loss_if_writing_ms {
        Some(ms) if Some(ms) > *loss_ms => {
            format!("; if {from} kept writing until its fence, up to {}{}", describe(ms), verdict(Some(ms)))
        }
        None if loss_ms.is_some() => format!("; more if {from} kept writing, because no fence was confirmed"),
        _ => String::new(),
    };
    format!("{data} {}, {loss}{}{more}", format_way(promotion), verdict(*loss_ms))
}

/// Where a promotion has taken its data. A primary that restarts is promoted in its own region.
pub fn format_way(Promotion { from, to, .. }: &Promotion) -> String {
    if from == to { format!("stayed in {to}") } else { format!("moved from {from} to {to}") }
}

/// Makes foreign text safe for one line: replaces characters that could control the terminal by a dot.
pub fn printable(text: &str) -> String {
    text.trim_end().chars().map(|letter| if is_terminal_control(letter) { '·' } else { letter }).collect()
}

/// Filters foreign text with several lines. Removes colours as well.
pub fn sanitize(text: &str) -> String {
    let shown = |letter| if is_shown(letter) { letter } else { '·' };
    text.chars().map(shown).collect()
}

/// Whether a text with several lines may contain the character.
pub fn is_shown(letter: char) -> bool {
    matches!(letter, '\n' | '\t') || !is_terminal_control(letter)
}
