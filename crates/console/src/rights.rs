//! Which forms the console's certificate may use. The cluster still judges each request, so a form is hidden only if
//! its refusal is certain.

use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use baton_client::view::{Access, Grant, RunView, StepKind, StepView};
use baton_client::{Client, DecisionKind, Error};
use baton_plan::since::Rules;
use tokio::time::timeout;

/// Each role includes those before it. Other roles count only in approvals.
const ROLES: [&str; 3] = ["operator", "author", "admin"];
/// How long a page waits for the roles.
const REFRESH_TIMEOUT: Duration = Duration::from_secs(1);
/// The scope of a request that concerns all plans.
pub(crate) const ALL_PLANS: Option<&str> = Some("*");

/// Whether Baton made this plan from another file, such as `drill:weekly`.
pub(crate) fn is_generated(plan: &str) -> bool {
    plan.contains(':')
}

/// The grants of the certificate, shared by all pages. `None` if it may do everything, or if they are not known.
#[derive(Debug, Clone, Default)]
pub(crate) struct Rights(Arc<RwLock<Option<Vec<Grant>>>>);

impl Rights {
    pub(crate) async fn refresh(&self, client: &Client) {
        if let Ok(Ok(grants)) = timeout(REFRESH_TIMEOUT, self.fetch_grants(client)).await {
            *self.0.write().unwrap_or_else(PoisonError::into_inner) = grants;
        }
    }

    async fn fetch_grants(&self, client: &Client) -> Result<Option<Vec<Grant>>, Error> {
        let Access { grants, administrators, .. } = client.access(true).await?;
        // Only an administrator sees administrators, or sees pages without a grant. Others get only their own grants.
        if !administrators.is_empty() || grants.is_empty() {
            return Ok(None);
        }
        // An older cluster does not list its administrators.
        let was_limited = !self.has_role("admin", ALL_PLANS);
        Ok((was_limited || Rules::of(client.upgrade().await?.cluster_version).has_accounts())
            .then_some(grants))
    }

    /// Whether the certificate has this role for the plan. If the plan is not known, a role for any plan counts.
    pub(crate) fn has_role(&self, role: &str, plan: Option<&str>) -> bool {
        // A generated plan takes the roles of the plan behind it.
        let plan = plan.filter(|plan| !is_generated(plan));
        let fits = |grant: &Grant| {
            let covers = |plan: &str| {
                grant.plans.strip_suffix('*').map_or(grant.plans == plan, |start| plan.starts_with(start))
            };
            let mut higher = ROLES.iter().skip_while(|one| **one != role);
            plan.is_none_or(covers) && (grant.role == role || higher.any(|one| *one == grant.role))
        };
        self.0
            .read()
            .unwrap_or_else(PoisonError::into_inner)
            .as_ref()
            .is_none_or(|grants| grants.iter().any(fits))
    }

    pub(crate) fn can_decide(&self, decision: DecisionKind, run: &RunView, step: Option<&StepView>) -> bool {
        let plan = Some(run.plan.as_str());
        let step = step.filter(|step| step.kind() == StepKind::Approval && !decision.is_about_run());
        let Some(approval) =
            step.and_then(|step| step.approval.as_ref()).filter(|approval| !approval.roles.is_empty())
        else {
            return self.has_role("operator", plan);
        };
        // An approval in a child plan needs the role for that plan.
        let plan = plan.filter(|_| step.is_some_and(|step| step.parent.is_none()));
        let is_asked = approval.roles.iter().any(|role| self.has_role(role, plan));
        let is_answer = matches!(decision, DecisionKind::Approve | DecisionKind::Decline);
        is_asked && (is_answer || self.has_role("operator", plan)) || self.has_role("admin", plan)
    }
}

#[cfg(test)]
mod tests {
    use baton_client::DecisionKind::{Approve, Cancel, Skip};

    use super::*;
    use crate::samples::{approval, run};

    #[test]
    fn each_role_gets_the_decisions_that_the_cluster_accepts() {
        let mut step = StepView { kind: "approval".into(), ..approval("ok", None) };
        step.approval.as_mut().unwrap().roles = vec!["dba".into()];
        let run = run(Vec::new());
        for (roles, plans, expected, is_for_all) in [
            ("viewer", "*", &[][..], false),
            ("dba", "shop", &[Approve], false),
            ("operator", "sh*", &[Cancel], false),
            ("author dba", "*", &[Approve, Skip, Cancel], true),
            ("author dba", "pay-*", &[], false),
        ] {
            let grant =
                |role: &str| Grant { to: "person/ana".into(), role: role.into(), plans: plans.into() };
            let rights = Rights(Arc::new(Some(roles.split(' ').map(grant).collect::<Vec<_>>()).into()));
            let mut allowed = vec![Approve, Skip, Cancel];
            allowed.retain(|decision| rights.can_decide(*decision, &run, Some(&step)));
            assert_eq!(
                (&allowed[..], rights.has_role("operator", ALL_PLANS)),
                (expected, is_for_all),
                "{roles} for {plans}"
            );
        }
    }
}
