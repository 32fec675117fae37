//! Formats roles, invitations and the audit log.

use baton_client::view::{Access, Audit};
use serde::Serialize;

use super::{Cell, Table};
use crate::output::Data;

impl Data for Access {
    fn table(&self) -> String {
        let mut table = Table::new(&["WHO", "ROLE", "PLANS", "SINCE OR UNTIL"]);
        for grant in &self.grants {
            table.row([&grant.to, &grant.role, &grant.plans, ""].map(Cell::from));
        }
        for administrator in &self.administrators {
            let until = format!("until {}, by certificate", administrator.until);
            table.row([administrator.name.as_str(), "admin", "*", &until].map(Cell::from));
        }
        for invited in &self.invited {
            let until = format!("until {}, by {}", invited.until, invited.by);
            table.row([invited.name.as_str(), "(invited)", "", &until].map(Cell::from));
        }
        for revoked in &self.revoked {
            let at = format!("{}, older certificates", revoked.at);
            table.row([revoked.name.as_str(), "(revoked)", "", &at].map(Cell::from));
        }
        table.text()
    }

    fn names(&self) -> Vec<String> {
        self.grants.iter().map(|grant| grant.to.clone()).collect()
    }
}

/// A single-use invitation.
#[derive(Debug, Serialize)]
pub(crate) struct Invited {
    /// The name that the certificate will contain.
    pub(crate) name: String,
    /// The encoded invitation.
    pub(crate) invitation: String,
    /// The command that uses the invitation.
    pub(crate) command: String,
}

impl Invited {
    /// An invitation for a person or a program, who use it with `baton login`.
    pub(crate) fn to_log_in(name: String, invitation: String) -> Invited {
        Invited { command: format!("baton login {invitation}"), name, invitation }
    }
}

impl Data for Invited {
    fn table(&self) -> String {
        format!("{}\n", self.command)
    }

    fn names(&self) -> Vec<String> {
        vec![self.invitation.clone()]
    }
}

impl Data for Audit {
    fn table(&self) -> String {
        Table::of(&self.records)
            .column("NUMBER", |record| record.sequence)
            .column("WHEN", |record| record.at)
            .column("WHO", |record| &record.who)
            .column("DID", |record| &record.what)
            .column("TO", |record| &record.about)
            .column("WHY", |record| &record.reason)
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.records.iter().map(|record| record.sequence.to_string()).collect()
    }
}
