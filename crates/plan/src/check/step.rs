//! Reads one step, without looking at the others.

use super::action::ActionReader;
use super::context::StepContext;
use super::field::{Field, all_valid, optional};
use super::fields::Fields;
use super::open_number::read_open_duration;
use super::outline::{Outline, StepBody};
use super::service_change::undo_of_revoke;
use super::texts::{condition, region, template};
use super::values::{read_duration, read_flag, read_name, read_scalar};
use super::work::{self, WorkDefaults, WorkSource};
use super::{consistency, isolation, kinds, locks_and_resources, modes, on_failure, ready, uses};
use crate::document::{Position, Value};
use crate::expression::ExpressionScope;
use crate::fault::shortened;
use crate::keys::STEP;
use crate::plan::{Action, AgentChoice, OnFailure, Step};
use crate::since;
use crate::step_source::StepSource;
use crate::stored::Since;

const MAX_NEEDS: usize = 1000;

pub(super) fn read(item: Field<'_>, context: &StepContext<'_>) -> Outline {
    let mut outline = Outline {
        name: None,
        needs: Vec::new(),
        references: Vec::new(),
        has_items: false,
        is_child: false,
        written: StepSource {
            at: item.node.at,
            sets_timeout: context.sets_timeout,
            sets_undo_timeout: context.sets_timeout,
            sets_variant_timeout: [false; 3],
            sets_elsewhere: false,
        },
        step: None,
    };
    let Some(fields) = item.fields(&STEP) else { return outline };
    if let Some(field) = fields.get("name") {
        outline.written.at = field.node.at;
        outline.name = read_name(field);
    }
    outline.needs = fields.get("needs").map(needs).unwrap_or_default();
    outline.has_items = fields.has("forEach");
    outline.is_child = fields.get("plan").is_some();
    let sets_undo_timeout = fields.get("undo").is_some_and(|undo| undo.node.child_node("timeout").is_some());
    outline.written.sets_timeout |= fields.has("timeout") || fields.has("uses");
    outline.written.sets_undo_timeout |= sets_undo_timeout || fields.has("uses");
    let variant_timeout = |mode| item.node.child_node("inMode")?.child_node(mode)?.child_node("timeout");
    outline.written.sets_variant_timeout = modes::SETTINGS.map(|(mode, _)| variant_timeout(mode).is_some());
    outline.written.sets_elsewhere = fields.has("elsewhere");
    outline.step = step(&fields, &outline, context);
    outline.references = item.diagnostics.take_references();
    outline
}

fn needs(field: Field<'_>) -> Vec<(String, Position)> {
    if let Value::Text(text) = &field.node.value {
        field.report(
            "needs must be a list, and this is text",
            format!("write `needs: [{}]`", shortened(text)),
        );
        return Vec::new();
    }
    let items = field.read_items("write `needs: [first-step, second-step]`");
    if items.len() > MAX_NEEDS {
        let message = format!("the step needs {} others, and the limit is {MAX_NEEDS}", items.len());
        field.report(message, "put a `noop` step between, which needs them all");
        return Vec::new();
    }
    items.into_iter().filter_map(|item| Some((read_scalar(item)?, item.node.at))).collect()
}

fn step(fields: &Fields<'_>, outline: &Outline, context: &StepContext<'_>) -> Option<Step> {
    let timeout_ms = fields.get("timeout").and_then(read_open_duration);
    // A misspelt `uses`, such as `use`, counts only if the step has no other action.
    let by_template = fields.get("uses").is_some() || fields.has("uses") && fields.actions().next().is_none();
    let body = match by_template {
        true => uses::read(fields, outline.name.as_deref(), timeout_ms, context),
        false => read_plain_step(fields, outline, timeout_ms, context),
    };
    let text = |key| fields.get(key).and_then(read_scalar);
    let truth = |key| fields.get(key).and_then(read_flag);
    let optional = truth("optional").unwrap_or(false);
    let modes = fields.get("modes").map(modes::modes).unwrap_or_default();
    let overridden = modes::OverrideContext {
        work: body.as_ref().map(|body| &body.work),
        sets_retry: fields.has("retry"),
        timeout_ms,
        optional,
        modes: &modes,
    };
    let variants = fields.get("inMode").map(|field| modes::variants(field, &overridden));
    let draws = fields.get("draws").map(|field| locks_and_resources::draws(field, &context.resources));
    let locks = fields.get("locks").map(locks_and_resources::locks);
    let elsewhere = truth("elsewhere");
    let isolates = fields.get("isolates").and_then(isolation::isolates);
    let step = Step {
        name: outline.name.clone().unwrap_or_default(),
        description: text("description"),
        owner: text("owner"),
        elsewhere: elsewhere.unwrap_or(!optional),
        moves_on_silence: Since(elsewhere == Some(true)),
        agents: Since(agents(fields).map(Box::new)),
        deadline_ms: Since(deadline(fields)),
        isolates: Since(isolates.as_ref().map(|(region, _)| Box::new(region.clone()))),
        stops_machines: Since(isolates.is_some_and(|(_, stops_machines)| stops_machines)),
        ready: Since(ready::check(fields).map(Box::new)),
        when: fields.get("when").and_then(|field| condition(field, ExpressionScope::Run)),
        optional,
        on_failure: on_failure::read(fields).unwrap_or(context.on_failure),
        draws: draws.unwrap_or_default(),
        locks: locks.unwrap_or_default(),
        for_each: fields.get("forEach").and_then(kinds::for_each),
        variants: variants.unwrap_or_default(),
        modes,
        ..body?.step()
    };
    outline.name.as_ref()?;
    consistency::check(step, fields, context)
}

/// Reads the time for all attempts together.
fn deadline(fields: &Fields<'_>) -> Option<u64> {
    let field = fields.get("deadline")?;
    field.diagnostics.needs_version(since::STEP_DEADLINES);
    read_open_duration(field)
}

/// Reads which agents may do the step.
fn agents(fields: &Fields<'_>) -> Option<AgentChoice> {
    if let Some(field) = fields.get("agent") {
        if fields.has("agents") {
            let help = "name the agent, or the labels of several";
            field.report_at_key("the step has both `agent` and `agents`", help);
        }
        return template(field).map(AgentChoice::Name);
    }
    let field = fields.get("agents")?;
    let labels = field.read_entries("write `agents: {role: db}`")?.into_iter();
    all_valid(labels.map(|(label, entry)| Some((label.to_owned(), template(entry)?))))
        .map(AgentChoice::Labels)
}

/// Reads a step that does not use a step template.
fn read_plain_step(
    fields: &Fields<'_>,
    outline: &Outline,
    timeout_ms: Option<u64>,
    context: &StepContext<'_>,
) -> Option<StepBody> {
    let who = "the step";
    let reader = ActionReader { who, plan: context.plan, needs: outline.needs.len(), timeout_ms };
    let action = reader.require(fields);
    work::warn_about_unused_keys(fields, action.as_ref());
    let region = match fields.get("region") {
        Some(field) => region(field).map(Some),
        None if action.as_ref().is_some_and(Action::is_by_agent) => {
            consistency::default_region(fields, context).map(Some)
        }
        None => Some(None),
    };
    if let (Some(field), false) = (fields.get("with"), fields.has("uses")) {
        let help = "name the step template with `uses`, or remove `with`; a child plan takes its values in `plan: {name, params}`";
        field.report_at_key("`with` belongs to `uses`", help);
    }
    let defaults = WorkDefaults { timeout_ms: context.timeout_ms, retry: context.retry, base: None };
    let work = work::read(fields, WorkSource { who, action, timeout_ms }, &defaults);
    let undo = if fields.has("revoke") {
        Some(work.as_ref().map(|work| undo_of_revoke(work, fields)))
    } else {
        fields.get("undo").map(|field| work::undo(field, context.timeout_ms))
    };
    let estimate_ms = fields.get("estimate").and_then(read_duration);
    Some(StepBody {
        work: work?,
        undo: optional(undo)?,
        region: region?,
        estimate_ms,
        with: Vec::new(),
        uses: None,
    })
}

impl StepBody {
    /// A step with only this content, for checks that need a whole step.
    pub(super) fn step(self) -> Step {
        Step {
            name: String::new(),
            description: None,
            owner: None,
            needs: Vec::new(),
            region: self.region,
            elsewhere: true,
            work: self.work,
            undo: self.undo.map(Box::new),
            when: None,
            optional: false,
            estimate_ms: self.estimate_ms,
            on_failure: OnFailure::Stop,
            draws: Vec::new(),
            locks: Vec::new(),
            for_each: None,
            modes: Vec::new(),
            variants: Vec::new(),
            with: self.with,
            uses: self.uses,
            isolates: Since(None),
            stops_machines: Since(false),
            only_stops: Since(false),
            lasts_ms: Since(None),
            agents: Since(None),
            moves_on_silence: Since(false),
            deadline_ms: Since(None),
            ready: Since(None),
            service_changes: Since(Vec::new()),
        }
    }
}
