//! The page that tells others which recovery objectives there are, and whether they are met. It names no steps and no people.

use baton_client::view::{Service, Time};
use baton_plan::duration::describe;
use maud::html;

use crate::format::or_dash;
use crate::html::{document, headings};
use crate::{Practice, format_availability};

/// The page, with the name and the record of each plan.
pub fn status_page<'a>(plans: impl Iterator<Item = (&'a str, &'a Practice)>, now: Time) -> String {
    status_page_with(plans, &[], now)
}

/// The same with the measured availability of services.
pub fn status_page_with<'a>(
    plans: impl Iterator<Item = (&'a str, &'a Practice)>,
    services: &[Service],
    now: Time,
) -> String {
    let measured =
        Vec::from_iter(services.iter().filter_map(|service| Some((service, service.availability?))));
    let title = "Recovery objectives";
    let content = html! {
        h1 { (title) }
        p { "How long recoveries may take, and how long they took, in real runs and in drills. As of " (day(Some(now))) "." }
        table {
            (headings(&["plan", "objective", "median", "longest", "allowed loss", "worst loss", "last proven", "state"]))
            @for (name, practice) in plans {
                // One line for each plan keeps the page usable with grep and diff.
                "\n"
                tr {
                    th scope="row" { (name) }
                    @for ms in [practice.objective_ms, practice.median_ms, practice.worst_ms, practice.rpo_ms] {
                        td { (or_dash(ms.map(describe))) }
                    }
                    td { (or_dash(practice.worst_loss())) }
                    td.day { (day(practice.last_run.max(practice.last_drill.filter(|_| practice.runs > 0)))) }
                    td { (state(practice)) }
                }
            }
        }
        @if !measured.is_empty() {
            h2 { "Measured availability" }
            table {
                (headings(&["service", "available", "down for", "since", "measured by"]))
                @for (service, availability) in measured {
                    "\n"
                    tr {
                        th scope="row" { (service.name) }
                        td { (format_availability(availability)) }
                        td { (describe(availability.down_ms)) }
                        td.day { (day(Some(availability.since))) }
                        td { (if service.canary.is_empty() { "Baton's own checks" } else { "a client's requests" }) }
                    }
                }
            }
        }
    };
    document(title, &content)
}

fn state(practice: &Practice) -> String {
    let state = match (practice.runs, practice.met_count(), practice.misses_from) {
        (0, ..) => "never proven".to_owned(),
        (_, None, _) => "no objective".to_owned(),
        (_, Some(met), None) => format!("met in {met}"),
        (_, Some(met), at) => format!("met in {met}; if the trend continues, missed from {}", day(at)),
    };
    let state = match practice.unproven_version {
        Some(version) if practice.runs > 0 => format!("{state}; version {version} is not proven"),
        _ => state,
    };
    match practice.unexercised_steps().count() {
        left_out @ 1.. if practice.last_run.is_none() && practice.last_drill.is_some() => {
            format!("{state}; only drills, which left out {left_out} of {} steps", practice.steps.len())
        }
        _ => state,
    }
}

/// Formats the date, or `never`.
pub fn day(at: Option<Time>) -> String {
    at.map_or("never".to_owned(), |at| at.to_string().chars().take(10).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::practice::StepHistory;

    #[test]
    fn a_plan_is_never_called_better_than_it_is() {
        let practice = |runs_met, runs, misses_from| Practice {
            objective_ms: Some(60_000),
            runs_met,
            runs,
            last_drill: Some(Time::from_ms(0)),
            misses_from,
            ..Practice::default()
        };
        assert_eq!(state(&practice(0, 0, None)), "never proven");
        assert_eq!(state(&practice(0, 1, None)), "met in 0 of 1");
        assert_eq!(state(&practice(999, 1000, None)), "met in 999 of 1000");
        let changed = Practice { unproven_version: Some(2), ..practice(1, 1, None) };
        assert_eq!(state(&changed), "met in 1 of 1; version 2 is not proven");
        let later = Some(Time::from_ms(0));
        assert_eq!(
            state(&practice(9, 9, later)),
            "met in 9 of 9; if the trend continues, missed from 1970-01-01"
        );
        let step = |last_drill| StepHistory {
            failed_in: None,
            step: "a".into(),
            last_run: None,
            last_drill,
            slower_ms_a_month: None,
        };
        let partial = Practice { steps: vec![step(None), step(later)], ..practice(1, 1, None) };
        assert_eq!(state(&partial), "met in 1 of 1; only drills, which left out 1 of 2 steps");
        let good = practice(1, 1, None);
        let page = status_page([("<b>shop</b>", &good)].into_iter(), Time::from_ms(0));
        assert!(
            page.contains("&lt;b&gt;shop")
                && page.contains("<td class=\"day\">1970-01-01</td><td>met in 1 of 1"),
            "{page}"
        );
    }
}
