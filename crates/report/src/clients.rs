//! Sentences about what clients have seen.

use baton_client::view::{Availability, Outage, Receipt};
use baton_plan::duration::describe;

use crate::footprint::format_size;

/// Such as "clients in north had no write for 7.2 s; 0 of 412 writes of the canary are missing; at most 2 s were announced".
pub fn format_receipt(outage: &Outage) -> String {
    let counted = outage.receipts.iter().filter_map(|receipt| Some((receipt.missing?, receipt.acknowledged)));
    let writes = counted.reduce(|(missing, all), more| (missing + more.0, all + more.1));
    let what = if writes.is_some() { "write" } else { "answer" };
    let gap = |Receipt { from, gap_ms, .. }: &Receipt| match gap_ms {
        Some(ms) => format!("clients in {from} had no {what} for {}", describe(*ms)),
        None => format!("clients in {from} still failed at its end"),
    };
    let mut parts = Vec::from_iter(outage.receipts.iter().map(gap));
    if outage.receipts.iter().all(|receipt| receipt.gap_ms.is_none()) {
        let length = describe(outage.lasted_ms);
        parts.insert(
            0,
            match outage.ended_at {
                Some(_) => format!("it was down for about {length}, and no canary has measured that"),
                None => format!("it has been down for {length}"),
            },
        );
    }
    parts.extend(writes.map(|(missing, all)| format!("{missing} of {all} writes of the canary are missing")));
    parts.extend((outage.rescued_bytes > 0).then(|| {
        format!("{} of WAL or binlog were rescued from the old primary", format_size(outage.rescued_bytes))
    }));
    parts.extend(
        outage.has_promoted.then(|| format_announcement(outage.announced_loss_ms, outage.ended_at.is_none())),
    );
    let mut text = parts.join("; ");
    if outage.has_promoted && !outage.further_losses.is_empty() {
        text += &format!(", apart from {}", outage.further_losses.join(" and "));
    } else if outage.runs.is_empty() && !outage.further_losses.is_empty() {
        text += &format!("; lost were {}", outage.further_losses.join(" and "));
    }
    text
}

fn format_announcement(loss_ms: Option<u64>, is_open: bool) -> String {
    match loss_ms {
        Some(0) if is_open => "a further move may still lose writes".to_owned(),
        Some(0) => "the maximum loss was zero".to_owned(),
        Some(ms) => format!("the maximum loss was {}", describe(ms)),
        None => "the maximum loss was unknown".to_owned(),
    }
}

/// The share of the measured time in which the service was not down, rounded down, as in `99.997 %`.
pub fn format_availability(Availability { watched_ms, down_ms, unmeasured_ms, .. }: Availability) -> String {
    let down =
        (u128::from(down_ms) * 100_000).div_ceil(watched_ms.saturating_sub(unmeasured_ms).max(1).into());
    match 100_000_u128.saturating_sub(down) {
        100_000 => "100 %".to_owned(),
        share => format!("{}.{:03} %", share / 1000, share % 1000),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_outage_that_has_ended_has_lost_nothing() {
        let is_lossless = |is_open| format_announcement(Some(0), is_open).contains("was zero");
        assert_eq!([true, false].map(is_lossless), [false, true]);
    }
}
