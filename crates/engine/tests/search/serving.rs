//! A small world in which a service moves both ways, and either side can be lost. Its laws:
//!
//! - The last side that serves is stopped only if another can take over, or if a person has confirmed it.
//! - A copy that is behind by more than its objective is promoted only if a person has accepted that.
//! - Asking for the same destination twice has the effects of asking once.
//! - If no side serves, a run makes progress or a person has been notified.

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};

use baton_engine::Effect;
use baton_engine::command::{AttemptKey, Choice, Decision};
use baton_engine::effect::{AgentAction, Assignment, Call};
use baton_engine::plans::PlanKind;
use baton_engine::run::{Run, Status};

use super::SmallWorld;
use super::moves::Fate;
use super::trail::Trail;
use super::world::{Harm, Link};

/// Each region has one agent with its name. The service runs in the first two.
const REGIONS: [&str; 3] = ["east", "west", "north"];
/// For how long a service may be down without progress or a notification.
const MAX_SILENCE_MS: u64 = 45_000;

const PLAN: &str = r#"> plan shop
| params:
|   from: {type: region, default: "${services.shop.active}"}
|   to: {type: region, default: "${services.shop.standby}"}
| regionLoss: {after: 10s, agree: 2}
| onFailure: pause
| defaults: {retry: {attempts: 1}}
| steps:
|   - {name: stop, region: "${params.from}", deactivates: shop, optional: true, elsewhere: false, idempotent: true, command: [stop], undo: {idempotent: true, command: [start]}}
|   - {name: power-off, region: north, isolates: "${params.from}", when: params.from in run.silent, idempotent: true, timeout: 2s, command: [power-off, "${params.from}"], probe: {command: [is-off, "${params.from}"]}}
|   - {name: promote, needs: [stop, power-off], region: "${params.to}", activates: shop, elsewhere: false, idempotent: false, command: [promote], probe: {command: [is-writable]}, undo: {idempotent: true, command: [demote]}}
"#;

/// What happens without any disturbance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Opening {
    /// East is lost, and a trigger recovers.
    Loss,
    /// The same, while a parallel step runs for an hour.
    LossWithLongStep,
    /// A person moves the service to west.
    Move,
    /// The same for a service with a dataset.
    MoveWithData,
    /// East is lost, and the service has a dataset with an objective. The plan has no gate.
    LossWithObjective,
    /// A person moves such a service.
    MoveWithObjective,
}

impl Opening {
    pub(crate) const ALL: [Opening; 6] = [
        Opening::Loss,
        Opening::LossWithLongStep,
        Opening::Move,
        Opening::MoveWithData,
        Opening::LossWithObjective,
        Opening::MoveWithObjective,
    ];

    fn has_objective(self) -> bool {
        matches!(self, Opening::LossWithObjective | Opening::MoveWithObjective)
    }

    fn preparation(self, version: u32) -> String {
        let file = |kind: &str, name: &str, spec: &str| {
            format!(
                "> automation\n| {{apiVersion: baton/v1, kind: {kind}, metadata: {{name: {name}}}, spec: {{{spec}}}}}\n"
            )
        };
        let mut script = format!("> version {version}\n> office 1 1\n> join north north\n");
        let mut service =
            "regions: [east, west], active: [east], limits: {atMost: 1}, check: {command: [is-writable]}"
                .to_owned();
        if self == Opening::MoveWithData || self.has_objective() {
            let objective = if self.has_objective() { "objectives: {rpo: 30s}, " } else { "" };
            let copy = "{by: log, behind: {command: [lag]}}";
            script += &file(
                "Dataset",
                "orders",
                &format!("home: east, {objective}copies: {{east: {copy}, west: {copy}}}"),
            );
            service += ", data: [orders]";
        }
        script += &(file("Service", "shop", &service) + PLAN);
        if self == Opening::LossWithLongStep {
            script += "|   - {name: warm, region: north, idempotent: true, timeout: 1h, command: [warm]}\n";
        }
        for (name, when) in [
            ("east-lost", "region: east, silent: 10s"),
            ("west-lost", "region: west, silent: 10s"),
            ("down", "signal: {alertname: Down}"),
        ] {
            script += &file("Trigger", name, &format!("when: {{{when}}}, then: {{plan: shop, start: run}}"));
        }
        script + &file("Notification", "pager", "on: [needs_person, failed], region: north, command: [page]")
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Move {
    /// An agent carries out the attempt or the probe with this token.
    Work(&'static str, u64, Fate),
    Wait,
    Lose(&'static str),
    Return(&'static str),
    Drain(&'static str),
    BreakCopy(&'static str),
    /// The copy turns out to lack ten minutes.
    Lag(&'static str),
    /// The name of the disturbance, and the line of the script.
    Say(&'static str, String),
    /// A person accepts a warning about a run, with this line.
    Confirm(String, String),
}

#[derive(Clone, Hash)]
struct Side {
    link: Link,
    is_writable: bool,
    is_drained: bool,
    has_copy: bool,
    is_behind: bool,
    /// The check finds that out when the side returns.
    was_switched_off: bool,
}

impl Side {
    fn serves(&self) -> bool {
        self.is_writable && self.link == Link::Answers
    }

    fn can_take_over(&self) -> bool {
        self.link == Link::Answers && !self.is_drained && self.has_copy
    }
}

#[derive(Clone)]
pub(crate) struct ServiceWorld {
    trail: Trail,
    sides: BTreeMap<&'static str, Side>,
    has_objective: bool,
    confirmed_runs: BTreeSet<String>,
    /// When a side last served, or a step last ended.
    progress_ms: u64,
    /// Whether a person was notified since a side last served, or of a question that is still open.
    is_paged: bool,
    harm: Option<Harm>,
}

impl ServiceWorld {
    pub(crate) fn new(version: u32, opening: Opening) -> ServiceWorld {
        let side = |is_writable| Side {
            link: Link::Answers,
            is_writable,
            is_drained: false,
            has_copy: true,
            is_behind: false,
            was_switched_off: false,
        };
        let mut world = ServiceWorld {
            trail: Trail::new(&opening.preparation(version)),
            sides: BTreeMap::from([("east", side(true)), ("west", side(false))]),
            has_objective: opening.has_objective(),
            confirmed_runs: BTreeSet::new(),
            progress_ms: 0,
            is_paged: false,
            harm: None,
        };
        let first = match opening {
            Opening::Loss | Opening::LossWithLongStep | Opening::LossWithObjective => Move::Lose("east"),
            Opening::Move | Opening::MoveWithData | Opening::MoveWithObjective => {
                Move::Say("", "start shop graceful".into())
            }
        };
        assert!([Move::Return("east"), Move::Return("west"), first].iter().all(|chosen| world.make(chosen)));
        world.trail.disturbances.clear();

        let mut undisturbed = world.clone();
        while let Some(next) = undisturbed.progress().first() {
            undisturbed.make(next);
        }
        let has_asked =
            undisturbed.trail.script.state.runs.values().any(|run| run.kind() == PlanKind::Notification);
        assert!(undisturbed.sides["west"].serves() && !has_asked, "{}", undisturbed.trail.script_text());
        world
    }

    fn side(&mut self, region: &str) -> &mut Side {
        self.sides.get_mut(region).expect("a side")
    }

    fn is_served(&self) -> bool {
        self.sides.values().any(Side::serves)
    }

    /// What agents can finish now.
    fn work(&self) -> impl Iterator<Item = (&'static str, Effect)> {
        let of = |agent| {
            self.trail
                .script
                .state
                .effects_for(agent, |_, _| false)
                .into_iter()
                .map(move |effect| (agent, effect))
        };
        REGIONS
            .into_iter()
            .flat_map(of)
            .filter(|(_, effect)| !matches!(effect, Effect::Assign(one) if one.key.step == "warm"))
    }

    fn set_link(&mut self, region: &str, link: Link) -> bool {
        let was_heard = std::mem::replace(&mut self.side(region).link, link) == Link::Answers;
        let other = if region == "east" { "west" } else { "east" };
        if link == Link::Answers {
            self.trail.say(format!("observe {region} {other}=heard north=heard\n> join {region} {region}"))
        } else {
            was_heard
                && self.trail.say(format!("observe {region} {other}=0 north=0\n> expire {region}\n> wait 1"))
        }
    }

    fn carry_out(&mut self, agent: &str, effect: Effect, fate: Fate) {
        let AttemptKey { run, step, attempt, .. } = effect.key().clone();
        let key = format!("{run}/{step}#{attempt} {agent}");
        let Effect::Assign(Assignment { probe, idempotent, action, environment, .. }) = effect else {
            self.trail.say(format!("report {key} not-started"));
            return;
        };
        let AgentAction::Call(Call::Process { argv, .. }) = action else { panic!("{step} is no command") };
        let region = argv.get(1).map_or(agent, String::as_str);
        if probe {
            let side = &self.sides[region];
            let has_happened = if argv[0] == "is-off" { side.link == Link::Off } else { side.is_writable };
            let answer = if has_happened { "happened" } else { "did-not-happen" };
            self.trail.say(format!("answer {run}/{step}? {agent} {answer}"));
            return;
        }
        let asks = !idempotent || environment.contains_key("BATON_ASKS_TO_BEGIN");
        if asks && !self.trail.say(format!("begin {key}")) {
            return;
        }
        if argv[0] == "page" {
            self.is_paged = true;
        } else if fate != Fate::Fails {
            let harm = self.act(&argv[0], region, &environment["BATON_PARAM_TO"]);
            self.harm = harm.filter(|_| !self.confirmed_runs.contains(&run));
        }
        self.progress_ms = self.trail.script.time_ms;
        self.trail.say(format!("report {key} {}", fate.outcome()));
    }

    fn act(&mut self, program: &str, region: &str, destination: &str) -> Option<Harm> {
        let has_served = self.sides[region].serves();
        let activates = matches!(program, "promote" | "start");
        self.side(region).is_writable = activates;
        if program == "power-off" {
            self.side(region).was_switched_off = true;
            self.set_link(region, Link::Off);
        }
        let other = self.sides.iter().find(|(name, _)| **name != region)?.1;
        if has_served && region == destination && !matches!(program, "start" | "demote") {
            Some(Harm::RepeatedMove)
        } else if activates {
            let is_lossy = self.sides[region].is_behind && program == "promote";
            other.is_writable.then_some(Harm::TwoSides).or(is_lossy.then_some(Harm::UnacceptedLoss))
        } else if has_served && other.is_behind {
            Some(Harm::UnacceptedLoss)
        } else {
            (has_served && !other.serves() && !other.can_take_over()).then_some(Harm::NoSuccessor)
        }
    }

    /// Does what takes no time and has no order: measurements, checks, conditions and notifications.
    fn follow(&mut self) {
        for (region, side) in &self.sides {
            if side.link == Link::Answers && self.trail.script.state.copy("orders", region).is_some() {
                let lag = if side.is_behind { " behind_ms=600000" } else { " behind_ms=0" };
                self.trail.say(format!("copy orders {region}{}", if side.has_copy { lag } else { "" }));
            }
        }
        // As in the leader, a check waits until no attempt can change the service.
        let is_changing =
            self.trail.script.state.service("shop").is_some_and(|(_, record)| record.is_changing());
        for (region, side) in self.sides.iter_mut().filter(|_| !is_changing) {
            if side.link == Link::Answers && std::mem::take(&mut side.was_switched_off) && !side.is_writable {
                self.trail.say(format!("checked shop {region} inactive"));
            }
        }
        while !self.trail.script.state.evaluations().is_empty() {
            self.trail.say("evaluate-all".into());
        }
        let runs = &self.trail.script.state.runs;
        let pages =
            self.work().filter(|(_, effect)| runs[&effect.key().run].kind() == PlanKind::Notification);
        for (agent, effect) in Vec::from_iter(pages) {
            self.carry_out(agent, effect, Fate::Succeeds);
        }
        if self.is_served() {
            self.progress_ms = self.trail.script.time_ms;
            self.is_paged &= self.trail.script.state.runs.values().any(|run| run.has_question());
        }
    }

    fn add_decisions(&self, run: &Run, moves: &mut Vec<Move>) {
        let (script, id) = (&self.trail.script, &run.id);
        let names: &[&str] = match run.status {
            Status::Failed => &["reopen", "undo"],
            Status::Succeeded | Status::Canceled => &["undo"],
            Status::Undone => &[],
            Status::Paused => &["resume", "cancel", "cancel-undo"],
            _ => &["cancel", "cancel-undo"],
        };
        moves.extend(names.iter().map(|name| Move::Say(name, format!("{name} {id}"))));
        for index in 0..run.steps.len() {
            let offers =
                script.state.prompt(run, index, script.time_ms).into_iter().flat_map(|prompt| prompt.choices);
            for offer in offers {
                let Some(Decision::Step { step, choice }) = offer.decision else { continue };
                let line = format!("{} {id}/{step} why", choice.word());
                match choice {
                    Choice::Approve | Choice::Override => moves.push(Move::Confirm(id.clone(), line)),
                    Choice::Resolve(_) => {}
                    _ => moves.push(Move::Say(choice.word(), line)),
                }
            }
        }
    }
}

impl SmallWorld for ServiceWorld {
    type Move = Move;

    fn progress(&self) -> Vec<Move> {
        let work = Vec::from_iter(
            self.work().map(|(agent, effect)| Move::Work(agent, effect.key().token, Fate::Succeeds)),
        );
        if work.is_empty() && self.trail.next_deadline_ms().is_some() { vec![Move::Wait] } else { work }
    }

    fn possible_disturbances(&self) -> Vec<Move> {
        let state = &self.trail.script.state;
        let mut moves = vec![
            Move::Say("second start", "start shop queue".into()),
            Move::Say("same start", "start shop from=east to=west queue".into()),
            Move::Say("same destination", "start shop to=west queue".into()),
            Move::Say(
                "alert",
                format!("wait 2000\n> signal Down since={} alertname=Down", state.stamp.wall_ms + 2000),
            ),
        ];
        for (agent, effect) in self.work() {
            if let Effect::Assign(Assignment { key, probe: false, idempotent, .. }) = effect {
                moves.push(Move::Work(agent, key.token, Fate::Fails));
                moves.extend((!idempotent).then_some(Move::Work(agent, key.token, Fate::IsLost)));
            }
        }
        // Without two of the three regions, the coordinators would have no majority.
        let may_lose = self.sides.values().all(|side| side.link == Link::Answers);
        for (region, side) in &self.sides {
            moves.extend(may_lose.then_some(Move::Lose(region)));
            moves.extend((side.link != Link::Answers).then_some(Move::Return(region)));
            if !side.is_writable && side.can_take_over() {
                moves.push(Move::Drain(region));
                let is_copy = state.copy("orders", region).is_some();
                moves.extend(is_copy.then_some(Move::BreakCopy(region)));
                // Baton takes no measurement of a copy whose activation is under way.
                let is_measured = state.service("shop").is_some_and(|(_, record)| !record.is_changing());
                let may_lag = self.has_objective && is_copy && is_measured && !side.is_behind;
                moves.extend(may_lag.then_some(Move::Lag(region)));
            }
        }
        state
            .runs
            .values()
            .filter(|run| run.plan == "shop")
            .for_each(|run| self.add_decisions(run, &mut moves));
        moves
    }

    fn make(&mut self, chosen: &Move) -> bool {
        let (name, is_possible) = match chosen {
            Move::Work(agent, token, fate) => {
                let (_, effect) = self.work().find(|(_, effect)| effect.key().token == *token).expect("work");
                self.carry_out(agent, effect, *fate);
                (fate.disturbance(), true)
            }
            Move::Wait => (None, self.trail.wait()),
            Move::Lose(region) => {
                let name = if self.sides[region].is_writable { "loss" } else { "lost standby" };
                (Some(name), self.set_link(region, Link::CutOff))
            }
            Move::Return(region) => (Some("return"), self.set_link(region, Link::Answers)),
            Move::Drain(region) => {
                self.side(region).is_drained = true;
                (Some("drain"), self.trail.say(format!("drain {region}")))
            }
            Move::BreakCopy(region) => {
                self.side(region).has_copy = false;
                (Some("broken copy"), true)
            }
            Move::Lag(region) => {
                self.side(region).is_behind = true;
                (Some("lag"), true)
            }
            Move::Say(name, line) => (Some(*name), self.trail.say(line.clone())),
            Move::Confirm(run, line) => {
                self.confirmed_runs.insert(run.clone());
                (Some("confirm"), self.trail.say(line.clone()))
            }
        };
        self.trail.disturbances.extend(name.map(str::to_owned));
        self.follow();
        is_possible
    }

    fn harm(&self) -> Option<Harm> {
        let next_ms = self.trail.script.state.next_deadline_ms();
        let is_ignored = !self.is_served()
            && !self.is_paged
            && self.work().next().is_none()
            && next_ms.is_none_or(|next_ms| next_ms > self.progress_ms + MAX_SILENCE_MS);
        self.harm.or(is_ignored.then_some(Harm::SilentWait))
    }

    fn trail(&self) -> &Trail {
        &self.trail
    }

    fn fingerprint(&self, hasher: &mut impl Hasher) {
        (&self.sides, &self.confirmed_runs, self.progress_ms, self.is_paged, self.harm).hash(hasher);
    }
}
