//! `dns`: replaces records at a zone's primary name server (RFC 2136). With `from`, it compares and replaces in one
//! step. It uses TCP, because a refused connection proves that nothing was sent.

mod key;
mod name;

use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::prelude::BASE64_STANDARD as BASE64;
use hickory_proto::op::{Message, OpCode, Query, ResponseCode};
use hickory_proto::rr::rdata::tsig::TsigAlgorithm;
use hickory_proto::rr::rdata::{A, AAAA, CNAME, TXT};
use hickory_proto::rr::{DNSClass, Name, RData, Record, RecordType, TSigner};
use serde::Deserialize;

pub use self::name::dns_verb;
use super::call::NativeCall;
use super::result::{ActionOutput, ActionResult, Failure};

/// Seconds that the clocks of both sides may differ (TSIG's "fudge"). RFC 8945 recommends this value.
const MAX_CLOCK_SKEW_SECS: u16 = 300;

/// The parameters in the plan.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Dns {
    server: String,
    zone: String,
    name: String,
    #[serde(default, rename = "type")]
    kind: Kind,
    to: Vec<String>,
    from: Option<Vec<String>>,
    #[serde(default = "default_ttl")]
    ttl: u32,
    tsig: Option<Tsig>,
    #[serde(default = "default_timeout")]
    timeout: u64,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct Tsig {
    name: String,
    #[serde(default)]
    algorithm: Algorithm,
    key: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Deserialize)]
enum Kind {
    #[default]
    A,
    #[serde(rename = "AAAA")]
    Aaaa,
    #[serde(rename = "CNAME")]
    Cname,
    #[serde(rename = "TXT")]
    Txt,
}

#[derive(Debug, Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Algorithm {
    #[default]
    HmacSha256,
    HmacSha384,
    HmacSha512,
}

fn default_ttl() -> u32 {
    60
}

fn default_timeout() -> u64 {
    5000
}

/// Replaces the records, or asks for the current ones.
pub(super) fn perform(params: Dns, call: &NativeCall) -> ActionResult {
    let answered = match call.is_question {
        true if call.only_connects => params.check_access().map_err(Failure::without_effect),
        true => params.ask(),
        false => params.set(call),
    };
    answered.unwrap_or_else(|answer| answer)
}

impl Dns {
    fn set(&self, call: &NativeCall) -> Result<ActionResult, ActionResult> {
        let nothing = ActionResult::NothingHappened;
        let signer = self.signer().map_err(nothing)?;
        let update = self.build_update().map_err(nothing)?;
        let stream = self.connect().map_err(Failure::without_effect)?;
        call.check_may_act()?;
        let sent = format!("the update was sent to {}", self.server);
        let unknown = |failure: Failure| failure.after(&sent).with_unknown_outcome();
        let answer = exchange(stream, update, signer.as_ref()).map_err(unknown)?;
        match answer.response_code {
            ResponseCode::NoError => Ok(ActionResult::done([("records", self.to.join(","))])),
            // A prerequisite does not hold: an earlier attempt, or somebody else, has changed the records.
            ResponseCode::NXRRSet
            | ResponseCode::YXRRSet
            | ResponseCode::NXDomain
            | ResponseCode::YXDomain => self.check_already_set(),
            code @ (ResponseCode::FormErr
            | ResponseCode::NotImp
            | ResponseCode::Refused
            | ResponseCode::NotAuth
            | ResponseCode::NotZone) => Err(nothing(format!(
                "{} refused the update: {}",
                self.server,
                explain_refusal(code, &answer)
            ))),
            ResponseCode::ServFail => Err(unknown("the name server failed (SERVFAIL)".to_owned().into())),
            code => Err(unknown(format!("the name server answered with {code}").into())),
        }
    }

    /// Runs when a prerequisite did not hold. If the records are as wanted, they were replaced before.
    fn check_already_set(&self) -> Result<ActionResult, ActionResult> {
        let CurrentRecords { records, alias, .. } = self
            .current_records()
            .map_err(|failure| failure.after("the expected records have changed").with_unknown_outcome())?;
        let name = &self.name;
        Err(ActionResult::NothingHappened(match (alias, &self.from) {
            (Some(alias), _) if !matches!(self.kind, Kind::Cname) => format!(
                "{name} is an alias of {alias}, so it cannot have other records; nothing was changed. \
                 Change the alias, with `type: CNAME`, or its target"
            ),
            _ if records == self.desired_values()? => return Ok(ActionResult::already_done()),
            (_, None) => {
                format!("{name} has records of other types, so it cannot be an alias; nothing was changed")
            }
            (_, Some(from)) => {
                let (found, expected) = (format_records(&records), from.join(", "));
                let expected = if expected.is_empty() { "no record" } else { &expected };
                format!("{name} is {found}, where {expected} was expected; nothing was changed")
            }
        }))
    }

    /// Checks that the key may update the zone, and that the records are as expected. An update without records changes nothing.
    fn check_update(&self) -> Result<ActionResult, Failure> {
        let mut update = message_about(parse_name(&self.zone)?, RecordType::SOA);
        update.metadata.op_code = OpCode::Update;
        let answer = exchange(self.connect()?, update, self.signer()?.as_ref())?;
        if let code @ (ResponseCode::Refused | ResponseCode::NotAuth) = answer.response_code {
            return Err(format!("{} refuses updates: {}", self.server, explain_refusal(code, &answer)).into());
        }
        let Some(from) = &self.from else { return Ok(ActionResult::done([])) };
        let found = self.current_records()?.records;
        if found == self.parse_values(from)? || found == self.parse_values(&self.to)? {
            return Ok(ActionResult::done([]));
        }
        let expected = format_records(&self.parse_values(from)?);
        Err(format!("{} is {}, where {expected} is expected", self.name, format_records(&found)).into())
    }

    /// Checks that the server answers for the zone and accepts the key, and that an update would work.
    fn check_access(&self) -> Result<ActionResult, Failure> {
        let answer = self.query(&self.zone, RecordType::SOA, self.signer()?.as_ref())?;
        match answer.response_code {
            ResponseCode::NoError if answer.authoritative => self.check_update(),
            ResponseCode::NoError => {
                Err(format!("{} is not authoritative for {}", self.server, self.zone).into())
            }
            code => {
                Err(format!("{} refused a query: {}", self.server, explain_refusal(code, &answer)).into())
            }
        }
    }

    fn ask(&self) -> Result<ActionResult, ActionResult> {
        let found = self.current_records().map_err(Failure::with_unknown_outcome)?.records;
        let summary = format!("{} is {}", self.name, format_records(&found));
        // Records that are neither `from` nor `to` may have been `to` in between.
        let are_others =
            self.from.as_ref().is_some_and(|from| self.parse_values(from).as_ref() != Ok(&found));
        Ok(match found == self.desired_values()? {
            true => ActionResult::Done(ActionOutput { outputs: Vec::new(), text: summary + "\n" }),
            false if are_others => ActionResult::Unknown(summary),
            false => ActionResult::Failed(summary),
        })
    }

    fn signer(&self) -> Result<Option<TSigner>, String> {
        // A step template has a field for the key's name, and a plan may leave it empty.
        self.tsig.as_ref().filter(|tsig| !tsig.name.is_empty()).map(Tsig::signer).transpose()
    }

    fn query(&self, name: &str, kind: RecordType, signer: Option<&TSigner>) -> Result<Message, Failure> {
        let message = message_about(parse_name(name)?, kind);
        exchange(self.connect()?, message, signer)
            .map_err(|failure| failure.after(&format!("{} was asked for {name}", self.server)))
    }

    fn desired_values(&self) -> Result<BTreeSet<String>, ActionResult> {
        self.parse_values(&self.to).map_err(ActionResult::NothingHappened)
    }

    fn parse_values(&self, values: &[String]) -> Result<BTreeSet<String>, String> {
        values.iter().map(|value| Ok(self.parse_record_data(value)?.to_string())).collect()
    }

    /// The current records, from the zone's own server.
    fn current_records(&self) -> Result<CurrentRecords, Failure> {
        let answer = self.query(&self.name, self.record_type(), None)?;
        match answer.response_code {
            ResponseCode::NoError | ResponseCode::NXDomain if answer.authoritative => {}
            ResponseCode::NoError | ResponseCode::NXDomain => {
                return Err(
                    format!("{} is not authoritative for the zone of {}", self.server, self.name).into()
                );
            }
            code => return Err(format!("{} answered with {code}", self.server).into()),
        }
        let own = parse_name(&self.name)?;
        let alias = answer.answers.iter().find_map(|record| match &record.data {
            RData::CNAME(leads_to) if record.name.to_lowercase() == own => Some(leads_to.to_string()),
            _ => None,
        });
        let wanted = self.record_type();
        let of_type = answer.answers.iter().filter(|record| record.record_type() == wanted);
        let ttl = of_type.clone().map(|record| record.ttl).max();
        Ok(CurrentRecords { records: of_type.map(|record| normalize(&record.data)).collect(), alias, ttl })
    }

    fn record_type(&self) -> RecordType {
        match self.kind {
            Kind::A => RecordType::A,
            Kind::Aaaa => RecordType::AAAA,
            Kind::Cname => RecordType::CNAME,
            Kind::Txt => RecordType::TXT,
        }
    }

    fn parse_record_data(&self, value: &str) -> Result<RData, String> {
        let cannot = |why: &str| format!("`{value}` is not a valid value for this record: {why}");
        Ok(match self.kind {
            Kind::A => RData::A(A(value.parse().map_err(|_| cannot("it is not an IPv4 address"))?)),
            Kind::Aaaa => RData::AAAA(AAAA(value.parse().map_err(|_| cannot("it is not an IPv6 address"))?)),
            Kind::Cname => RData::CNAME(CNAME(parse_name(value)?)),
            Kind::Txt => RData::TXT(
                TXT::try_new([value.as_bytes()].into_iter())
                    .map_err(|_| cannot("it is longer than 255 bytes"))?,
            ),
        })
    }

    /// Builds one message with the prerequisites and the changes. The server applies all of it or nothing.
    fn build_update(&self) -> Result<Message, String> {
        let (zone, own) = (parse_name(&self.zone)?, parse_name(&self.name)?);
        if !zone.zone_of(&own) {
            return Err(format!("{} is not in the zone {}", self.name, self.zone));
        }
        let mut message = message_about(zone, RecordType::SOA);
        message.metadata.op_code = OpCode::Update;
        let none = |class, kind| whole_set(&own, class, kind);
        let absent = |kind| none(DNSClass::NONE, kind);
        // An empty `from` means that no record may exist.
        if self.from.as_ref().is_some_and(Vec::is_empty) {
            message.add_answer(absent(self.record_type()));
        }
        for value in self.from.iter().flatten() {
            message.add_answer(Record::from_rdata(own.clone(), 0, self.parse_record_data(value)?));
        }
        // A server ignores records that are added beside an alias, and an alias that is added beside records, and still
        // reports success. So the update requires that no such records exist.
        let others: &[RecordType] = match self.kind {
            Kind::Cname => {
                &[RecordType::A, RecordType::AAAA, RecordType::TXT, RecordType::MX, RecordType::SRV]
            }
            _ => &[RecordType::CNAME],
        };
        for other in others {
            message.add_answer(absent(*other));
        }
        // Delete all existing records and add the new ones.
        message.add_authority(none(DNSClass::ANY, self.record_type()));
        for value in &self.to {
            message.add_authority(Record::from_rdata(own.clone(), self.ttl, self.parse_record_data(value)?));
        }
        Ok(message)
    }

    fn connect(&self) -> Result<TcpStream, Failure> {
        let limit = Duration::from_millis(self.timeout);
        let connect = || {
            let addresses = match self.server.contains(':') {
                true => self.server.to_socket_addrs(),
                false => (self.server.as_str(), 53).to_socket_addrs(),
            };
            let address = addresses?.next().ok_or(io::ErrorKind::AddrNotAvailable)?;
            let stream = TcpStream::connect_timeout(&address, limit)?;
            stream.set_read_timeout(Some(limit))?;
            stream.set_write_timeout(Some(limit))?;
            Ok(stream)
        };
        connect().map_err(|error| Failure::of_socket(&format!("{} cannot be reached", self.server), &error))
    }
}

impl Tsig {
    fn signer(&self) -> Result<TSigner, String> {
        let key = self.key.as_ref().ok_or("the TSIG key is not given")?;
        let key = BASE64.decode(key.trim()).map_err(|_| "the TSIG key is not base64")?;
        let algorithm = match self.algorithm {
            Algorithm::HmacSha256 => TsigAlgorithm::HmacSha256,
            Algorithm::HmacSha384 => TsigAlgorithm::HmacSha384,
            Algorithm::HmacSha512 => TsigAlgorithm::HmacSha512,
        };
        TSigner::new(key, algorithm, parse_name(&self.name)?, MAX_CLOCK_SKEW_SECS)
            .map_err(|error| error.to_string())
    }
}

/// Stands for all records of a type, in a prerequisite or a deletion.
fn whole_set(name: &Name, class: DNSClass, kind: RecordType) -> Record {
    let mut record = Record::update0(name.clone(), 0, kind);
    record.dns_class = class;
    record
}

/// A message that the server has to answer from its own zones.
fn message_about(name: Name, kind: RecordType) -> Message {
    let mut message = Message::query();
    message.metadata.recursion_desired = false;
    message.add_query(Query::query(name, kind));
    message
}

/// Sends a message and returns the answer. With a key, the message is signed.
fn exchange(
    mut stream: TcpStream,
    mut message: Message,
    signer: Option<&TSigner>,
) -> Result<Message, Failure> {
    message.metadata.id = fastrand::u16(..);
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |now| now.as_secs());
    let mut verifier = match signer {
        Some(signer) => message.finalize(signer, now).map_err(|error| error.to_string())?,
        None => None,
    };
    let request = message.to_vec().map_err(|error| error.to_string())?;
    let bytes = send_and_receive(&mut stream, &request)
        .map_err(|error| Failure::of_socket("no answer came", &error))?;
    let answer = Message::from_vec(&bytes).map_err(|error| format!("its answer cannot be read: {error}"))?;
    if answer.id != message.id {
        return Err("its answer is to another question".to_owned().into());
    }
    // A server that refuses the key cannot sign its answer with it. Believing an unsigned refusal is harmless: it
    // changes nothing.
    if let (Some(verifier), ResponseCode::NoError) = (&mut verifier, answer.response_code) {
        verifier.verify(&bytes).map_err(|error| format!("its answer is not signed by the key: {error}"))?;
    }
    Ok(answer)
}

/// Sends and receives one message. Over TCP, each message starts with its length in two bytes.
fn send_and_receive(stream: &mut TcpStream, request: &[u8]) -> io::Result<Vec<u8>> {
    let length = u16::try_from(request.len()).map_err(|_| io::ErrorKind::InvalidInput)?;
    stream.write_all(&[&length.to_be_bytes(), request].concat())?;
    let mut length = [0; 2];
    stream.read_exact(&mut length)?;
    let mut answer = vec![0; usize::from(u16::from_be_bytes(length))];
    stream.read_exact(&mut answer)?;
    Ok(answer)
}

/// The records that a name server has for a name.
struct CurrentRecords {
    records: BTreeSet<String>,
    /// The target, if the name is an alias.
    alias: Option<String>,
    ttl: Option<u32>,
}

/// A record's value for comparisons: names in lower case.
fn normalize(data: &RData) -> String {
    match data {
        RData::CNAME(leads_to) => leads_to.to_lowercase().to_string(),
        other => other.to_string(),
    }
}

fn parse_name(text: &str) -> Result<Name, String> {
    let mut name =
        Name::from_ascii(text).map_err(|error| format!("`{text}` is not a valid name: {error}"))?;
    name.set_fqdn(true);
    Ok(name.to_lowercase())
}

fn format_records(records: &BTreeSet<String>) -> String {
    match records.is_empty() {
        true => "without a record".to_owned(),
        false => records.iter().cloned().collect::<Vec<_>>().join(", "),
    }
}

/// Explains a refusal in a sentence.
fn explain_refusal(code: ResponseCode, answer: &Message) -> String {
    let signature = answer.signature().and_then(|record| record.data.error.as_ref());
    match (code, signature) {
        (ResponseCode::NotAuth, Some(error)) => format!("NOTAUTH, the key was not accepted ({error:?})"),
        (ResponseCode::NotAuth, None) => {
            "NOTAUTH, it is not the zone's primary, or does not know the key".into()
        }
        (ResponseCode::Refused, _) => "REFUSED, the key may not change this name".into(),
        (ResponseCode::NotZone, _) => "NOTZONE, the name is in another zone".into(),
        (code, _) => code.to_string(),
    }
}
