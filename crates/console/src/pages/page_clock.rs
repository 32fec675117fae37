//! Renders times, and clocks that count up or down in the browser.

use baton_client::view::Time;
use baton_plan::duration::describe;
use maud::{Html, html};

use crate::forecast::RunForecast;

/// The wall time at which a page is rendered. `None` for updates: browsers advance the clocks, so that is not a change.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PageClock(pub(crate) Option<i64>);

impl PageClock {
    /// A clock that counts up.
    pub(crate) fn since(self, from: Time) -> Html {
        let passed = self.0.map(|now_ms| u64::try_from(now_ms - from.as_ms()).unwrap_or(0));
        html! { span data-from=(from.as_ms()) { @if let Some(ms) = passed { (describe_ticks(ms)) } } }
    }

    /// A clock that counts down.
    pub(crate) fn until(self, then_ms: i64) -> Html {
        let left = self.0.map(|now_ms| u64::try_from(then_ms - now_ms).unwrap_or(0));
        html! { span data-until=(then_ms) { @if let Some(ms) = left { (describe_ticks(ms)) } } }
    }

    /// The time that a run has left. It stands still while the run waits for a person.
    pub(crate) fn time_left(self, forecast: &RunForecast) -> Html {
        html! {
            @match forecast.left_ms.zip(forecast.end_ms()) {
                Some((left_ms, _)) if forecast.is_waiting => { "≈\u{a0}" (describe(left_ms.next_multiple_of(1000))) }
                Some((_, end_ms)) => { "≈\u{a0}" (self.until(end_ms)) }
                None => "–",
            }
        }
    }
}

/// A clock shows only the seconds or minutes that are complete, as `console.js` does.
fn describe_ticks(ms: u64) -> String {
    let tick_ms = if ms < 3_600_000 { 1000 } else { 60_000 };
    describe(ms - ms % tick_ms)
}

/// The wall time of this machine.
pub(crate) fn system_time_ms() -> i64 {
    jiff::Timestamp::now().as_millisecond()
}

/// A time of day in UTC. `console.js` converts it to the time zone of the browser.
pub(crate) fn time(at: Option<Time>) -> Html {
    let Some(full) = at.map(|at| at.to_string()) else { return html! { "–" } };
    html! { time datetime=(full) title=(full) { (full.get(11..19).unwrap_or(&full)) } }
}

/// A date and a time of day in UTC.
pub(crate) fn date_time(at: Option<Time>) -> Html {
    let Some(full) = at.map(|at| at.to_string()) else { return html! { "–" } };
    html! { time datetime=(full) title=(full) data-day="" { (full.get(..16).unwrap_or(&full).replace('T', " ")) } }
}
