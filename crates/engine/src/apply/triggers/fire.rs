//! Decides what a trigger does when its condition is met: start a run, ask a person, or hold the start back.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use baton_plan::Automation;
use baton_plan::automation::{
    Kind, NotificationEvent, ServiceEvent, Start as How, Trigger, TriggerLimits, When,
};
use baton_plan::plan::ParamKind;
use baton_plan::shell::quoted;
use baton_plan::signal_value::SignalValue;

use crate::access::audit::AuditedCommand;
use crate::apply::start::Start;
use crate::automations::state::Registered;
use crate::locks::Owner;
use crate::log::{Answer, Mode, Moment, Rejection, Request, Stamp};
use crate::plans::param_flags::param_flags;
use crate::plans::retention::DAY_MS;
use crate::run::state::Run;
use crate::state::State;
use crate::triggers::firing::{Cause, Firing, FiringEnd, FiringResult, silent_region};
use crate::triggers::held_starts::{Again, Condition};
use crate::triggers::message::NotificationMessage;
use crate::wording::Phrase;

/// Why a trigger starts nothing now.
#[derive(Debug)]
pub(crate) struct Obstacle {
    pub(crate) reason: String,
    /// When it may be over; `None` if that is unknown.
    pub(crate) again: Option<Again>,
    /// The run that holds the start back.
    pub(crate) run: Option<String>,
    pub(crate) kind: ObstacleKind,
    /// Nothing is being done about the condition, so a person must know.
    needs_person: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ObstacleKind {
    /// The trigger's own `hold`.
    Hold,
    /// Another temporary obstacle.
    Other,
    /// The obstacle lasts as long as the condition, so the start is not tried again.
    Lasting,
}

impl Obstacle {
    fn hold(reason: String) -> Obstacle {
        Obstacle { reason, again: None, run: None, kind: ObstacleKind::Hold, needs_person: true }
    }

    fn lasting(reason: String) -> Obstacle {
        Obstacle { kind: ObstacleKind::Lasting, ..Obstacle::hold(reason) }
    }
}

impl State {
    /// Fires a trigger: starts its plan, asks a person, or records why it does neither.
    pub(crate) fn fire(&mut self, at: Moment, name: &str, cause: &Cause) {
        let Ok(one) = self.registered(Kind::Trigger, name).cloned() else { return };
        let Automation::Trigger(trigger) = &one.automation else { return };
        let result = self.try_start(at, &one, trigger, cause, false);
        let result = result.unwrap_or_else(|obstacle| FiringResult::Held(obstacle.reason));
        self.note_firing(at, name, cause, result);
    }

    /// Like `fire`, for a condition that lasts. A start that is held back is tried again later.
    pub(super) fn fire_or_hold(&mut self, at: Moment, name: &str, condition: Condition, cause: &Cause) {
        let Ok(one) = self.registered(Kind::Trigger, name).cloned() else { return };
        let Automation::Trigger(trigger) = &one.automation else { return };
        let result = match self.try_start(at, &one, trigger, cause, false) {
            Ok(result) => result,
            Err(obstacle) => {
                self.hold_back(at, name, condition, &obstacle, false);
                if obstacle.needs_person {
                    self.expect_start(at, name, condition, &obstacle.reason);
                }
                FiringResult::Held(obstacle.reason)
            }
        };
        self.note_acted(name, condition, &result);
        self.note_firing(at, name, cause, result);
    }

    /// Refuses a trigger that could never start its plan.
    pub(crate) fn check_trigger(&self, trigger: &Trigger) -> Result<(), Rejection> {
        let then = &trigger.then;
        let version = self.require_plan(&then.plan)?;
        // Labels are known only when a signal comes, so those parameters are checked then.
        let fixed = then.params.iter().filter(|(_, value)| !value.asks());
        let given = fixed.map(|(name, value)| (name.clone(), value.to_string())).collect();
        let mut labels = BTreeMap::new();
        if let When::Service(condition) = &trigger.when {
            self.check_service_condition(condition)?;
            let side = self.service(&condition.service).and_then(|(service, _)| service.regions.first());
            labels.extend(side.map(|side| ("region".to_owned(), side.clone())));
        }
        let mut supplied = self.with_service_params(&version.plan, &given, lost_region(trigger, &labels));
        self.add_successors(&version.plan, &mut supplied, None);
        let is_open = |name: &str| {
            then.params.get(name).is_some_and(SignalValue::asks)
                || supplied.contains_key(name)
                || version
                    .plan
                    .params
                    .iter()
                    .any(|param| param.name == name && param.service_default().is_some())
        };
        let Err(problems) = version.plan.check_params(&given, self.rules().version(), is_open) else {
            return Ok(());
        };
        if !problems.is_empty() {
            return Err(Rejection::Invalid(problems.join("\n")));
        }
        match then.params.keys().find(|name| !version.plan.params.iter().any(|param| param.name == **name)) {
            None => Ok(()),
            Some(name) => Err(Rejection::Invalid(format!("plan `{}` has no parameter `{name}`", then.plan))),
        }
    }

    /// Starts the plan of a trigger, or asks whether to.
    pub(super) fn try_start(
        &mut self,
        at: Moment,
        one: &Registered,
        trigger: &Trigger,
        cause: &Cause,
        asks: bool,
    ) -> Result<FiringResult, Obstacle> {
        let params = self
            .params_of(trigger, &cause.labels)
            .map_err(|label| Obstacle::lasting(format!("the signal has no label `{label}`")))?;
        let draft = self.draft_for(at, trigger, cause);
        if let Some(why) = draft.as_ref().and_then(|run| self.explain_needless(run)) {
            return Err(Obstacle { needs_person: false, ..Obstacle::lasting(why) });
        }
        let urgent = draft.and_then(|run| self.urgent_stop(trigger, cause, &run));
        if trigger.then.start == How::Watch {
            return Ok(FiringResult::Watched);
        }
        if self.rules().has_lasting_conditions() {
            self.check_region_labels(trigger, &params)?;
        }
        let ignores_hold = urgent.is_some() || one.repeats_for(cause);
        match self.find_obstacle(at, trigger, one, &params) {
            Some(obstacle) if !ignores_hold || obstacle.kind != ObstacleKind::Hold => Err(obstacle),
            _ => self.start_or_ask(at, trigger, cause, &params, asks, urgent),
        }
    }

    /// The parameters that a trigger gives, or the label that is missing.
    fn params_of(
        &self,
        trigger: &Trigger,
        labels: &BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, String>, String> {
        let mut params = trigger.params(labels)?;
        // With a lost region, the start chooses the successor.
        if let Some(version) = self.newest_version(&trigger.then.plan)
            && lost_region(trigger, labels).is_none()
        {
            self.add_successors(&version.plan, &mut params, None);
        }
        Ok(params)
    }

    /// The run that a trigger would start for a cause, if the records of services can tell about it.
    pub(crate) fn draft_for(&self, at: Moment, trigger: &Trigger, cause: &Cause) -> Option<Run> {
        if !self.rules().judges_serving() {
            return None;
        }
        let params = self.params_of(trigger, &cause.labels).ok()?;
        self.draft_run(at, &start_of(trigger, cause, &Request::new("", ""), &params, ""))
    }

    /// Records what a trigger did, and notifies people if it started nothing.
    pub(super) fn note_firing(&mut self, at: Moment, name: &str, cause: &Cause, result: FiringResult) {
        let Ok(one) = self.registered(Kind::Trigger, name).cloned() else { return };
        let Automation::Trigger(trigger) = &one.automation else { return };
        let is_unwise = self.draft_for(at, trigger, cause).is_some_and(|run| {
            self.explain_needless(&run).or_else(|| self.doubt_about_side(at, trigger, &run, None)).is_some()
        });
        let is_repeat = one.repeats_for(cause);
        let (Cause { text: cause, labels, .. }, began_wall_ms) = (cause, cause.began_wall_ms);
        let can_start = !is_unwise
            && trigger.params(labels).is_ok_and(|params| self.check_region_labels(trigger, &params).is_ok());
        let command = if can_start || !self.rules().has_lasting_conditions() {
            self.command_of(trigger, labels)
        } else {
            format!("baton trigger show {}", quoted(name))
        };
        let (occasion, reason) = match &result {
            FiringResult::Held(why) => {
                (NotificationEvent::Held, format!("{cause}, and trigger {name} starts nothing: {why}"))
            }
            FiringResult::Watched => {
                (NotificationEvent::Watched, format!("{cause}: trigger {name} would start its plan"))
            }
            FiringResult::Started(_) | FiringResult::Asked(_) => (NotificationEvent::Watched, String::new()),
        };
        self.audit_start(at, &operator(trigger), &result, cause);
        let lasts = self.rules().has_lasting_conditions();
        let given = lasts && result.run().is_some();
        let params = if given { trigger.params(labels).unwrap_or_default() } else { BTreeMap::new() };
        if let Some(run) = result.run().filter(|_| lasts).and_then(|run| self.runs.get_mut(run)) {
            Arc::make_mut(run).outage_began_wall_ms = began_wall_ms;
        }
        if let Some(one) = self.automations.state_mut(Kind::Trigger, name) {
            let firing = Firing { params, is_repeat, ..Firing::new(at, cause.clone(), result) };
            if lasts { one.note_keeping_runs(firing, trigger.hold.per_day) } else { one.note(firing) }
        }
        let about = match occasion {
            // One entry of the log can have several signals.
            NotificationEvent::Held if lasts => {
                self.count_held(at, name).map(|number| format!("{name}-{}-{number}", at.index))
            }
            _ => (!reason.is_empty()).then(|| format!("{name}-{}", at.index)),
        };
        if let Some(about) = about {
            let plan = trigger.then.plan.clone();
            let message = NotificationMessage::of(occasion, &about).with_subject(name, "baton trigger list");
            self.notify(at, &NotificationMessage { plan, reason, next: command, ..message });
        }
    }

    /// The command with which a person starts what the trigger would.
    fn command_of(&self, trigger: &Trigger, labels: &BTreeMap<String, String>) -> String {
        let then = &trigger.then;
        let value = |value: &SignalValue| value.render(labels).unwrap_or_else(|_| "…".into());
        let mut params = then.params.iter().map(|(param, text)| (param.clone(), value(text))).collect();
        if let Some(version) = self.newest_version(&then.plan) {
            params = self.with_service_params(&version.plan, &params, lost_region(trigger, labels));
        }
        let mode = if then.graceful { "graceful" } else { "ungraceful" };
        format!("baton run start {} --mode {mode}{}", quoted(&then.plan), param_flags(&params))
    }

    /// Adds an automatic start to the audit, with its cause.
    pub(crate) fn audit_start(&mut self, at: Moment, operator: &str, result: &FiringResult, cause: &str) {
        let (what, run) = match result {
            FiringResult::Started(run) => ("start run", run),
            FiringResult::Asked(run) => ("ask to start run", run),
            FiringResult::Held(_) | FiringResult::Watched => return,
        };
        if self.rules().audits_results() {
            let request = Request::new("", operator);
            self.audit(at, AuditedCommand { request: &request, what, about: run.clone(), reason: cause });
        }
    }

    /// Refuses a label that names a region that never had a coordinator or an agent, because the run would wait
    /// forever. A region that is fixed in the trigger is accepted, because the plan may create it.
    fn check_region_labels(
        &self,
        trigger: &Trigger,
        params: &BTreeMap<String, String>,
    ) -> Result<(), Obstacle> {
        let newest = self.newest_version(&trigger.then.plan);
        let kinds = newest.iter().flat_map(|version| &version.plan.params);
        let regions = kinds.filter(|param| param.kind == ParamKind::Region);
        let unknown = regions
            .filter(|param| trigger.then.params.get(&param.name).is_some_and(SignalValue::asks))
            .filter_map(|param| Some((&param.name, params.get(&param.name)?.trim().to_lowercase())))
            .find(|(_, region)| !self.is_known_region(region));
        match unknown {
            None => Ok(()),
            Some((name, region)) => Err(Obstacle::lasting(format!(
                "parameter `{name}` is {region}, and no coordinator or agent was ever in a region of that name"
            ))),
        }
    }

    fn is_known_region(&self, region: &str) -> bool {
        self.contacts.by_region().contains_key(region) || self.served().any(|served| served == region)
    }

    /// Why a trigger may not start anything now.
    pub(crate) fn find_obstacle(
        &self,
        at: Moment,
        trigger: &Trigger,
        one: &Registered,
        params: &BTreeMap<String, String>,
    ) -> Option<Obstacle> {
        if let Some(reason) = self.automations.off_reason() {
            let again = self.rules().guards_steps().then_some(Again::WithAutomation);
            return Some(Obstacle { again, kind: ObstacleKind::Other, ..Obstacle::hold(reason) });
        }
        let TriggerLimits { after_ms, per_day, at_once, unless_silent_percent, .. } = &trigger.hold;
        let is_alike = |firing: &&Firing| {
            !self.rules().has_lasting_conditions() || trigger.hold.counts(&firing.params, params)
        };
        let is_withdrawn = |firing: &Firing| matches!(firing.ended, Some(FiringEnd::Withdrawn(_)));
        let runs = one
            .state
            .firings()
            .iter()
            .filter(|firing| firing.result.run().is_some() && !is_withdrawn(firing));
        let ago = |firing: &Firing| at.stamp.time_ms.saturating_sub(firing.at.stamp.time_ms);
        let until = |firing: &Firing, ms: u64| Some(Again::At(firing.at.stamp.time_ms + ms));
        if let Some(last) = runs.clone().rfind(is_alike).filter(|last| ago(last) < *after_ms) {
            let run = last.result.run().unwrap_or_default();
            let reason =
                format!("it started {run} less than {} ago", self.rules().describe_duration(*after_ms));
            let again = until(last, *after_ms);
            let run = Some(run.to_owned());
            return Some(Obstacle { again, run, needs_person: false, ..Obstacle::hold(reason) });
        }
        let of_today: Vec<_> =
            runs.clone().filter(|firing| ago(firing) < DAY_MS && !firing.is_repeat).collect();
        if let Some(oldest) = of_today.len().checked_sub(*per_day as usize) {
            let reason = format!("it has started {per_day} runs in the last 24 hours, which is the most");
            return Some(Obstacle { again: until(of_today[oldest], DAY_MS), ..Obstacle::hold(reason) });
        }
        let mut active =
            runs.filter(|firing| firing.result.run().is_some_and(|run| self.active.contains(run)));
        let under_way = Vec::from_iter(active.clone().filter_map(|firing| firing.result.run()));
        if under_way.len() >= *at_once as usize {
            let own = active.rfind(is_alike).filter(|_| self.rules().awaits_own_run());
            let run = own.and_then(|firing| firing.result.run()).map(str::to_owned);
            let again = Some(Again::After(operator(trigger)));
            let reason = format!("{} is still under way", under_way.join(", "));
            return Some(Obstacle { again, run, needs_person: false, ..Obstacle::hold(reason) });
        }
        let contacts = &self.contacts.by_region();
        let regions: BTreeSet<_> = contacts.keys().map(String::as_str).chain(self.served()).collect();
        let silent = contacts.values().filter(|contact| contact.is_silent).count();
        if silent * 100 > regions.len() * *unless_silent_percent as usize {
            return Some(Obstacle::hold(format!(
                "{silent} of {} regions are silent, so the observers may be cut off themselves",
                regions.len()
            )));
        }
        None
    }

    /// Another operator's run that does the same work as this one, or that holds a lock that it needs.
    fn run_in_the_way(&self, at: Moment, new: &Run, how: How) -> Option<Obstacle> {
        let behind = |run: &str, reason: String, needs_person: bool| Obstacle {
            reason,
            again: Some(Again::After(run.to_owned())),
            run: Some(run.to_owned()),
            kind: ObstacleKind::Other,
            needs_person,
        };
        let does_same = |run: &&Arc<Run>| {
            let mut frames = run.frames.iter().filter(|frame| !frame.ended && frame.plan == new.plan);
            // One open question about the same work is enough.
            let counts = || run.is_due(at.stamp.wall_ms) || how == How::Ask && self.is_open_question(&run.id);
            run.operator != new.operator
                && frames.any(|frame| frame.params == new.frames[0].params)
                && (counts() || !self.rules().guards_steps())
                && !self.gives_way(run, new)
        };
        if let Some(run) = self.active_runs().find(does_same) {
            return Some(behind(
                &run.id,
                format!("{} does the same for {}", run.id, run.operator),
                !run.is_on_course(),
            ));
        }
        // A run that only asks whether to begin holds no locks.
        let gives_way = |owner: &Owner| {
            how != How::Run || self.runs.get(&owner.run).is_some_and(|run| self.gives_way(run, new))
        };
        let (name, lock) = self.locks.blocker(self.rules(), &new.locks, gives_way)?;
        Some(behind(&lock.owner.run, lock.text_with_age(self.rules(), name, at.stamp.time_ms), true))
    }

    /// Why another run may have done the work of a trigger, as the end of a sentence.
    fn earlier_work(
        &self,
        at: Moment,
        trigger: &Trigger,
        cause: &Cause,
        start: &Start<'_>,
    ) -> Option<String> {
        if !self.rules().guards_steps() {
            let run = self.recent_run_of_another(at, trigger, start.params)?;
            return Some(format!(", but {run} has just run with the same parameters"));
        }
        let began = cause
            .began_wall_ms
            .map(|wall_ms| Stamp { time_ms: cause.began_ms.unwrap_or(at.stamp.time_ms), wall_ms });
        let run = self.draft_run(at, start)?;
        if let Some(doubt) = self
            .doubt_about_return(trigger, cause)
            .or_else(|| self.doubt_about_side(at, trigger, &run, began))
        {
            return Some(format!(", but {doubt}"));
        }
        let doubt = self.doubt_about_work(at, trigger, &run, began)?;
        Some(format!(", but {doubt}, so the work may be done"))
    }

    fn start_or_ask(
        &mut self,
        at: Moment,
        trigger: &Trigger,
        cause: &Cause,
        params: &BTreeMap<String, String>,
        asks: bool,
        urgent: Option<&str>,
    ) -> Result<FiringResult, Obstacle> {
        let name = &trigger.about.name;
        let request = Request::new(&format!("trigger-{name}-{}", at.index), &operator(trigger));
        let salt = self.automations.salt(Kind::Trigger, name, at);
        let returned = urgent.zip(cause.labels.get("region").map(String::as_str));
        let start = Start { returned, ..start_of(trigger, cause, &request, params, &salt) };
        if self.rules().has_lasting_conditions()
            && let Some(obstacle) =
                self.draft_run(at, &start).and_then(|new| self.run_in_the_way(at, &new, trigger.then.start))
        {
            return Err(obstacle);
        }
        let caveat = match &trigger.when {
            When::Region { region, witnesses, .. } => self.contacts.caveat(region, witnesses.0),
            When::Signal { .. } | When::Probe { .. } | When::Returned { .. } | When::Service(_) => None,
        };
        let but = self.earlier_work(at, trigger, cause, &start).or_else(|| match caveat {
            _ if asks => {
                Some(format!(", {}, so the work may be done", Phrase::StartDelayed.text(self.rules())))
            }
            Some(caveat) => Some(format!(", but {}", caveat.reason)),
            None => (trigger.then.start == How::Ask).then(String::new),
        });
        let question = but.map(|but| format!("trigger {name} asks whether to begin: {}{but}", cause.text));
        let asked = question.is_some();
        let start = Start { queue: asked, question, ..start };
        match self.start_run(at, &start) {
            Ok(Answer::Started { run })
                if asked || self.rules().judges_serving() && self.is_open_question(&run) =>
            {
                Ok(FiringResult::Asked(run))
            }
            Ok(Answer::Started { run }) => Ok(FiringResult::Started(run)),
            Ok(_) => Err(Obstacle::lasting("the run did not begin".into())),
            Err(rejection) => Err(Obstacle::lasting(rejection.to_string())),
        }
    }
}

/// The operator name of the runs that a trigger starts.
pub(crate) fn operator(trigger: &Trigger) -> String {
    format!("trigger {}", trigger.about.name)
}

/// The region that a trigger's run leaves: the silent one, or the side that is down.
fn lost_region<'a>(trigger: &'a Trigger, labels: &'a BTreeMap<String, String>) -> Option<&'a str> {
    match &trigger.when {
        When::Service(condition) if condition.event == ServiceEvent::Down => {
            labels.get("region").map(String::as_str)
        }
        _ => silent_region(trigger),
    }
}

fn start_of<'a>(
    trigger: &'a Trigger,
    cause: &'a Cause,
    request: &'a Request,
    params: &'a BTreeMap<String, String>,
    salt: &'a str,
) -> Start<'a> {
    Start {
        mode: if trigger.then.graceful { Mode::Graceful } else { Mode::Ungraceful },
        trigger: Some(&trigger.about.name),
        lost: lost_region(trigger, &cause.labels),
        ..Start::new(request, &trigger.then.plan, params, salt)
    }
}
