//! Adds this coordinator's current contact with regions to stale reads.

use std::collections::BTreeSet;

use baton_api as api;
use baton_engine::leader::contact_table::ContactReport;

/// Marks the regions that nobody hears now as silent. Without a majority the log cannot say that they have fallen silent.
pub(crate) fn mark_silent_regions(
    regions: &mut [api::RegionView],
    reports: &[ContactReport],
    now_wall_ms: i64,
) {
    for region in regions.iter_mut().filter(|region| region.status == "live") {
        let of_it = reports.iter().filter(|(observer, _)| *observer != region.name);
        let of_it = of_it.filter_map(|(observer, contacts)| {
            Some((observer, contacts.iter().find(|contact| contact.region == region.name)?))
        });
        let (heard, unheard): (Vec<_>, Vec<_>) = of_it.partition(|(_, contact)| contact.heard);
        let Some(shortest_ms) = unheard.iter().map(|(_, contact)| contact.unanswered_ms).min() else {
            continue;
        };
        if heard.is_empty() {
            region.status = "silent".into();
            region.silent_since_ms = now_wall_ms.saturating_sub_unsigned(shortest_ms);
            let observers: BTreeSet<_> = unheard.into_iter().map(|(observer, _)| observer.clone()).collect();
            region.unheard_by = observers.into_iter().collect();
            region.heard_by.clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use baton_engine::leader::contact_table::RegionContact;

    use super::*;

    #[test]
    fn a_region_that_nobody_hears_is_not_shown_as_live() {
        let live =
            |name: &str| api::RegionView { name: name.into(), status: "live".into(), ..Default::default() };
        let contact = |region: &str, heard, unanswered_ms| RegionContact {
            region: region.into(),
            heard,
            unanswered_ms,
        };
        let reports = [
            ("west".to_owned(), vec![contact("east", false, 3000), contact("north", false, 2000)]),
            ("south".to_owned(), vec![contact("east", false, 2500), contact("north", true, 0)]),
        ];
        let mut regions = ["east", "north", "south", "west"].map(live);
        mark_silent_regions(&mut regions, &reports, 10_000);
        assert_eq!(
            regions.each_ref().map(|region| region.status.as_str()),
            ["silent", "live", "live", "live"]
        );
        assert_eq!(
            (regions[0].silent_since_ms, regions[0].unheard_by.as_slice()),
            (7500, &["south".to_owned(), "west".to_owned()][..])
        );
    }
}
