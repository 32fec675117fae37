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
        all.extend(sides.clone().filter(|side| side.share > Some(0)).map(region).map(Decision::Leave));
        all.push(Decision::Pause);
        let has_data = |side: &&ServiceSide| {
            side.open.is_some() && side.may_take_over && side.position.is_some() && side.role != "unknown"
        };
        let loses = |side: &&ServiceSide| {
            if side.primary {
                service.needs_person && side.role != "stopped"
            } else {
                side.obstacle.is_some()
            }
        };
        all.extend(
            sides.filter(|_| is_down).filter(has_data).filter(loses).map(region).map(Decision::AcceptLoss),
        );
        all
    }

    /// Its value in a form.
    pub(crate) fn value(&self) -> String {
        match self {
            Decision::Enter(region) => format!("to:{region}"),
            Decision::Leave(region) => format!("from:{region}"),
            Decision::AcceptLoss(region) => format!("accept-loss:{region}"),
            Decision::Pause => "pause".to_owned(),
            Decision::Resume => "resume".to_owned(),
        }
    }

    /// The harm that a person must confirm by typing the region.
    pub(crate) fn danger(&self, service: &Service) -> Option<Danger> {
        let Decision::AcceptLoss(region) = self else { return None };
        Some(Danger { region: region.clone(), text: describe_loss(service, region) })
    }

    fn offer(&self, service: &Service) -> Offer {
        let is_shared = service.sides.iter().any(|side| side.share.is_some());
        let (label, effect) = match self {
            Decision::Enter(region) if is_shared => {
                (format!("Return {region}"), format!("{region} gets its traffic back, in stages."))
            }
            Decision::Enter(region) if service.sides.is_empty() => {
                (format!("Move to {region}"), "Starts the plan that the file names.".to_owned())
            }
            Decision::Enter(region) if may_be_down(service) && service.lease.is_some() => {
                (format!("Move to {region}"), format!("Fails over: {}.", describe_loss(service, region)))
            }
            Decision::Enter(region) => (
                format!("Move to {region}"),
                format!("{region} becomes the primary. Clients may see a short gap."),
            ),
            Decision::Leave(region) => {
                (format!("Drain {region}"), format!("{region} gets no traffic until a person returns it."))
            }
            Decision::AcceptLoss(region) => (
                format!("Accept the loss of a move to {region}"),
                format!("{}. You confirm that next.", describe_loss(service, region)),
            ),
            Decision::Pause => (
                "Pause".to_owned(),
                "Baton starts nothing for this service, and does not fail over.".to_owned(),
            ),
            Decision::Resume => ("Resume".to_owned(), "Baton keeps this service serving again.".to_owned()),
        };
        Offer::new(&self.value(), &label, &effect)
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
    let offers = Vec::from_iter(Decision::all(service).iter().map(|decision| decision.offer(service)));
    if !is_allowed || offers.is_empty() {
        return Part::new("decide", html! { div id="decide" {} });
    }
    let form = Form::new("service-form", address::service(&service.name), offers);
    Card::new("decide", "Decide").render(Form { omits_reason: true, ..form }.render(forms))
}
