//! Carries out the template `haproxy-shift` on several balancers. The template starts it as a command, so that coordinators
//! and agents that do not know it can run the same plan.

use std::process::ExitCode;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Error, Result};

use super::socket::Socket;
use super::stage::{Direction, Role, Server, Stage};
use crate::exit::{exit_code, refusal};

const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(300);

struct Shift<'a> {
    balancers: Vec<Socket<'a>>,
    stage: Stage<'a>,
    needs_all: bool,
    grace: Duration,
}

/// Moves traffic: `baton haproxy-shift BALANCERS BACKEND/TARGET PERCENT BEFORE ALL DIRECTION REGIONS GRACE`. Registered plans
/// contain these arguments, so they must not change.
pub fn shift(arguments: &[String]) -> ExitCode {
    let regions: Vec<_> = arguments.get(6).into_iter().flat_map(|list| split_list(list)).collect();
    let invalid = || refusal(format!("these values are invalid: {}", arguments.join(" ")));
    exit_code(Shift::parse(arguments, &regions).ok_or_else(invalid).and_then(|shift| shift.perform()))
}

pub(super) fn split_list(list: &str) -> impl Iterator<Item = &str> {
    list.split([',', ' ']).filter(|item| !item.is_empty())
}

impl<'a> Shift<'a> {
    fn parse(arguments: &'a [String], regions: &'a [&'a str]) -> Option<Self> {
        let [balancers, server, to, from, all, direction, _, grace] = arguments else { return None };
        let (backend, target) = server.split_once('/').filter(|_| super::socket::is_plain(server))?;
        let percent = |text: &str| text.parse().ok().filter(|percent| *percent <= 100);
        let direction = match direction.as_str() {
            "do" => Direction::Do,
            "undo" => Direction::Undo,
            "ready" => Direction::Ready,
            _ => return None,
        };
        Some(Shift {
            balancers: split_list(balancers)
                .map(|address| Socket { address, timeout: ANSWER_TIMEOUT })
                .collect(),
            stage: Stage { backend, target, regions, from: percent(from)?, to: percent(to)?, direction },
            needs_all: all.parse().ok()? || direction == Direction::Ready,
            grace: Duration::from_secs(grace.parse::<u16>().ok()?.into()),
        })
    }

    fn perform(&self) -> Result<()> {
        let Stage { backend, target, to, direction, regions, .. } = self.stage;
        if direction == Direction::Ready {
            let balancers = self.check_balancers().map_err(Error::msg)?;
            let access = balancers.into_iter().try_for_each(Socket::require_admin);
            return access.map_err(Error::from);
        }
        let balancers = self.check_balancers().map_err(refusal)?;
        let mut failures = Vec::new();
        for (index, balancer) in balancers.iter().enumerate() {
            match change(*balancer, self.stage) {
                Ok(()) => println!("{}: {backend}/{target} has {to} %", balancer.address),
                Err(why) if self.needs_all => return Err(self.roll_back(&balancers[..=index], why)),
                Err(why) => failures.push(why),
            }
        }
        if failures.is_empty() && !regions.is_empty() {
            let deadline = Instant::now() + self.grace;
            failures.extend(balancers.iter().filter_map(|balancer| self.settle(*balancer, deadline).err()));
        }
        match failures.join("; ") {
            why if why.is_empty() => Ok(()),
            why if self.needs_all => Err(self.roll_back(&balancers, why)),
            why => Err(Error::msg(why)),
        }
    }

    /// Makes a dry pass, and returns the balancers that answer.
    fn check_balancers(&self) -> Result<Vec<Socket<'a>>, String> {
        let object = |why: String| {
            if self.needs_all {
                return Err(why);
            }
            eprintln!("{why}");
            Ok(())
        };
        let mut answering = Vec::new();
        for &balancer in &self.balancers {
            let located = |why| format!("{}: {why}", balancer.address);
            match read_servers(balancer, self.stage) {
                Err(why) => object(why)?,
                Ok(servers) => {
                    self.stage.commands(&servers).map_err(located)?;
                    self.stage.find_stray(&servers).map(located).map_or(Ok(()), object)?;
                    answering.push(balancer);
                }
            }
        }
        if answering.is_empty() { Err("no balancer answers".into()) } else { Ok(answering) }
    }

    fn roll_back(&self, changed: &[Socket<'_>], why: String) -> Error {
        let failures = changed.iter().filter_map(|balancer| change(*balancer, self.stage.reversed()).err());
        match Vec::from_iter(failures).join("; ") {
            failures if failures.is_empty() => refusal(why),
            failures => Error::msg(format!("{why}; the earlier share was not restored: {failures}")),
        }
    }

    /// Waits until the clients of a balancer see the change.
    fn settle(&self, balancer: Socket<'_>, deadline: Instant) -> Result<(), String> {
        let (Stage { backend, target, from, to, direction, .. }, address) = (self.stage, balancer.address);
        let own = || {
            let servers = read_servers(balancer, self.stage)?.into_iter();
            Ok::<Vec<_>, String>(servers.filter(|one| one.role == Role::Target).collect())
        };
        let reaches = |holds: fn(&[Server]) -> bool| loop {
            let is_reached = own().is_ok_and(|servers| holds(&servers));
            if is_reached || Instant::now() >= deadline {
                break is_reached;
            }
            sleep(POLL_INTERVAL);
        };
        if to == 0 {
            if !reaches(|own| own.iter().all(|one| one.sessions == 0)) {
                let close = |one: &Server| format!("shutdown sessions server {backend}/{}", one.name);
                send_commands(balancer, &Vec::from_iter(own()?.iter().map(close)), self.stage)?;
            }
            let requests = || own().map(|own| own.iter().map(|one| one.requests).sum::<u64>());
            let earlier = requests()?;
            sleep(POLL_INTERVAL);
            if requests()? > earlier {
                return Err(format!(
                    "{address} still sends requests to {target}; remove `option persist` and `force-persist`"
                ));
            }
        } else if from == 0
            && direction == Direction::Do
            && !reaches(|own| own.iter().any(|one| one.state.takes_traffic()))
        {
            let seconds = self.grace.as_secs();
            return Err(format!(
                "{address}: no server of {target} has passed its health checks within {seconds} s"
            ));
        }
        Ok(())
    }
}

pub(super) fn read_servers(balancer: Socket<'_>, stage: Stage<'_>) -> Result<Vec<Server>, String> {
    let ask = |command: String| balancer.send(&command).ok().filter(|answer| !answer.trim().is_empty());
    let servers = ask(format!("show servers state {}", stage.backend)).and_then(|states| {
        // A frontend may have the same name, so the number of the backend is safer.
        let number = states.lines().skip(2).find_map(|line| line.split(' ').next()?.parse::<u32>().ok());
        let backend = number.map_or_else(|| stage.backend.to_owned(), |number| number.to_string());
        stage.parse(&states, &ask(format!("show stat {backend} 4 -1"))?)
    });
    servers.ok_or_else(|| format!("{} does not answer", balancer.address))
}

fn change(balancer: Socket<'_>, stage: Stage<'_>) -> Result<(), String> {
    let commands = stage.commands(&read_servers(balancer, stage)?);
    send_commands(balancer, &commands.map_err(|why| format!("{}: {why}", balancer.address))?, stage)
}

pub(super) fn send_commands(
    balancer: Socket<'_>,
    commands: &[String],
    stage: Stage<'_>,
) -> Result<(), String> {
    // A line must fit into HAProxy's buffer.
    let answers =
        commands.chunks(20).map(|line| balancer.send(&line.join(";")).map_err(|error| error.to_string()));
    let answers = answers.collect::<Result<String, _>>()?;
    let refusals = answers.lines().filter(|line| !line.is_empty());
    let (tolerated, refusals): (Vec<_>, Vec<_>) =
        refusals.partition(|line| !stage.regions.is_empty() && line.contains("static LB"));
    if !tolerated.is_empty() {
        println!("{} has a static algorithm, so every share above 0 is 100 %", balancer.address);
    }
    refusals.first().map_or(Ok(()), |why| Err(format!("{} did not accept it: {why}", balancer.address)))
}
