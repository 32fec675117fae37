//! Lets the table decide for a watched service, and turns its orders into episodes.

use baton_engine::clients::SAME_MOMENT_MS;
use baton_engine::managed::{Action, Episode, Fence, Order, Outcome, Role, WatchNews};
use baton_engine::{Stamp, State};
use baton_lease::{Lapse, Ports};
use baton_plan::managed::Job;

use crate::facts::Facts;
use crate::problems::{self, outage};
use crate::table::{self, Row};
use crate::verdict::Ruling;

const MAX_TEXT_CHARS: usize = 300;

/// What the record lacks. `real` has the facts without the lease.
pub(crate) fn orders(rows: &[Row], real: &Facts<'_>) -> Option<Vec<Order>> {
    let watch = real.state.service(real.service.name)?.1.present_watch()?;
    let known = |side: &str| watch.open_episode(side).cloned();
    let record = |episode: Episode| Order::Watch(WatchNews::Episode(Box::new(episode)));
    let (facts, mut orders) = (real.if_managed()?, Vec::new());
    let is_held = table::hold(&facts).is_some() || !facts.has_primary() || facts.lacks_permit();
    let rulings = if is_held { Vec::new() } else { table::consult(rows, &facts) };
    if let Some(new) = new_primary(real) {
        let of_old = match facts.has_primary() && new == facts.primary {
            true => of_primary(real, &facts, rulings.first(), known(new)),
            false => known(real.primary),
        };
        let ended = succession(real, new, of_old, known(new));
        return Some(ended.into_iter().map(record).chain([Order::Adopt(new.into())]).collect());
    }
    for side in facts.regions().filter(|_| facts.has_primary()) {
        let old = known(side);
        let new = match side == facts.primary {
            true => of_primary(real, &facts, rulings.first(), old.clone()),
            false => of_replica(real, side, rulings.iter().find(|one| one.side == Some(side)), old.clone()),
        };
        orders.extend(new.filter(|new| Some(new) != old.as_ref()).map(record));
    }
    let has_decided = known(facts.primary).is_some_and(|episode| episode.action.is_some());
    let is_blind = is_held || real.service.role(real.primary).is_none() && !has_decided;
    orders.extend((is_blind != watch.is_blind()).then_some(Order::Watch(WatchNews::Blind(is_blind))));
    Some(orders)
}

/// The only side that takes writes, if the record has another primary or other data.
fn new_primary<'a>(real: &Facts<'a>) -> Option<&'a str> {
    let primaries = Vec::from_iter(real.regions().filter(|region| real.is(region, Role::Primary)));
    let [only] = primaries[..] else { return None };
    (!real.service.has_all_data(only)).then_some(only)
}

/// Whether a side and the primary have each taken writes after the other one began to.
pub(crate) fn is_second_primary(real: &Facts<'_>, region: &str) -> bool {
    let has_outlasted = |one: &str, other: &str| {
        real.is(one, Role::Primary) && real.side(one).asked_ms > real.side(other).since_ms
    };
    real.has_primary() && has_outlasted(region, real.primary) && has_outlasted(real.primary, region)
}

/// The episodes that end because this side has become the primary.
fn succession(real: &Facts<'_>, new: &str, of_old: Option<Episode>, of_new: Option<Episode>) -> Vec<Episode> {
    if !real.has_primary() {
        return Vec::new();
    }
    let of_old = of_old.unwrap_or_else(|| begin(real, real.primary, problems::describe(real, real.primary)));
    let ends = match new == real.primary {
        true => vec![(Some(of_old), Outcome::Reset)],
        false => vec![(Some(of_old), Outcome::Replaced(new.to_owned())), (of_new, Outcome::Promoted)],
    };
    let end =
        |(episode, outcome)| Some(Episode { end: Some((outcome, real.service.now.wall_ms)), ..episode? });
    ends.into_iter().filter_map(end).collect()
}

fn begin(facts: &Facts<'_>, side: &str, cause: String) -> Episode {
    Episode {
        side: side.to_owned(),
        is_primary: side == facts.primary,
        began: facts.service.now,
        cause: shorten(&cause),
        action: None,
        fence: None,
        has_two_primaries: false,
        end: None,
    }
}

fn shorten(text: &str) -> String {
    text.chars().take(MAX_TEXT_CHARS).collect()
}

fn action(facts: &Facts<'_>, ruling: &Ruling<'_>) -> Option<Action> {
    ruling.orders.iter().find_map(|order| match order {
        Order::Run(Job::Start, _) => Some(Action::Start),
        Order::Run(Job::Move, side) => {
            Some(Action::Promote { side: side.clone(), loss_ms: facts.service.promotion_loss_ms(side) })
        }
        Order::Run(Job::Follow, _) => Some(Action::Follow),
        Order::Close(side) if side == ruling.side.unwrap_or(facts.primary) => Some(Action::Close),
        Order::Await(copies) if copies.is_empty() => Some(Action::CommitAlone),
        _ => None,
    })
}

fn question<'a>(facts: &Facts<'a>, ruling: &Ruling<'a>) -> Option<Action> {
    let asked = outage::outage(facts, ruling.why).filter(|concern| concern.needs_person)?;
    Some(Action::Ask(shorten(&asked.question.text)))
}

fn fence(facts: &Facts<'_>) -> Option<Fence> {
    let (lease, side) =
        facts.service.lease_of(facts.primary).filter(|_| facts.ports(facts.primary) == Ports::RunOut)?;
    let began = facts.service.now.earlier_by(facts.now_ms.saturating_sub(lease.closed_ms(side)?));
    Some(Fence { began_wall_ms: began.wall_ms, lease_ms: lease.timer_ms()?, lasted_ms: None })
}

fn of_primary<'a>(
    real: &Facts<'a>,
    facts: &Facts<'a>,
    ruling: Option<&Ruling<'a>>,
    old: Option<Episode>,
) -> Option<Episode> {
    let action = ruling.and_then(|ruling| action(facts, ruling).or_else(|| question(facts, ruling)));
    let (fence, now) = (fence(facts).filter(|_| !facts.lacks_permit()), facts.service.now);
    let is_due = action.is_some() || fence.is_some();
    let mut episode = old.or_else(|| is_due.then(|| begin(facts, facts.primary, outage::cause(facts))))?;
    episode.action = episode.action.or(action.map(|action| (action, now.wall_ms)));
    episode.fence = episode.fence.or(fence);
    let side = real.side(real.primary);
    let is_back =
        real.is_sound() && real.condition.serves() == Some(true) && side.asked_ms > episode.began.time_ms;
    if is_back && !is_due && facts.condition.is_open() {
        let outage = real.state.service(real.service.name)?.1.clients().outages.back();
        let down_until_ms = outage.map(|one| one.ended.unwrap_or(now).wall_ms);
        let outcome = if side.restarted_ms >= episode.began.time_ms {
            Outcome::Restarted
        } else if down_until_ms.is_some_and(|until_ms| episode.would_shorten(until_ms)) {
            Outcome::Recovered
        } else {
            Outcome::Stayed
        };
        episode.end = Some((outcome, now.wall_ms));
    }
    Some(episode)
}

fn of_replica(
    real: &Facts<'_>,
    side: &str,
    ruling: Option<&Ruling<'_>>,
    old: Option<Episode>,
) -> Option<Episode> {
    let (is_second, now) = (is_second_primary(real, side), real.service.now);
    // In a switchover, the answers of two sides are of different ages.
    let action = ruling.and_then(|ruling| action(real, ruling)).filter(|action| match action {
        Action::Close => is_second,
        Action::Follow => real.side(side).status.as_ref().is_none_or(|status| !status.follows),
        _ => true,
    });
    let cause = || match real.service.role(side) {
        Some(Role::Standby) => format!("{side} does not follow {}", real.primary),
        Some(Role::Primary) => format!("{side} takes writes, and so does {}", real.primary),
        _ => problems::describe(real, side),
    };
    let mut episode = old.or_else(|| (action.is_some() || is_second).then(|| begin(real, side, cause())))?;
    episode.action = episode.action.or(action.map(|action| (action, now.wall_ms)));
    episode.has_two_primaries |= is_second;
    episode.end = real.service.follows(side).then_some((Outcome::Follows, now.wall_ms));
    Some(episode)
}

/// Records for how long the keeper would have closed the port. No leader sees a lapse that is short, or has no quorum.
pub fn lapse_order(state: &State, name: &str, lapse: Lapse, now: Stamp) -> Option<Order> {
    let watch = state.service(name)?.1.present_watch()?;
    let real = Facts::of(state, name, now).filter(Facts::has_primary)?;
    let (ended, lease_ms) = (now.earlier_by(lapse.ago_ms), real.service.lease?.lasts_ms()?);
    let began = ended.earlier_by(lapse.lasted_ms);
    let [from, until] =
        [began.earlier_by(SAME_MOMENT_MS).wall_ms, ended.wall_ms.saturating_add_unsigned(SAME_MOMENT_MS)];
    let mut episode = match watch.episodes.iter().find(|one| one.is_primary && one.overlaps(from, until)) {
        Some(known) => known.clone(),
        None => {
            let cause = format!("the keeper in {} got no renewal", real.primary);
            Episode {
                began,
                end: Some((Outcome::Stayed, ended.wall_ms)),
                ..begin(&real, real.primary, cause)
            }
        }
    };
    let is_news = episode.fence.and_then(|fence| fence.lasted_ms) < Some(lapse.lasted_ms);
    episode.fence = Some(Fence { began_wall_ms: began.wall_ms, lease_ms, lasted_ms: Some(lapse.lasted_ms) });
    is_news.then(|| Order::Watch(WatchNews::Episode(Box::new(episode))))
}
