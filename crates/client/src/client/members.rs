//! Members of the cluster, its leader, its version, and backups.

use std::{fmt, io};

use baton_api as api;

use super::WRITE_WITHOUT_ID;
use crate::view::Upgrade;
use crate::{Client, Error, Origin, convert};

impl Client {
    /// Adds a coordinator as a learner, or does nothing if it is one already. Returns the revision.
    ///
    /// # Errors
    /// [`Error::Refused`] if no coordinator or another one answers at the address, or if the ID was used before.
    pub async fn add_member(&self, id: u64, region: &str, address: &str) -> Result<u64, Error> {
        let request = api::AddMemberRequest { id, region: region.to_owned(), address: address.to_owned() };
        Ok(self.with_whole_deadline().ask(WRITE_WITHOUT_ID, request, rpc!(add_member)).await?.revision)
    }

    /// Gives a learner a vote, or does nothing if it has one already. Returns the revision.
    ///
    /// # Errors
    /// [`Error::NotFound`], or [`Error::Refused`] while the learner does not answer or has not caught up, or if
    /// the new voters would have no quorum.
    pub async fn promote_member(&self, id: u64) -> Result<u64, Error> {
        let request = api::MemberRequest { id };
        Ok(self.with_whole_deadline().ask(WRITE_WITHOUT_ID, request, rpc!(promote_member)).await?.revision)
    }

    /// Removes a member, or does nothing if it was removed already. Its ID is never used again. Returns the revision.
    ///
    /// # Errors
    /// [`Error::NotFound`], or [`Error::Refused`] if the remaining members would have no quorum.
    pub async fn remove_member(&self, id: u64) -> Result<u64, Error> {
        let request = api::MemberRequest { id };
        Ok(self.with_whole_deadline().ask(WRITE_WITHOUT_ID, request, rpc!(remove_member)).await?.revision)
    }

    /// Moves leadership from the leader `from` to the member `to`, or to the one with the newest log. Returns the new
    /// leader.
    ///
    /// # Errors
    /// [`Error::Refused`] if no member, or not the requested one, can take over.
    pub async fn transfer_leader(&self, from: u64, to: Option<u64>) -> Result<u64, Error> {
        let request = api::TransferLeaderRequest { from, to };
        Ok(self.with_whole_deadline().ask(WRITE_WITHOUT_ID, request, rpc!(transfer_leader)).await?.leader)
    }

    /// Sets the region in which the leader should be; `None` means any region. Returns the revision.
    ///
    /// # Errors
    /// [`Error::NotFound`] if the region has no coordinator with a vote; else as for every write.
    pub async fn prefer_leader(&self, region: Option<&str>, origin: &Origin) -> Result<u64, Error> {
        let request = api::PreferLeaderRequest {
            request_id: origin.request_id.clone(),
            region: region.map(str::to_owned),
            operator: origin.operator.clone(),
            roles: origin.roles.clone(),
        };
        Ok(self.ask(Some(&origin.request_id), request, rpc!(prefer_leader)).await?.revision)
    }

    /// Confirms whether any machine was restored from an older copy while all coordinators were down. Returns the revision.
    ///
    /// # Errors
    /// [`Error::Refused`] if no run waits for the answer; else as for every write.
    pub async fn confirm_data(&self, restored: bool, reason: &str, origin: &Origin) -> Result<u64, Error> {
        let request = api::ConfirmDataRequest {
            request_id: origin.request_id.clone(),
            restored,
            reason: reason.to_owned(),
            operator: origin.operator.clone(),
            roles: origin.roles.clone(),
        };
        Ok(self.ask(Some(&origin.request_id), request, rpc!(confirm_data)).await?.revision)
    }

    /// Sets for how many days ended runs are kept; `None` means forever. Returns the revision.
    ///
    /// # Errors
    /// As for every write.
    pub async fn set_retention(
        &self,
        days: Option<u32>,
        reason: &str,
        origin: &Origin,
    ) -> Result<u64, Error> {
        let request = api::SetRetentionRequest {
            request_id: origin.request_id.clone(),
            days,
            reason: reason.to_owned(),
            operator: origin.operator.clone(),
            roles: origin.roles.clone(),
        };
        Ok(self.ask(Some(&origin.request_id), request, rpc!(set_retention)).await?.revision)
    }

    /// The versions of all members and agents, and what prevents the next cluster version.
    ///
    /// # Errors
    /// As for every read.
    pub async fn upgrade(&self) -> Result<Upgrade, Error> {
        let request = api::GetUpgradeRequest {};
        self.with_whole_deadline().ask(None, request, rpc!(get_upgrade)).await.map(convert::view)
    }

    /// Raises the cluster version to the newest one that all members know, or does nothing if it has that already.
    ///
    /// # Errors
    /// [`Error::Refused`] while a member is too old or does not answer.
    pub async fn finalize_upgrade(&self) -> Result<Upgrade, Error> {
        let request = api::FinalizeUpgradeRequest {};
        self.with_whole_deadline()
            .ask(WRITE_WITHOUT_ID, request, rpc!(finalize_upgrade))
            .await
            .map(convert::view)
    }

    /// Reads a backup of the whole state, and passes each part to `keep` as it arrives.
    ///
    /// # Errors
    /// As for every read; [`Error::Other`] if the stream breaks or `keep` fails. The parts that were kept are then not
    /// a usable backup.
    pub async fn backup(&self, mut keep: impl FnMut(&[u8]) -> io::Result<()>) -> Result<(), Error> {
        let mut parts = self.with_whole_deadline().ask(None, api::BackupRequest {}, rpc!(backup)).await?;
        let broken_off =
            |why: &dyn fmt::Display| Error::Other(format!("the backup was interrupted: {why}; try again"));
        while let Some(part) = parts.message().await.map_err(|status| broken_off(&status.message()))? {
            keep(&part.bytes).map_err(|error| broken_off(&error))?;
        }
        Ok(())
    }
}
