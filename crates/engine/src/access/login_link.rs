//! One-time links, with which people pass the rights of their certificate on to a browser.

use serde::{Deserialize, Serialize};

use crate::access::state::Access;
use crate::log::{Answer, Rejection, Reply};

const LIFETIME_MS: i64 = 600_000;
const MAX_LINKS_PER_PERSON: usize = 20;

/// The certificate with which a link was created.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LoginLink {
    /// Whom it names.
    pub name: String,
    /// That person's groups.
    pub groups: Vec<String>,
    /// When it was made, Unix seconds.
    pub made_s: i64,
    /// When it ends, Unix seconds.
    pub ends_s: i64,
}

/// A link in the state. A used one stays, so that the request which used it can be repeated at a new leader.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OfferedLink {
    link: LoginLink,
    until_wall_ms: i64,
    is_used: bool,
}

impl Access {
    /// The link with this digest, which may be used already.
    pub fn find_link(&self, digest: &str, now_ms: i64) -> Result<&LoginLink, Rejection> {
        let link = self.links.get(digest).filter(|one| one.until_wall_ms > now_ms).map(|one| &one.link);
        link.filter(|link| self.is_valid(&link.name, link.made_s))
            .ok_or_else(|| refusal("is not valid, or no longer"))
    }

    pub(crate) fn create_link(&mut self, digest: &str, link: &LoginLink, now_ms: i64) -> Reply {
        self.links.retain(|_, one| one.until_wall_ms > now_ms);
        if self.links.values().filter(|one| one.link.name == link.name).count() >= MAX_LINKS_PER_PERSON {
            return Err(Rejection::Refused(format!(
                "{} has created {MAX_LINKS_PER_PERSON} links in ten minutes; use one of them, or wait",
                link.name
            )));
        }
        let offered = OfferedLink {
            link: link.clone(),
            until_wall_ms: now_ms.saturating_add(LIFETIME_MS),
            is_used: false,
        };
        self.links.entry(digest.to_owned()).or_insert(offered);
        Ok(Answer::Done)
    }

    pub(crate) fn use_link(&mut self, digest: &str, now_ms: i64) -> Reply {
        let name = self.find_link(digest, now_ms)?.name.clone();
        let unused = self.links.get_mut(digest).filter(|one| !one.is_used);
        unused.ok_or_else(|| refusal("was used already"))?.is_used = true;
        Ok(Answer::Accepted { name })
    }
}

fn refusal(why: &str) -> Rejection {
    Rejection::Refused(format!("this link {why}; `baton console --link` prints a new one"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_works_once_in_time_and_until_its_certificate_is_revoked() {
        let mut access = Access::default();
        let link = LoginLink { name: "person/ana".into(), groups: Vec::new(), made_s: 0, ends_s: 9000 };
        for number in 0..MAX_LINKS_PER_PERSON {
            access.create_link(&number.to_string(), &link, 0).unwrap();
        }
        access.create_link("one more", &link, 0).unwrap_err();
        access.use_link("0", 1).unwrap();
        access.use_link("0", 1).unwrap_err();
        access.use_link("1", LIFETIME_MS).unwrap_err();
        access.revoked.insert(link.name.clone(), 0);
        access.use_link("2", 1).unwrap_err();
        access.create_link("later", &link, LIFETIME_MS).unwrap();
    }
}
