//! One plan: its readiness, its graph, its forecast, its runs, and the form that starts it.

use std::collections::HashMap;
use std::sync::Arc;

use baton_client::view::{
    Outline, OutlinedParam, OutlinedStep, PlanReadiness, PlanSummary, RunSummary, RunView,
};
use baton_client::{Client, Error, Filter};
use baton_plan::duration::describe;
use baton_plan::plan::Action;
use futures::future::join_all;
use maud::{Html, html};

use super::defaults::resolve_default;
use super::form::{Draft, Fields, Form, FormOptions, Notice, Offer};
use super::graph::{self, FoldInput, Node};
use super::layout::Card;
use super::page_clock::date_time;
use super::plan_forecast;
use super::readiness;
use super::runs::{RunQuery, duration_ms, run_link};
use super::scale::Scale;
use super::table::Column::{Short, Text};
use super::table::table;
use super::track_record::TrackRecord;
use crate::address;
use crate::badge::summary_badge;
use crate::dependencies::longest_path;
use crate::format::{self, optional_duration};
use crate::rendered_page::{Part, RenderedPage};

const MAX_RUNS: u32 = 30;
/// Browsers pause noticeably when they lay out a longer file.
const MAX_SOURCE_BYTES: usize = 64 << 10;
/// The tooltip of a box with several steps names at most this many.
const MAX_NAMED_STEPS: usize = 3;
const SOURCE_ADDRESS: &str = "#source-text";
const START_FORM: &str = "start-form";

/// A way to start a plan.
pub(crate) struct StartChoice {
    pub(crate) value: &'static str,
    pub(crate) mode: &'static str,
    pub(crate) is_drill: bool,
    label: &'static str,
    effect: &'static str,
}

pub(crate) const START_CHOICES: [StartChoice; 4] = [
    StartChoice {
        value: "drill",
        mode: "graceful",
        is_drill: true,
        label: "Start a graceful drill",
        effect: "Steps do what the plan defines for drills. Steps without such a definition act as in a real run.",
    },
    StartChoice {
        value: "drill-ungraceful",
        mode: "ungraceful",
        is_drill: true,
        label: "Start an ungraceful drill",
        effect: "The same, with the steps for an old side that is gone.",
    },
    StartChoice {
        value: "graceful",
        mode: "graceful",
        is_drill: false,
        label: "Start a real graceful run",
        effect: "The old side still answers, and is shut down cleanly.",
    },
    StartChoice {
        value: "ungraceful",
        mode: "ungraceful",
        is_drill: false,
        label: "Start a real ungraceful run",
        effect: "The old side is treated as gone.",
    },
];

/// Fills in the start form with the parameters and the mode of an earlier run.
pub(crate) fn draft_from(plan: &str, run: &RunView) -> Result<Draft, Error> {
    if run.plan != plan {
        return Err(Error::Usage(format!("Run {} belongs to plan {}, not to {plan}.", run.run, run.plan)));
    }
    let mut fields: Fields =
        run.params.iter().map(|(name, value)| (format!("param.{name}"), value.clone())).collect();
    let choice = START_CHOICES.iter().find(|choice| choice.mode == run.mode && choice.is_drill == run.drill);
    fields.extend(choice.map(|choice| ("choice".into(), choice.value.into())));
    fields.insert("form".into(), START_FORM.into());
    let hint = format!(
        "The parameters and the mode are those of {}, which used version {} of the plan. A new run uses the latest version.",
        run.run, run.plan_version
    );
    Ok(Draft { fields, notice: Notice::Hint(hint) })
}

#[derive(Debug, Clone)]
pub(crate) struct Data {
    plan: PlanSummary,
    file: Arc<PlanFile>,
    /// With the present values of defaults that come from a service.
    params: Vec<OutlinedParam>,
    runs: Vec<RunSummary>,
    /// `None` if the plan has no regular check, or the request failed.
    readiness: Option<PlanReadiness>,
}

/// The source and the outline, which change only with a new version of the plan.
#[derive(Debug)]
struct PlanFile {
    source: String,
    outline: Outline,
    /// The child plan of each step that has one.
    children: HashMap<String, String>,
}

impl Data {
    /// Fetches the file only if it has changed, because a long one is expensive for the coordinator.
    pub(super) async fn fetch(client: &Client, name: &str, before: Option<&Data>) -> Result<Data, Error> {
        let filter = Filter { limit: MAX_RUNS, plan: Some(name.to_owned()), ..Filter::default() };
        let known = match before {
            Some(before) => before.reuse_file(client.list_plans(true).await?.plans),
            None => None,
        };
        let (plan, file) = match known {
            Some(known) => known,
            None => {
                let plan = client.get_plan(name, None, true).await?;
                let outline = plan.outline().unwrap_or_default();
                let steps = baton_report::parse_plan(&plan).into_iter().flat_map(|plan| plan.steps);
                let children = steps.filter_map(|step| match step.work.action {
                    Action::Child(child) => Some((step.name, child.plan)),
                    _ => None,
                });
                (
                    plan.summary,
                    Arc::new(PlanFile { source: plan.source, outline, children: children.collect() }),
                )
            }
        };
        let runs = match client.list_runs(&filter, true).await {
            // The coordinator that answered does not know the plan yet.
            Err(Error::NotFound(_) | Error::Usage(_)) => Vec::new(),
            list => list?.runs,
        };
        // A request by name would report a plan without a regular check as "not checked yet" forever.
        let readiness = readiness::fetch(client).await.plans.into_iter().find(|checked| checked.plan == name);
        let params = join_all(file.outline.params.iter().map(|param| resolve_default(client, param))).await;
        Ok(Data { plan, file, params, runs, readiness })
    }

    /// The current summary with the known file, if the version is still the same.
    fn reuse_file(&self, plans: Vec<PlanSummary>) -> Option<(PlanSummary, Arc<PlanFile>)> {
        let version = |plan: &PlanSummary| (plan.plan.clone(), plan.plan_version, plan.registered_at);
        let current = plans.into_iter().find(|plan| version(plan) == version(&self.plan))?;
        Some((current, Arc::clone(&self.file)))
    }

    pub(super) fn render(&self, forms: &FormOptions) -> RenderedPage {
        let parts = vec![
            Part::new("head", self.render_head()),
            readiness::render_for_plan(&self.plan.plan, self.readiness.as_ref()),
            Part::new("start", self.render_start(forms)),
            self.render_graph(),
            Part::new("forecast", plan_forecast::placeholder(&self.plan.plan)),
            self.render_history(),
            Part::new("source", self.render_source()),
        ];
        RenderedPage::new(&self.plan.plan, parts)
    }

    fn render_head(&self) -> Html {
        let plan = &self.plan;
        html! {
            section class="lead" id="head" {
                h1 { (plan.plan) } (TrackRecord::of(plan).badge())
                p {
                    @if let Some(text) = &plan.description { (text) br; }
                    "Version " (plan.plan_version) ", registered " (date_time(plan.registered_at)) ", " (format::count(plan.steps as usize, "step")) "."
                    @if let Some(owner) = &plan.owner { " Owner: " (owner) "." }
                    @if let Some(ms) = plan.objective_ms { " Recovery time objective: " (describe(ms)) "." }
                }
            }
        }
    }

    fn render_start(&self, forms: &FormOptions) -> Html {
        if !forms.rights.has_role("operator", Some(&self.plan.plan)) {
            return html! { p class="card" id="start" { "To start this plan, you need the role " code { "operator" } " for it." } };
        }
        let offers = START_CHOICES.iter().map(|choice| Offer::new(choice.value, choice.label, choice.effect));
        let form = Form::new(START_FORM, address::plan(&self.plan.plan), offers.collect());
        let form = Form { params: &self.params, omits_reason: true, ..form };
        html! { div class="card" id="start" { (form.render_collapsed(forms, html! { h2 { "Start a run or a drill" } })) } }
    }

    fn render_graph(&self) -> Part {
        let steps = &self.file.outline.steps;
        let needs: Vec<_> = steps.iter().map(|step| step.needs.clone()).collect();
        let durations: Vec<_> = steps.iter().map(|step| step.estimate_ms.unwrap_or(0)).collect();
        let (on_path, length_ms) = longest_path(&needs, &durations);
        let input = |critical: &bool| FoldInput { class: "rest", is_active: false, critical: *critical };
        let inputs: Vec<_> = on_path.iter().map(input).collect();
        let nodes = graph::fold(&inputs, &needs, |at, members| Node {
            glyph: "wait",
            critical: members.iter().any(|step| on_path[*step]),
            ..match members {
                [step] => step_node(&steps[*step], self.file.children.get(&steps[*step].name)),
                _ => group_node(at, members.iter().map(|step| steps[*step].name.as_str()).collect()),
            }
        });
        let note = html! { small { "The thick line is the critical path" @if !durations.contains(&0) { ": an estimated " (describe(length_ms)) } "." } };
        graph::render_card(&nodes, note)
    }

    fn render_history(&self) -> Part {
        let objective_ms = self.plan.objective_ms;
        let longest_ms = self.runs.iter().filter_map(duration_ms).chain(objective_ms).max().unwrap_or(0);
        let scale = Scale::with_room_for(longest_ms);
        let row = |run: &RunSummary| {
            let bar = html! {
                svg class={ "track history " (summary_badge(run).class) } aria-hidden="true" {
                    @if let Some(ms) = duration_ms(run) { rect class="bar" y="4" height="10" width=(scale.length(ms)) {} }
                    @if let Some(ms) = objective_ms { line class="goal" x1=(scale.position(ms)) x2=(scale.position(ms)) y2="100%" {} }
                }
            };
            let took = html! { (bar) (optional_duration(duration_ms(run))) };
            [run_link(&run.run, run.drill), html! { (summary_badge(run)) }, date_time(run.started_at), took]
        };
        let columns = [Text("Run"), Short("Status"), Short("Started"), Short("Duration")];
        let all = RunQuery { plan: self.plan.plan.clone(), ..RunQuery::default() }.address();
        Card::new("history", "Recent runs").note(html! { a href=(all) { "All runs of this plan" } }).render(html! {
            @if self.runs.is_empty() { p { "This plan has no runs." } } @else { (table(columns, self.runs.iter().map(row))) }
        })
    }

    fn render_source(&self) -> Html {
        let (source, shown) = (&self.file.source, first_lines(&self.file.source, MAX_SOURCE_BYTES));
        html! {
            details class="card" id="source" {
                summary { h2 { "Plan file" } }
                @if shown.len() < source.len() {
                    p { "These are the first " (shown.lines().count()) " of " (source.lines().count()) " lines. " code { "baton plan get " (self.plan.plan) } " prints all of them." }
                }
                pre id="source-text" { (shown) }
            }
        }
    }
}

fn step_node(step: &OutlinedStep, child: Option<&String>) -> Node {
    let estimate = step.estimate_ms.map(describe).unwrap_or_default();
    // A box is too narrow for `${params.to}`.
    let region = step.region.as_deref().unwrap_or_default().replace("${params.", "${");
    Node {
        id: format!("n-{}", step.name),
        name: step.name.clone(),
        class: if step.optional { "rest omit" } else { "rest" }.to_owned(),
        address: child.map_or(SOURCE_ADDRESS.to_owned(), |child| address::plan(child)),
        caption: child.map_or(format::join_with_dots(&[&estimate, &region]), |child| format!("plan {child}")),
        ..Node::default()
    }
}

fn group_node(at: usize, names: Vec<&str>) -> Node {
    let (name, caption) = (format::count(names.len(), "step"), format::names(&names, MAX_NAMED_STEPS));
    Node {
        id: format!("n--{at}"),
        name,
        address: SOURCE_ADDRESS.to_owned(),
        class: "rest".to_owned(),
        caption,
        ..Node::default()
    }
}

/// The lines of a text that fit into `max_bytes`. If not even the first one fits, its beginning.
fn first_lines(text: &str, max_bytes: usize) -> &str {
    if text.len() <= max_bytes {
        return text;
    }
    let fits = &text[..text.floor_char_boundary(max_bytes)];
    fits.rfind('\n').map_or(fits, |end| &fits[..=end])
}

#[cfg(test)]
mod tests {
    use baton_client::view::{DataLoss, ReadinessProblem};

    use super::*;

    /// A plan whose steps have these dependencies.
    fn data(steps: usize, needs: fn(usize) -> Vec<usize>) -> Data {
        let step = |at: usize| OutlinedStep {
            name: format!("step-{at}"),
            needs: needs(at),
            region: None,
            estimate_ms: Some(1000),
            optional: false,
        };
        let outline = Outline { steps: (0..steps).map(step).collect(), params: Vec::new() };
        let steps = u32::try_from(steps).unwrap();
        let plan = PlanSummary { plan: "shop".into(), plan_version: 1, steps, ..Default::default() };
        let source = outline.steps.iter().map(|step| format!("    - {{name: {}, command: x}}\n", step.name));
        let file = Arc::new(PlanFile { source: source.collect(), outline, children: HashMap::new() });
        Data { plan, file, params: Vec::new(), runs: Vec::new(), readiness: None }
    }

    fn page(steps: usize, needs: fn(usize) -> Vec<usize>) -> String {
        data(steps, needs).render(&FormOptions::default()).markup().into_string()
    }

    fn boxes(page: &str) -> usize {
        page.matches("class=\"node ").count()
    }

    #[test]
    fn the_page_of_a_huge_plan_is_small_and_says_what_is_left_out() {
        let parallel = page(10_000, |_| Vec::new());
        assert_eq!(boxes(&parallel), 2, "the longest path, and the others");
        assert!(parallel.contains("9999 steps") && parallel.contains("step-0, step-1, step-2 and 9996 more"));
        assert!(parallel.len() < 2 * MAX_SOURCE_BYTES, "{}", parallel.len());
        assert!(parallel.contains("of 10000 lines") && parallel.contains("baton plan get shop"));
        let all_earlier = page(1000, |at| (0..at).collect());
        assert!(boxes(&all_earlier) > 2 && boxes(&all_earlier) <= 60, "{}", boxes(&all_earlier));
    }

    #[test]
    fn the_file_is_fetched_again_only_for_a_new_version() {
        let data = data(1, |_| Vec::new());
        let now = PlanSummary { runs: 7, ..data.plan.clone() };
        let next = PlanSummary { plan_version: 2, ..data.plan.clone() };
        assert_eq!(data.reuse_file(vec![now]).map(|(plan, _)| plan.runs), Some(7));
        assert!(data.reuse_file(vec![next]).is_none() && data.reuse_file(Vec::new()).is_none());
    }

    #[test]
    fn the_page_shows_the_recorded_verdict_the_loss_and_each_problem() {
        let problem = |step: &str| ReadinessProblem {
            step: Some(step.into()),
            what: "psql is missing".into(),
            next: format!("fix {step}"),
            ..Default::default()
        };
        let readiness = Some(PlanReadiness {
            plan: "shop".into(),
            if_lost: Some("east".into()),
            ready: Some(false),
            loss: vec![DataLoss { data: "orders".into(), ms: Some(94_000), ..Default::default() }],
            problems: vec![problem("fence"), problem("promote")],
            ..Default::default()
        });
        let unready = Data { readiness, ..data(1, |_| Vec::new()) };
        let shown = unready.render(&FormOptions::default()).markup().into_string();
        for text in [
            ">east<",
            ">no</span>",
            "orders: 1 min 34 s",
            "fence: psql is missing",
            "<code>fix promote</code>",
        ] {
            assert!(shown.contains(text), "{text}: {shown}");
        }
        assert!(page(1, |_| Vec::new()).contains("No result is recorded"));
    }

    #[test]
    fn a_small_plan_is_shown_whole() {
        let small = page(3, |at| (0..at).collect());
        assert_eq!(boxes(&small), 3);
        assert!(small.contains("step-2, command: x") && !small.contains("baton plan get"));
    }

    #[test]
    fn a_text_is_cut_between_its_lines() {
        assert_eq!(first_lines("one\ntwo\n", 7), "one\n");
        assert_eq!(first_lines("one\ntwo\n", 8), "one\ntwo\n");
        assert_eq!(first_lines("žluťoučký", 4), "žlu");
    }
}
