//! Which forms the console's certificate may use, as the coordinator says. It still judges each request.

use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use baton_client::view::{Permit, RunView, StepKind, StepView};
use baton_client::{Client, DecisionKind};
use tokio::time::timeout;

/// How long a page waits for the roles.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(1);
/// The scope of a request that concerns all plans.
pub(crate) const ALL_PLANS: Option<&str> = Some("*");

/// The permits of the certificate, shared by all pages. Without any, nothing is known and every form is shown.
#[derive(Debug, Clone, Default)]
pub(crate) struct Rights(Arc<RwLock<Vec<Permit>>>);

impl Rights {
    pub(crate) async fn refresh(&self, client: &Client) {
        if let Ok(Ok(permits)) = timeout(REFRESH_TIMEOUT, client.permits(true)).await {
            *self.0.write().unwrap_or_else(PoisonError::into_inner) = permits;
        }
    }

    /// If the plan is not known, a permit for any plan counts.
    fn has_permit(&self, plan: Option<&str>, allows: impl Fn(&Permit) -> bool) -> bool {
        let permits = self.0.read().unwrap_or_else(PoisonError::into_inner);
        permits.is_empty()
            || permits.iter().any(|permit| plan.is_none_or(|plan| permit.covers(plan)) && allows(permit))
    }

    pub(crate) fn has_role(&self, role: &str, plan: Option<&str>) -> bool {
        self.has_permit(plan, |permit| permit.roles.iter().any(|own| own == role))
    }

    pub(crate) fn can_add_note(&self, plan: &str) -> bool {
        self.has_permit(Some(plan), |permit| permit.approves_as.iter().any(|role| role != "viewer"))
    }

    pub(crate) fn can_decide(&self, decision: DecisionKind, run: &RunView, step: Option<&StepView>) -> bool {
        let step = step.filter(|step| step.kind() == StepKind::Approval && !decision.is_about_run());
        let asked = step.and_then(|step| step.approval.as_ref()).map_or(&[][..], |approval| &approval.roles);
        // The view does not say to which child plan an approval belongs.
        let is_of_child = !asked.is_empty() && step.is_some_and(|step| step.parent.is_some());
        let plan = (!is_of_child).then_some(run.plan.as_str());
        self.has_permit(plan, |permit| permit.decisions_for(asked).contains(&decision.to_string()))
    }
}

#[cfg(test)]
mod tests {
    use baton_client::DecisionKind::{Approve, Cancel, Skip};

    use super::*;
    use crate::samples::{approval, run};

    #[test]
    fn a_form_has_the_decisions_of_the_permit_for_its_plan_and_its_approval() {
        let mut step = StepView { kind: "approval".into(), ..approval("ok", None) };
        step.approval.as_mut().unwrap().roles = vec!["dba".into()];
        for (role, plans, expected) in
            [("dba", "shop", &[Approve, Cancel][..]), ("lead", "sh*", &[Skip, Cancel]), ("dba", "pay-*", &[])]
        {
            let mut permit = Permit::default();
            permit.plans = plans.into();
            [permit.approves_as, permit.decisions, permit.when_asked, permit.when_not_asked] =
                [role, "cancel", "approve", "skip"].map(|word| vec![word.into()]);
            let rights = Rights(Arc::new(vec![permit].into()));
            let mut allowed = vec![Approve, Skip, Cancel];
            allowed.retain(|decision| rights.can_decide(*decision, &run(Vec::new()), Some(&step)));
            assert_eq!(allowed, expected, "{role} for {plans}");
        }
    }
}
