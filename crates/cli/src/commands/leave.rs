//! `baton leave`: takes this host out of its cluster. Its databases stay.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use baton_agent::keeper::{self, Protection};
use baton_client::{Client, Error};
use baton_drivers::boot_guard;

use crate::failure::{Exit, Failure, io};
use crate::host::consent::ConsentArgs;
use crate::host::layout::Layout;
use crate::host::processes::{AS_ROOT_FILE, Process, systemctl};
use crate::host::record::{self, Record};
use crate::output::{self, Output};
use crate::render::hosts::Removed;

/// Flags of `baton leave`.
#[derive(Debug, clap::Args)]
pub(crate) struct LeaveArgs {
    /// Leave even if no leader answers; a primary on this host then stays open without a keeper
    #[arg(long)]
    cluster_is_gone: bool,
    #[command(flatten)]
    layout: Layout,
    #[command(flatten)]
    consent: ConsentArgs,
    #[command(flatten)]
    output: Output,
}

pub(crate) async fn run(
    LeaveArgs { cluster_is_gone, layout, consent, output }: LeaveArgs,
) -> Result<Exit, Failure> {
    layout.require_rights()?;
    let Some(mut record) = Record::read(&layout)? else {
        return Err(Failure::new(
            Exit::NotFound,
            "neither `baton init` nor `baton join` has set up this host",
        )
        .hint("the manual's by-hand.md removes processes that were set up by hand"));
    };
    let is_member = record.name.is_some() && !record.has_left;
    let mut changes = match if is_member { tell_cluster(&layout, true).await } else { Ok(Vec::new()) } {
        Err(Error::NoQuorum(_)) if cluster_is_gone => None,
        answer => Some(answer?),
    };
    let is_heard = is_member && changes.is_some();
    let sides = keeper::list(&layout.data(Process::Keeper))?;
    let mut masked = Vec::new();
    for side in sides.iter().filter(|side| !(side.is_copy || side.is_primary && cluster_is_gone && !is_heard))
    {
        masked.extend(units_to_mask(side)?);
    }
    let changes = changes.get_or_insert_default();
    changes.extend(
        masked
            .iter()
            .map(|unit| format!("{unit} is stopped and masked, because it could become a second primary")),
    );
    changes.extend(sides.iter().filter(|side| side.is_copy).map(|side| format!("the replica of {} goes on running with Baton's settings, and follows no further move. A Redis follows nobody after its next start", side.service)));
    changes.push(
        if layout.has_units() {
            "Baton's units are stopped and disabled"
        } else {
            "you stop Baton's processes on this host afterwards"
        }
        .to_owned(),
    );
    changes.push(
        "Baton's certificates, passwords and boot guards are deleted, and its data is set aside".to_owned(),
    );
    if !consent.ask("This host leaves its cluster", changes)? {
        return Ok(Exit::Done);
    }
    if is_heard {
        tell_cluster(&layout, false).await?;
    }
    record.has_left = true;
    record.write(&layout)?;
    masked.iter().try_for_each(|unit| systemctl(&["mask", "--now", unit]))?;
    dismantle(&layout, &sides)?;
    output::print(
        &Removed { host: record.name.unwrap_or_else(|| "this host".to_owned()), changes: changes.clone() },
        output,
    )
}

/// A host whose certificate is revoked is out already.
async fn tell_cluster(layout: &Layout, dry_run: bool) -> Result<Vec<String>, Error> {
    let denied = Arc::new(AtomicBool::new(false));
    let client = Client::connect_as(layout.certs(Process::Agent).path(), &layout.servers())?;
    match client.with_denial_flag(Arc::clone(&denied)).leave_host(dry_run).await {
        Err(Error::NotFound(_)) => Ok(Vec::new()),
        Err(Error::Refused(_)) if denied.load(Ordering::Relaxed) => Ok(Vec::new()),
        answer => answer,
    }
}

/// Only the keeper holds clients away from this side, so its server must stay down without one.
fn units_to_mask(
    Protection { service, is_open, is_listening, .. }: &Protection,
) -> Result<Vec<String>, Failure> {
    let units = boot_guard::units(service);
    if *is_open && *is_listening {
        return Err(Failure::refused(format!("the server of {service} on this host still answers clients"))
            .hint(format!("see `baton status {service}`, or stop that server")));
    } else if units.is_empty() && *is_listening {
        return Err(Failure::refused(format!(
            "without its keeper, the server of {service} could become a second primary"
        ))
        .hint("stop it, and keep it from starting again"));
    }
    Ok(units)
}

fn dismantle(layout: &Layout, sides: &[Protection]) -> Result<(), Failure> {
    if layout.has_units() {
        sides.iter().try_for_each(|side| boot_guard::remove(&side.service))?;
        remove(AS_ROOT_FILE.as_ref())?;
        Process::ALL
            .iter()
            .rev()
            .try_for_each(|process| systemctl(&["disable", "--now", &process.unit()]))?;
    }
    for side in sides {
        // A boot has removed them already, or will.
        let _ = keeper::remove_rules(&side.service, &side.region);
    }
    let ending = jiff::Timestamp::now().strftime("left-%Y%m%dT%H%M%S").to_string();
    for process in Process::ALL {
        let data = layout.data(process);
        if data.exists() {
            fs::rename(&data, data.with_added_extension(&ending))
                .map_err(io(format!("cannot set {} aside", data.display())))?;
        }
        remove(layout.certs(process).path())?;
        remove(&layout.etc().path().join(process.flags_file()))?;
    }
    [layout.secrets().path(), layout.login_folder().path(), &layout.etc().path().join(record::FILE)]
        .into_iter()
        .try_for_each(remove)
}

fn remove(path: &Path) -> Result<(), Failure> {
    match if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) } {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        removed => removed.map_err(io(format!("cannot remove {}", path.display()))),
    }
}
