//! Tells whether a step acts on the host of its agent. Such a step makes sense only in its own region.

use crate::catalogue::{Effect, Target};
use crate::native::{FieldValue, Kind, Native};
use crate::plan::step::substitute_params;
use crate::plan::{Action, Command, Param, Plan, Step, Uses, Variant};
use crate::reference::{Reference, Template};
use crate::step_source::StepSource;

/// From which hosts a step can do its work. Of several values, the greatest applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reach {
    /// From any host, because the step names its target.
    AnyHost,
    /// Only the owner of the plan knows.
    Unknown,
    /// Only from the host on which it acts.
    OwnHost,
}

/// Keeps steps that act on their agent's host in their region, unless the file says otherwise.
pub(crate) fn keep_in_region(plan: &mut Plan, written: &[StepSource]) {
    let Plan { steps, params, .. } = plan;
    for (step, written) in steps.iter_mut().zip(written) {
        if reach(step, params) == Reach::OwnHost {
            step.elsewhere &= written.sets_elsewhere;
            step.only_stops.0 = only_stops(step);
        }
    }
}

/// Whether the step uses a built-in template that stops something, in every mode.
fn only_stops(step: &Step) -> bool {
    let effect = step.uses.as_ref().and_then(Uses::builtin).map(|builtin| builtin.effect);
    // An optional step fails without harm, and its exception stays visible. A slow one needs the mark to be given up early.
    let stops = effect == Some(Effect::StopsSlowly) || effect == Some(Effect::Stops) && !step.optional;
    let is_same = |variant: &Variant| [&step.work.action, &Action::Noop].contains(&&variant.work.action);
    stops && step.variants.iter().all(is_same)
}

/// From which hosts the step can do all of its work.
pub(crate) fn reach(step: &Step, params: &[Param]) -> Reach {
    let builtin = step.uses.as_ref().and_then(Uses::builtin);
    if let Some(reach) = builtin.and_then(|builtin| template_reach(builtin.target, step, params)) {
        return reach;
    }
    let filled =
        |text: &Template| text_in_plan(substitute_params(text, &step.with).as_ref().unwrap_or(text), params);
    let of_command = |command: &Command| match command {
        Command::Native(native) => native_reach(native, &filled),
        _ if builtin.is_some() => Reach::AnyHost,
        _ => Reach::Unknown,
    };
    step.commands().map(of_command).max().unwrap_or(Reach::AnyHost)
}

fn native_reach(native: &Native, filled: &impl Fn(&Template) -> String) -> Reach {
    let of_field = |field: &str, reach: fn(&str) -> Reach| match native.get(field) {
        Some(FieldValue::Text(place)) => reach(&filled(place)),
        _ => Reach::AnyHost,
    };
    match native.kind {
        Kind::Http => of_field("url", url_reach),
        Kind::Postgres => {
            of_field("host", |host| if host.contains('/') { Reach::OwnHost } else { address_reach(host) })
        }
        Kind::Dns => of_field("server", address_reach),
        Kind::Haproxy => of_field("socket", socket_reach),
        Kind::Fault => Reach::OwnHost,
    }
}

/// The reach of an HAProxy socket, which is a path or an address.
fn socket_reach(place: &str) -> Reach {
    match place {
        path if path.contains('/') => Reach::OwnHost,
        open if open.starts_with("${") => Reach::Unknown,
        address => address_reach(address),
    }
}

fn url_reach(url: &str) -> Reach {
    address_reach(url.split_once("://").map_or("", |(_, rest)| rest))
}

/// The reach of `HOST:PORT`, with or without a port and a path. Other addresses of `127.0.0.0/8` often stand for
/// hosts of their own where regions are tried out on one machine.
fn address_reach(address: &str) -> Reach {
    let host = address.split(['/', '?', '#']).next().unwrap_or_default();
    let host = host.rsplit('@').next().unwrap_or_default();
    let name = match host.strip_prefix('[') {
        Some(rest) => rest.split(']').next().unwrap_or_default(),
        None if host.matches(':').count() == 1 => host.split(':').next().unwrap_or_default(),
        None => host,
    };
    match name.to_ascii_lowercase().as_str() {
        "localhost" | "127.0.0.1" | "::1" => Reach::OwnHost,
        _ => Reach::AnyHost,
    }
}

/// `None` if the step's native actions decide.
fn template_reach(target: Target, step: &Step, params: &[Param]) -> Option<Reach> {
    let value = |name: &str| {
        let binding = step.with.iter().find(|binding| binding.name == name);
        binding.map(|binding| text_in_plan(&binding.value, params)).unwrap_or_default()
    };
    let own_if = |is_own: bool| if is_own { Reach::OwnHost } else { Reach::AnyHost };
    Some(match target {
        Target::AnyHost | Target::Connections => return None,
        Target::OwnHost => Reach::OwnHost,
        Target::OwnHostWithout(param) => own_if(value(param).is_empty()),
        Target::Address(param) => address_reach(value(param).trim_start_matches("https://")),
        Target::Url(param) => url_reach(&value(param)),
        Target::Sockets(param) => value(param).split(',').map(|socket| socket_reach(socket.trim())).max()?,
        Target::Oracle(param) => own_if(!value(param).contains('@')),
        Target::Program => Reach::Unknown,
    })
}

/// A text of the plan with the defaults of its parameters, unless it would be too large with them.
pub(crate) fn text_in_plan(text: &Template, params: &[Param]) -> String {
    let default = |name: &str| {
        params.iter().find(|param| param.name == name && param.service_default().is_none())?.default.as_ref()
    };
    let filled = text.replace_references(|reference| match reference {
        Reference::Param(name) => default(name).map(Template::literal),
        _ => None,
    });
    filled.as_ref().unwrap_or(text).to_string()
}

#[cfg(test)]
mod tests {
    use std::fmt::Write;

    use super::*;
    use crate::builtin;
    use crate::stored::FIRST;

    #[test]
    fn every_template_has_a_reach() {
        const VALUES: [&str; 14] = [
            "x",
            "/x",
            "a/b",
            "a/b=1",
            "1",
            "1s",
            "a=b",
            "arn:x",
            "10 0 443 a.",
            "delete",
            "a@b.test",
            "a:1",
            "deployment/x",
            "/subscriptions/x",
        ];
        let mut told = String::new();
        for name in builtin().names() {
            let (_, template) = builtin().find(&name, None).unwrap();
            let mut with = String::new();
            for param in template.params.iter().filter(|param| param.default.is_none()) {
                let value = param.choices.first().map(String::as_str).into_iter().chain(VALUES);
                let value = value.into_iter().find(|value| param.check(value, FIRST).is_ok());
                write!(with, "{}: {:?}, ", param.name, value.unwrap_or("https://x.test")).unwrap();
            }
            let lasts = if template.work.is_fault() { "lasts: 1m," } else { "" };
            let source = format!(
                "{{apiVersion: baton/v1, kind: Plan, metadata: {{name: p}}, spec: {{steps: [
                 {{name: a, region: east, {lasts} uses: {name}, with: {{{with}}}}}]}}}}"
            );
            let plan = crate::check(&source).unwrap_or_else(|problems| panic!("{problems:#?}")).plan;
            writeln!(told, "{name}: {:?}", reach(&plan.steps[0], &plan.params)).unwrap();
        }
        insta::assert_snapshot!(told);
    }

    #[test]
    fn the_socket_of_an_haproxy_is_a_path_or_an_address() {
        assert_eq!(socket_reach("/run/haproxy.sock"), Reach::OwnHost);
        assert_eq!(socket_reach("${params.folder}/haproxy.sock"), Reach::OwnHost);
        assert_eq!(socket_reach("10.0.0.1:9999"), Reach::AnyHost);
        assert_eq!(socket_reach("${params.socket}"), Reach::Unknown);
    }

    #[test]
    fn an_address_of_the_host_itself_is_known_in_all_its_forms() {
        for own in ["localhost", "LOCALHOST:80/a", "127.0.0.1:5432", "::1", "[::1]:80", "me@localhost:1?a=b"]
        {
            assert_eq!(address_reach(own), Reach::OwnHost, "{own}");
        }
        for other in ["", "db.test:5432", "10.0.0.1", "fe80::1", "localhost.test", "127.0.2.10:5501"] {
            assert_eq!(address_reach(other), Reach::AnyHost, "{other}");
        }
    }
}
