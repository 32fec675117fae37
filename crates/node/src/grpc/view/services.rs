//! Services for people and programs.

use baton_api as api;
use baton_engine::RegionStatus;
use baton_engine::State;
use baton_engine::clients::RenewalGap;
use baton_engine::managed::{EntryPoint, Next, RestartEnd, Role, SideState, Standing};
use baton_engine::services::ManagedService;
use baton_lease::Lease;
use baton_pilot::describe_entry_point;
use baton_plan::managed::ManagedSide;

use super::readiness::{problem, recoveries};
use super::{clients, watch};
use crate::clock::wall_ms;

/// A list of all services has only the newest outages of each.
pub(crate) fn service(state: &State, name: &str, is_listed: bool) -> Option<api::ServiceView> {
    let (service, record) = state.service(name)?;
    let status = state.service_status(name)?;
    let now = state.stamp_at(wall_ms());
    let (decision, managed) = (baton_pilot::decide(state, name, now)?, state.managed(name, now));
    let (changed_by, changed_at_ms) = record.changed_by.clone().unwrap_or_default();
    let mut recoveries = recoveries(state, name, wall_ms());
    // The move of a managed service is checked only on request. Its health says whether it could fail over.
    recoveries.retain(|_, recovery| managed.is_none() || recovery.ready.is_some());
    Some(api::ServiceView {
        regions: status.regions.into_iter().map(|one| region(recoveries.remove(&one.region), one)).collect(),
        at_most: service.at_most,
        at_least: service.at_least,
        generation: record.generation,
        changed_by,
        changed_at_ms,
        health: decision.health.word().to_owned(),
        down_since_ms: decision.down_since_wall_ms,
        needs_person: decision.question.is_some(),
        is_handled: decision.is_handled,
        offers: baton_pilot::offers(state, name, now)
            .into_iter()
            .filter_map(|next| offer(name, next))
            .collect(),
        sides: managed
            .iter()
            .flat_map(|managed| {
                managed.file.sides.iter().filter_map(|one| Some(side(managed, managed.server(&one.region)?)))
            })
            .collect(),
        canary: clients::canary(record.clients()),
        availability: state
            .rules()
            .watches_clients()
            .then(|| clients::availability(record.clients(), now.wall_ms)),
        outages: clients::outages(state, name, now.wall_ms, |_| true)
            .take(if is_listed { clients::MAX_OUTAGES } else { usize::MAX })
            .collect(),
        work: baton_pilot::work(state, name)
            .into_iter()
            .map(|(run, purpose)| api::ServiceWorkView { run, purpose })
            .collect(),
        needs: service.needs.clone(),
        poolers: managed.as_ref().map(poolers).unwrap_or_default(),
        entry_points: managed.as_ref().map(entry_points).unwrap_or_default(),
        restart: managed.as_ref().and_then(|managed| restart(state, managed)),
        failover: managed.as_ref().map_or("", |managed| managed.file.failover()).to_owned(),
        watch: watch::report(state, name, &decision, now, is_listed),
        can_move: managed.is_some() && !service.is_watched()
            || service.move_plan.is_some()
            || service.join_plan.is_some(),
        problems: decision.problems.into_iter().map(problem).collect(),
        plans: state.plans_changing(name),
        data: service.data.clone(),
        defaults: state.services.defaults(name, None).into_iter().collect(),
        lease: record
            .lease()
            .zip(state.describe_lease(name))
            .map(|(own, summary)| lease(own, summary, record.clients().renewal_gaps.longest(now.wall_ms))),
    })
}

fn restart(state: &State, service: &ManagedService<'_>) -> Option<api::RestartView> {
    let restart = service.record.restart.as_ref()?;
    let word = match restart.end {
        None => "running",
        Some(RestartEnd::Succeeded) => "succeeded",
        Some(RestartEnd::Canceled) => "canceled",
        Some(RestartEnd::Refused(_)) => "refused",
        Some(RestartEnd::Stopped(_)) => "stopped",
    };
    Some(api::RestartView {
        state: word.to_owned(),
        summary: baton_pilot::describe_restart(state, service.name, service.now)?,
        maintains: restart.maintains,
        left: restart.left.clone(),
    })
}

fn entry_points(service: &ManagedService<'_>) -> Vec<api::EntryPointView> {
    let views = service.entry_points().into_iter().map(|(entry_point, seen)| {
        let kind = match entry_point {
            EntryPoint::Pooler(_) => "pooler",
            EntryPoint::Route => "route",
            EntryPoint::Balancer(_) => "balancer",
            EntryPoint::Sentinel(_) => "sentinel",
        };
        api::EntryPointView {
            kind: kind.to_owned(),
            name: entry_point.to_string(),
            agent: entry_point.agent().map(str::to_owned),
            leads_to: seen.side().map(str::to_owned),
            is_in_line: seen.side().is_some()
                && seen.side() == service.primary()
                && seen.standing.flaw().is_none(),
            summary: describe_entry_point(service, &seen),
        }
    });
    views.collect()
}

fn poolers(service: &ManagedService<'_>) -> Vec<api::PoolerView> {
    let views = service.file.poolers.iter().map(|pooler| {
        let seen = service.observation(&EntryPoint::Pooler(pooler.clone()));
        let state = match seen.standing {
            Standing::Unasked => "unknown",
            Standing::Obedient => "pointed",
            Standing::Draining(_) => "draining",
            Standing::Held(_) => "held",
            Standing::Faulty(_) | Standing::Stuck(_) | Standing::Unobserved(_) => "failed",
        };
        api::PoolerView {
            agent: pooler.agent.clone(),
            port: pooler.port.into(),
            state: state.to_owned(),
            summary: describe_entry_point(service, &seen),
        }
    });
    views.collect()
}

fn offer(name: &str, next: Next<'_>) -> Option<api::ServiceOfferView> {
    let (action, region) = match next {
        Next::Enter(other, region) if other != name => {
            let [action, region, service] = ["move_beside", region, other].map(str::to_owned);
            return Some(api::ServiceOfferView { action, region, service });
        }
        Next::Enter(_, region) => ("enter", region),
        Next::Leave(_, region) => ("leave", region),
        Next::Pause(_) => ("pause", ""),
        Next::CancelRestart(_) => ("cancel_restart", ""),
        Next::Resume(_) => ("resume", ""),
        Next::Discard(_, region) => ("discard", region),
        Next::DeclareOff(_, region) => ("declare_off", region),
        Next::AcceptLoss(_, region) => ("accept_loss", region),
        _ => return None,
    };
    Some(api::ServiceOfferView {
        action: action.to_owned(),
        region: region.to_owned(),
        service: String::new(),
    })
}

fn side(service: &ManagedService<'_>, side: &ManagedSide) -> api::ManagedSideView {
    let region = side.region.as_str();
    let status = service.record.sides.get(region).and_then(|side| side.status.as_ref());
    let share = service.record.sides.get(region).map(|side| &side.share);
    // After a restore, only the keepers know the permit.
    let lease = service.lease_of(region).filter(|(lease, _)| lease.permit().is_none());
    let keeper = lease.and_then(|(lease, side)| lease.seen().keepers[side].as_ref());
    api::ManagedSideView {
        region: region.to_owned(),
        host: side.values.get("host").cloned().unwrap_or_default(),
        port: side.values.get("port").and_then(|port| port.parse().ok()),
        role: service.role(region).map_or("unknown", Role::word).to_owned(),
        primary: service.primary() == Some(region),
        position: status.and_then(|status| status.position),
        lineage: status.and_then(|status| status.lineage.clone()).unwrap_or_default(),
        follows: service.follows(region),
        open: service.file.has_data().then(|| {
            service.file.is_watched || keeper.map_or(service.is_open(region), |keeper| keeper.is_open)
        }),
        loss_ms: match service.primary() == Some(region) {
            // A primary that has restarted with older data can be promoted in place.
            true => service
                .promotion_loss_ms(region)
                .filter(|ms| *ms > 0 && service.role(region) != Some(Role::Primary)),
            false => service.loss_ms(region),
        },
        behind_ms: service.record.behind_ms(region).filter(|_| service.follows(region)),
        share: share.and_then(|share| share.percent).map(u32::from),
        drained_by: share.and_then(|share| share.drained_by.clone()).unwrap_or_default(),
        obstacle: service
            .obstacle(region)
            .filter(|_| service.primary().is_some_and(|writer| writer != region))
            .map(|obstacle| service.describe(region, obstacle))
            .unwrap_or_default(),
        may_take_over: side.may_take_over,
        unfenced: service.unfenced(region).filter(|_| service.file.has_data()).unwrap_or_default().to_owned(),
        has_own_commits: !service.file.is_watched
            && service.record.sides.get(region).is_some_and(SideState::has_own_commits),
        sick: share.is_some_and(|share| share.is_sick),
        members: service
            .file
            .members
            .iter()
            .filter(|one| one.region == region)
            .map(|one| member(service, one))
            .collect(),
    }
}

fn member(service: &ManagedService<'_>, member: &ManagedSide) -> api::SideMemberView {
    let cluster = service.last_status(&member.region).and_then(|status| status.cluster.as_ref());
    let own = cluster.and_then(|cluster| cluster.members.iter().find(|own| own.agent == member.agent));
    let has_leader = matches!(service.role(&member.region), Some(Role::Primary | Role::Standby));
    api::SideMemberView {
        agent: member.agent.clone(),
        host: member.value("host").to_owned(),
        role: own.and_then(|own| own.role.clone().ok()).map_or("unknown", Role::word).to_owned(),
        leads: has_leader && cluster.is_some_and(|cluster| cluster.leader == member.agent),
        follows: own.is_some_and(|own| own.follows),
        keeper: describe_keeper(service.keeper_of(member)).to_owned(),
    }
}

fn describe_keeper(keeper: Option<&baton_lease::Status>) -> &'static str {
    keeper.map_or("missing", |status| if status.is_open { "open" } else { "closed" })
}

fn region(if_lost: Option<api::PlanReadiness>, status: RegionStatus) -> api::ServiceRegionView {
    api::ServiceRegionView {
        region: status.region,
        state: status.state.to_owned(),
        reason: status.reason.unwrap_or_default(),
        silent: status.is_silent,
        if_lost,
    }
}

fn lease(lease: &Lease, summary: String, gaps: impl Iterator<Item = RenewalGap>) -> api::ServiceLeaseView {
    let granted = lease.permit().filter(|permit| permit.grants(permit.holder));
    let keeper =
        |side: usize| (lease.region(side).to_owned(), describe_keeper(lease.keeper(side)).to_owned());
    api::ServiceLeaseView {
        summary,
        holder: granted.map(|permit| lease.region(permit.holder).to_owned()).unwrap_or_default(),
        permit: lease.permit().map_or(0, |permit| permit.number),
        lasts_ms: lease.timer_ms(),
        keepers: lease.sides().iter().map(keeper).collect(),
        gaps: Vec::from_iter(gaps.map(|gap| api::RenewalGapView {
            lasted_ms: gap.lasted_ms,
            ended_ms: gap.ended_wall_ms,
            covering_ms: gap.covering_ms(),
        })),
    }
}
