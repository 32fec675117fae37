//! Reads a run, its plan and its timeline from the cluster.

use baton_client::view::{self, RunView};
use baton_client::{Client, Error, EventFilter};
use baton_plan::Plan;

use crate::Report;

/// Nearly every run fits into one page, because a coordinator reads an ended run again for each page.
const PAGE_SIZE: u32 = 100_000;

/// A run and its report. [`Report::timeline`] is empty unless `with_timeline` is set.
///
/// # Errors
/// As for every read.
pub async fn fetch_report(
    client: &Client,
    run: &str,
    with_timeline: bool,
) -> Result<(RunView, Report), Error> {
    let view = client.get_run(run, false).await?;
    let plan = parse_plan(&client.get_plan(&view.plan, Some(view.plan_version), false).await?)?;
    let (mut events, mut filter) = (Vec::new(), EventFilter::default());
    (filter.limit, filter.records) = (PAGE_SIZE, with_timeline);
    loop {
        let page = client.find_events(run, filter, false).await?;
        let next = page.events.last().filter(|_| page.more).map(|last| last.sequence);
        events.extend(page.events);
        let Some(next) = next else { break };
        filter.after = next;
    }
    let context = match client.get_run_context(run).await {
        // An older coordinator does not know the request.
        Err(Error::Other(_)) => Default::default(),
        context => context?,
    };
    let report = Report { context, ..Report::of(&plan, &view, &events) };
    Ok((view, report))
}

/// A registered plan as a run executes it.
///
/// # Errors
/// If a coordinator of another release has written it in another way.
pub fn parse_plan(registered: &view::Plan) -> Result<Plan, Error> {
    serde_json::from_str(&registered.checked).map_err(|error| {
        let name = &registered.summary.plan;
        Error::Other(format!("cannot read plan {name} as the coordinator sent it: {error}; check whether it runs another release"))
    })
}
