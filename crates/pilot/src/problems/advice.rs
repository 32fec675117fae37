//! Renders the table's reason as advice to a person whose service does not serve.

use baton_engine::managed::{EndedTask, Next, Rescuable, Role};
use baton_engine::services::Obstacle;
use baton_lease::Ports;
use baton_plan::duration;
use baton_plan::managed::Job;

use super::keepers::has_new_keeper;
use super::outage::is_returning;
use super::verbs::{keeps_failing, last_failure, standstill_of};
use super::{describe, show};
use crate::candidates::Takeover;
use crate::facts::Facts;
use crate::table::{MAX_SILENCE_MS, standstill};
use crate::verdict::Why;

pub(super) struct Advice<'a> {
    pub(super) text: Option<String>,
    pub(super) next: Next<'a>,
    /// Whether it calls a person, if that does not depend on the time.
    pub(super) needs_person: Option<bool>,
}

fn advice(text: impl Into<Option<String>>, next: Next<'_>) -> Advice<'_> {
    Advice { text: text.into(), next, needs_person: None }
}

pub(super) fn advise<'a>(facts: &Facts<'a>, why: Why<'a>) -> Advice<'a> {
    let plain = render(facts, why);
    let Next::AcceptLoss(name, side) = plain.next else { return plain };
    let Some(rival) =
        facts.stopped_rival(side).filter(|_| !matches!(why, Why::OldSnapshot | Why::LaterPrimary(_)))
    else {
        return plain;
    };
    let text = format!(
        "{}. {}, and may have more data. Baton compares the sides once it runs. Only if it cannot start, accept the loss with `{}`",
        plain.text.unwrap_or_default(),
        describe(facts, rival),
        plain.next
    );
    let next = match facts.service.role(rival) {
        _ if !facts.service.has_agent(rival) => facts.service.remedy(rival, Obstacle::NoAgent),
        // Baton starts the primary itself.
        Some(Role::Stopped) if rival != facts.primary => Next::StartServer(name, rival),
        _ => show(facts),
    };
    advice(text, next)
}

fn render<'a>(facts: &Facts<'a>, why: Why<'a>) -> Advice<'a> {
    let (service, primary) = (&facts.service, facts.primary);
    match why {
        Why::Moving(run) if facts.is_promotion_stuck() => {
            Advice { needs_person: Some(true), ..advice(standstill_of(facts, primary), Next::ShowRun(run)) }
        }
        Why::Moving(run) => {
            let side = &service.record.tasks[run].side;
            // The outage names the failure of a side that is the primary by now.
            let failure = last_failure(facts, Job::Move, side).filter(|_| side != primary);
            let verb = if facts.has_just_failed(Job::Move, side) { "tries again" } else { "moves it" };
            let text = Vec::from_iter(failure.into_iter().chain([format!("{run} {verb}")])).join(". ");
            let is_stuck = facts.own_outage_ms() >= MAX_SILENCE_MS || keeps_failing(facts, Job::Move, side);
            Advice { needs_person: Some(is_stuck), ..advice(text, show(facts)) }
        }
        Why::AutomationOff => advice("Automation is off".to_owned(), Next::EnableAutomation),
        Why::AgentAway => advice(None, service.remedy(primary, Obstacle::NoAgent)),
        Why::PromotionUnsettled => {
            let text = "`status` has not shown the result of its promotion".to_owned();
            Advice {
                needs_person: Some(keeps_failing(facts, Job::Move, primary)),
                ..advice(text, show(facts))
            }
        }
        Why::CommitsBlocked | Why::Closed | Why::NothingToDo => advice(None, show(facts)),
        Why::MayReturn if facts.is_healing() => {
            advice(format!("Baton gives the members in {primary} time to elect a leader"), show(facts))
        }
        Why::MayReturn if !facts.side(primary).is_current() && is_returning(facts, primary) => {
            advice(None, show(facts))
        }
        Why::OldSnapshot => {
            let loss = service.promotion_loss_ms(primary).map_or(String::new(), duration::describe);
            let text = format!(
                "It has restarted from a snapshot that may lack up to {loss} of writes. That is beyond the RPO, and no replica has its data"
            );
            Advice { needs_person: Some(true), ..advice(text, Next::AcceptLoss(service.name, primary)) }
        }
        Why::LaterPrimary(other) => advise_choice(facts, other),
        Why::Unfenced(other) => {
            let next = service.way_to_fence(other);
            advice(format!("{other} may still take writes{}", explain_fence(facts, &next)), next)
        }
        // The order replaces a move that is under way.
        Why::Takeover(_) if let Some((run, _)) = facts.state.managed_move(service.name) => {
            render(facts, Why::Moving(run))
        }
        Why::Takeover(Takeover::Possible(side)) => advise_move(facts, side),
        Why::Takeover(Takeover::Unreachable(side)) => advice(
            format!("Baton does not fail over, because these regions do not reach {side} either"),
            show(facts),
        ),
        Why::Takeover(Takeover::Obstructed(side, obstacle)) => advise_despite(facts, side, obstacle, None),
        Why::Takeover(Takeover::OnlyPrimary(_)) if service.obstacle(primary).is_none() => {
            advise_move(facts, primary)
        }
        Why::Takeover(Takeover::OnlyPrimary(other)) => {
            advise_despite(facts, primary, facts.obstacle_for_person(primary), Some(other))
        }
        Why::Takeover(Takeover::Nobody) => match &service.file.beside {
            Some(other) if facts.missing_need().is_some() => {
                advice(format!("It runs beside {other}, and waits for that"), Next::Show(other))
            }
            _ if let Some((other, region)) = facts.refuge() => {
                let text = format!("It runs beside {other}, and both could move to {region}");
                let needs_person = facts.is_restart_budget_spent().then_some(true);
                Advice { needs_person, ..advice(text, Next::Enter(other, region)) }
            }
            _ if !service.has_agent(primary) => render(facts, Why::AgentAway),
            _ => advice(None, show(facts)),
        },
        // Baton works on the primary. The person learns what is left if that fails.
        _ => render(facts, standstill(facts)),
    }
}

fn advise_move<'a>(facts: &Facts<'a>, side: &'a str) -> Advice<'a> {
    let (service, primary) = (&facts.service, facts.primary);
    if facts.has_just_failed(Job::Move, side) {
        let needs_person = keeps_failing(facts, Job::Move, side).then_some(true);
        return Advice { needs_person, ..advice(last_failure(facts, Job::Move, side), show(facts)) };
    }
    let loss = service.loss_ms(side).map(|ms| format!(", and would lose up to {}", duration::describe(ms)));
    let text = format!("{side} could take over{}", loss.unwrap_or_default());
    if let Some(need) = facts.missing_need() {
        return advice(format!("{text}. It needs {need}, which does not serve yet"), Next::Show(need));
    }
    // A canceled move refuses a person's next one until it has ended.
    if service.record.tasks.values().any(|task| task.job == Job::Move) {
        return advice(text, show(facts));
    }
    let next = if side == primary {
        Next::AcceptLoss(service.name, side)
    } else if facts.condition.is_open() {
        Next::FailOver(service.name, side)
    } else {
        Next::Enter(service.name, side)
    };
    let is_lost = !facts.answers(primary) || facts.ports(primary) == Ports::RunOut;
    let stays_down = is_lost || facts.is_restart_budget_spent() || facts.has_just_failed(Job::Start, primary);
    let asks = facts.condition.needs_successor() && stays_down && !service.file.is_automatic;
    Advice { needs_person: asks.then_some(true), ..advice(text, next) }
}

fn advise_choice<'a>(facts: &Facts<'a>, other: &'a str) -> Advice<'a> {
    let (service, primary) = (&facts.service, facts.primary);
    let (discard, obstacle) = (Next::Discard(service.name, other), facts.obstacle_for_person(other));
    let further = String::from_iter(facts.later_primaries().skip(1).map(|region| {
        format!(" The same holds for {region}, and a move to one side gives up the commits of all others.")
    }));
    let cause = format!(
        "{other} was promoted or opened outside of Baton, and may have newer commits than {primary}.{further} Baton opens no side until you choose"
    );
    let last_move =
        service.record.ended.iter().rfind(|one| one.task.job == Job::Move && one.task.side == other);
    let served_ms = service.record.served.map_or(0, |served| served.time_ms);
    // A side that shows no data, and that a person's move could not start, may have lost its disk.
    let is_blank = facts.is(other, Role::Stopped) && facts.side(other).position().is_none();
    let failure = last_move.filter(|one| {
        is_blank && !one.task.is_automatic && one.task.began_ms > served_ms && one.has_failed()
    });
    let (text, next) = match service.remedy(other, obstacle) {
        _ if let Some(EndedTask { run, failure: Some(why), .. }) = failure => (
            format!(
                "{cause}. {run} has failed: {why}. Repair that and repeat the move, or give up the commits of {other}"
            ),
            discard,
        ),
        _ if obstacle == Obstacle::Never => {
            (format!("{cause}. {}", service.describe(other, obstacle)), discard)
        }
        // Baton cannot tell an empty database from an upgraded one, and each command would destroy one of them.
        next if service.record.has_other_database(other) => (
            format!(
                "{cause}. {other} has another database, which may be empty, so look at its data first. `{discard}` gives that up. `{next}` keeps it instead of the data of {primary}"
            ),
            show(facts),
        ),
        next => {
            let fence = explain_fence(facts, &next);
            (
                format!(
                    "{cause}. `{discard}` gives up the commits of {other}. Otherwise make {other} the primary{fence}"
                ),
                next,
            )
        }
    };
    // The side is being stopped, and a page would name no command yet.
    let is_settled = !matches!(obstacle, Obstacle::Busy | Obstacle::NoAnswer);
    Advice { needs_person: is_settled.then_some(true), ..advice(text, next) }
}

/// `lesser` is the side to which this one is preferred.
fn advise_despite<'a>(
    facts: &Facts<'a>,
    side: &'a str,
    obstacle: Obstacle,
    lesser: Option<&str>,
) -> Advice<'a> {
    let service = &facts.service;
    let next =
        if obstacle == Obstacle::NoKeeper { Next::CheckKeeper(side) } else { service.remedy(side, obstacle) };
    let may_lack_writes = service.restored_writes(facts.primary) == Rescuable::None;
    let way_out = match (&next, lesser) {
        (Next::AcceptLoss(..), Some(other)) if facts.side(other).position().is_some() => {
            format!(". {other} has less data")
        }
        (Next::CheckAgent(_) | Next::ListAgents, _) if facts.has_lost_data() || may_lack_writes => {
            format!(
                ". If the data in {side} is gone for good, `{}` gives it up",
                Next::AcceptLoss(service.name, facts.primary)
            )
        }
        _ if obstacle == Obstacle::NoKeeper => String::new(),
        _ => explain_fence(facts, &next),
    };
    advice(format!("Baton does not fail over, because {}{way_out}", service.describe(side, obstacle)), next)
}

/// A further sentence, if the step ends the writes of a side.
fn explain_fence(facts: &Facts<'_>, next: &Next<'_>) -> String {
    match next {
        Next::CheckKeeper(region) if has_new_keeper(facts, region) => {
            format!(". The keeper in {region} is new, and nobody has confirmed it")
        }
        Next::CheckKeeper(region) => format!(
            ". The keeper in {region} is unreachable, and its host may still run. If the keeper cannot start, switch the host off, and record that"
        ),
        Next::DeclareOff(_, region) if facts.service.has_gap(region) => {
            format!(
                ". Clients can reach the server in {region} around its keeper. If that host is off, record that"
            )
        }
        Next::DeclareOff(_, region) => format!(". If the host in {region} is off, record that"),
        _ => String::new(),
    }
}
