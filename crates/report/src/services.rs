//! The words in which commands and pages describe services. All judgements come from `health`.

use std::collections::BTreeSet;

use baton_client::view::{Health, ReadinessProblem, Service, ServiceState};

/// A headline names this many services, and counts more.
const MAX_NAMED: usize = 3;
/// Each health with its phrases for one and for several services, the worst first.
const PHRASES: [(Health, &str, &str); 5] = [
    (Health::Down, "is down", "are down"),
    (Health::Unknown, "may be down", "may be down"),
    (Health::Degraded, "is degraded", "are degraded"),
    (Health::Paused, "is paused", "are paused"),
    (Health::Serving, "is serving", "are serving"),
];

/// A health of a newer release counts as unknown.
fn rank(service: &Service) -> usize {
    PHRASES.iter().position(|(health, ..)| *health == service.health()).unwrap_or(1)
}

/// Whether clients may get no answer.
pub fn may_be_down(service: &Service) -> bool {
    rank(service) <= 1
}

/// Whether a person should wait. Programs written against 0.6.0 call this.
pub fn is_handled(service: &Service) -> bool {
    service.is_handled
}

/// The command that helps with a problem, for a view that shows the whole service already.
pub fn remedy<'a>(service: &Service, problem: &'a ReadinessProblem) -> Option<&'a str> {
    (problem.next != format!("baton service show {}", service.name)).then_some(&problem.next)
}

/// Puts the worst services first. Of those that are down, a cause comes before the services that need it.
pub fn sort(services: &mut [Service]) {
    let down =
        BTreeSet::from_iter(services.iter().filter(|one| may_be_down(one)).map(|one| one.name.clone()));
    services.sort_by_cached_key(|service| {
        let is_down = may_be_down(service);
        let waits = is_down && service.needs.iter().any(|need| down.contains(need));
        (!is_down, waits, !service.needs_person, rank(service))
    });
}

/// Whether a view should explain it, and not only list it.
pub fn is_urgent(service: &Service) -> bool {
    service.needs_person || may_be_down(service)
}

/// A service with the worst health.
pub fn worst(services: &[Service]) -> Option<&Service> {
    services.iter().min_by_key(|service| (rank(service), !service.needs_person))
}

/// The worst health and the services that have it, as in `shop is down, and needs a person`. `None` without services.
pub fn headline(services: &[Service]) -> Option<String> {
    let worst = rank(worst(services)?);
    let named = Vec::from_iter(services.iter().filter(|service| rank(service) == worst));
    let (health, one, several) = PHRASES[worst];
    let state = match (&named[..], named.len(), services.len()) {
        ([only], ..) => format!("{} {one}", only.name),
        (_, count, all) if count == all && (health == Health::Serving || count > MAX_NAMED) => {
            format!("All {all} services {several}")
        }
        ([first @ .., last], ..=MAX_NAMED, _) => {
            let first = Vec::from_iter(first.iter().map(|service| &*service.name));
            format!("{} and {} {several}", first.join(", "), last.name)
        }
        (_, count, all) => format!("{count} of {all} services {several}"),
    };
    let asking = Vec::from_iter(services.iter().filter(|service| service.needs_person));
    Some(match &asking[..] {
        [] => state,
        [_] if asking == named => format!("{state}, and needs a person"),
        _ if asking == named => format!("{state}, and need a person"),
        [only] => format!("{state}, and {} needs a person", only.name),
        _ => format!("{state}; {} services need a person", asking.len()),
    })
}

/// The part that a side plays.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Duty {
    /// Clients should be served here.
    Serves,
    /// It follows the primary, or could be started.
    StandsBy,
    /// It should serve or stand by, and does not.
    Fails,
}

/// The word for a status or a role of the protocol, which keeps its released values.
pub fn usual_word(value: &str) -> &str {
    match value {
        "silent" => "unreachable",
        "standby" => "replica",
        other => other,
    }
}

/// The duty of the side in a region, and a word for its state. `None` if the service has no side there.
pub fn describe_side(service: &Service, region: &str) -> Option<(Duty, String)> {
    let state = ServiceState::from_name(service.regions.get(region)?);
    let is_silent = service.silent.iter().any(|silent| silent == region);
    let Some(side) = service.sides.iter().find(|side| side.region == region) else {
        let (duty, word) = match state {
            _ if is_silent => (Duty::Fails, "unreachable"),
            ServiceState::Inactive => (Duty::StandsBy, "inactive"),
            _ if service.health() == Health::Down => (Duty::Fails, "down"),
            ServiceState::Active if !may_be_down(service) => (Duty::Serves, "active"),
            _ => (Duty::Fails, "unknown"),
        };
        return Some((duty, word.to_owned()));
    };
    let role = if is_silent && side.role == "unknown" { "unreachable" } else { &side.role };
    let is_barred = service.health() == Health::Down
        && !service.entry_points.is_empty()
        && service.entry_points.iter().all(|one| one.leads_to.as_ref() != Some(&side.region))
        && service.canary.iter().all(|one| one.failure.is_none());
    Some(match side.share {
        Some(0) if side.sick => (Duty::Fails, "sick, drained".to_owned()),
        Some(0) => (Duty::StandsBy, "drained".to_owned()),
        Some(_) if side.sick => (Duty::Fails, "sick".to_owned()),
        Some(100) => (Duty::Serves, "active".to_owned()),
        Some(share) => (Duty::Serves, format!("{share} % of its share")),
        None if side.primary && role == "standby" => (Duty::Fails, "runs as a replica".to_owned()),
        None if side.primary && role == "primary" && is_barred => {
            (Duty::StandsBy, "primary, no clients".to_owned())
        }
        None if side.primary && service.health() == Health::Down => (Duty::Fails, "primary, down".to_owned()),
        None if side.primary && may_be_down(service) => (Duty::Fails, "primary, unknown".to_owned()),
        // The health of a paused service does not say whether it serves.
        None if side.primary && role != "primary" && service.health() == Health::Paused => {
            (Duty::Fails, format!("primary, {role}"))
        }
        None if side.primary => (Duty::Serves, "primary".to_owned()),
        None if side.follows => (Duty::StandsBy, "replica".to_owned()),
        None if role == "standby" && may_be_down(service) => (Duty::StandsBy, "replica".to_owned()),
        None if role == "stopped" && side.open.is_none() => (Duty::StandsBy, "spare".to_owned()),
        None if role == "primary" && side.open.is_none() => (Duty::StandsBy, "spare, running".to_owned()),
        None if role == "standby" => (Duty::Fails, "not following".to_owned()),
        None if role == "primary" => (Duty::Fails, "runs as a primary".to_owned()),
        None => (Duty::Fails, role.to_owned()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A `!` marks a service that needs a person.
    fn headline_of(healths: &str) -> String {
        let services = healths.split(' ').zip('a'..).map(|(health, name)| {
            let mut service = Service::default();
            (service.name, service.needs_person) = (name.to_string(), health.ends_with('!'));
            service.health = health.trim_end_matches('!').to_owned();
            service
        });
        headline(&Vec::from_iter(services)).unwrap()
    }

    #[test]
    fn the_primary_of_a_paused_service_looks_healthy_only_while_it_runs() {
        for (role, duty) in [("primary", Duty::Serves), ("stopped", Duty::Fails), ("unknown", Duty::Fails)] {
            let (mut service, mut side) = (Service::default(), baton_client::view::ServiceSide::default());
            (side.region, side.role, side.primary) = ("east".into(), role.into(), true);
            (service.health, service.sides) = ("paused".into(), vec![side]);
            service.regions.insert("east".into(), "active".into());
            assert_eq!(describe_side(&service, "east").unwrap().0, duty, "{role}");
        }
    }

    #[test]
    fn the_headline_names_the_worst_services_and_those_that_need_a_person() {
        for (healths, expected) in [
            ("serving", "a is serving"),
            ("serving serving", "All 2 services are serving"),
            ("serving paused degraded", "c is degraded"),
            ("degraded down!", "b is down, and needs a person"),
            ("degraded! down", "b is down, and a needs a person"),
            ("down! down! serving", "a and b are down, and need a person"),
            ("down! down! down down unknown", "4 of 5 services are down; 2 services need a person"),
            ("serving a-later-word", "b may be down"),
        ] {
            assert_eq!(headline_of(healths), expected);
        }
    }
}
