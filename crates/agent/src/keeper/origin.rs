//! Tells the keeper of a journal from a copy of it. A copy takes a new id, so it is another keeper, and stays closed.

use std::collections::BTreeSet;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::time::{Duration, SystemTime};

use baton_api::RenewLeasesRequest;
use baton_api::leases_client::LeasesClient;
use baton_identity::connect::Tls;
use baton_identity::credentials::Credentials;
use baton_lease::{Gate, Keeper, KeeperId, Permit, Status};
use baton_storage::log::random_id;
use baton_transport::connect::{Connect, Tcp, endpoint};
use futures::future::join_all;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::journal::{Files, Journal, journaled_services};
use super::table::Table;

/// A boot waits this long only if the keeper has a new address, and nothing answers at the old one.
const ORIGINAL_TIMEOUT: Duration = Duration::from_secs(2);
const MAX_ADDRESSES: usize = 32;
const INTERFACES: &str = "/sys/class/net";

/// Where a journal has been in use. It has a file of its own, so that an earlier release can still read the journal.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct Origin {
    journal: String,
    folder: Option<FolderId>,
    /// Those at which its keeper has run, oldest first.
    addresses: Vec<String>,
    #[serde(default)]
    machine: Machine,
}

/// The permanent addresses of a host's network cards. A clone of its disk runs with other ones. A container has none.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
struct Machine(BTreeSet<String>);

impl Machine {
    fn read(interfaces: &Path) -> Machine {
        let address = |interface: &Path| {
            let read = |name: &str| Some(fs::read_to_string(interface.join(name)).ok()?.trim().to_owned());
            let is_permanent = interface.join("device").exists() && read("addr_assign_type")? == "0";
            // A bond gives its cards another address.
            read("bonding_slave/perm_hwaddr").or_else(|| read("address").filter(|_| is_permanent))
        };
        let all = fs::read_dir(interfaces).into_iter().flatten().flatten();
        Machine(all.filter_map(|entry| address(&entry.path())).collect())
    }

    /// Early in a boot, the kernel may not have found a card yet.
    fn is_another(&self, present: &Machine) -> bool {
        !self.0.is_empty() && !present.0.is_empty() && self.0.is_disjoint(&present.0)
    }
}

/// No program that copies files can keep these two.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
struct FolderId {
    inode: u64,
    created: SystemTime,
}

impl FolderId {
    fn of(folder: &Path) -> Option<FolderId> {
        let metadata = fs::metadata(folder).ok()?;
        Some(FolderId { inode: metadata.ino(), created: metadata.created().ok()? })
    }
}

impl Origin {
    /// The record after this keeper has started with this permit in its journal.
    pub(super) fn continued(
        earlier: Option<Origin>,
        id: &KeeperId,
        permit: Option<&Permit>,
        folder: &Path,
    ) -> Origin {
        let Origin { mut addresses, machine, .. } =
            earlier.filter(|earlier| earlier.journal == id.journal).unwrap_or_default();
        let machine =
            Some(Machine::read(INTERFACES.as_ref())).filter(|own| !own.0.is_empty()).unwrap_or(machine);
        for own in permit.and_then(|permit| bound(permit, id)).into_iter().chain([id]) {
            if !addresses.contains(&own.address) {
                addresses.push(own.address.clone());
            }
        }
        addresses.drain(..addresses.len().saturating_sub(MAX_ADDRESSES));
        Origin { journal: id.journal.clone(), folder: FolderId::of(folder), addresses, machine }
    }

    /// Some file systems make up one of the two values, so both must differ.
    fn is_copied(&self, present: Option<FolderId>) -> bool {
        let differs = |(old, new): (FolderId, FolderId)| old.inode != new.inode && old.created != new.created;
        self.folder.zip(present).is_some_and(differs)
    }

    /// Whether the leader has bound the journal to an address at which only another keeper can have run.
    pub(super) fn is_replaced(&self, id: &KeeperId, permit: &Permit) -> bool {
        bound(permit, id).is_some_and(|bound| !self.addresses.contains(&bound.address))
    }
}

fn bound<'a>(permit: &'a Permit, id: &KeeperId) -> Option<&'a KeeperId> {
    permit.side_of(id).map(|side| &permit.keepers[side])
}

/// The journal of another keeper. It keeps the permit, so that its side is closed after a boot.
pub(super) fn renounced(service: &str, journal: &Journal, why: &str) -> anyhow::Result<Journal> {
    tracing::error!(service, "takes a new journal and keeps its side fenced, because {why}");
    Ok(Journal { id: random_id()?, ..journal.clone() })
}

/// Gives each copied journal a new id. The keeper must not listen yet, or it would take itself for the original.
pub(super) async fn renounce_copies(
    folder: &Path,
    id: &KeeperId,
    credentials: Option<&Credentials>,
) -> anyhow::Result<()> {
    let check = async |service: String| {
        let files = Files::of(folder, &service);
        let Some(journal) = files.read().ok().flatten().filter(Journal::is_enrolled) else { return Ok(()) };
        let mut id = id.clone();
        (id.journal, id.region) = (journal.id.clone(), journal.region.clone());
        let Some(original) = journal.permit.as_ref().and_then(|permit| bound(permit, &id)) else {
            return Ok(());
        };
        // Only the keeper that is bound can have opened the ports of this kernel.
        let gate = Table::open(&service, &id.region, Vec::new()).and_then(|table| table.read());
        let origin = files.read_origin().filter(|own| own.journal == journal.id).unwrap_or_default();
        let why = if !matches!(gate, Ok((Gate::Absent | Gate::Closed, _))) {
            return Ok(());
        } else if origin.is_copied(FolderId::of(folder)) {
            format!("{} is a copy of a keeper's directory", folder.display())
        } else if origin.machine.is_another(&Machine::read(INTERFACES.as_ref())) {
            "its disk was last used with other network cards, so this host may be a clone".to_owned()
        } else if lives(original, &service, id, credentials).await == Some(true) {
            format!("the keeper at {} has the same journal", original.address)
        } else {
            return Ok(());
        };
        anyhow::Ok(files.write(&renounced(&service, &journal, &why)?)?)
    };
    join_all(journaled_services(folder)?.into_iter().map(check)).await.into_iter().collect()
}

/// Asks the address in the permit. A cloned host may differ from its original in nothing else.
async fn lives(
    original: &KeeperId,
    service: &str,
    id: KeeperId,
    credentials: Option<&Credentials>,
) -> Option<bool> {
    let to = endpoint(&original.address).ok()?;
    let channel = match credentials {
        Some(credentials) => Tls::new(credentials.clone()).connect_to_agent(&to, &id.name)?,
        None => Tcp.connect_lazy(&to),
    };
    let mut report = Keeper::start(id, None, 0).report(Status::default(), 0);
    report.addressee = Some(original.region.clone());
    let reports = [(service.to_owned(), serde_json::to_string(&report).ok()?)];
    let request = RenewLeasesRequest { reports: reports.into(), ..Default::default() };
    let answer = timeout(ORIGINAL_TIMEOUT, LeasesClient::new(channel).renew_leases(request)).await;
    Some(answer.ok()?.ok()?.into_inner().permits.contains_key(service))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn keeper(region: &str, address: &str) -> KeeperId {
        KeeperId::new(region.into(), format!("of-{region}"), String::new(), address.into())
    }

    fn permit(address: &str) -> Permit {
        let keepers = [keeper("east", address), keeper("west", "w")];
        let permit = serde_json::json!({
            "number": 1, "holder": 0, "grant": "Untimed", "is_followed": true, "keepers": keepers
        });
        serde_json::from_value(permit).unwrap()
    }

    #[test]
    fn only_a_folder_that_differs_in_both_values_is_a_copy() {
        let folder = |inode, seconds| {
            Some(FolderId { inode, created: SystemTime::UNIX_EPOCH + Duration::from_secs(seconds) })
        };
        let origin = Origin { folder: folder(1, 1), ..Origin::default() };
        let present = [folder(1, 1), folder(2, 1), folder(1, 2), None, folder(2, 2)];
        assert_eq!(present.map(|one| origin.is_copied(one)), [false, false, false, false, true]);
    }

    #[test]
    fn only_a_host_without_any_of_the_earlier_network_cards_is_another_machine() {
        let machine = |files: &str| {
            let root = tempfile::tempdir().unwrap();
            for (name, text) in files.split(' ').filter_map(|file| file.split_once('=')) {
                let path = root.path().join(name);
                fs::create_dir_all(path.parent().unwrap()).unwrap();
                fs::write(path, format!("{text}\n")).unwrap();
            }
            Machine::read(root.path())
        };
        let card =
            |name, address| format!("{name}/device= {name}/addr_assign_type=0 {name}/address={address} ");
        let original = machine(&(card("eth0", "a") + &card("eth1", "b")));
        for (host, files, is_another) in [
            ("a clone", card("eth0", "c"), true),
            ("one replaced card", card("eth0", "c") + &card("eth1", "b"), false),
            ("a bond", card("usb0", "c") + "eth0/address=d eth0/bonding_slave/perm_hwaddr=a", false),
            ("a container", "lo/addr_assign_type=0 lo/address=0".to_owned(), false),
            ("a random address", "eth0/device= eth0/addr_assign_type=1 eth0/address=c".to_owned(), false),
        ] {
            assert_eq!(original.is_another(&machine(&files)), is_another, "{host}");
        }
        assert!(!Machine::default().is_another(&original));
    }

    #[test]
    fn a_keeper_is_replaced_only_at_an_address_that_it_has_never_had() {
        let start = |earlier, address| {
            Origin::continued(earlier, &keeper("east", address), Some(&permit("a")), Path::new("/"))
        };
        let (origin, id) = (start(Some(start(None, "b")), "c"), keeper("east", "c"));
        let replaced = ["a", "b", "c", "d"].map(|address| origin.is_replaced(&id, &permit(address)));
        assert_eq!(replaced, [false, false, false, true]);
    }
}
