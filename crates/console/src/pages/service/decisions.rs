//! The decisions that a service offers in its present state.

use baton_client::view::{Danger, Health, Service, ServiceSide, ServiceState};
use baton_report::services::may_be_down;
use maud::html;

use crate::address;
use crate::format::data_loss;
use crate::pages::form::{Form, FormOptions, Offer};
use crate::pages::layout::Card;
use crate::rendered_page::Part;

/// Something that a person can do with a service. Most name a region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Decision {
    Enter(String),
    Leave(String),
    AcceptLoss(String),
    DeclareOff(String),
    Discard(String),
    Pause,
    Resume,
}

impl Decision {
    /// Those that are possible now, the least dangerous first.
    pub(crate) fn all(service: &Service) -> Vec<Decision> {
        let (sides, is_down) = (service.sides.iter(), may_be_down(service));
        let region = |side: &ServiceSide| side.region.clone();
        let mut all = Vec::new();
        if service.sides.is_empty() {
            let is_active = |region: &&String| {
                ServiceState::from_name(&service.regions[*region]) != ServiceState::Inactive
            };
            let (left, entered): (Vec<_>, Vec<_>) =
                service.regions.keys().filter(|_| service.can_move).partition(is_active);
            all.extend(
                entered
                    .into_iter()
                    .filter(|region| !service.silent.contains(region))
                    .cloned()
                    .map(Decision::Enter),
            );
            all.extend(
                left.into_iter().filter(|_| service.limits.at_most.is_none()).cloned().map(Decision::Leave),
            );
            return all;
        } else if service.health() == Health::Paused {
            return vec![Decision::Resume];
        }
        let can_enter = |side: &&ServiceSide| {
            side.share.map_or(!side.primary && side.obstacle.is_none(), |share| share < 100)
        };
        all.extend(sides.clone().filter(can_enter).map(region).map(Decision::Enter));
        let has_relief = |side: &&ServiceSide| {
            sides.clone().any(|other| other.region != side.region && other.share > Some(0) && !other.sick)
        };
        all.extend(
            sides
                .clone()
                .filter(|side| side.share > Some(0))
                .filter(has_relief)
                .map(region)
                .map(Decision::Leave),
        );
        all.push(Decision::Pause);
        all.extend(
            sides
                .clone()
                .filter(|side| side.has_own_commits && !side.primary)
                .map(region)
                .map(Decision::Discard),
        );
        let has_data = |side: &&ServiceSide| {
            side.open.is_some() && side.may_take_over && side.position.is_some() && side.role != "unknown"
        };
        let loses = |side: &&ServiceSide| match side.primary {
            true => service.needs_person && side.role != "stopped" && side.open == Some(false),
            false => side.obstacle.is_some(),
        };
        for side in sides.filter(|_| is_down).filter(has_data).filter(loses) {
            let decision = side
                .unfenced
                .clone()
                .map_or_else(|| Decision::AcceptLoss(region(side)), Decision::DeclareOff);
            if !all.contains(&decision) {
                all.push(decision);
            }
        }
        all
    }

    /// Its value in a form.
    pub(crate) fn value(&self) -> String {
        match self {
            Decision::Enter(region) => format!("to:{region}"),
            Decision::Leave(region) => format!("from:{region}"),
            Decision::AcceptLoss(region) => format!("accept-loss:{region}"),
            Decision::DeclareOff(region) => format!("off:{region}"),
            Decision::Discard(region) => format!("discard:{region}"),
            Decision::Pause => "pause".to_owned(),
            Decision::Resume => "resume".to_owned(),
        }
    }

    /// The harm that a person must confirm by typing the region.
    pub(crate) fn danger(&self, service: &Service) -> Option<Danger> {
        let (region, text) = match self {
            Decision::AcceptLoss(region) => (region, describe_loss(service, region)),
            Decision::DeclareOff(region) => {
                (region, format!("if the host in {region} is not off, two sides can take writes"))
            }
            Decision::Discard(region) => {
                (region, format!("{region} may have commits that the primary lacks"))
            }
            Decision::Enter(region)
                if service.sides.iter().any(|side| side.region == *region && side.sick) =>
            {
                (region, format!("{region} is sick, so its clients would fail"))
            }
            _ => return None,
        };
        Some(Danger { region: region.clone(), text })
    }

    fn offer(&self, service: &Service) -> Offer {
        let is_shared = service.sides.iter().any(|side| side.share.is_some());
        let (label, effect) = match self {
            Decision::Enter(region) if is_shared => {
                (format!("Return {region}"), format!("{region} gets its full share at once."))
            }
            Decision::Enter(region) => (
                format!("Move to {region}"),
                match (may_be_down(service), &service.lease) {
                    _ if service.sides.is_empty() => "Starts the plan that the file names.".to_owned(),
                    (true, Some(_)) => format!("Fails over: {}.", describe_loss(service, region)),
                    (true, None) => format!("{region} becomes the primary."),
                    (false, _) => format!("{region} becomes the primary. Clients may see a short gap."),
                },
            ),
            Decision::Leave(region) => {
                (format!("Drain {region}"), format!("{region} gets no traffic until a person returns it."))
            }
            Decision::AcceptLoss(region) => {
                (format!("Accept the loss of a move to {region}"), format!("{region} becomes the primary."))
            }
            Decision::DeclareOff(region) => {
                (format!("Confirm that {region} is off"), "Another side can then take over.".to_owned())
            }
            Decision::Discard(region) => {
                (format!("Discard the commits of {region}"), format!("{region} becomes a copy again."))
            }
            Decision::Pause => (
                "Pause".to_owned(),
                "Baton starts nothing for this service, and does not fail over.".to_owned(),
            ),
            Decision::Resume => ("Resume".to_owned(), "Baton keeps this service serving again.".to_owned()),
        };
        let warning =
            self.danger(service).map(|danger| format!(" Careful: {}.", danger.text)).unwrap_or_default();
        Offer::new(&self.value(), &label, &(effect + &warning))
    }
}

fn describe_loss(service: &Service, region: &str) -> String {
    match service.sides.iter().find(|side| side.region == region).and_then(|side| side.loss_ms) {
        None => format!("it is unknown how many writes {region} lacks"),
        Some(0) => format!("{region} lacks no write"),
        ms => format!("{region} lacks up to {} of writes", data_loss(ms)),
    }
}

/// Nothing is preselected, because each choice changes what clients get.
pub(super) fn render(service: &Service, forms: &FormOptions) -> Part {
    let is_allowed = service.plans.iter().any(|plan| forms.rights.has_role("operator", Some(plan)));
    let decisions = Decision::all(service);
    let records_reason =
        decisions.iter().any(|one| matches!(one, Decision::DeclareOff(_) | Decision::Discard(_)));
    let offers = Vec::from_iter(decisions.iter().map(|decision| decision.offer(service)));
    if !is_allowed || offers.is_empty() {
        return Part::new("decide", html! { div id="decide" {} });
    }
    let form = Form::new("service-form", address::service(&service.name), offers);
    Card::new("decide", "Decide").render(Form { omits_reason: !records_reason, ..form }.render(forms))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service(health: &str, change: fn(&mut ServiceSide, &mut ServiceSide)) -> Service {
        let [mut east, mut west] = ["east", "west"].map(|region| {
            let mut side = ServiceSide::default();
            (side.region, side.role, side.may_take_over) = (region.into(), "standby".into(), true);
            (side.open, side.position) = (Some(true), Some(7));
            side
        });
        (east.primary, east.role) = (true, "unknown".into());
        change(&mut east, &mut west);
        let mut service = Service::default();
        (service.health, service.sides) = (health.into(), vec![east, west]);
        service
    }

    /// A `!` marks a decision that must be confirmed.
    fn offers(service: &Service) -> String {
        let mark = |one: &Decision| one.value() + if one.danger(service).is_some() { "!" } else { "" };
        Vec::from_iter(Decision::all(service).iter().map(mark)).join(" ")
    }

    #[test]
    fn a_loss_can_be_accepted_only_during_an_outage_and_after_the_fence() {
        let lags = |_: &mut ServiceSide, west: &mut ServiceSide| west.obstacle = Some("it lags".into());
        assert_eq!(offers(&service("down", |_, _| {})), "to:west pause");
        assert_eq!(offers(&service("degraded", lags)), "pause");
        assert_eq!(offers(&service("down", lags)), "pause accept-loss:west!");
        let unfenced = service("unknown", |_, west| {
            (west.obstacle, west.unfenced) = (Some("it lags".into()), Some("east".into()))
        });
        assert_eq!(offers(&unfenced), "pause off:east!");
    }

    #[test]
    fn the_last_healthy_side_cannot_be_drained_and_a_sick_one_returns_only_after_a_warning() {
        let drained = service("degraded", |east, west| {
            (east.share, east.sick, west.share) = (Some(0), true, Some(100))
        });
        assert_eq!(offers(&drained), "to:east! pause");
    }
}
