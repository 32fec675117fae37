//! The results of commands for members, leadership, backup and restore.

use baton_client::view::Time;
use baton_plan::shell::quoted;
use serde::Serialize;

use crate::output::Data;

/// A member that was added, promoted or removed.
#[derive(Debug, Serialize)]
pub(crate) struct MemberChanged {
    pub(crate) member: u64,
    pub(crate) role: NewRole,
    pub(crate) revision: u64,
}

#[derive(Debug, Clone, Copy, Serialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum NewRole {
    Learner,
    Voter,
    Removed,
}

impl Data for MemberChanged {
    fn table(&self) -> String {
        let id = self.member;
        match self.role {
            NewRole::Learner => format!(
                "coordinator {id} is a learner; once it has caught up, give it a vote: baton cluster promote {id}\n"
            ),
            NewRole::Removed => format!("coordinator {id} is removed, and its id is never used again\n"),
            NewRole::Voter => format!("coordinator {id} has a vote\n"),
        }
    }

    fn names(&self) -> Vec<String> {
        vec![self.member.to_string()]
    }
}

/// The result of a change of leader.
#[derive(Debug, Serialize)]
pub(crate) struct LeaderTransferred {
    pub(crate) from: u64,
    pub(crate) leader: u64,
}

impl Data for LeaderTransferred {
    fn table(&self) -> String {
        format!("coordinator {} leads\n", self.leader)
    }

    fn names(&self) -> Vec<String> {
        vec![self.leader.to_string()]
    }
}

/// The new preferred region of the leader.
#[derive(Debug, Serialize)]
pub(crate) struct LeaderPreferred {
    pub(crate) preferred_region: Option<String>,
    pub(crate) revision: u64,
}

impl Data for LeaderPreferred {
    fn table(&self) -> String {
        match &self.preferred_region {
            Some(region) => {
                format!("the leader should be in {region}, and moves there as soon as possible\n")
            }
            None => "the leader has no preferred region\n".into(),
        }
    }

    fn names(&self) -> Vec<String> {
        self.preferred_region.iter().cloned().collect()
    }
}

/// For how long ended runs are kept.
#[derive(Debug, Serialize)]
pub(crate) struct Retention {
    pub(crate) runs_kept_days: Option<u32>,
}

impl Data for Retention {
    fn table(&self) -> String {
        match self.runs_kept_days {
            Some(days) => format!("ended runs are kept for {days} days\n"),
            None => "ended runs are kept forever\n".into(),
        }
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}

/// The result of `baton cluster confirm-data`.
#[derive(Debug, Serialize)]
pub(crate) struct DataConfirmed {
    pub(crate) restored: bool,
    pub(crate) revision: u64,
}

impl Data for DataConfirmed {
    fn table(&self) -> String {
        if !self.restored {
            return "the runs continue\n".into();
        }
        "a new epoch begins: steps that may have run since the copy are probed, or a person must resolve them\n".into()
    }

    fn names(&self) -> Vec<String> {
        Vec::new()
    }
}

/// The result of a backup.
#[derive(Debug, Serialize)]
pub(crate) struct BackedUp {
    pub(crate) file: String,
    pub(crate) bytes: u64,
    pub(crate) cluster: String,
    pub(crate) revision: u64,
    pub(crate) taken_at: Time,
    pub(crate) runs: u64,
    /// The number of runs that had not ended.
    pub(crate) active: usize,
}

impl Data for BackedUp {
    fn table(&self) -> String {
        let Self { file, revision, runs, active, .. } = self;
        format!("{file} holds the state at revision {revision}: {runs} runs, {active} of them under way\n")
    }

    fn names(&self) -> Vec<String> {
        vec![self.file.clone()]
    }
}

/// The result of a restore.
#[derive(Debug, Serialize)]
pub(crate) struct Restored {
    pub(crate) data_dir: String,
    pub(crate) member: u64,
    #[serde(skip)]
    pub(crate) region: String,
    #[serde(skip)]
    pub(crate) address: String,
    pub(crate) cluster: String,
    pub(crate) epoch: u64,
    pub(crate) revision: u64,
    /// The number of runs that had not ended.
    pub(crate) active: usize,
    /// The runs that the restore has paused.
    pub(crate) paused: Vec<String>,
    /// The agents that must report before a step that must not happen twice may begin.
    pub(crate) waits_for: Vec<String>,
    pub(crate) still_there: Vec<String>,
}

impl Data for Restored {
    fn table(&self) -> String {
        let agents = match self.waits_for.as_slice() {
            [] => "no agent".to_owned(),
            names => names.join(", "),
        };
        let paused = match self.paused.as_slice() {
            [] => String::new(),
            runs => format!(
                "these runs are paused; check where their services run now, then resume or cancel each: {}\n",
                runs.join(", ")
            ),
        };
        let Self { data_dir, member, revision, epoch, active, .. } = self;
        let [region, address, folder] = [&self.region, &self.address, data_dir].map(|word| quoted(word));
        format!(
            "{data_dir} is the data directory of coordinator {member}, the first of a new cluster, at revision {revision} of the old one; epoch {epoch}\n\
             {active} runs were under way; steps that must not happen twice wait until these agents have reported their later attempts: {agents}\n\
             {paused}now start it: baton server --id {member} --region {region} --listen {address} --data-dir {folder}\n\
             if the old cluster had certificates, add --certs: without it, every caller has full access\n"
        )
    }

    fn names(&self) -> Vec<String> {
        vec![self.data_dir.clone()]
    }
}
