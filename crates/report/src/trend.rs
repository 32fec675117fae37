//! Detects whether durations grow over time.

/// The minimum number of values for a trend.
const MIN_VALUES: usize = 6;
/// The values must cover at least this many days.
const MIN_DAYS: f64 = 5.0;
/// The threshold for a significance of 5 %: one of twenty series without a trend exceeds it by chance.
const MIN_Z_SCORE: f64 = 1.645;

/// The growth in milliseconds per day, if it is significant. Each value is a wall time and a duration, both in
/// milliseconds. Uses the Theil-Sen slope and the Mann-Kendall test, which both tolerate a single outlier.
#[expect(clippy::cast_precision_loss, reason = "milliseconds of years")]
pub(crate) fn growth(values: &[(i64, u64)]) -> Option<f64> {
    const DAY_MS: f64 = 86_400_000.0;
    let days = |ms: i64| ms as f64 / DAY_MS;
    let times = || values.iter().map(|(at_ms, _)| *at_ms);
    let covered = days(times().max()? - times().min()?);
    if values.len() < MIN_VALUES || covered < MIN_DAYS {
        return None;
    }
    let (mut score, mut slopes) = (0.0, Vec::new());
    for (at, (one_at, one)) in values.iter().enumerate() {
        for (other_at, other) in &values[at + 1..] {
            let (days, longer) = (days(other_at - one_at), *other as f64 - *one as f64);
            if days != 0.0 {
                slopes.push(longer / days);
                score += if longer == 0.0 { 0.0 } else { (longer / days).signum() };
            }
        }
    }
    let count = values.len() as f64;
    let deviation = (count * (count - 1.0) * (2.0 * count + 5.0) / 18.0).sqrt();
    slopes.sort_by(f64::total_cmp);
    let slope = slopes.get(slopes.len() / 2).copied()?;
    ((score - 1.0) / deviation > MIN_Z_SCORE && slope > 0.0).then_some(slope)
}

#[cfg(test)]
mod tests {
    use super::growth;

    fn over_days(took_ms: &[u64]) -> Option<f64> {
        let values: Vec<_> =
            took_ms.iter().enumerate().map(|(day, ms)| (day as i64 * 86_400_000, *ms)).collect();
        growth(&values)
    }

    #[test]
    fn only_a_clear_trend_counts() {
        assert_eq!(over_days(&[100, 110, 120, 130, 140, 150, 160]), Some(10.0));
        assert!(over_days(&[100, 110, 9000, 130, 140, 150, 160]).is_some_and(|slope| slope < 20.0));
        assert_eq!(over_days(&[100, 90, 110, 95, 105, 100, 98]), None);
        assert_eq!(over_days(&[160, 150, 140, 130, 120, 110]), None);
        assert_eq!(over_days(&[1, 2, 3]), None);
        let within_a_day: Vec<_> = (0..20_i64).map(|hour| (hour * 3_600_000, hour.unsigned_abs())).collect();
        assert_eq!(growth(&within_a_day), None);
    }
}
