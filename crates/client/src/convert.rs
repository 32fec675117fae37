//! Converts wire messages to views. An empty string or a 0 that means "none" becomes `None`.

use std::time::Duration;

use baton_api as api;

use crate::view::{
    Agent, AgentRelease, ClusterStatus, Event, EventList, LastSuccess, Member, MemberRelease, Plan, PlanList,
    PlanSummary, Registration, Template, TemplateList, TemplateSummary, Time, Upgrade,
};
use crate::{Error, legacy};

mod access;
mod automation;
mod dataset;
mod output;
mod readiness;
mod run;
mod shared;

pub(crate) use access::{access, audit};
pub(crate) use automation::{automation_list, signal_sent, trigger_test};
pub(crate) use dataset::dataset_list;
pub(crate) use output::{footprint, output};
pub(crate) use readiness::readiness_list;
pub(crate) use run::{decision_result, run, run_list};
pub(crate) use shared::{lock_list, region_list, resource_list};

fn non_empty(value: String) -> Option<String> {
    (!value.is_empty()).then_some(value)
}

fn non_zero(value: u64) -> Option<u64> {
    (value != 0).then_some(value)
}

/// A duration as the protocol has it.
pub(crate) fn to_ms(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

fn missing_field_error(what: &str) -> Error {
    Error::Other(format!("the coordinator answered without a {what}; check whether it runs another release"))
}

pub(crate) fn registration(answer: api::RegisterPlanResponse) -> Registration {
    let api::RegisterPlanResponse { kind, name, version, unchanged, revision, .. } = answer;
    Registration { kind, plan: name, plan_version: version, unchanged, revision }
}

pub(crate) fn plan_list(answer: api::ListPlansResponse) -> PlanList {
    let plans = answer.plans.into_iter().filter(|plan| !legacy::is_internal_plan(&plan.name));
    PlanList {
        plans: plans.map(plan_summary).collect(),
        last_backup_at: Time::unless_zero(answer.last_backup_ms),
        revision: answer.revision,
    }
}

pub(crate) fn plan(answer: api::GetPlanResponse) -> Result<Plan, Error> {
    let summary = plan_summary(answer.plan.ok_or_else(|| missing_field_error("plan"))?);
    Ok(Plan { summary, source: answer.source, revision: answer.revision, checked: answer.checked })
}

pub(crate) fn template_list(answer: api::ListTemplatesResponse) -> TemplateList {
    let templates = answer.templates.into_iter().map(template_summary);
    TemplateList { templates: templates.collect(), revision: answer.revision }
}

pub(crate) fn template(answer: api::GetTemplateResponse) -> Result<Template, Error> {
    let summary = template_summary(answer.template.ok_or_else(|| missing_field_error("template"))?);
    Ok(Template { summary, source: answer.source, revision: answer.revision })
}

fn template_summary(template: api::TemplateSummary) -> TemplateSummary {
    TemplateSummary {
        template: template.name,
        template_version: template.version,
        owner: non_empty(template.owner),
        description: non_empty(template.description),
        params: template.params,
        operator: non_empty(template.operator),
        registered_at: Time::unless_zero(template.registered_at_ms),
    }
}

fn last_success(practice: api::Practice) -> LastSuccess {
    LastSuccess { ended_at: Time::from_ms(practice.ended_at_ms), recovery_ms: practice.recovery_ms }
}

fn plan_summary(plan: api::PlanSummary) -> PlanSummary {
    PlanSummary {
        plan: plan.name,
        plan_version: plan.version,
        owner: non_empty(plan.owner),
        description: non_empty(plan.description),
        steps: plan.steps,
        runs: plan.runs,
        registered_at: Time::unless_zero(plan.registered_at_ms),
        objective_ms: non_zero(plan.rto_ms),
        last_run: plan.last_run.map(last_success),
        last_drill: plan.last_drill.map(last_success),
    }
}

pub(crate) fn event_list(answer: api::GetEventsResponse) -> EventList {
    let events = answer.events.into_iter().map(event).collect();
    EventList { events, more: answer.more, revision: answer.revision }
}

fn event(event: api::EventView) -> Event {
    Event {
        sequence: event.sequence,
        at: Time::unless_zero(event.at_ms),
        elapsed_ms: event.elapsed_ms,
        kind: event.kind,
        step: non_empty(event.step),
        text: event.text,
        fields: event.fields,
        revision: event.revision,
        digest: event.digest,
        record: non_empty(event.record),
    }
}

pub(crate) fn cluster_status(status: api::ClusterStatus) -> ClusterStatus {
    ClusterStatus {
        leader: status.leader,
        term: status.term,
        members: status.members.into_iter().map(member).collect(),
        agents: status.agents.into_iter().map(agent).collect(),
        cluster: status.cluster,
        answered_by: status.answered_by,
        preferred_region: status.preferred_region,
        runs_kept_days: status.runs_kept_days,
        warnings: status.warnings,
    }
}

fn member(member: api::MemberView) -> Member {
    Member {
        id: member.id,
        region: member.region,
        address: member.address,
        role: member.role,
        reachable: member.reachable,
        last_log: member.last_log,
        applied: member.applied,
        differs_at: member.differs_at,
        cannot_write: member.cannot_write,
        console: non_empty(member.console),
    }
}

pub(crate) fn upgrade(answer: api::Upgrade) -> Upgrade {
    let member = |member: api::MemberRelease| MemberRelease {
        id: member.id,
        region: member.region,
        reachable: member.reachable,
        release: non_empty(member.release),
        newest_version: (member.newest_version > 0).then_some(member.newest_version),
    };
    let agent = |agent: api::AgentRelease| AgentRelease {
        name: agent.name,
        region: agent.region,
        release: non_empty(agent.release),
    };
    Upgrade {
        cluster_version: answer.cluster_version,
        newest_version: answer.newest_version,
        members: answer.members.into_iter().map(member).collect(),
        agents: answer.agents.into_iter().map(agent).collect(),
        waits_for: answer.waits_for,
        dangers: answer.dangers,
        revision: answer.revision,
    }
}

fn agent(agent: api::AgentView) -> Agent {
    let api::AgentView { name, region, status, running, slots, labels, drained, .. } = agent;
    Agent { name, region, status, running, slots, labels, drained }
}
