//! The decisions that a service offers in its present state.

use baton_client::view::{Danger, Service, ServiceOffer, ServiceState};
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
    /// The service beside which it runs, and the region to which both move.
    MoveBeside(String, String),
    Leave(String),
    AcceptLoss(String),
    DeclareOff(String),
    Discard(String),
    Pause,
    Resume,
    CancelRestart,
}

impl Decision {
    /// Those that are possible now, the least dangerous first. For a managed service, the pilot chooses them.
    pub(crate) fn all(service: &Service) -> Vec<Decision> {
        if !service.sides.is_empty() {
            return service.offers.iter().filter_map(Decision::of).collect();
        }
        let is_active =
            |region: &String| ServiceState::from_name(&service.regions[region]) != ServiceState::Inactive;
        let (left, entered): (Vec<_>, Vec<_>) =
            service.regions.keys().filter(|_| service.can_move).cloned().partition(is_active);
        let entered = entered.into_iter().filter(|region| !service.silent.contains(region));
        let left = left.into_iter().filter(|_| service.limits.at_most.is_none());
        entered.map(Decision::Enter).chain(left.map(Decision::Leave)).collect()
    }

    fn of(offer: &ServiceOffer) -> Option<Decision> {
        Some(match (offer.action.as_str(), offer.region.clone()) {
            ("enter", Some(region)) => Decision::Enter(region),
            ("move_beside", Some(region)) => Decision::MoveBeside(offer.service.clone()?, region),
            ("leave", Some(region)) => Decision::Leave(region),
            ("accept_loss", Some(region)) => Decision::AcceptLoss(region),
            ("declare_off", Some(region)) => Decision::DeclareOff(region),
            ("discard", Some(region)) => Decision::Discard(region),
            ("pause", _) => Decision::Pause,
            ("cancel_restart", _) => Decision::CancelRestart,
            ("resume", _) => Decision::Resume,
            _ => return None,
        })
    }

    /// Its value in a form.
    pub(crate) fn value(&self) -> String {
        match self {
            Decision::Enter(region) => format!("to:{region}"),
            Decision::MoveBeside(_, region) => format!("beside:{region}"),
            Decision::Leave(region) => format!("from:{region}"),
            Decision::AcceptLoss(region) => format!("accept-loss:{region}"),
            Decision::DeclareOff(region) => format!("off:{region}"),
            Decision::Discard(region) => format!("discard:{region}"),
            Decision::Pause => "pause".to_owned(),
            Decision::CancelRestart => "cancel-restart".to_owned(),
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
            Decision::MoveBeside(other, region) => (
                format!("Move {other} to {region}"),
                format!("{other} moves without a loss, and {} follows it.", service.name),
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
                (format!("Discard the commits of {region}"), format!("{region} becomes a replica again."))
            }
            Decision::Pause => (
                "Pause".to_owned(),
                "Baton starts nothing for this service, and does not fail over.".to_owned(),
            ),
            Decision::CancelRestart => (
                "Cancel the restart".to_owned(),
                "Baton brings the present side back, and takes no further one.".to_owned(),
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
    use baton_client::view::ServiceSide;

    use super::*;

    #[test]
    fn dangerous_offers_must_be_confirmed_and_unknown_ones_are_left_out() {
        let (mut service, mut east) = (Service::default(), ServiceSide::default());
        (east.region, east.sick) = ("east".into(), true);
        service.sides.push(east);
        for words in
            ["enter west", "enter east", "pause", "a-later-word", "declare_off east", "accept_loss west"]
        {
            let (mut offer, mut words) = (ServiceOffer::default(), words.split(' ').map(str::to_owned));
            (offer.action, offer.region) = (words.next().unwrap(), words.next());
            service.offers.push(offer);
        }
        let mark = |one: &Decision| one.value() + if one.danger(&service).is_some() { "!" } else { "" };
        let marked = Vec::from_iter(Decision::all(&service).iter().map(mark));
        assert_eq!(marked, ["to:west", "to:east!", "pause", "off:east!", "accept-loss:west!"]);
    }
}
