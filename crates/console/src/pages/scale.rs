//! Converts times to positions in a picture. Pure.

use baton_plan::duration::describe;

/// The time axis of a picture.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Scale {
    pub(super) total_ms: u64,
    /// The distance between two ticks.
    pub(super) tick_ms: u64,
}

/// Lengths and tick distances, in seconds. There are few, so that the scale rarely changes during a run.
const LENGTHS: [(u64, u64); 22] = [
    (5, 1),
    (10, 2),
    (20, 5),
    (30, 5),
    (60, 10),
    (90, 15),
    (120, 30),
    (180, 30),
    (300, 60),
    (480, 60),
    (720, 120),
    (1080, 180),
    (1800, 300),
    (2700, 600),
    (3600, 600),
    (7200, 1200),
    (14_400, 3600),
    (28_800, 3600),
    (57_600, 7200),
    (86_400, 14_400),
    (172_800, 28_800),
    (604_800, 86_400),
];

impl Scale {
    /// The shortest scale that is longer than `ms`.
    pub(super) fn with_room_for(ms: u64) -> Scale {
        let found = LENGTHS.iter().find(|(seconds, _)| seconds * 1000 > ms);
        let (whole_s, tick_s) = found.copied().unwrap_or_else(|| {
            let days = ms / 86_400_000 + 1;
            (days * 86_400, days.div_ceil(8) * 86_400)
        });
        Scale { total_ms: whole_s * 1000, tick_ms: tick_s * 1000 }
    }

    /// A point in time as a percentage of the width.
    pub(super) fn position(self, ms: u64) -> String {
        let share = (ms as f64 / self.total_ms as f64 * 100.0).min(100.0);
        // A tenth of a percent is less than a pixel, so smaller movements cause no update.
        format!("{}%", format!("{share:.1}").trim_end_matches(".0"))
    }

    /// A duration as a percentage of the width. Even the shortest is visible.
    pub(super) fn length(self, ms: u64) -> String {
        self.position(ms.max(self.total_ms / 300))
    }

    /// The ticks with their labels.
    pub(super) fn ticks(self) -> impl Iterator<Item = (u64, String)> {
        (0..self.total_ms.div_ceil(self.tick_ms))
            .map(move |at| (at * self.tick_ms, describe(at * self.tick_ms)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_have_round_labels() {
        let scale = Scale::with_room_for(400_000);
        assert_eq!(scale, Scale { total_ms: 480_000, tick_ms: 60_000 });
        let names: Vec<_> = scale.ticks().map(|(_, name)| name).collect();
        assert_eq!(names, ["0 s", "1 min", "2 min", "3 min", "4 min", "5 min", "6 min", "7 min"]);
        assert_eq!((scale.position(120_000), scale.length(0)), ("25%".to_owned(), "0.3%".to_owned()));
    }

    #[test]
    fn even_a_run_of_a_month_has_a_scale() {
        let scale = Scale::with_room_for(30 * 86_400_000);
        assert!(scale.ticks().count() <= 8 && scale.total_ms > 30 * 86_400_000, "{scale:?}");
    }
}
