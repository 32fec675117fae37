//! Asks the sides of managed services for their `status`, their findings and their progress, and records the answers.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use baton_api::{ReadOutput, from_agent, to_agent};
use baton_engine::command::Mode;
use baton_engine::effect::{Purpose, Query, QueryAnswer};
use baton_engine::managed::{ProgressReport, Role, Status};
use baton_engine::services::ManagedService;
use baton_engine::{Command, Stamp, State};
use baton_plan::finding::{self, Finding, FindingKind};
use baton_plan::managed::{IS_RELEASED, ManagedSide};
use baton_plan::params::ParamScope;
use baton_plan::plan::Probe;
use futures::future::join_all;
use tokio::time::{sleep, timeout};

use crate::leader::clients::{login_query, spare_query};
use crate::leader::keepers::await_reports;
use crate::leader::members;
use crate::leader::outdated::Outdated;
use crate::leader::questions::Lane;
use crate::leader::term::LeaderTerm;

const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(5);
/// After this time, the earlier findings stand.
const EXAMINE_NOW_TIMEOUT: Duration = Duration::from_secs(3);
const MAX_OUTPUT_BYTES: u32 = 256 << 10;

pub(crate) type Outputs = BTreeMap<String, String>;

/// The agent is part of it, so that a question to a dead agent does not hold up the one to its replacement.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SideQuestion {
    service: String,
    region: String,
    agent: String,
    topic: Topic,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Topic {
    /// A `release` that is due comes first. The time at which the side was last outdated lets no earlier question hold it up.
    Status(u64),
    Findings,
    /// Of the attempt with this token.
    Progress(u64),
}

pub(super) fn due_questions(state: &State, outdated: &Outdated, name: &str, now: Stamp) -> Vec<SideQuestion> {
    let Some(service) = state.managed(name, now) else { return Vec::new() };
    let sides = outdated.take_due(&service, &baton_pilot::due_sides(state, name, now));
    let mut due = Vec::from_iter(sides.into_iter().map(|(region, ms)| (region, Topic::Status(ms))));
    due.extend(
        baton_pilot::due_examinations(state, name, now).into_iter().map(|region| (region, Topic::Findings)),
    );
    for (region, side) in service.record.sides.iter().filter(|_| state.rules().records_progress()) {
        let attempts = side.attempts.iter().filter(|(_, verb)| verb.changes_server());
        due.extend(attempts.map(|(token, _)| (region.as_str(), Topic::Progress(*token))));
    }
    let questions = due.into_iter().filter_map(|(region, topic)| {
        let agent = match topic {
            Topic::Progress(token) if let Some(actor) = service.record.sides[region].actors.get(&token) => {
                actor
            }
            _ => &service.asked_agent(region)?.join.instance.agent,
        };
        Some(SideQuestion {
            service: name.to_owned(),
            region: region.to_owned(),
            agent: agent.clone(),
            topic,
        })
    });
    questions.collect()
}

/// Examines all sides of a service, because a person who asks may just have changed one.
pub(crate) async fn examine_now(term: &LeaderTerm, name: &str) {
    let now = term.clock.now();
    let questions = term.cluster.read(|state| {
        let question = |region: &str| {
            let agent = state.managed(name, now)?.asked_agent(region)?.join.instance.agent.clone();
            Some(SideQuestion { service: name.into(), region: region.into(), agent, topic: Topic::Findings })
        };
        Vec::from_iter(baton_pilot::possible_examinations(state, name, now).into_iter().filter_map(question))
    });
    let _ = timeout(EXAMINE_NOW_TIMEOUT, join_all(questions.iter().map(|one| one.ask(term)))).await;
}

impl SideQuestion {
    /// `None` if the agent has not answered. The pilot notices that by the age of the last answer.
    pub(super) async fn ask(&self, term: &LeaderTerm) -> Option<()> {
        let command = match self.topic {
            Topic::Status(_) => {
                self.release(term).await;
                self.status(term).await?
            }
            Topic::Findings => self.findings(term).await?,
            Topic::Progress(token) => return self.follow_progress(term, token).await,
        };
        term.proposer.propose(command).await.ok().map(drop)
    }

    fn read<T>(&self, term: &LeaderTerm, read: impl FnOnce(&ManagedService<'_>) -> Option<T>) -> Option<T> {
        let now = term.clock.now();
        term.cluster.read(|state| read(&state.managed(&self.service, now)?))
    }

    fn query(&self, service: &ManagedService<'_>, verb: &Probe, more: &[(&str, &str)]) -> Option<Query> {
        match self.member(service) {
            Some(member) => server_query(service, member, &self.region, verb, more),
            None => side_query(service, &self.region, verb, more)
                .filter(|(agent, _)| *agent == self.agent)
                .map(|(_, query)| query),
        }
    }

    fn member<'a>(&self, service: &ManagedService<'a>) -> Option<&'a ManagedSide> {
        service.file.members.iter().find(|member| member.agent == self.agent)
    }

    /// The same question for each member of its side. `None` without members.
    fn for_members(&self, term: &LeaderTerm) -> Option<Vec<SideQuestion>> {
        self.read(term, |service| {
            let members = service.file.servers_in(&self.region);
            service.file.has_members().then(|| {
                members.map(|one| SideQuestion { agent: one.agent.clone(), ..self.clone() }).collect()
            })
        })
    }

    async fn ask_status(&self, term: &LeaderTerm) -> Option<Result<Outputs, String>> {
        let query = self.read(term, |service| {
            let released = service.is_released(&self.region).then_some((IS_RELEASED, "true"));
            self.query(service, &service.file.status, released.as_slice())
        })?;
        term.questions.query(Lane::Service, &self.agent, &query).await.ok().map(outputs)
    }

    fn is_live(&self, term: &LeaderTerm) -> bool {
        self.read(term, |service| Some(service.agent_of(self.member(service)?)?.live)) != Some(false)
    }

    async fn status(&self, term: &LeaderTerm) -> Option<Command> {
        let asked = term.clock.now();
        let (topology, leader) =
            self.read(term, |service| Some((service.topology, service.server(&self.region)?.agent.clone())))?;
        let mut answer = match self.for_members(term) {
            None => self.ask_status(term).await?.and_then(|outputs| Status::parse(&outputs, topology)),
            Some(all) => {
                let live = all.iter().filter(|one| one.is_live(term));
                let answers = members::collect(live.map(|one| (&one.agent, one.ask_status(term)))).await?;
                members::status(all.iter().map(|one| &one.agent), answers, &leader)
            }
        };
        if let Some(status) = answer.as_mut().ok().filter(|status| status.role == Role::Primary) {
            status.canary = self.try_spare(term).await;
        }
        Some(Command::RecordStatus {
            service: self.service.clone(),
            region: self.region.clone(),
            asked,
            answer,
        })
    }

    /// Sends one request of the canary to a spare that runs. A failover does not wait for that.
    async fn try_spare(&self, term: &LeaderTerm) -> Option<Result<(), Box<str>>> {
        let (name, now) = (&self.service, term.clock.now());
        let (sender, query) = term.cluster.read(|state| {
            let service = state.managed(name, now).filter(|service| service.can_prove_spares())?;
            let is_needed = match state.managed_move(name).filter(|(_, task)| task.side == self.region) {
                Some((run, task)) => service.needs_proof(task, state.runs.get(run)?.mode == Mode::Graceful),
                None => service.file.has_running_spares,
            };
            is_needed.then(|| spare_query(term, state, name, &self.region))?
        })?;
        let answer = term.questions.query(Lane::Service, &sender, &query).await.ok()?;
        Some(if answer.succeeded { Ok(()) } else { Err(answer.message.into()) })
    }

    async fn release(&self, term: &LeaderTerm) -> Option<()> {
        let awaits_promotion = self.read(term, |service| {
            service.due_releases().iter().find(|(region, _)| *region == self.region)?;
            let role = service
                .role(&self.region)
                .filter(|_| service.record.tasks.is_empty() && service.unheard_keeper().is_none())?;
            let awaits_promotion = role == Role::Standby
                && service.primary() == Some(&self.region)
                && service.record.pause.is_none();
            Some(awaits_promotion)
        })?;
        // The last release ends the lease.
        let heard = self.read(term, |service| {
            Some(Vec::from_iter(
                service.record.sides.keys().filter(|region| service.has_keeper(region)).cloned(),
            ))
        })?;
        await_reports(term, &self.service, |_| heard.clone()).await.ok()?;
        let mut answer = Err("the primary takes no writes yet".to_owned());
        let all = self.for_members(term).unwrap_or_else(|| vec![self.clone()]);
        for one in all.iter().filter(|one| !awaits_promotion && one.is_live(term)) {
            let query = self.read(term, |service| one.query(service, service.file.release.as_ref()?, &[]))?;
            answer = outputs(term.questions.query(Lane::Service, &one.agent, &query).await.ok()?);
            if answer.is_err() {
                break;
            }
        }
        let failure = answer.map(|outputs| term.remains.note(&self.service, &self.region, &outputs)).err();
        term.proposer
            .propose(Command::RecordRelease {
                service: self.service.clone(),
                region: self.region.clone(),
                failure,
            })
            .await
            .ok()
            .map(drop)
    }

    /// Removes the finding `boot-guard` together with its cause. Without an enrolled keeper, the guard would block each start.
    async fn guard(&self, term: &LeaderTerm, findings: &mut Vec<Finding>) -> Option<()> {
        let at = findings.iter().position(|one| one.name == finding::BOOT_GUARD)?;
        let query = self.read(term, |service| {
            let (lease, place) =
                service.lease_of(&self.region).filter(|_| !service.is_released(&self.region))?;
            let side = service.file.side(&self.region)?;
            if !lease.has_confirmed(place) || findings[at].is_accepted(|name| side.value(name)) {
                return None;
            }
            self.query(service, service.file.guard.as_ref()?, &[])
        })?;
        match outputs(term.questions.query(Lane::Measurement, &self.agent, &query).await.ok()?) {
            Ok(_) => drop(findings.remove(at)),
            Err(why) => {
                findings[at] = Finding::new(
                    findings[at].kind,
                    finding::BOOT_GUARD,
                    &format!("Baton cannot install the boot guard: {why}"),
                )
            }
        }
        Some(())
    }

    async fn findings(&self, term: &LeaderTerm) -> Option<Command> {
        let asked_ms = term.clock.now().time_ms;
        let answer = match self.for_members(term) {
            None => self.examine(term).await?,
            Some(all) => {
                let running = all.iter().filter(|one| {
                    self.read(term, |service| members::runs(service, one.member(service)?)).is_some()
                });
                members::findings(
                    join_all(running.map(async |one| Some((&one.agent, one.examine(term).await?)))).await,
                )?
            }
        };
        self.read(term, |service| service.takes_clients(&self.region).then_some(()))?;
        Some(Command::RecordFindings {
            service: self.service.clone(),
            region: self.region.clone(),
            asked_ms,
            answer,
        })
    }

    async fn examine(&self, term: &LeaderTerm) -> Option<Result<Vec<Finding>, String>> {
        let query = self.read(term, |service| {
            let copy =
                service.likely_successor(|region| !service.follows(region) || !service.takes_clients(region));
            let value = |name: &str| {
                copy.and_then(|region| service.server(region)).map_or("", |side| side.value(name))
            };
            let keeper = service.lease_of(&self.region).and_then(|(lease, side)| lease.keeper(side));
            let retained = keeper.into_iter().flat_map(|keeper| &keeper.retained).map(SocketAddr::port);
            let poolers = service.file.poolers.iter().filter(|pooler| pooler.agent == self.agent);
            let relays = service.findings(&self.region).filter(|one| one.name == finding::RELAY);
            let relay_ports = relays.flat_map(|one| &one.objects).filter_map(|port| port.parse().ok());
            let Some(examine) = &service.file.examine else { return Some(None) };
            self.query(
                service,
                examine,
                &[
                    ("standby-host", value("host")),
                    ("standby-port", value("port")),
                    ("protected-ports", &list_ports(service.protected_ports(&self.region))),
                    ("retained-ports", &list_ports(retained)),
                    ("relay-ports", &list_ports(relay_ports)),
                    ("pooler-ports", &list_ports(poolers.map(|pooler| pooler.port))),
                ],
            )
            .map(Some)
        })?;
        let examine = async {
            let Some(query) = &query else {
                return Some(Ok([(finding::OUTPUT.into(), String::new())].into()));
            };
            term.questions.query(Lane::Measurement, &self.agent, query).await.ok().map(outputs)
        };
        let (answer, login, refusal) = tokio::join!(examine, self.try_login(term), self.try_prepare(term));
        let mut answer = answer?.and_then(|outputs| {
            let missing = || {
                format!("it has no output `{}`, which must be empty if it has found nothing", finding::OUTPUT)
            };
            let mut findings = Finding::parse_all(outputs.get(finding::OUTPUT).ok_or_else(missing)?)?;
            findings.extend(login.into_iter().chain(refusal));
            Ok(findings)
        });
        if let Ok(findings) = &mut answer {
            self.guard(term, findings).await;
        }
        Some(answer)
    }

    /// The canary goes only to the primary, so nothing else shows whether clients could use a copy.
    async fn try_login(&self, term: &LeaderTerm) -> Option<Finding> {
        self.read(term, |service| service.file.has_data().then_some(()))?;
        let (sender, query) =
            term.cluster.read(|state| login_query(term, state, &self.service, &self.region))?;
        let answer = term.questions.query(Lane::Measurement, &sender, &query).await.ok()?;
        let text = format!("{sender} cannot log in as a client: {}", answer.message);
        (!answer.succeeded).then(|| Finding::new(FindingKind::Unfit, "client-login", &text))
    }

    /// Asks a replica what `baton ready` would ask it.
    async fn try_prepare(&self, term: &LeaderTerm) -> Option<Finding> {
        let mut query = self.read(term, |service| {
            let is_candidate = service.may_take_over(&self.region) && service.follows(&self.region);
            let side = service.file.side(&self.region).filter(|_| is_candidate)?;
            let standby = [("standby-host", side.value("host")), ("standby-port", side.value("port"))];
            self.query(service, &baton_pilot::own_prepare(service.file)?, &standby)
        })?;
        query.environment.insert("BATON_MODE".into(), "ready".into());
        let why = outputs(term.questions.query(Lane::Measurement, &self.agent, &query).await.ok()?).err()?;
        Some(Finding::new(FindingKind::Risk, "prepare", &format!("`prepare` would refuse a move: {why}")))
    }

    /// Reads the output of an attempt until that ends.
    async fn follow_progress(&self, term: &LeaderTerm, token: u64) -> Option<()> {
        let (mut offset, mut newest) = (0, None);
        loop {
            sleep(PROGRESS_INTERVAL).await;
            self.read(term, |service| {
                service.record.sides.get(&self.region)?.attempts.get(&token).map(drop)
            })?;
            // A new leader finds hours of old reports.
            loop {
                let read = |question| {
                    to_agent::Message::ReadOutput(ReadOutput {
                        question,
                        token,
                        offset,
                        most: MAX_OUTPUT_BYTES,
                    })
                };
                let mut asked = term.questions.ask(&BTreeSet::from([self.agent.clone()]), read);
                let (_, from_agent::Message::Output(output)) =
                    timeout(OUTPUT_TIMEOUT, asked.answers.recv()).await.ok()??
                else {
                    return None;
                };
                let texts = output.lines.lines().filter_map(|line| line.splitn(3, ' ').nth(2));
                (offset, newest) = (output.next, texts.rev().find_map(ProgressReport::parse).or(newest));
                if output.lines.len() < MAX_OUTPUT_BYTES as usize / 2 {
                    break;
                }
            }
            if let Some(report) = newest.clone() {
                term.proposer
                    .propose(Command::RecordProgress { service: self.service.clone(), token, report })
                    .await
                    .ok()?;
            }
        }
    }
}

fn list_ports(ports: impl Iterator<Item = u16>) -> String {
    Vec::from_iter(ports.map(|port| port.to_string())).join(",")
}

/// The agent that answers for a side, and its query for a verb with further parameters.
pub(super) fn side_query(
    service: &ManagedService<'_>,
    region: &str,
    verb: &Probe,
    more: &[(&str, &str)],
) -> Option<(String, Query)> {
    let agent = &service.asked_agent(region)?.join;
    Some((
        agent.instance.agent.clone(),
        server_query(service, service.actor(region)?, &agent.region, verb, more)?,
    ))
}

/// `place` is the region of the agent that is asked.
fn server_query(
    service: &ManagedService<'_>,
    server: &ManagedSide,
    place: &str,
    verb: &Probe,
    more: &[(&str, &str)],
) -> Option<Query> {
    let mut params =
        service.file.values_beside(server, service.primary().and_then(|region| service.server(region)));
    params.extend(more.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
    let mut query = verb_query(verb, params)?.with_region(place);
    query.environment.extend(service.variables(&server.region));
    // The `status` of a built-in driver has no variables of its own.
    query.environment.insert("BATON_SERVICE".into(), service.name.into());
    Some(query)
}

pub(crate) fn verb_query(verb: &Probe, params: BTreeMap<String, String>) -> Option<Query> {
    let query = Query::new(&verb.command, Purpose::Perform, verb.timeout_ms, |text| {
        text.render(&ParamScope(&params))
    });
    Some(query.ok()?.with_params(params))
}

pub(crate) fn outputs(answer: QueryAnswer) -> Result<Outputs, String> {
    match answer.exit_code {
        _ if answer.succeeded => Ok(answer.outputs),
        Some(code) => Err(format!("it exited with code {code}: {}", answer.message)),
        None => Err(answer.message),
    }
}
