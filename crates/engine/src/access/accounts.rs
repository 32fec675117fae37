//! Maps accounts at the identity provider to people. The name of an account proves nothing, because people can change
//! it.

use baton_plan::shell::quoted;

use crate::access::name_matching::normalize;
use crate::access::state::{Access, Account};
use crate::log::{Answer, Rejection, Reply};

/// Stands for the account of an invited person. The id of a real account is ASCII.
const INVITED_PREFIX: &str = "§invited ";

impl Access {
    /// Gives an account that is new here its name, unless another account has it.
    pub(crate) fn admit(&mut self, account: &Account) -> Reply {
        let Account { id, name } = account;
        let accounts = &mut self.accounts;
        let administrators = self.administrators.keys().filter_map(|name| name.strip_prefix("person/"));
        let is_same = |taken: &str| normalize(taken) == normalize(name);
        if !accounts.contains_key(id)
            && accounts.values().map(String::as_str).chain(administrators).any(is_same)
        {
            return Err(Rejection::Refused(format!(
                "somebody else with the name {name} has logged in before, from another account or with a certificate; an \
                 administrator can say who you are: `baton access account --id={} --person NAME`",
                quoted(id)
            )));
        }
        let name = accounts.entry(id.clone()).or_insert_with(|| name.clone());
        Ok(Answer::Accepted { name: name.clone() })
    }

    /// Reserves the name of a person who has accepted an invitation, so that no account at the provider can claim it.
    pub(crate) fn reserve(&mut self, identity: &str) {
        if let Some(name) = identity.strip_prefix("person/") {
            self.accounts.insert(format!("{INVITED_PREFIX}{name}"), name.to_owned());
        }
    }

    /// Forgets the accounts at a provider that is replaced.
    pub(crate) fn forget_accounts(&mut self) {
        self.accounts.retain(|id, _| id.starts_with(INVITED_PREFIX));
    }

    /// Assigns an account to a name. Certificates of the previous holder of either are refused.
    pub(crate) fn assign(&mut self, account: &Account, now_s: i64) {
        let Account { id, name } = account;
        let accounts = &mut self.accounts;
        if accounts.get(id) == Some(name) {
            return;
        }
        let ends = |other: &String, taken: &String| other == id || normalize(taken) == normalize(name);
        for (_, taken) in accounts.extract_if(.., |other, taken| ends(other, taken)) {
            self.revoked.insert(format!("person/{taken}"), now_s);
        }
        accounts.insert(id.clone(), name.clone());
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::state::Administrator;

    fn account(id: &str, name: &str) -> Account {
        Account { id: id.into(), name: name.into() }
    }

    fn admitted(access: &mut Access, id: &str, name: &str) -> Option<String> {
        match access.admit(&account(id, name)) {
            Ok(Answer::Accepted { name }) => Some(name),
            _ => None,
        }
    }

    #[test]
    fn a_person_is_known_by_the_account_and_not_by_the_name() {
        let mut access = Access::default();
        assert_eq!(admitted(&mut access, "1", "ben").as_deref(), Some("ben"));
        assert_eq!(admitted(&mut access, "2", "kim").as_deref(), Some("kim"));
        // Kim calls herself Ben, and so does somebody new.
        assert_eq!(admitted(&mut access, "2", "ben").as_deref(), Some("kim"));
        assert_eq!(admitted(&mut access, "3", "Ben"), None);
        access.assign(&account("3", "ben2"), 100);
        assert_eq!(admitted(&mut access, "3", "ben").as_deref(), Some("ben2"));
        assert!(access.revoked.is_empty(), "nobody had that name");
    }

    #[test]
    fn no_account_takes_the_name_of_an_invited_person_or_an_administrator() {
        let mut access = Access::default();
        access.reserve("person/pa");
        access.administrators.insert("person/ana".into(), Administrator { made_s: 0, ends_s: 9 });
        access.forget_accounts();
        assert_eq!((admitted(&mut access, "1", "Pa"), admitted(&mut access, "2", "ana")), (None, None));
        access.assign(&account("1", "pa"), 100);
        assert_eq!(admitted(&mut access, "1", "Pa").as_deref(), Some("pa"));
    }

    #[test]
    fn reassigning_a_name_revokes_its_certificates() {
        let mut access = Access::default();
        admitted(&mut access, "1", "ben");
        access.assign(&account("1", "ben"), 100);
        assert!(access.revoked.is_empty(), "nothing has changed");
        access.assign(&account("2", "ben"), 100);
        assert!(!access.is_valid("person/ben", 100) && access.is_valid("person/ben", 101));
        assert_eq!(admitted(&mut access, "1", "ben"), None);
        assert_eq!(admitted(&mut access, "2", "benedict").as_deref(), Some("ben"));
    }
}
