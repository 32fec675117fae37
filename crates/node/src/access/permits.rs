//! Tells a caller what it may do, by asking the rules that judge its requests. Pure.

use std::collections::BTreeMap;

use baton_api::{DecisionRequest, PermitView};
use baton_engine::State;
use baton_engine::access::{Access, ROLES};
use baton_engine::plans::PlanKind;
use baton_identity::accept::Caller;

use super::claims::{ANSWERS, Claims, authorize_decision, require_role};
use super::roles::names;
use crate::grpc::convert::decision_names;

/// A permit for all plans, one for the plans of each of the caller's grants, and one for each generated plan.
pub(crate) fn permits(caller: &Caller, state: &State) -> Vec<PermitView> {
    let Caller::Proven(identity) = caller else { return Vec::new() };
    let own = names(identity);
    let grants = state.access.grants.iter().filter(|grant| own.contains(&grant.to) && !grant.covers(None));
    let mut scopes =
        BTreeMap::from_iter(grants.map(|grant| (grant.plans.as_str(), Some(grant.plans.clone()))));
    if !scopes.is_empty() {
        let generated = state.plans.keys().filter(|plan| PlanKind::of(plan) != PlanKind::Registered);
        scopes.extend(generated.map(|plan| (plan.as_str(), state.automations.plan_behind(plan))));
    }
    scopes.insert("*", None);
    scopes
        .iter()
        .filter_map(|(plans, behind)| permit(caller, &state.access, plans, behind.as_deref()))
        .collect()
}

/// The permit for `plans`, to which the roles for `plan` apply.
fn permit(caller: &Caller, access: &Access, plans: &str, plan: Option<&str>) -> Option<PermitView> {
    let Claims { roles, .. } = Claims::proven_by(caller, access, plan)?;
    let decisions = |asked_for: &[String]| {
        let is_authorized = |decision: &String| {
            let request =
                DecisionRequest { decision: decision.clone(), roles: roles.clone(), ..Default::default() };
            authorize_decision(caller, &request, plan, asked_for).is_ok()
        };
        Vec::from_iter(decision_names().into_iter().map(str::to_owned).filter(is_authorized))
    };
    // Nobody has a role without a name. The engine refuses the answers of those who are not asked.
    let mut when_not_asked = decisions(&[String::new()]);
    when_not_asked.retain(|decision| !ANSWERS.contains(&decision.as_str()));
    let included = ROLES.into_iter().filter(|role| require_role(caller, access, role, plan).is_ok());
    Some(PermitView {
        plans: plans.to_owned(),
        roles: included.map(str::to_owned).collect(),
        decisions: decisions(&[]),
        when_asked: decisions(&roles),
        when_not_asked,
        approves_as: roles,
    })
}

#[cfg(test)]
mod tests {
    use baton_engine::access::Grant;
    use baton_identity::name::{Name, VerifiedIdentity};

    use super::*;

    #[test]
    fn each_role_gets_the_decisions_that_the_cluster_accepts() {
        let (name, cluster) = (Name::Person("ana".into()), "c".into());
        let ana = Caller::Proven(VerifiedIdentity {
            name,
            cluster,
            groups: Default::default(),
            made_s: 1,
            ends_s: 2,
        });
        for (roles, expected) in [
            ("dba", ["", "approve", ""]),
            ("author dba", ["approve skip", "approve skip", ""]),
            ("admin", ["approve skip", "approve skip", "skip"]),
        ] {
            let mut state = State::default();
            let grant =
                |role: &str| Grant { to: "person/ana".into(), role: role.into(), plans: "sh*".into() };
            state.access.grants.extend(roles.split(' ').map(grant));
            let [all, own] = permits(&ana, &state).try_into().unwrap();
            assert_eq!(all, PermitView { plans: "*".into(), ..PermitView::default() });
            assert_eq!(own.roles.contains(&"operator".into()), roles != "dba");
            let found = [own.decisions, own.when_asked, own.when_not_asked].map(|mut decisions| {
                decisions.retain(|decision| decision == "approve" || decision == "skip");
                decisions.join(" ")
            });
            assert_eq!(found, expected, "{roles}");
        }
    }
}
