//! Lists runs: those of the state, and those of the archive.

use std::cmp::Reverse;
use std::io;

use baton_api as api;
use baton_engine::State;
use baton_engine::plans::PlanKind;
use baton_engine::run::{Run, Status as RunStatus};
use tonic::Status;

use super::no_plan;
use crate::grpc::{convert, view};
use crate::raft::Machine;
use crate::raft::archive::{Row, RunArchive};

/// Runs in one page, if the caller sets no limit.
const DEFAULT_PAGE_SIZE: usize = 50;

/// Checks that the plan, the status and the run in a list's filter exist. Otherwise a typing error would give an empty
/// list, or the first page again.
pub(super) fn check_filter(
    state: &State,
    archive: &RunArchive,
    request: &api::ListRunsRequest,
) -> Result<(), Status> {
    let api::ListRunsRequest { after, plan, status, statuses, .. } = request;
    let words = RunStatus::ALL.map(RunStatus::word);
    let mut given = statuses.iter().chain([status]).filter(|status| !status.is_empty());
    if let Some(status) = given.find(|status| !words.contains(&status.as_str())) {
        let words = words.join(", ");
        return Err(Status::invalid_argument(format!(
            "`{status}` is not a status of a run; the statuses are {words}"
        )));
    }
    if !plan.is_empty() && !state.plans.contains_key(plan) {
        return Err(no_plan(plan));
    }
    if !after.is_empty() && !state.runs.contains_key(after) && archive.find(after).is_none() {
        return Err(convert::rejected(State::no_run(after)));
    }
    Ok(())
}

/// Lists runs of the state and of the archive, newest first.
pub(super) fn list(
    machine: &Machine,
    request: &api::ListRunsRequest,
    revision: u64,
) -> io::Result<api::ListRunsResponse> {
    let limit = if request.limit == 0 { DEFAULT_PAGE_SIZE } else { request.limit as usize };
    // Notifications are runs too. They are listed only if the filter names them.
    let of_plan = |plan: &str, drilled: Option<&str>| match request.plan.as_str() {
        "" => !PlanKind::of(plan).is_unlisted(),
        wanted => plan == wanted || drilled == Some(wanted),
    };
    let in_status = |status: RunStatus| {
        let one = request.status.is_empty() || status.word() == request.status;
        one && (request.statuses.is_empty() || request.statuses.iter().any(|word| word == status.word()))
    };
    let in_need = |run: &Run| {
        !request.needs_person
            || run.needs_operator()
            || request.or_question && (run.has_question() || run.calls_person())
    };
    let archive = machine.archive();
    let now_ms = machine.read(|state| state.stamp.wall_ms);
    let began_later = match request.until_ms {
        0 => u64::MAX,
        until_ms => first_run_number_after(machine, now_ms.saturating_sub_unsigned(until_ms))?,
    };
    let mut lines: Vec<(u64, ListedRun)> = machine.read(|state| {
        let after = state.runs.get(&request.after).map(|run| run.number);
        let before =
            after.or_else(|| archive.find(&request.after).map(|(number, _)| number)).unwrap_or(u64::MAX);
        let before = before.min(began_later);
        let here = state.by_start.range(..before).rev().map(|(number, id)| (*number, &state.runs[id]));
        let here = here.filter(|(_, run)| {
            of_plan(&run.plan, run.drilled.as_deref()) && in_status(run.status) && in_need(run)
        });
        let here = here.map(|(number, run)| (number, ListedRun::InState(view::summary(state, run))));
        let wanted = |number, row: &Row| {
            !request.needs_person
                && of_plan(&row.plan, row.drilled.as_deref())
                && in_status(row.status)
                && !state.by_start.contains_key(&number)
        };
        let rows = archive.newest_first(before, limit + 1, wanted).into_iter();
        here.take(limit + 1)
            .chain(rows.map(|(number, row)| (number, ListedRun::Archived(row.count))))
            .collect()
    });
    lines.sort_unstable_by_key(|(number, _)| Reverse(*number));
    let mut more = lines.len() > limit;
    let mut runs = Vec::new();
    let since_ms = now_ms.saturating_sub_unsigned(request.since_ms);
    for (_, line) in lines.into_iter().take(limit) {
        let run = match line {
            ListedRun::InState(summary) => summary,
            ListedRun::Archived(count) => view::archived_summary(archive.summary(count)?),
        };
        // All that follow began earlier.
        if request.since_ms > 0 && run.started_at_ms < since_ms {
            more = false;
            break;
        }
        runs.push(run);
    }
    Ok(api::ListRunsResponse { runs, more, revision })
}

/// The lowest run number from which all runs began after this time. Numbers follow the start order, so a binary search
/// finds it.
fn first_run_number_after(machine: &Machine, wall_ms: i64) -> io::Result<u64> {
    let archive = machine.archive();
    // The newest run below a number, and when it began.
    let newest_below = |number: u64| -> io::Result<Option<(u64, i64)>> {
        let here = machine.read(|state| {
            let (number, id) = state.by_start.range(..number).next_back()?;
            Some((*number, state.runs[id].started.stamp.wall_ms))
        });
        match archive.newest_first(number, 1, |_, _| true).pop() {
            Some((archived, row)) if here.is_none_or(|(here, _)| archived > here) => {
                Ok(Some((archived, archive.summary(row.count)?.started.stamp.wall_ms)))
            }
            _ => Ok(here),
        }
    };
    let Some((newest, _)) = newest_below(u64::MAX)? else { return Ok(u64::MAX) };
    let (mut first, mut end) = (0, newest + 1);
    while first < end {
        let middle = first + (end - first) / 2;
        match newest_below(middle + 1)? {
            Some((number, began_ms)) if began_ms > wall_ms => end = number,
            _ => first = middle + 1,
        }
    }
    Ok(end)
}

/// A run in a list: from the state, or the number of its record in the archive.
enum ListedRun {
    InState(api::RunSummary),
    Archived(u64),
}
