//! The verb `status` of a watched service. It sends only `INFO`, so its position is the offset of the replication.

use anyhow::Result;

use super::session::Session;
use super::side::Side;
use super::status::or_absent;
use crate::call::Outputs;
use crate::fields::Fields;

pub(super) fn status(side: &Side) -> Result<Outputs> {
    or_absent(side, Session::local(side).and_then(|mut session| of_info(&session.info()?)))
}

fn of_info(info: &Fields) -> Result<Outputs> {
    if info.get("loading") == "1" {
        return Ok(vec![("role", "starting".to_owned())]);
    }
    let is_primary = info.require("role")? == "master";
    let offset = info.number(if is_primary { "master_repl_offset" } else { "slave_repl_offset" })?;
    Ok(vec![
        ("role", if is_primary { "primary" } else { "standby" }.to_owned()),
        ("lineage", info.require("master_replid")?.to_owned()),
        ("position", offset.to_string()),
        ("follows", (info.get("master_link_status") == "up").to_string()),
        ("committed", info.number("rdb_changes_since_last_save")?.to_string()),
    ])
}

#[cfg(test)]
mod tests {
    use super::super::session::parse_info;
    use super::*;

    fn status(lines: &str) -> String {
        let info = parse_info(&format!("master_replid:ab\nrdb_changes_since_last_save:3\n{lines}"));
        Vec::from_iter(of_info(&info).unwrap().into_iter().map(|(_, value)| value)).join(" ")
    }

    #[test]
    fn a_replica_has_the_lineage_of_its_primary_and_its_own_offset() {
        assert_eq!(status("role:master\nmaster_repl_offset:90"), "primary ab 90 false 3");
        assert_eq!(status("role:slave\nslave_repl_offset:70\nmaster_link_status:up"), "standby ab 70 true 3");
        assert_eq!(status("role:master\nloading:1"), "starting");
    }
}
