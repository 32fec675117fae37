//! Who this member is, and which frames it accepts from the other members.

use std::collections::BTreeSet;
use std::sync::{Arc, RwLock};

use baton_api::{Frame, IdentifyRequest};
use baton_storage::advice::REPLACE;
use baton_storage::hard_state::Identity;
use baton_storage::log::Reached;
use baton_storage::position::Reach;
use baton_storage::sabotage::{self, Bug};

use crate::locks::{read_lock, write_lock};
use crate::raft::election::peer_memory::PeerMemory;
use crate::raft::types::Membership;

/// This member's identity and the cluster that it belongs to.
pub(crate) struct MemberIdentity {
    identity: Identity,
    cluster: RwLock<String>,
    /// Data folders that have forgotten entries which they had acknowledged.
    distrusted: RwLock<BTreeSet<String>>,
    /// How far this member's own data reaches.
    reached: Arc<Reached>,
    /// What this member knows of the others, above all how far each data folder was seen to reach. A member that was
    /// set back to an old copy cannot know that itself.
    memory: PeerMemory,
}

/// Why a frame is not accepted.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Refusal {
    /// It was meant for the data folder that this one replaced, or for another member.
    #[error(
        "this is member {id} with the data folder {own}, and the frame is for the data folder {addressee}: \
         a member whose data was lost must come back under a new id"
    )]
    Addressee { id: u64, own: String, addressee: String },
    /// Its sender belongs to another cluster.
    #[error("member {from} belongs to the cluster {theirs}, and this one to {own}")]
    Cluster { from: u64, theirs: String, own: String },
    /// Its sender is not the member that the membership knows under this id.
    #[error(
        "member {from} comes with the data folder {found}, and the membership knows it with {known}: \
         a member whose data was lost must come back under a new id"
    )]
    Sender { from: u64, found: String, known: String },
    /// The sender's data folder has forgotten entries that it had acknowledged.
    #[error(
        "the data folder {incarnation} has forgotten entries that it had acknowledged to this leader: it was set back to an \
         old copy. {advice}",
        advice = REPLACE
    )]
    Disowned { incarnation: String },
}

impl MemberIdentity {
    /// `memory` is what this member knew before it was started.
    pub(crate) fn new(
        identity: Identity,
        cluster: String,
        reached: Arc<Reached>,
        memory: PeerMemory,
    ) -> Self {
        Self { identity, cluster: RwLock::new(cluster), distrusted: RwLock::default(), reached, memory }
    }

    /// What this member knows of the others.
    pub(crate) fn memory(&self) -> &PeerMemory {
        &self.memory
    }

    /// The incarnation of this member's data folder.
    pub(crate) fn incarnation(&self) -> &str {
        &self.identity.incarnation
    }

    /// The request with which this member asks another for its identity.
    pub(crate) fn introduction(&self) -> IdentifyRequest {
        IdentifyRequest {
            from: self.identity.node,
            incarnation: self.incarnation().into(),
            ..Default::default()
        }
    }

    /// The cluster's id; empty before the first start.
    pub(crate) fn cluster(&self) -> String {
        read_lock(&self.cluster).clone()
    }

    /// Sets the cluster's id, which must be on disk already.
    pub(crate) fn join(&self, cluster: String) {
        *write_lock(&self.cluster) = cluster;
    }

    /// Stops sending to this data folder and accepting anything from it.
    pub(crate) fn distrust(&self, incarnation: &str) {
        if !sabotage::planted(Bug::EmptyDataDir) {
            write_lock(&self.distrusted).insert(incarnation.to_owned());
        }
    }

    /// # Errors
    /// [`Refusal::Disowned`] if this data folder has forgotten acknowledged entries.
    pub(crate) fn check_trusted(&self, incarnation: &str) -> Result<(), Refusal> {
        match read_lock(&self.distrusted).contains(incarnation) {
            true => Err(Refusal::Disowned { incarnation: incarnation.to_owned() }),
            false => Ok(()),
        }
    }

    /// How far this member's own data reaches.
    pub(crate) fn reach(&self) -> Reach {
        self.reached.get()
    }

    /// Notes how far the sender's data reaches.
    pub(crate) fn remember(&self, frame: &Frame) {
        if let Some(reach) = frame.reach {
            self.memory.note(&frame.incarnation, Reach { term: reach.term, index: reach.index });
        }
    }

    /// The highest reach that was seen of a data folder. Frames to its member carry it, so that the member can compare.
    pub(crate) fn recall(&self, incarnation: &str) -> Option<baton_api::Reach> {
        self.memory.recall(incarnation).map(wire_reach)
    }

    /// A frame from this member to the one with the data folder `to`.
    pub(crate) fn frame(&self, to: &str, body: Vec<u8>) -> Frame {
        Frame {
            from: self.identity.node,
            incarnation: self.identity.incarnation.clone(),
            cluster: self.cluster(),
            body,
            to: to.to_owned(),
            reach: Some(wire_reach(self.reach())),
            remembered: self.recall(to),
            address: String::new(),
        }
    }

    /// Checks an incoming frame. A member without a cluster accepts the frame's cluster, because only a membership that
    /// names this data folder can have addressed it.
    pub(crate) fn check(&self, frame: &Frame, membership: &Membership) -> Result<(), Refusal> {
        self.check_trusted(&frame.incarnation)?;
        if sabotage::planted(Bug::EmptyDataDir) {
            return Ok(());
        }
        if frame.to != self.identity.incarnation {
            return Err(Refusal::Addressee {
                id: self.identity.node,
                own: self.identity.incarnation.clone(),
                addressee: frame.to.clone(),
            });
        }
        let own = self.cluster();
        if !own.is_empty() && frame.cluster != own {
            return Err(Refusal::Cluster { from: frame.from, theirs: frame.cluster.clone(), own });
        }
        match membership.get_node(&frame.from) {
            Some(known) if known.incarnation != frame.incarnation => Err(Refusal::Sender {
                from: frame.from,
                found: frame.incarnation.clone(),
                known: known.incarnation.clone(),
            }),
            // An unknown sender may be in a membership that this member has not received yet.
            _ => Ok(()),
        }
    }
}

fn wire_reach(reach: Reach) -> baton_api::Reach {
    baton_api::Reach { term: reach.term, index: reach.index }
}

#[cfg(test)]
#[path = "identity_tests.rs"]
mod tests;
