//! Reads a service with `sides`. Its regions, limits, lease and plans follow from them.

mod dns;
mod drivers;
mod members;
mod plans;
mod poolers;
mod sides;
mod verbs;

use std::collections::BTreeSet;

use self::drivers::Driver;
pub(in crate::check) use self::drivers::advice_for_value;
pub(super) use self::drivers::driver_canary;
pub(crate) use self::drivers::driver_changes;
use self::verbs::Verbs;
pub(super) use self::verbs::with_variables;
use super::service::{self, MIN_INTERVAL_MS};
use crate::automation::About;
use crate::check::field::{Field, optional};
use crate::check::fields::Fields;
use crate::check::used_hosts::UsedHosts;
use crate::check::values::{is_name, read_duration, read_duration_or_zero, read_keyword, read_name};
use crate::duration::format;
use crate::keys::{MANAGED_OBJECTIVES, SERVICE_SPEC};
use crate::managed::{self, Job, Managed, ManagedSide, RescueSettings};
use crate::service::Service;

/// The keys that only a service with `sides` has.
pub(super) const KEYS: [&str; 12] = [
    "sides",
    "uses",
    "commands",
    "with",
    "failover",
    "objectives",
    "beside",
    "every",
    "rescue",
    "poolers",
    "dns",
    "spare",
];
const DERIVED_KEYS: [&str; 7] = ["regions", "active", "limits", "move", "join", "data", "check"];
const DEFAULT_LEASE_MS: u64 = 5000;
const DEFAULT_RPO_MS: u64 = 30_000;
const DEFAULT_INTERVAL_MS: u64 = 2000;
const MAX_INTERVAL_MS: u64 = 60_000;
const DEFAULT_RESCUE_MS: u64 = 5000;
const MIN_RESCUE_MS: u64 = 1000;
const MAX_RESCUE_MS: u64 = 60_000;
/// The margin of the lease, and an election.
const FENCE_DELAY_MS: u64 = 3000;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Failover {
    Watch,
    Ask,
    Automatic,
}

pub(super) fn read(spec: Field<'_>, about: Option<About>, hosts: &UsedHosts) -> Option<Service> {
    let fields = spec.fields(&SERVICE_SPEC)?;
    for (key, field) in DERIVED_KEYS.into_iter().filter_map(|key| Some((key, fields.get(key)?))) {
        let message = format!("{} is not allowed beside `sides`, because Baton derives it", field.name());
        let is_directory = field.node.text().is_some_and(|text| text.starts_with('/'));
        let advice = if is_directory { advice_for_value(key) } else { None };
        field.report_at_key(message, advice.unwrap_or_else(|| format!("remove {}", field.name())));
    }
    let name = about.as_ref().map(|about| about.name.as_str());
    if name.is_some_and(|name| !is_name(&Job::Synchronize.plan(name))) {
        fields.report("the name is too long for the plans of the service", "shorten `metadata.name`");
    }
    let words = [("automatic", Failover::Automatic), ("ask", Failover::Ask), ("watch", Failover::Watch)];
    let failover = fields.get("failover").map_or(Some(Failover::Ask), |field| read_keyword(field, &words));
    let is_watched = failover == Some(Failover::Watch);
    let interval_ms = fields.get("every").map_or(Some(DEFAULT_INTERVAL_MS), interval);
    let mut needs = service::needs(&fields, name)?;
    let beside = optional(fields.get("beside").map(|field| service::other_service(field, name)))?;
    needs.extend(beside.clone().filter(|beside| !needs.contains(beside)));

    let driver = optional(fields.get("uses").map(|field| Driver::find(field, is_watched)))?;
    let has_verb = |verb: &str| {
        driver.as_ref().is_some_and(|driver| driver.command(verb, |_| true).is_some())
            || fields.get("commands").is_some_and(|commands| commands.node.child_node(verb).is_some())
    };
    let (has_data, is_active_active) = (has_verb("promote"), has_verb("drain") || has_verb("admit"));
    if let Some(field) = fields.get("failover").filter(|_| is_watched && !has_data) {
        field.report_at_key("Baton watches only services with data", "write `failover: ask`");
    }
    let servers = sides::read(&fields, driver.as_ref(), has_data, hosts)?;
    let mut sides = servers.clone();
    sides.dedup_by(|next, first| next.region == first.region);
    let has_members = driver.as_ref().is_some_and(Driver::has_members);
    if is_active_active {
        check_active_active(&fields, &sides);
    }
    let of_name = optional(fields.get("dns").map(|field| dns::commands(field, &servers)))?;
    let verbs = Verbs::read(&fields, driver.as_ref(), of_name.as_ref(), &servers)?;
    let (lease_ms, rpo_ms) = protection(&fields, &sides, has_data, interval_ms?)?.unzip();

    let (about, members) = (about?, if has_members { servers } else { Vec::new() });
    let mut managed = Managed {
        status: verbs.probe("status", &about.name)?,
        examine: verbs.probe("examine", &about.name),
        rescue: rescue(&fields, &verbs, &about.name)?,
        guard: verbs.probe("guard", &about.name),
        release: verbs.probe("release", &about.name),
        poolers: poolers::read(&fields, &about.name, has_data, hosts)?,
        locate: verbs.probe("locate", &about.name),
        has_running_spares: spare(&fields, has_data || is_active_active)?,
        interval_ms: interval_ms?,
        plans: plans::generate(&about, &sides, &members, &verbs, lease_ms),
        is_automatic: failover? != Failover::Ask,
        is_watched,
        sides,
        members,
        rpo_ms,
        beside,
        driver: Some(driver.map_or_else(|| managed::Driver::new(None, &[]), |driver| driver.stored())),
    };
    if is_watched {
        managed = without_effects(managed);
    }
    let regions = Vec::from_iter(managed.sides.iter().map(|side| side.region.clone()));
    Some(Service {
        move_plan: (!is_watched)
            .then(|| if is_active_active { Job::Drain } else { Job::Move }.plan(&about.name)),
        join_plan: is_active_active.then(|| Job::Admit.plan(&about.name)),
        about,
        active: BTreeSet::from_iter(
            regions.iter().take(if is_active_active { usize::MAX } else { 1 }).cloned(),
        ),
        regions,
        at_most: (!is_active_active).then_some(1),
        at_least: is_active_active.then_some(1),
        data: Vec::new(),
        check: None,
        lease_ms,
        needs,
        managed: Some(Box::new(managed)),
        canary: None,
    })
}

/// The whole file is checked, so that only one word changes when Baton takes charge.
fn without_effects(managed: Managed) -> Managed {
    let (plans, poolers) = Default::default();
    Managed { plans, poolers, rescue: None, guard: None, release: None, locate: None, ..managed }
}

fn check_active_active(fields: &Fields<'_>, sides: &[ManagedSide]) {
    if let Some(field) = fields.get("beside") {
        field.report_at_key(
            "an active-active service cannot be `beside` another",
            "write `needs: [NAME]` instead",
        );
    }
    if let Some(field) = fields.get("dns") {
        field.report_at_key(
            "an active-active service has no single side for a name",
            "let the name lead to its balancers",
        );
    }
    let Some(field) = fields.get("sides") else { return };
    if sides.len() < 2 {
        field.report_at_key("an active-active service has at least two sides", "add a side");
    } else if sides.iter().any(|side| !side.may_take_over) {
        field.report_at_key("all sides of an active-active service serve", "remove `failover: never`");
    }
}

fn rescue(fields: &Fields<'_>, verbs: &Verbs, service: &str) -> Option<Option<RescueSettings>> {
    let probes = verbs.probe("export", service).zip(verbs.probe("import", service));
    let read = |field: Field<'_>| match read_duration_or_zero(field)? {
        1.. if probes.is_none() => field.refuse(
            "the service has no `export` and `import`, so Baton cannot rescue its log",
            "remove `rescue`",
        ),
        ms @ (0 | MIN_RESCUE_MS..=MAX_RESCUE_MS) => Some(ms),
        _ => field.refuse("a rescue gets 1s to 1m", "write `rescue: 5s`, or `rescue: 0s` for none"),
    };
    let budget_ms = fields.get("rescue").map_or(Some(DEFAULT_RESCUE_MS), read)?;
    Some(probes.filter(|_| budget_ms > 0).map(|(export, import)| RescueSettings {
        export,
        import,
        budget_ms,
    }))
}

fn spare(fields: &Fields<'_>, has_none: bool) -> Option<bool> {
    match fields.get("spare") {
        None => Some(false),
        Some(field) if has_none => field.refuse("all sides of this service run anyway", "remove `spare`"),
        Some(field) => read_keyword(field, &[("stopped", false), ("running", true)]),
    }
}

fn interval(field: Field<'_>) -> Option<u64> {
    let interval_ms =
        Some(read_duration(field)?).filter(|ms| (MIN_INTERVAL_MS..=MAX_INTERVAL_MS).contains(ms));
    interval_ms.or_else(|| field.refuse("`status` runs every 1s to 1m", "write `every: 2s`"))
}

/// The length of the lease and the objective, if the service has data.
fn protection(
    fields: &Fields<'_>,
    sides: &[ManagedSide],
    has_data: bool,
    interval_ms: u64,
) -> Option<Option<(u64, u64)>> {
    if !has_data {
        for field in ["lease", "objectives"].into_iter().filter_map(|key| fields.get(key)) {
            let message = format!("{} is only for a service with data", field.name());
            field.report_at_key(message, "remove it, or add the commands `promote` and `follow`");
        }
        return Some(None);
    }
    if let Some(field) = fields.get("beside").filter(|field| read_name(*field).is_some()) {
        field
            .report_at_key("a service with data cannot be `beside` another", "write `needs: [NAME]` instead");
    }
    let lease_ms = fields.get("lease").map_or(Some(DEFAULT_LEASE_MS), |field| service::lease(field, true))?;
    let is_synchronous = sides.iter().all(ManagedSide::is_synchronous);
    let objectives = fields.get("objectives");
    let given = objectives.map(|field| read_duration_or_zero(field.fields(&MANAGED_OBJECTIVES)?.get("rpo")?));
    let rpo_ms = optional(given)?.unwrap_or(if is_synchronous { 0 } else { DEFAULT_RPO_MS });
    // A primary that is cut off writes until its lease ends, and the copy was last compared with it before that.
    let least_ms = lease_ms + FENCE_DELAY_MS + 2 * interval_ms;
    if rpo_ms < least_ms && !is_synchronous {
        let field = objectives.or(fields.get("every")).or(fields.get("lease"))?;
        let (least, rpo) = (format(least_ms), format(rpo_ms));
        let message =
            format!("a failover can lose {least} with this `lease` and `every`, and the RPO is {rpo}");
        return field.refuse(
            message,
            format!("write `objectives: {{rpo: {least}}}`, or `synchronous: true` under `with`"),
        );
    }
    Some(Some((lease_ms, rpo_ms)))
}
