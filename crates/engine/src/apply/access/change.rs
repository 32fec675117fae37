//! Changes roles, invitations, accounts and revocations.

use baton_plan::shell::quoted;

use crate::access::state::{AccessChange, IdentityProvider};
use crate::log::{Answer, Moment, Rejection, Reply};
use crate::state::State;

impl State {
    /// Changes who may do what. `Accept` returns whom the invitation names.
    pub(crate) fn change_access(&mut self, at: Moment, change: &AccessChange) -> Reply {
        let now_ms = at.stamp.wall_ms;
        let rules = self.rules();
        let access = &mut self.access;
        access.invitations.retain(|_, invitation| invitation.until_wall_ms > now_ms);
        match change {
            AccessChange::Grant(grant) => drop(access.grants.insert(grant.clone())),
            AccessChange::Withdraw(grant) => {
                if !access.grants.remove(grant) {
                    let to = &grant.to;
                    let role = &grant.role;
                    let plans = &grant.plans;
                    let mut administrators = access.administrators_at(now_ms.div_euclid(1000));
                    if role == "admin" && administrators.any(|(name, _)| name == to) {
                        return Err(Rejection::Refused(format!(
                            "{to} is an administrator by certificate; `baton cert revoke {}` ends that",
                            quoted(to)
                        )));
                    }
                    return Err(Rejection::NotFound(format!(
                        "{to} has no role `{role}` for `{plans}`; `baton access list` shows all roles"
                    )));
                }
            }
            AccessChange::Invite { digest, invitation } => {
                access.invitations.insert(digest.clone(), invitation.clone());
            }
            AccessChange::Accept { digest } => {
                let Some(invitation) = access.invitations.remove(digest) else {
                    return Err(Rejection::Refused(
                        "this invitation was used already, or its time is over; ask for another one".into(),
                    ));
                };
                if rules.has_accounts() {
                    access.reserve(&invitation.name);
                }
                return Ok(Answer::Accepted { name: invitation.name });
            }
            AccessChange::SetProvider(provider) => {
                let known = |one: &IdentityProvider| (one.issuer.clone(), one.client.clone());
                // Another provider has other ids, and some have others for each client.
                if access.provider.as_ref().map(known) != provider.as_ref().map(known) {
                    access.forget_accounts();
                }
                access.provider.clone_from(provider);
            }
            AccessChange::Admit(account) => return access.admit(account),
            AccessChange::Assign(account) => access.assign(account, now_ms.div_euclid(1000)),
            AccessChange::Recognize { name, administrator } => {
                access.administrators.insert(name.clone(), *administrator);
            }
            AccessChange::CreateLink { digest, link } => return access.create_link(digest, link, now_ms),
            AccessChange::UseLink { digest } => return access.use_link(digest, now_ms),
            AccessChange::Host(change) => return self.change_hosts(at, change),
            AccessChange::Revoke { name } => {
                access.revoked.insert(name.clone(), now_ms.div_euclid(1000));
                access.invitations.retain(|_, invitation| invitation.name != *name);
            }
        }
        Ok(Answer::Done)
    }
}
