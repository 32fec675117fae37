//! The verbs `route` and `locate` of a service with `dns`.

use std::collections::{BTreeMap, BTreeSet};
use std::process::ExitCode;
use std::sync::mpsc;
use std::time::{Duration, Instant};
use std::{env, thread};

use baton_plan::managed::{DNS_KEY, DNS_NAME, DnsName};
use hickory_proto::op::{Message, OpCode, ResponseCode};
use hickory_proto::rr::rdata::TXT;
use hickory_proto::rr::{DNSClass, Name, RData, Record, RecordType};

use super::{
    CurrentRecords, Dns, Kind, default_ttl, exchange, explain_refusal, key, message_about, parse_name,
    whole_set,
};
use crate::actions::result::{ActionResult, Failure};

const ANSWER_MS: u64 = 2000;
/// The label of the record with the token of the last change.
const TOKEN_LABEL: &str = "_baton";

/// Carries out a verb: `baton driver dns VERB`.
pub fn dns_verb(verb: &str) -> ExitCode {
    let variable = |name: &str| env::var(name).unwrap_or_default();
    let outputs = || {
        let own: DnsName = serde_json::from_str(&variable(DNS_NAME)).map_err(|error| error.to_string())?;
        let mut action = describe(&own)?;
        match verb {
            "route" => {
                action.tsig = Some(key::parse(&variable(DNS_KEY))?);
                action.to = Vec::from_iter(own.to.get(&variable("BATON_PARAM_REGION")).cloned());
                let token =
                    variable("BATON_TOKEN").parse().map_err(|_| "the step has no token".to_owned())?;
                route(action, own.ttl, token).map(|()| Vec::new())
            }
            "locate" => {
                let proof =
                    (variable("BATON_PARAM_PROVES") == "true").then(|| prove(&action, &variable(DNS_KEY)));
                let problem = proof.and_then(Result::err).map(|failure| ("problem", failure.reason));
                Ok(locate(&action, &own.to)?.into_iter().chain(problem).collect())
            }
            _ => Err(format!("this agent cannot {verb} a name; upgrade it").into()),
        }
    };
    let result =
        outputs().map_or_else(|failure: Failure| ActionResult::Failed(failure.reason), ActionResult::done);
    ExitCode::from(u8::try_from(result.finish(variable("BATON_OUTPUT").as_ref())).unwrap_or(u8::MAX))
}

/// The action for the name, without values and without a key.
fn describe(own: &DnsName) -> Result<Dns, Failure> {
    let kind = serde_json::from_value(own.kind.clone().into()).map_err(|error| error.to_string())?;
    let (server, name, zone) = (own.server.clone(), own.name.clone(), own.zone.clone().unwrap_or_default());
    let mut action =
        Dns { server, zone, name, kind, to: Vec::new(), from: None, ttl: 0, tsig: None, timeout: ANSWER_MS };
    // The server would follow an alias into another zone, so the question is about a name below it.
    let below = format!("{TOKEN_LABEL}.{}", action.name);
    if action.zone.is_empty() {
        let answer = action.query(&below, RecordType::SOA, None)?;
        let start = answer.authorities.iter().find(|one| one.record_type() == RecordType::SOA);
        let zone = start.filter(|_| answer.authoritative).map(|one| one.name.to_string());
        action.zone =
            zone.ok_or_else(|| format!("{} is not authoritative for {}", action.server, action.name))?;
    }
    Ok(action)
}

fn send(action: &Dns, update: Message) -> Result<Message, Failure> {
    exchange(action.connect()?, update, action.signer()?.as_ref())
}

fn refusal(action: &Dns, answer: &Message) -> Failure {
    let why = match answer.response_code {
        ResponseCode::YXRRSet | ResponseCode::NXRRSet => {
            "it has records of another type, or has just changed".to_owned()
        }
        code => explain_refusal(code, answer),
    };
    format!("{} refuses to change {}: {why}", action.server, action.name).into()
}

/// The change depends on the stored token, so that of an earlier step fails. A key that may not write the token does without.
fn route(mut action: Dns, ttl: Option<u32>, token: u64) -> Result<(), Failure> {
    action.ttl = ttl.or(action.current_records()?.ttl).unwrap_or_else(default_ttl);
    let place = Dns { name: format!("{TOKEN_LABEL}.{}", action.name), kind: Kind::Txt, ..action.clone() };
    let stored = place.current_records()?.records;
    if let Some(later) = stored.iter().filter_map(|text| text.parse::<u64>().ok()).find(|own| *own > token) {
        return Err(format!(
            "{} has the token {later}, so a later step has set the name. If another cluster did that, delete this TXT record",
            place.name
        )
        .into());
    }
    let (name, mut update) = (parse_name(&place.name)?, action.build_update()?);
    let text = |ttl: u32, text: String| {
        let data = TXT::try_from(text)
            .map_err(|error| format!("{} has a TXT record that is no token: {error}. Delete it", place.name));
        data.map(|data| Record::from_rdata(name.clone(), ttl, RData::TXT(data)))
    };
    if stored.is_empty() {
        update.add_answer(whole_set(&name, DNSClass::NONE, RecordType::TXT));
    }
    for own in stored {
        update.add_answer(text(0, own)?);
    }
    update.add_authority(whole_set(&name, DNSClass::ANY, RecordType::TXT));
    update.add_authority(text(action.ttl, token.to_string())?);
    let mut answer = send(&action, update)?;
    if answer.response_code != ResponseCode::NoError
        && !matches!(answer.response_code, ResponseCode::YXRRSet | ResponseCode::NXRRSet)
    {
        answer = send(&action, action.build_update()?)?;
    }
    if answer.response_code == ResponseCode::NoError { Ok(()) } else { Err(refusal(&action, &answer)) }
}

/// Shows that the name has no record which would stay behind, and that the key may change it. That deletes a value which the name does not have.
fn prove(action: &Dns, key: &str) -> Result<(), Failure> {
    for kind in [Kind::A, Kind::Aaaa, Kind::Cname].into_iter().filter(|kind| *kind != action.kind) {
        let other = Dns { kind, ..action.clone() };
        let CurrentRecords { records, alias, .. } = other.current_records()?;
        if !records.is_empty() && (alias.is_none() || kind == Kind::Cname) {
            let (name, kind) = (&action.name, other.record_type());
            return Err(
                format!("{name} has a record of the type {kind}, which would not move; delete that").into()
            );
        }
    }
    if key.is_empty() {
        return Ok(());
    }
    let action = Dns { tsig: Some(key::parse(key)?), ..action.clone() };
    let absent = match action.kind {
        Kind::A => "0.0.0.1",
        Kind::Aaaa => "100::1",
        Kind::Cname | Kind::Txt => "baton.invalid",
    };
    let mut deletion = Record::from_rdata(parse_name(&action.name)?, 0, action.parse_record_data(absent)?);
    deletion.dns_class = DNSClass::NONE;
    let mut update = message_about(parse_name(&action.zone)?, RecordType::SOA);
    update.metadata.op_code = OpCode::Update;
    update.add_authority(deletion);
    let answer = send(&action, update)?;
    if answer.response_code == ResponseCode::NoError { Ok(()) } else { Err(refusal(&action, &answer)) }
}

/// The addresses of the zone's name servers, by name. They have the port of its primary.
fn name_servers(action: &Dns) -> Result<BTreeMap<String, Vec<String>>, Failure> {
    let answer = action.query(&action.zone, RecordType::NS, None)?;
    let port = action.server.rsplit_once(':').map_or("53", |(_, port)| port);
    let names = answer
        .answers
        .iter()
        .filter_map(|one| if let RData::NS(name) = &one.data { Some(&name.0) } else { None });
    let describe = |name: &Name| {
        let glue =
            answer.additionals.iter().filter(|one| one.name == *name).filter_map(|one| one.data.ip_addr());
        let known = glue.map(|ip| if ip.is_ipv4() { ip.to_string() } else { format!("[{ip}]") });
        let name = name.to_string().trim_end_matches('.').to_owned();
        (name.clone(), known.chain([name]).map(|host| format!("{host}:{port}")).collect())
    };
    Ok(names.map(describe).collect())
}

/// Resolvers ask only the listed name servers. The primary stands in if none of them answers.
fn locate(action: &Dns, to: &BTreeMap<String, String>) -> Result<Vec<(&'static str, String)>, Failure> {
    let (servers, (sender, answers)) = (name_servers(action)?, mpsc::channel());
    for (name, addresses) in servers.clone() {
        let (action, sender) = (action.clone(), sender.clone());
        // A lookup has no timeout, so nothing waits for this thread.
        thread::spawn(move || {
            let ask = |server: String| {
                Dns { server, timeout: ANSWER_MS / 2, ..action.clone() }.current_records().ok()
            };
            addresses.into_iter().find_map(ask).map(|found| sender.send((name, found)))
        });
    }
    drop(sender);
    let due = Instant::now() + Duration::from_millis(ANSWER_MS);
    let next = || answers.recv_timeout(due.saturating_duration_since(Instant::now())).ok();
    let mut found = BTreeMap::from_iter(std::iter::from_fn(next));
    let silent = Vec::from_iter(servers.keys().filter(|name| !found.contains_key(*name)).cloned());
    if found.is_empty() {
        found.insert(action.server.clone(), action.current_records()?);
    }
    let regions =
        to.iter().map(|(region, value)| Ok((action.parse_record_data(value)?.to_string(), region.clone())));
    let regions: BTreeMap<_, _> = regions.collect::<Result<_, String>>()?;
    // Any other value has quotes, so that it is not taken for the host of a side.
    let word = |value: &String| regions.get(value).cloned().unwrap_or_else(|| format!("\"{value}\""));
    let words = |one: &CurrentRecords| match one.records.is_empty() {
        true => vec!["nothing".to_owned()],
        false => one.records.iter().map(word).collect(),
    };
    let target = BTreeSet::from_iter(found.values().flat_map(words));
    let views = found.iter().map(|(server, one)| format!("{server} names {}", words(one).join(" and ")));
    let warning = match &silent[..] {
        _ if target.len() > 1 => Vec::from_iter(views).join(", and "),
        [] => String::new(),
        _ => format!("the name server {} does not answer", silent.join(" and ")),
    };
    let ttl = found.values().filter_map(|one| one.ttl).max().unwrap_or(0);
    Ok(vec![("target", Vec::from_iter(target).join(",")), ("ttl", ttl.to_string()), ("warning", warning)])
}
