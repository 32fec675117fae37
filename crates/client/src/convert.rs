//! Converts messages of the protocol to views. The type of a field decides how its value is converted, and `fields` says
//! where each value comes from.

mod fields;

use std::collections::BTreeMap;
use std::convert::identity;
use std::time::Duration;

use baton_api as api;

use crate::view::{
    Cancellation, Chance, Choice, Danger, Dataset, DatasetList, DecisionResult, Doubt, Objectives, Plan,
    PlanList, RenewalGap, RunKind, RunStatus, RunSummary, RunView, Service, ServiceLease, ServiceLimits,
    ServiceList, Template, Time, Verdict,
};
use crate::{DecisionKind, Error, legacy};

/// A view, or the value of one of its fields, that is made from a `W` of the protocol.
pub(crate) trait FromWire<W> {
    fn from_wire(wire: W) -> Self;
}

pub(crate) fn view<W, V: FromWire<W>>(wire: W) -> V {
    V::from_wire(wire)
}

macro_rules! values {
    ($($wire:ty => $view:ty = $convert:expr;)+) => {$(
        impl FromWire<$wire> for $view {
            fn from_wire(wire: $wire) -> Self {
                let convert: fn($wire) -> $view = $convert;
                convert(wire)
            }
        }
    )+};
}

values! {
    bool => bool = identity;
    i32 => i32 = identity;
    u32 => u32 = identity;
    u64 => u64 = identity;
    String => String = identity;
    BTreeMap<String, u32> => BTreeMap<String, u32> = identity;
    BTreeMap<String, String> => BTreeMap<String, String> = identity;
    i64 => Time = Time::from_ms;
    u32 => Chance = Chance;
    // A field that is not optional in the protocol says "none" with an empty string or 0.
    String => Option<String> = |text| (!text.is_empty()).then_some(text);
    u32 => Option<u32> = |number| (number != 0).then_some(number);
    u64 => Option<u64> = |number| (number != 0).then_some(number);
    i64 => Option<Time> = |ms| (ms != 0).then_some(Time::from_ms(ms));
}

impl<W, V: FromWire<W>> FromWire<Option<W>> for Option<V> {
    fn from_wire(wire: Option<W>) -> Self {
        wire.map(view)
    }
}

impl<W, V: FromWire<W>> FromWire<Vec<W>> for Vec<V> {
    fn from_wire(wire: Vec<W>) -> Self {
        wire.into_iter().map(view).collect()
    }
}

/// A duration as the protocol has it.
pub(crate) fn to_ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

fn require<W, V: FromWire<W>>(field: Option<W>, what: &str) -> Result<V, Error> {
    let text = || format!("the coordinator answered without a {what}; check whether it runs another release");
    field.map(view).ok_or_else(|| Error::Other(text()))
}

pub(crate) fn plan_list(mut answer: api::ListPlansResponse) -> PlanList {
    answer.plans.iter_mut().for_each(legacy::infer_proof);
    view(answer)
}

pub(crate) fn plan(answer: api::GetPlanResponse) -> Result<Plan, Error> {
    let summary = require(answer.plan, "plan")?;
    Ok(Plan { summary, source: answer.source, revision: answer.revision, checked: answer.checked })
}

pub(crate) fn template(answer: api::GetTemplateResponse) -> Result<Template, Error> {
    let summary = require(answer.template, "template")?;
    Ok(Template { summary, source: answer.source, revision: answer.revision })
}

pub(crate) fn dataset_list(answer: api::ListAutomationsResponse) -> DatasetList {
    let datasets = answer.automations.into_iter().filter_map(dataset).collect();
    DatasetList { datasets, revision: answer.revision }
}

fn dataset(file: api::AutomationView) -> Option<Dataset> {
    let wire = file.dataset?;
    Some(Dataset {
        name: file.name,
        owner: view(file.owner),
        description: view(file.description),
        home: wire.home,
        moved_by: view(wire.moved_by),
        home_lost_at: view(wire.home_lost_at_ms),
        objective_ms: wire.objective_ms,
        plans: wire.plans,
        copies: view(wire.copies),
        source: file.source,
    })
}

pub(crate) fn service_list(answer: api::ListAutomationsResponse) -> ServiceList {
    let services = answer.automations.into_iter().filter_map(service).collect();
    ServiceList { services, revision: answer.revision }
}

fn service(file: api::AutomationView) -> Option<Service> {
    let wire = file.service?;
    let mut service = Service {
        name: file.name,
        // An older coordinator does not judge it.
        health: if wire.health.is_empty() { "unknown".to_owned() } else { wire.health },
        down_since: view(wire.down_since_ms),
        needs_person: wire.needs_person,
        is_handled: wire.is_handled,
        offers: view(wire.offers),
        work: view(wire.work),
        poolers: view(wire.poolers),
        entry_points: view(wire.entry_points),
        restart: view(wire.restart),
        failover: view(wire.failover),
        watch: view(wire.watch),
        needs: wire.needs,
        can_move: wire.can_move,
        sides: view(wire.sides),
        canary: view(wire.canary),
        availability: view(wire.availability),
        outages: view(wire.outages),
        generation: wire.generation,
        changed_by: view(wire.changed_by),
        changed_at: view(wire.changed_at_ms),
        problems: view(wire.problems),
        limits: ServiceLimits { at_most: wire.at_most, at_least: wire.at_least },
        lease: wire.lease.map(
            |api::ServiceLeaseView { summary, holder, permit, lasts_ms, keepers, gaps }| {
                let gap = |api::RenewalGapView { lasted_ms, ended_ms, covering_ms }| RenewalGap {
                    lasted_ms,
                    ended_at: view(ended_ms),
                    covering_ms,
                };
                let gaps = gaps.into_iter().map(gap).collect();
                ServiceLease { summary, holder: view(holder), permit, lasts_ms, keepers, gaps }
            },
        ),
        defaults: wire.defaults,
        plans: wire.plans,
        data: wire.data,
        owner: view(file.owner),
        description: view(file.description),
        source: file.source,
        ..Service::default()
    };
    for api::ServiceRegionView { region, state, reason, silent, if_lost } in wire.regions {
        service.reasons.extend((!reason.is_empty()).then(|| (region.clone(), reason)));
        service.silent.extend(silent.then(|| region.clone()));
        service.if_lost.extend(if_lost.map(|recovery| (region.clone(), view(recovery))));
        service.regions.insert(region, state);
    }
    Some(service)
}

pub(crate) fn run(wire: api::RunView) -> Result<RunView, Error> {
    let summary: RunSummary = require(wire.summary, "run")?;
    let cancellation =
        if wire.for_expected_recovery { Cancellation::ForExpectedRecovery } else { Cancellation::Stopped };
    let was_undone_after_success = wire.has_succeeded && summary.status() != RunStatus::Succeeded;
    let run = RunView {
        run: summary.run,
        plan: summary.plan,
        plan_version: summary.plan_version,
        kind: RunKind::from_name(&wire.kind),
        mode: wire.mode,
        drill: wire.drill,
        status: summary.status,
        reason: summary.reason,
        needs_operator: wire.needs_operator,
        exceptions: wire.exceptions,
        alarms: wire.alarms,
        promotions: view(wire.promotions),
        missed_fault: wire.missed_fault.map(|missed| {
            (if missed.stopped { Verdict::Stopped } else { Verdict::Inconclusive }, missed.reason)
        }),
        was_undone_after_success,
        coverage: view(wire.coverage),
        leader_drill: view(wire.leader_drill),
        shuffle: Some(wire.shuffle).filter(|order| !order.is_empty()),
        later_recovery: view(wire.later_recovery),
        cancellation: wire.canceled.then_some(cancellation),
        params: wire.params,
        operator: wire.operator,
        started_at: summary.started_at,
        ended_at: summary.ended_at,
        elapsed_ms: wire.elapsed_ms,
        objectives: Objectives { rto_ms: view(wire.rto_ms), rpo_ms: view(wire.rpo_ms) },
        recovery: view(wire.recovery.unwrap_or_default()),
        forecast: view(wire.forecast),
        remaining: view(wire.remaining),
        predicted_ms: view(wire.predicted_ms),
        critical_path: wire.critical_path,
        takeovers: wire.takeovers,
        locks: wire.locks,
        waits_for_locks: view(wire.waits_for_locks),
        children: wire.children,
        trace_id: view(wire.trace),
        steps: view(wire.steps),
        revision: wire.revision,
    };
    Ok(if wire.kind.is_empty() { legacy::complete_run(run) } else { run })
}

impl FromWire<api::DoubtView> for Doubt {
    fn from_wire(doubt: api::DoubtView) -> Doubt {
        let question = doubt.question;
        let choice = |choice: api::ChoiceView| {
            let decision = DecisionKind::from_name(&choice.decision);
            // The coordinator leaves the flag out, because older programs print its commands too.
            let command = match question.filter(|_| decision.is_some_and(|kind| !kind.is_about_run())) {
                Some(number) => format!("{} --question {number}", choice.command),
                None => choice.command,
            };
            Choice { decision, command, what: choice.what }
        };
        let danger =
            (!doubt.endangers.is_empty()).then_some(Danger { region: doubt.endangers, text: doubt.danger });
        Doubt {
            known: doubt.known,
            choices: doubt.choices.into_iter().map(choice).collect(),
            danger,
            question,
        }
    }
}

pub(crate) fn decision_result(
    run: &str,
    step: Option<&str>,
    answer: api::DecisionResponse,
) -> DecisionResult {
    DecisionResult {
        warnings: Vec::new(),
        run: run.to_owned(),
        status: answer.status,
        reason: view(answer.reason),
        step: step.map(str::to_owned),
        step_status: view(answer.step_status),
        approval: view(answer.approval),
        revision: answer.revision,
    }
}
