//! Decides which settings and objects of a server would hurt in a move. `settings.txt` classes all settings that could.

use std::collections::BTreeSet;

use anyhow::Result;
use baton_plan::finding::Finding;
use baton_plan::finding::FindingKind::{Incomplete, Risk, Unfit, Volatile};

use super::connection::PASSWORD;
use crate::call::Values;
use crate::fields::Fields;
use crate::findings::{Listener, Rule, about, of_differences, of_listeners, of_rules, when};

const MAX_PASSWORD_BYTES: usize = 32;
const SETUP: [Rule<'_>; 5] = [
    ("gtid_mode", "ON", "Baton cannot compare the sides"),
    ("performance_schema", "ON", "Baton cannot see the replication"),
    ("log_bin", "ON", "it cannot feed a replica"),
    ("log_replica_updates", "ON", "it could not feed the other replicas after a move"),
    ("persisted_globals_load", "ON", "it would take writes after a restart"),
];
const WRITING: [Rule<'_>; 4] = [
    ("innodb_read_only", "OFF", "it takes no writes"),
    ("innodb_force_recovery", "0", "it takes no writes"),
    ("transaction_read_only", "OFF", "it takes no writes"),
    ("offline_mode", "OFF", "it takes no clients"),
];
const APPLYING: [Rule<'_>; 2] = [
    ("replica_skip_errors", "OFF", "as a replica it passes over rows that it cannot apply"),
    ("replica_exec_mode", "STRICT", "as a replica it passes over rows that it cannot apply"),
];
const LOGGING: [Rule<'_>; 3] = [
    ("sync_binlog", "1", "its data and its log can differ after a power cut"),
    ("innodb_flush_log_at_trx_commit", "1", "its data and its log can differ after a power cut"),
    ("binlog_error_action", "ABORT_SERVER", "it would go on without its log after an error"),
];
const SEEN_BY_CLIENTS: [&str; 5] =
    ["sql_mode", "time_zone", "transaction_isolation", "event_scheduler", "require_secure_transport"];
const EQUAL_FOR_CLONE: [&str; 5] = [
    "character_set_server",
    "collation_server",
    "innodb_page_size",
    "lower_case_table_names",
    "version_compile_machine",
];
const PRIVILEGES: [&str; 13] = [
    "SELECT",
    "INSERT",
    "UPDATE",
    "CREATE",
    "DROP",
    "EVENT",
    "RELOAD",
    "PROCESS",
    "REPLICATION SLAVE",
    "SUPER",
    "PERSIST_RO_VARIABLES_ADMIN",
    "BACKUP_ADMIN",
    "CLONE_ADMIN",
];

#[derive(Debug, Clone)]
pub(super) struct Server {
    /// With the filters of its binary log.
    pub(super) settings: Fields,
    /// The rows of `replication.sql` and `examine.sql`.
    objects: Vec<Fields>,
    /// The lines of `SHOW GRANTS` for the login that has read all this.
    pub(super) grants: Vec<String>,
}

impl Server {
    /// Gives the settings of an older server their present names too.
    pub(super) fn new(mut settings: Fields, objects: Vec<Fields>, grants: Vec<String>) -> Server {
        for (name, value) in settings.0.clone() {
            settings.0.entry(name.replace("slave", "replica").replace("master", "source")).or_insert(value);
        }
        Server { settings, objects, grants }
    }

    fn has_privilege(&self, name: &str) -> bool {
        let global = self
            .grants
            .iter()
            .filter_map(|line| Some(line.strip_prefix("GRANT ")?.split_once(" ON *.* TO ")?.0));
        global.flat_map(|list| list.split(',')).any(|granted| granted.trim() == name)
    }

    /// The catalogue and `mysqldump` silently leave out the tables that a login may not read.
    fn shows_all_tables(&self) -> bool {
        self.has_privilege("SELECT")
            && !self.grants.iter().any(|line| line.starts_with("REVOKE ") && line.contains("SELECT"))
    }

    /// Each with its user.
    fn rights(&self) -> BTreeSet<(&str, &str)> {
        let rows = self.objects.iter().filter(|row| row.get("kind") == "right");
        rows.map(|row| (row.get("name"), row.get("rule"))).collect()
    }

    fn names(&self, kind: &str) -> Vec<String> {
        self.objects
            .iter()
            .filter(|row| row.get("kind") == kind)
            .map(|row| row.get("name").to_owned())
            .collect()
    }

    /// A clone would leave these empty.
    pub(super) fn uncloned_tables(&self) -> Option<Finding> {
        about(Unfit, "engines", self.names("uncloned-table"), |names| {
            format!("a clone would leave {names} empty, because of its engine; convert it to InnoDB")
        })
    }

    /// The filters that leave out the database with the lineage and the canary.
    fn filters_of_baton(&self) -> Vec<String> {
        let names_it = |filter: &str| self.settings.get(filter).split(',').any(|name| name == "baton");
        let of_log =
            self.log_filters().into_iter().filter(|filter| (filter == "binlog_do_db") != names_it(filter));
        of_log.chain(self.names("filter-of-baton")).collect()
    }

    fn log_filters(&self) -> Vec<String> {
        ["binlog_do_db", "binlog_ignore_db"]
            .into_iter()
            .filter(|name| !self.settings.get(name).is_empty())
            .map(str::to_owned)
            .collect()
    }
}

/// The findings with which Baton does not take a server over.
pub(super) fn of_setup(values: &Values, own: &Server) -> Result<Vec<Finding>> {
    let (settings, port, is_synchronous) = (&own.settings, values.get("port"), values.has("synchronous"));
    let has_old_plugins = settings.version("version")? < [8, 0, 26]
        || ["master", "slave"]
            .iter()
            .any(|role| !settings.get(&format!("rpl_semi_sync_{role}_enabled")).is_empty());
    let others = [
        when(
            settings.get("port") != port,
            Unfit,
            "port",
            &format!(
                "the server has the port {}, and the side has {port}; correct the value port or socket",
                settings.get("port")
            ),
        ),
        when(
            values.variable(PASSWORD).len() > MAX_PASSWORD_BYTES,
            Unfit,
            "password",
            "the password has more than 32 bytes, which MySQL does not accept for replication; shorten it",
        ),
        when(
            !is_synchronous && settings.get("rpl_semi_sync_source_enabled") == "ON",
            Unfit,
            "synchronous",
            "the server has semi-synchronous replication; give the service `with: {synchronous: true}`, or turn that off",
        ),
        when(
            is_synchronous && has_old_plugins,
            Unfit,
            "synchronous",
            "synchronous commit needs MySQL 8.0.26, and the plugins semisync_source and semisync_replica in place of the older ones",
        ),
        about(Unfit, "baton-database", own.filters_of_baton(), |names| {
            format!(
                "the filters {names} leave out the database baton, without which no side can follow after a move; let them pass it, for example with a further line `binlog_do_db = baton`"
            )
        }),
        about(Unfit, "channels", own.names("channel"), |names| {
            format!("a failover would leave the replication channels {names} behind; remove them")
        }),
        when(
            !own.names("delay").is_empty(),
            Unfit,
            "delay",
            "the server is a delayed replica, which cannot take over in time; set SOURCE_DELAY to 0",
        ),
    ];
    Ok(of_rules(Unfit, settings, &SETUP).into_iter().chain(others.into_iter().flatten()).collect())
}

/// The other findings about a server in either role.
pub(super) fn of_server(values: &Values, own: &Server) -> Vec<Finding> {
    let settings = &own.settings;
    let listeners = [("mysqlx_port", "mysqlx_bind_address"), ("admin_port", "admin_address")].map(
        |(setting, addresses)| Listener {
            setting,
            port: settings.get(setting),
            addresses: settings.get(addresses),
        },
    );
    let others = [
        own.uncloned_tables(),
        when(
            values.has("synchronous") && settings.get("relay_log_recovery") == "ON",
            Risk,
            "relay_log_recovery",
            "as a replica it drops confirmed commits at a restart; turn relay_log_recovery off",
        ),
        when(
            settings.get("binlog_format") == "STATEMENT",
            Risk,
            "binlog_format",
            "a statement can give its replicas other rows; set binlog_format to ROW",
        ),
    ];
    let all = [
        of_rules(Unfit, settings, &WRITING),
        of_rules(Risk, settings, &LOGGING),
        of_listeners(values, &listeners),
    ];
    all.into_iter().flatten().chain(others.into_iter().flatten()).collect()
}

pub(super) fn of_grants(values: &Values, own: &Server) -> Option<Finding> {
    let missing = PRIVILEGES.into_iter().filter(|name| !own.has_privilege(name));
    about(Risk, baton_plan::finding::PRIVILEGES, missing.map(str::to_owned).collect(), |names| {
        format!(
            "the user {} lacks {names}, so a move or a clone may fail; use GRANT ALL ON *.*",
            values.get("user")
        )
    })
}

pub(super) fn of_copy(own: &Server, primary: &Server) -> Result<Vec<Finding>> {
    let settings = &own.settings;
    let filters =
        BTreeSet::from_iter([own.names("filter"), own.log_filters(), primary.log_filters()].concat());
    let lacking = |wanted: &str, present: &str| {
        let present = BTreeSet::from_iter(own.names(present));
        BTreeSet::from_iter(primary.names(wanted).into_iter().filter(|name| !present.contains(name)))
    };
    let mut users = lacking("user", "user");
    users.extend(primary.rights().difference(&own.rights()).map(|(user, _)| (*user).to_owned()));
    let others = [
        about(Incomplete, "filters", filters.into_iter().collect(), |names| {
            format!(
                "the replication filters {names} keep writes from the replica; remove them on all sides, and clone this side again"
            )
        }),
        when(
            settings.get("replica_type_conversions").contains("ALL_LOSSY"),
            Incomplete,
            "replica_type_conversions",
            "the replica may shorten values; remove ALL_LOSSY from replica_type_conversions",
        ),
        about(Volatile, "memory-tables", primary.names("memory-table"), |names| {
            format!(
                "a replica that has restarted lacks the rows of the MEMORY tables {names}; convert them to InnoDB"
            )
        }),
        about(Unfit, "users", users.into_iter().collect(), |names| {
            format!(
                "the users {names} are missing here, or lack a right that they have on the primary; create them or grant it with sql_log_bin = 0"
            )
        }),
        about(Unfit, "plugins", lacking("needed-plugin", "plugin").into_iter().collect(), |names| {
            format!("only the primary has the plugins or loadable functions {names}; install them here")
        }),
        of_differences(
            settings,
            &primary.settings,
            &SEEN_BY_CLIENTS,
            &["max_connections", "max_allowed_packet"],
        )?,
    ];
    Ok(of_rules(Incomplete, settings, &APPLYING).into_iter().chain(others.into_iter().flatten()).collect())
}

/// Why Baton or MySQL would refuse a clone of the primary, with the remedy.
pub(super) fn clone_obstacle(values: &Values, own: &Server, primary: &Server) -> Result<Option<String>> {
    const MIN_PACKET_BYTES: u64 = 2 << 20;
    if !own.shows_all_tables() || !primary.shows_all_tables() {
        return Ok(Some(format!(
            "the user {} lacks SELECT on some databases, so Baton cannot tell what a clone would delete or leave empty; grant it on *.* on both servers",
            values.get("user")
        )));
    }
    let (own, primary) = (&own.settings, &primary.settings);
    let (version, of_primary) = (own.version("version")?, primary.version("version")?);
    let compared = if version.min(of_primary) < [8, 0, 37] { 3 } else { 2 };
    Ok(if values.get("primary-host").contains(':') {
        Some("MySQL takes no IPv6 address for a clone; give each side a name as its host".to_owned())
    } else if version[..compared] != of_primary[..compared] {
        Some(format!(
            "MySQL {} takes no clone of {}; give both servers the same version",
            own.get("version"),
            primary.get("version")
        ))
    } else if own.number("max_allowed_packet")?.min(primary.number("max_allowed_packet")?) < MIN_PACKET_BYTES
    {
        Some("a clone needs a max_allowed_packet of 2M on both servers; raise it".to_owned())
    } else {
        let differing = EQUAL_FOR_CLONE.iter().find(|name| own.get(name) != primary.get(name));
        differing.map(|name| {
            format!("a clone needs the same {name} on both servers; give this side {}", primary.get(name))
        })
    })
}
