//! Finds a fault that ended too early for its drill to prove anything, although every step succeeded.

use baton_plan::plan::StepIndex;

use crate::log::RunStatus;
use crate::run::reason::Reason;
use crate::run::scope;
use crate::run::state::Run;
use crate::run::step::Status;
use crate::state::State;

/// Why a drill that succeeded proves nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MissedFault {
    /// A real run that the drill did not expect ended the fault. Otherwise, a step began after the fault's end.
    pub is_stopped: bool,
    /// The same for people.
    pub reason: String,
}

impl State {
    /// The first such fault of a drill that has succeeded.
    pub fn missed_fault(&self, run: &Run) -> Option<MissedFault> {
        if !run.drill || run.status != RunStatus::Succeeded {
            return None;
        }
        let name = |index| scope::name(run, &self.plans, index);
        let is_fault = |index: &StepIndex| {
            let step = &run.steps[*index];
            step.status == Status::Succeeded
                && step.members.is_empty()
                && scope::work(run, &self.plans, *index).is_fault()
        };
        let real_run = |fault: StepIndex| {
            run.steps[fault].reason.as_ref().filter(|reason| matches!(*reason.cause(), Reason::RealRun(_)))
        };
        let expects_recovery = run.drill_checks.as_ref().is_some_and(|checks| checks.expected_plan.is_some());
        (0..run.steps.len()).find_map(|index| {
            if let Some(cause) = real_run(index).filter(|_| !expects_recovery && is_fault(&index)) {
                let reason = format!("{cause}, which ended the fault {}", name(index));
                return Some(MissedFault { is_stopped: true, reason });
            }
            let began = run.steps[index].times().0.filter(|_| run.steps[index].origin.item.is_none())?;
            let ended_before = |fault: &StepIndex| {
                real_run(*fault).is_none() && run.steps[*fault].times().1.is_some_and(|ended| ended.time_ms <= began.time_ms)
            };
            let fault = scope::needs(run, &self.plans, index).filter(is_fault).find(ended_before)?;
            let reason = format!(
                "{} began after the fault {} had ended; raise its `lasts`, or allow several faults at once with \
                 `baton resource set faults N`",
                name(index),
                name(fault)
            );
            Some(MissedFault { is_stopped: false, reason })
        })
    }
}

#[cfg(test)]
mod tests {
    use baton_plan::stored::NEWEST;

    use super::MissedFault;
    use crate::command::{AgentInstance, AttemptKey, AttemptResult, Join, Mode, Request};
    use crate::log::{Outcome, RunStatus};
    use crate::{Batch, Command, Stamp, State};

    const STEPS: &str = "{name: cut, region: west, lasts: 2m, uses: fault-cut, with: {to: 10.0.1.0/24}}, \
        {name: delay, wait: 10s}, {name: watch, needs: [cut, delay], wait: 10s}";

    fn register(name: &str, steps: &str) -> Command {
        let source = format!(
            "apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: {name}}}\nspec: {{steps: [{steps}]}}"
        );
        let plan = Box::new(baton_plan::check(&source).unwrap().plan);
        Command::RegisterPlan { request: Request::new(name, "ana"), plan, source }
    }

    fn start(plan: &str, drill: bool) -> Command {
        Command::StartRun {
            request: Request::new(&format!("start {plan}"), "ana"),
            plan: plan.into(),
            version: None,
            params: Default::default(),
            mode: Mode::Graceful,
            drill,
            queue: false,
            salt: Default::default(),
            not_before_wall_ms: Default::default(),
        }
    }

    /// Plays a drill whose fault ends at this time, after this command. `watch` begins at 10 s.
    fn play(end_ms: u64, command: Command) -> Option<MissedFault> {
        let instance = AgentInstance { agent: "w1".into(), incarnation: "1".into() };
        let key = AttemptKey { run: "cut-1".into(), step: "cut".into(), attempt: 1, token: 1 };
        let region = "west".into();
        let host = "w1".into();
        let boot = "1".into();
        let labels = Default::default();
        let ending =
            AttemptResult { outcome: Some(Outcome::Succeeded), exit_code: Some(0), ..Default::default() };
        let mut log = vec![
            (0, Command::BeginTerm { node: 1 }),
            (
                0,
                Command::JoinAgent(Join { instance: instance.clone(), region, host, boot, slots: 4, labels }),
            ),
            (0, register("cut", STEPS)),
            (0, register("real", "{name: a, noop: {}}")),
            (0, start("cut", true)),
            (0, Command::Begin { instance: instance.clone(), key: key.clone() }),
            (0, Command::Ready { instance: instance.clone(), key: key.clone(), outputs: Default::default() }),
            (10_000, Command::Tick),
            (20_000, Command::Tick),
            (end_ms, command),
            (end_ms, Command::Report { instance, key, ending }),
        ];
        log.sort_by_key(|(time_ms, _)| *time_ms);
        let mut state = State::new(NEWEST);
        for (index, (time_ms, command)) in (1..).zip(log) {
            let stamp = Stamp { time_ms, ..Stamp::default() };
            state.apply(index, &Batch { stamp, term: 1, commands: vec![command] }).remove(0).unwrap();
        }
        assert_eq!(state.runs["cut-1"].status, RunStatus::Succeeded);
        let missed = state.missed_fault(&state.runs["cut-1"]);
        let is_counted = state.readiness.plans.get("cut").is_some_and(|successes| successes.drill.is_some());
        assert_eq!(is_counted, missed.is_none());
        missed
    }

    #[test]
    fn a_drill_whose_fault_ended_too_early_is_not_a_success_of_its_plan() {
        assert_eq!(play(15_000, Command::Tick), None);
        let late = play(5_000, Command::Tick).unwrap();
        assert!(!late.is_stopped && late.reason.starts_with("watch began after the fault cut"), "{late:?}");
        let reason = "real run real-1 began, which ended the fault cut".to_owned();
        assert_eq!(play(15_000, start("real", false)), Some(MissedFault { is_stopped: true, reason }));
    }
}
