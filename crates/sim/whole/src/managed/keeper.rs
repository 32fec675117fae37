//! The real core of a keeper, which asks the real coordinators. It asks no other keeper, because the lease's search covers that.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use baton_api::RenewLeasesRequest;
use baton_api::leases_client::LeasesClient;
use baton_lease::{Coverage, Gate, Keeper, KeeperId, Permit, Report, Status};
use baton_transport::connect::{Connect, endpoint};
use futures::future::join_all;
use tokio::time::{interval, timeout};

use super::database::{REGIONS, SERVICE, SharedDatabase};
use crate::coordinator;
use crate::wire::SimulatedNetwork;

const RENEW_INTERVAL: Duration = Duration::from_millis(500);

/// The permit that outlasts a boot.
pub(super) type Journal = Rc<RefCell<Option<Permit>>>;

pub(super) async fn run(database: SharedDatabase, side: usize, journal: Journal) -> anyhow::Result<()> {
    let region = REGIONS[side];
    let id = KeeperId::new(region.into(), "1".into(), String::new(), format!("{region}:7005"));
    let mut keeper = Keeper::start(id, journal.borrow().clone(), database.lock().now_ms);
    let (mut gate, mut timer_end_ms) = (keeper.gate_after_boot(), 0);
    let mut renewals = interval(RENEW_INTERVAL);
    loop {
        database.lock().servers[side].open_until_ms = match gate {
            Gate::Closed => 0,
            Gate::Timed => timer_end_ms,
            _ => u64::MAX,
        };
        renewals.tick().await;
        let (asked_ms, timer_ms) = (database.lock().now_ms, keeper.timer_ms());
        let report = keeper.report(observe(&database, side), asked_ms);
        let requests = (0..REGIONS.len()).map(|member| timeout(RENEW_INTERVAL, ask(member, &report)));
        for permit in join_all(requests).await.into_iter().flatten().flatten() {
            if let Some(next) = keeper.judge(&permit, timer_ms, gate) {
                (gate, timer_end_ms) = (next, asked_ms + timer_ms.unwrap_or(0));
                journal.replace(Some(permit.clone()));
                keeper.adopt(permit);
            }
        }
    }
}

fn observe(database: &SharedDatabase, side: usize) -> Status {
    let (database, mut status) = (database.lock(), Status::default());
    (status.is_open, status.is_listening) = (database.is_open(side), database.servers[side].runs);
    (status.coverage, status.protected) = (Coverage::Complete, vec![([0, 0, 0, 0], 5432).into()]);
    status
}

/// Each request has a new connection, because one that has lost a segment stays silent.
async fn ask(member: usize, report: &Report) -> Option<Permit> {
    let channel = SimulatedNetwork.connect(&endpoint(&coordinator::address(member)).ok()?).await.ok()?;
    let reports = [(SERVICE.to_owned(), serde_json::to_string(report).ok()?)].into();
    let response = LeasesClient::new(channel)
        .renew_leases(RenewLeasesRequest { reports, ..Default::default() })
        .await
        .ok()?;
    serde_json::from_str(response.get_ref().permits.get(SERVICE)?).ok()
}
