//! Replaces the name and the roles that a request claims by those that the caller's certificate proves.

use std::collections::BTreeSet;

use baton_api as api;
use baton_engine::access::Access;
use baton_identity::accept::Caller;
use baton_identity::name::{Name, VerifiedIdentity};
use tonic::{Code, Extensions, Status};

use super::roles::{describe_missing, has_role, names, roles_of};

/// The decisions that answer an approval.
pub(super) const ANSWERS: [&str; 2] = ["approve", "decline"];

/// The fields in which a request says who sends it.
pub(crate) struct Claims {
    pub(crate) operator: String,
    pub(crate) roles: Vec<String>,
}

impl Claims {
    /// The caller's verified name, and its roles for this plan. Without a plan, only roles for all plans count.
    /// `None` if the request's own claims apply: without certificates, or when a coordinator forwards it.
    pub(crate) fn proven_by(caller: &Caller, access: &Access, plan: Option<&str>) -> Option<Claims> {
        let Caller::Proven(proven) = caller else { return None };
        if matches!(proven.name, Name::Coordinator(_)) {
            return None;
        }
        let roles = roles_of(proven, access, |grant| grant.covers(plan));
        Some(Claims {
            operator: identity_name(proven),
            roles: roles.into_iter().map(str::to_owned).collect(),
        })
    }
}

/// Refuses a caller without this role for the plan. Without a plan, the caller needs it for all plans.
pub(crate) fn require_role(
    caller: &Caller,
    access: &Access,
    role: &'static str,
    plan: Option<&str>,
) -> Result<(), Status> {
    let Caller::Proven(proven) = caller else { return Ok(()) };
    let roles = roles_of(proven, access, |grant| grant.covers(plan));
    if matches!(proven.name, Name::Coordinator(_)) || has_role(&roles, role) {
        return Ok(());
    }
    Err(refused(describe_missing(&proven.name, &[role], plan), plan.unwrap_or_default()))
}

/// Whether a name belongs to a team: somebody is an author of some plans, and a plan of this name would be one of them.
pub(crate) fn is_reserved(access: &Access, name: &str) -> bool {
    access
        .grants
        .iter()
        .any(|grant| grant.role == "author" && !grant.covers(None) && grant.covers(Some(name)))
}

/// The plans for which a caller is at least an operator, separated by commas; `None` if that is so for all plans.
pub(crate) fn operated_plans(caller: &Caller, access: &Access) -> Option<String> {
    let Caller::Proven(identity) = caller else { return None };
    require_role(caller, access, "operator", None).err()?;
    let names = names(identity);
    let grants = access
        .grants
        .iter()
        .filter(|grant| names.contains(&grant.to) && has_role(&[grant.role.as_str()].into(), "operator"));
    let plans: BTreeSet<_> = grants.map(|grant| grant.plans.as_str()).collect();
    Some(Vec::from_iter(plans).join(","))
}

/// A refusal. `about` is its subject in the audit.
fn refused(why: String, about: &str) -> Status {
    Status::with_details(Code::PermissionDenied, why, about.to_owned().into())
}

/// Who sends a request, as its certificate proves it.
pub(crate) fn caller_of(request: &Extensions) -> Caller {
    request.get::<Caller>().cloned().unwrap_or(Caller::Unsecured)
}

/// A caller's name in the audit.
pub(crate) fn caller_name(caller: &Caller) -> String {
    match caller {
        Caller::Proven(proven) => identity_name(proven),
        Caller::Anonymous | Caller::Unsecured => "somebody without a certificate".to_owned(),
    }
}

/// An identity's name in the audit and in timelines. Programs keep their prefix, so that none is mistaken for a person.
fn identity_name(proven: &VerifiedIdentity) -> String {
    match &proven.name {
        Name::Person(name) => name.clone(),
        other => other.to_string(),
    }
}

/// Refuses a decision that the caller's roles do not cover. An approval counts people, and a caller with only a role that
/// approvals ask for can only answer those that do: `asked_for` are the roles of the step's approval.
pub(crate) fn authorize_decision(
    caller: &Caller,
    request: &api::DecisionRequest,
    plan: Option<&str>,
    asked_for: &[String],
) -> Result<(), Status> {
    let Caller::Proven(proven) = caller else { return Ok(()) };
    let about = format!("{}/{}", request.run, request.step);
    let refused = |why: String| Err(refused(why, about.trim_end_matches('/')));
    let name = &proven.name;
    if request.decision == "approve" && matches!(name, Name::Program(_)) {
        return refused(format!("only a person can approve, and this is {name}"));
    }
    let roles = request.roles.iter().map(String::as_str).collect();
    let answers = ANSWERS.contains(&request.decision.as_str());
    let is_asked = request.roles.iter().any(|role| asked_for.contains(role));
    // A caller who may not answer an approval may not bypass it either.
    if !answers && !asked_for.is_empty() && !is_asked && !has_role(&roles, "admin") {
        let bypasses = ["skip", "resolve_succeeded"].contains(&request.decision.as_str());
        if bypasses && matches!(name, Name::Program(_)) {
            return refused(format!(
                "only a person can let the run go on without an approval, and this is {name}"
            ));
        }
        return refused(describe_missing(name, asked_for, plan));
    }
    let is_asked = answers && is_asked;
    if is_asked || has_role(&roles, "operator") || matches!(name, Name::Coordinator(_)) {
        Ok(())
    } else if answers && !asked_for.is_empty() {
        refused(describe_missing(name, asked_for, plan))
    } else {
        refused(describe_missing(name, &["operator"], plan))
    }
}

#[cfg(test)]
mod tests {
    use baton_engine::access::Grant;

    use super::*;

    fn caller(name: &str) -> Caller {
        let (name, groups) = (Name::parse(name).unwrap(), Vec::new());
        Caller::Proven(VerifiedIdentity { name, cluster: "shop".into(), groups, made_s: 1, ends_s: 2 })
    }

    #[test]
    fn a_role_for_some_plans_counts_for_no_other() {
        let grant = Grant { to: "person/ana".into(), role: "author".into(), plans: "shop-*".into() };
        let access = Access { grants: [grant].into(), ..Access::default() };
        let may = |role, plan| require_role(&caller("person/ana"), &access, role, plan).is_ok();
        assert!(may("author", Some("shop-db")) && may("operator", Some("shop-db")));
        assert!(may("author", Some("shop-*")), "a notification about these plans");
        assert!(!may("operator", Some("pay-db")) && !may("author", None) && !may("author", Some("*")));
    }

    #[test]
    fn an_approver_answers_only_what_asks_for_the_role() {
        let request = |decision: &str, role: &str| api::DecisionRequest {
            decision: decision.into(),
            roles: vec![role.into()],
            ..Default::default()
        };
        let may = |decision, role, asked_for: &[String]| {
            authorize_decision(&caller("person/dan"), &request(decision, role), Some("shop"), asked_for)
                .is_ok()
        };
        let dba = ["dba".to_owned()];
        assert!(may("approve", "dba", &dba) && may("decline", "dba", &dba));
        assert!(!may("skip", "operator", &dba) && may("skip", "admin", &dba) && may("skip", "operator", &[]));
        assert!(!may("approve", "dba", &[]) && !may("finish", "dba", &dba) && !may("cancel", "dba", &dba));
        assert!(may("finish", "operator", &[]) && !may("approve", "viewer", &[]));
        let refusal =
            authorize_decision(&caller("program/ci"), &request("skip", "operator"), Some("shop"), &dba);
        assert!(refusal.unwrap_err().message().starts_with("only a person"));
    }
}
