//! Finds values in the sides of a service that are valid, but hardly meant.

use std::net::IpAddr;

use super::codes::{PARTLY_SYNCHRONOUS, UNUSABLE_VALUE};
use super::data::finding;
use super::{Finding, without_accepted};
use crate::managed::{Managed, ManagedSide};
use crate::problem::Problem;

pub(super) fn review_sides(file: &Managed, source: &str) -> Vec<Finding> {
    let mut findings = Vec::new();
    let is_spread = file.has_data() && file.sides.iter().any(|side| !is_loopback(value(side, "host")));
    for side in &file.sides {
        let host = value(side, "host");
        let Some(flaw) = host_flaw(host, is_spread) else { continue };
        let message = format!("the host `{host}` of {} {flaw}", side.region);
        let help = "write the address at which the other sides reach it".to_owned();
        let Problem { line, column, message, help, .. } =
            Problem::at_names(source, &[host.to_owned()], message, help);
        findings.push(Finding { line, column, ..finding(UNUSABLE_VALUE, source, "host", message, &help) });
    }
    if file.sides.iter().any(|side| value(side, "password").starts_with("env:$")) {
        let message = "`password` names a variable whose name begins with `$`".to_owned();
        findings.push(finding(UNUSABLE_VALUE, source, "password", message, "write `env:NAME`, without `$`"));
    }
    if file.sides.iter().any(ManagedSide::is_synchronous)
        && let Some(side) = file.sides.iter().find(|side| side.may_take_over && !side.is_synchronous())
    {
        let message = format!("{} is not synchronous, so a failover can lose writes", side.region);
        let help = "write `synchronous: true` under `with` of the service, and in no side";
        findings.push(finding(PARTLY_SYNCHRONOUS, source, "synchronous", message, help));
    }
    without_accepted(source, findings).0
}

fn value<'a>(side: &'a ManagedSide, name: &str) -> &'a str {
    side.values.get(name).map_or("", String::as_str)
}

fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

/// `is_spread` says that a side on another machine must reach this one.
fn host_flaw(host: &str, is_spread: bool) -> Option<&'static str> {
    let is_numeric = !host.is_empty() && host.chars().all(|sign| sign.is_ascii_digit() || sign == '.');
    match host.parse::<IpAddr>() {
        Err(_) if is_numeric || host.contains(':') => Some("is not a valid address"),
        Ok(ip) if ip.is_unspecified() || ip.is_multicast() => Some("is not the address of one machine"),
        _ if is_spread && is_loopback(host) => Some("cannot be reached from other machines"),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_value_that_is_hardly_meant_is_accepted_with_a_finding() {
        for (east, west, expected) in [
            ("10.0.1.7", "db-2.example", ""),
            ("127.0.0.1", "127.0.0.2", ""),
            ("10.0.1.7", "10.0.1.777", "B112"),
            ("10.0.1.7", "0.0.0.0", "B112"),
            ("10.0.1.7", "localhost", "B112"),
            ("10.0.1.7", "10.0.2.7, with: {password: 'env:$DB_PASSWORD'}", "B112"),
            ("10.0.1.7", "10.0.2.7, with: {synchronous: true}", "B113"),
        ] {
            let source = format!(
                "apiVersion: baton/v1
kind: Service
metadata: {{name: shop}}
spec:
  uses: postgres
  sides:
    - {{region: east, agent: e1, host: {east}}}
    - {{region: west, agent: w1, host: {west}}}
"
            );
            let service = crate::check_automation(&source, crate::builtin()).unwrap();
            let findings = crate::review_automation(&service, &source);
            assert_eq!(String::from_iter(findings.iter().map(|finding| finding.code)), expected, "{west}");
            assert!(findings.iter().all(|finding| finding.line == 8), "{findings:?}");
        }
    }
}
