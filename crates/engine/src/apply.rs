//! Applies a log entry: hands each command to its feature, and then lets the features react.

pub(crate) mod access;
pub(crate) mod agents;
pub(crate) mod automations;
pub(crate) mod capacity;
pub(crate) mod cluster;
pub(crate) mod data;
pub(crate) mod decide;
pub(crate) mod documents;
pub(crate) mod drills;
pub(crate) mod finally;
pub(crate) mod managed;
pub(crate) mod note;
pub(crate) mod plans;
pub(crate) mod record_forecast;
pub(crate) mod record_readiness;
pub(crate) mod regions;
pub(crate) mod reports;
pub(crate) mod restore;
pub(crate) mod review;
pub(crate) mod services;
pub(crate) mod start;
pub(crate) mod tick;
pub(crate) mod triggers;

use crate::access::name_matching;
use crate::apply::reports::evaluate::GateFacts;
use crate::apply::start::Start;
use crate::command::{Batch, Command};
use crate::log::{AdminAction, Answer, Moment, Rejection, Reply, Stamp, Subject, chain};
use crate::state::State;

impl State {
    /// Applies one log entry; `index` is its position in the log.
    pub fn apply(&mut self, index: u64, batch: &Batch) -> Vec<Reply> {
        let at = self.begin_entry(index, batch);
        let mut replies = Vec::with_capacity(batch.commands.len());
        for command in &batch.commands {
            replies.push(self.audited(at, command, |state| state.apply_command(at, batch.term, command)));
            self.spread_isolations(at);
            self.review_guards(at, command);
            self.spread_isolations(at);
        }
        if self.rules().has_automations() {
            self.react(at);
        }
        // Release builds skip these checks. So does the feature `sabotage`: its bugs must be found as in a release.
        #[cfg(all(debug_assertions, not(feature = "sabotage")))]
        if let Err(violation) = crate::invariants::check_touched(self, index) {
            panic!("invariant violated at log index {index}: {violation}");
        }
        replies
    }

    /// Advances the time to that of the entry.
    fn begin_entry(&mut self, index: u64, batch: &Batch) -> Moment {
        let before = self.stamp;
        self.stamp = Stamp { time_ms: before.time_ms.max(batch.stamp.time_ms), ..batch.stamp };
        let at = Moment { index, stamp: self.stamp };
        if self.rules().records_contacts()
            && matches!(batch.commands.first(), Some(Command::BeginTerm { .. }))
        {
            self.contacts.exclude_leaderless_time(before.time_ms, at.stamp.time_ms);
        }
        self.note_gap(before, at, batch);
        self.note_leader_losses(before, batch);
        self.note_unrecorded_time(before, batch.term);
        self.retention.advance(at.stamp.time_ms);
        self.touched.clear();
        self.agents.touched.clear();
        // A command may wake runs that have nothing to do with it. If their time had come, the order of events would depend
        // on which runs a member wakes, and that on what it remembers beside the state.
        let is_due = self.next_deadline_ms().is_some_and(|due_ms| due_ms <= at.stamp.time_ms);
        if self.rules().takes_turns() && batch.term == self.leader.term && is_due {
            let _ = self.tick(at);
        }
        at
    }

    /// The order in which features react to the runs that an entry has changed.
    fn react(&mut self, at: Moment) {
        // Ending a fault may end its drill, and the calls after this one may start a real run or a fault.
        self.end_forbidden_faults(at);
        // A trigger may start a run that ends at once, and that run may have a `finally`.
        self.follow_watches(at);
        self.offer_locks(at);
        self.review_services(at);
        self.follow_promotions(at);
        self.follow_activations(at);
        self.follow_stops(at);
        self.follow_expected_runs(at);
        self.follow_ended_runs(at);
        self.spread_isolations(at);
        self.notify_about_runs(at);
        self.free_held_starts(at);
        self.end_forbidden_faults(at);
        // A `finally` or an isolation may have changed a service after its review.
        let changed = self.services.take_changed();
        if !changed.is_empty() && self.rules().judges_serving() {
            self.report_outages(at, &changed);
        }
    }

    fn apply_command(&mut self, at: Moment, term: u64, command: &Command) -> Reply {
        let needs_leader = match command {
            Command::BeginTerm { .. } | Command::BeginEpoch { .. } | Command::Descend { .. } => false,
            // A new cluster raises its version to the newest that its members know, before the first term begins.
            Command::RaiseVersion { .. } => self.leader.term != 0,
            _ => true,
        };
        if needs_leader && term != self.leader.term {
            return Err(Rejection::Deposed);
        }
        let team = self.team_of(command);
        match command {
            Command::BeginTerm { node } => self.begin_term(at, term, *node),
            Command::BeginEpoch { epoch, cause } => self.begin_epoch(at, *epoch, *cause),
            Command::Descend { from } => {
                self.ancestors.insert(from.clone());
                Ok(Answer::Done)
            }
            Command::RegisterPlan { request, plan, source } => {
                self.apply_once_for(&team, at, request, &("register", source), |state| {
                    state.require_unowned(&plan.name)?;
                    let reply = state.register_plan(at, request, plan, source);
                    if state.rules().rechecks_automations()
                        && matches!(reply, Ok(Answer::Registered { unchanged: false, .. }))
                    {
                        state.report_misfits(at, &plan.name);
                    }
                    reply
                })
            }
            Command::DeletePlan { request, plan, reason: _ } => {
                self.apply_once_for(&team, at, request, &("delete plan", plan), |state| {
                    state.require_unowned(plan)?;
                    state.delete_plan(at, plan)
                })
            }
            Command::Apply { request, digest, changes } => {
                self.apply_once_for(&team, at, request, digest, |state| {
                    state.apply_changes(at, request, changes)
                })
            }
            Command::RegisterTemplate { request, template, source } => {
                self.apply_once(at, request, &("register template", source), |state| {
                    state.register_template(at, request, template, source)
                })
            }
            &Command::StartRun {
                ref request,
                ref plan,
                version,
                ref params,
                mode,
                drill,
                queue,
                ref salt,
                not_before_wall_ms,
                ref disturbances,
            } => {
                let start = Start {
                    version,
                    mode,
                    drill,
                    queue,
                    not_before_wall_ms,
                    disturbances: disturbances.clone(),
                    ..Start::new(request, plan, params, salt)
                };
                let body = ("start", plan, version, params, mode, drill, queue);
                let start = |state: &mut State| state.start_run(at, &start);
                // Receipts of older cluster versions must still match.
                match disturbances.is_empty() {
                    true => self.apply_once_for(&team, at, request, &body, start),
                    false => self.apply_once_for(&team, at, request, &(body, disturbances), start),
                }
            }
            Command::Decide { request, run, decision, reason, question } => {
                let typed = ("decide", request.operator.clone(), run, decision, reason);
                let answered = self.requests.receipt(&request.id);
                let is_answered = answered.is_some_and(|receipt| receipt.digest == chain::digest(&typed));
                // A person may repeat a request from another machine, so only the person counts. A receipt from before
                // that rule has the operator name as typed, and still matches.
                let body = if self.rules().matches_names() && !is_answered {
                    ("decide", name_matching::person(&request.operator), run, decision, reason)
                } else {
                    typed
                };
                self.apply_once_for(&team, at, request, &body, |state| {
                    state.check_question(run, decision, *question)?;
                    state.decide(at, request, run, decision, reason)
                })
            }
            Command::DeclareLost { request, region, reason } => {
                self.apply_once(at, request, &("declare lost", region), |state| {
                    state.declare_lost(at, request, region, reason)
                })
            }
            Command::RestoreRegion { request, region, reason } => {
                self.apply_once(at, request, &("restore region", region), |state| {
                    state.restore_region(at, request, region, reason)
                })
            }
            Command::SetCapacity { request, resource, capacity, reason } => {
                self.apply_once(at, request, &("set capacity", resource, capacity), |state| {
                    state.set_capacity(at, request, resource, *capacity, reason)
                })
            }
            Command::JoinAgent(join) => self.join_agent(at, join),
            Command::ExpireAgent { instance } => self.expire_agent(at, instance),
            Command::StopAgent { instance } => self.stop_agent(at, instance),
            Command::NoteOutage { may_be_old } => self.note_outage(at, *may_be_old),
            Command::ConfirmData { request, restored, reason: _ } => {
                self.apply_once(at, request, &("confirm data", restored), |state| {
                    state.confirm_data(at, *restored)
                })
            }
            Command::ChangeAgent { request, agent, change, reason } => {
                self.apply_once(at, request, &("change agent", agent, change), |state| {
                    state.change_agent(at, agent, *change, reason)
                })
            }
            Command::SetRetention { request, keep_ms, reason: _ } => {
                self.apply_once(at, request, &("set retention", keep_ms), |state| {
                    state.set_retention(*keep_ms)
                })
            }
            Command::Begin { instance, key } => self.begin(at, instance, key),
            Command::Ready { instance, key, outputs } => self.note_ready(at, instance, key, outputs),
            Command::Report { instance, key, ending } => self.report(at, instance, key, ending),
            Command::AnswerProbe { instance, key, answer, reason } => {
                self.answer_probe(at, instance, key, *answer, reason)
            }
            Command::Evaluate { run, step, subject, result } => {
                self.evaluate(at, run, step, *subject, result, GateFacts::default())
            }
            Command::CloseGate { run, step, findings } => self.evaluate(
                at,
                run,
                step,
                Subject::Gate,
                &Ok(false),
                GateFacts { findings, ignores_losses: false },
            ),
            Command::PassGate { run, step } => self.evaluate(
                at,
                run,
                step,
                Subject::Gate,
                &Ok(true),
                GateFacts { findings: &[], ignores_losses: true },
            ),
            Command::RecordLeaderDrill { request, run, result } => {
                self.apply_once(at, request, &("record leader drill", run), |state| {
                    state.record_leader_drill(at, run, result)
                })
            }
            Command::Tick => self.tick(at),
            Command::Recount { instance, held, over, directions } => {
                self.recount(at, instance, held, over, directions)
            }
            Command::RaiseVersion { to } => self.raise_version(at, *to),
            Command::RefuseAgent { agent, region, reason } => self.refuse_agent(at, agent, region, reason),
            Command::ObserveRegions { seen } => self.observe_regions(at, seen),
            Command::RegisterAutomation { request, automation, source } => {
                self.apply_once_for(&team, at, request, &("register automation", source), |state| {
                    state.register_automation(at, request, automation, source)
                })
            }
            Command::ChangeAutomation { request, kind, name, change, reason } => {
                self.apply_once_for(&team, at, request, &("change automation", kind, name, change), |state| {
                    state.change_automation(at, request, (*kind, name), *change, reason)
                })
            }
            Command::SwitchAutomation { request, off, reason } => {
                self.apply_once(at, request, &("switch automation", off), |state| {
                    state.switch_automation(at, request, *off, reason)
                })
            }
            Command::ReceiveSignal { request, signal, since_wall_ms, spared_plans }
                if self.rules().has_lasting_conditions() =>
            {
                self.apply_alert_signal(at, request, signal, *since_wall_ms, spared_plans)
            }
            Command::ReceiveSignal { request, signal, .. } => {
                self.apply_once(at, request, &("signal", signal), |state| state.receive_signal(at, signal))
            }
            Command::ChangeAccess { request, change } => {
                self.apply_once(at, request, &("change access", change), |state| {
                    state.change_access(at, change)
                })
            }
            Command::RecordCopy { data, copy, generation, state } => {
                self.record_copy(at, (data, copy), *generation, state)
            }
            Command::SetService { request, service, region, active, reason } => {
                self.apply_once_for(&team, at, request, &("set service", service, region, active), |state| {
                    state.set_service(at, request, (service, region), *active, reason)
                })
            }
            Command::CorrectRun { request, run, correction, reason, question } => {
                self.apply_once_for(&team, at, request, &("correct", run, correction), |state| {
                    state.require_own_run(run)?;
                    state.correct_run(at, request, run, correction, reason, *question)
                })
            }
            Command::MoveServices { request, wanted, allowed_plans, salt } => {
                self.apply_once(at, request, &("move services", wanted), |state| {
                    state.move_services(at, request, wanted, allowed_plans.as_ref(), salt)
                })
            }
            Command::RecordServiceCheck { service, region, generation, active } => {
                self.record_service_check(at, (service, region), *generation, *active)
            }
            Command::RecordFailedCheck { service, region, reason } => {
                self.record_failed_check((service, region), reason)
            }
            Command::ObserveLease { service, seen, closed_for_ms } => {
                self.observe_lease(at, service, seen, *closed_for_ms)
            }
            Command::RecordStatus { service, region, asked, answer } => {
                self.record_status(at, (service, region), *asked, answer)
            }
            Command::RecordFindings { service, region, asked_ms, answer } => {
                self.record_findings(at, (service, region), *asked_ms, answer)
            }
            Command::RecordProgress { service, token, report } => {
                self.record_progress(at, service, *token, report)
            }
            Command::RecordPooler { service, index, state } => self.record_pooler(at, service, *index, state),
            Command::RecordEntryPoint { service, entry_point, seen } => {
                self.record_entry_point(at, service, entry_point, seen.as_deref())
            }
            Command::RecordRelease { service, region, failure } => {
                self.record_release(at, service, region, failure.as_ref())
            }
            Command::RecordRescue { service, transfer, result } => {
                self.record_rescue(at, service, transfer, result)
            }
            Command::Steer { service, generation, orders, salt } => {
                self.steer(at, service, *generation, orders, salt)
            }
            Command::Wish { request, service, wish, reason, salt } => {
                self.apply_once_for(&team, at, request, &("wish", service, wish), |state| {
                    state.grant_wish(at, request, service, wish, reason, salt)
                })
            }
            Command::RecordClients { service, revision, news } => {
                self.record_clients(at, service, *revision, news)
            }
            Command::RecordTrace { run, sender, trace } => self.record_trace(at, run, sender, trace),
            Command::RecordForecast { run, forecast } => self.record_forecast(at, run, forecast),
            Command::RecordReadiness { plan, result } => self.record_readiness(at, plan, result),
            Command::WarnOfMiss { run, expected_ms } => self.warn_of_miss(at, run, *expected_ms),
            Command::Note { done, .. } => {
                if *done == AdminAction::Backup {
                    self.readiness.backup_wall_ms = at.stamp.wall_ms;
                }
                Ok(Answer::Done)
            }
            Command::AddNote { request, run, text } => {
                self.apply_once_for(&team, at, request, &("add note", run, text), |state| {
                    state.add_note(at, request, run, text)
                })
            }
            Command::AnnounceConsole { url } => {
                self.access.console_url.clone_from(url);
                Ok(Answer::Done)
            }
            Command::RetireMember { node } => {
                self.retired.insert(*node);
                Ok(Answer::Done)
            }
            Command::PreferRegion { request, region } => {
                self.apply_once(at, request, &("prefer region", region), |state| {
                    state.preferred_region.clone_from(region);
                    Ok(Answer::Done)
                })
            }
        }
    }
}
