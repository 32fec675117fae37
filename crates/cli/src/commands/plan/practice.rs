//! `baton plan practice`: runs a plan on agents that execute nothing, lets one step go wrong, and judges the decisions.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use baton_client::view::{Event, EventKind, RunView};
use baton_client::{Client, Search, Start, StartOptions};
use baton_plan::duration::describe;
use baton_plan::plan::Setting;
use baton_report::markdown::{escape_markdown, text};
use tokio::time::{sleep, timeout};

use crate::arguments::connection::Connection;
use crate::arguments::file_name;
use crate::commands::dev::spawn_console;
use crate::commands::run::events::fetch_events;
use crate::commands::run::start::{Mode, collect_params, parse_key_value};
use crate::commands::shutdown_signal;
use crate::failure::{Exit, Failure, io};
use crate::follow::{Plain, Screen, WaitArgs, follow};
use crate::local::{Cluster, Layout};
use crate::output::{self, stderr};
use crate::practice::agent::{self, lock};
use crate::practice::card::Card;
use crate::practice::original::{Original, origin};
use crate::practice::record::{ABANDONED, PeopleArgs, Record};
use crate::practice::script::Script;
use crate::practice::world::World;
use crate::render::advice;

const JOIN_TIMEOUT: Duration = Duration::from_secs(60);
/// Lets consoles and waiting commands see the end of the run before the cluster stops.
const CLOSING_INTERVAL: Duration = Duration::from_secs(2);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Flags of `baton plan practice`.
#[derive(Debug, clap::Args)]
pub(crate) struct PracticeArgs {
    /// A registered plan's name, or NAME@VERSION, or a file
    #[arg(value_parser = file_name::parser())]
    plan: String,
    /// A parameter of the plan; may be repeated
    #[arg(long = "param", value_name = "K=V", value_parser = parse_key_value)]
    params: Vec<(String, String)>,
    /// `graceful` if the old side still answers, otherwise `ungraceful`
    #[arg(long, value_enum, default_value = "ungraceful")]
    mode: Mode,
    /// The step that goes wrong, and how: fails, hangs, happened or not-happened [default: drawn at random]
    #[arg(long, value_name = "STEP=HOW", value_parser = Card::parse)]
    card: Option<Card>,
    /// An output of a step, instead of that from the newest successful run; may be repeated
    #[arg(long = "output", value_name = "STEP.KEY=VALUE", value_parser = parse_key_value)]
    outputs: Vec<(String, String)>,
    /// Random seed; the same seed draws the same card
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    #[command(flatten)]
    with: PeopleArgs,
    #[command(flatten)]
    connection: Connection,
}

pub(crate) async fn run(arguments: PracticeArgs) -> Result<Exit, Failure> {
    let params = collect_params(&arguments.params)?;
    let mode = if matches!(arguments.mode, Mode::Graceful) { Setting::Graceful } else { Setting::Ungraceful };
    let original = Original::read(&arguments.plan, &arguments.connection).await?;
    let script = Script::new(&original, &params, mode, &arguments.outputs.into_iter().collect())?;
    let card = match arguments.card {
        Some(card) => Some(card.check(&script)?),
        None => Card::draw(&script, arguments.seed.unwrap_or_else(|| fastrand::u64(..))),
    };
    let agents = script.agents.clone();
    let world = Arc::new(Mutex::new(World::new(script, card.clone())));
    let plan = original.plan().name.clone();
    let start = Start { plan, version: None, params, mode: mode.word().into(), drill: false, queue: false };
    let folder = tempfile::Builder::new().prefix("baton-practice-").tempdir();
    let folder = folder.map_err(io("cannot create a temporary directory"))?;
    let set_up = async {
        stderr::print_line("starting a cluster for the practice …");
        // The coordinator has a region of its own, so that the plan may lose any other.
        let regions = vec!["practice".to_owned()];
        let layout = Layout {
            dir: folder.path().to_owned(),
            regions,
            agents_per_region: 0,
            secure: false,
            is_lan: false,
        };
        let mut cluster = Cluster::start(layout).await?;
        agents.iter().for_each(|(name, place)| {
            agent::spawn(&cluster, name.clone(), place.clone(), Arc::clone(&world))
        });
        wait_for_agents(cluster.client(), agents.len()).await?;
        original.register(cluster.client()).await?;
        let run = cluster.client().start_run_with(&start, &StartOptions::default(), &origin()).await?.run;
        baton_console::mark_as_practice();
        let (console, servers) = (spawn_console(&mut cluster).await?, cluster.servers().join(","));
        stderr::print_line(format!(
            "This is a practice: nothing is executed. Bring the run to its end in the console, or in another terminal.\n\
             Enter these lines there first, or your commands go to the real cluster:\n\n  \
             export BATON_SERVERS={servers}\n  unset BATON_CERTS\n  baton run show {run}\n\nConsole: {console}\n"
        ));
        Ok::<_, Failure>((cluster, run))
    };
    let abandoned = Failure::new(Exit::Interrupted, "the practice was abandoned, and counts for nobody");
    let mut end = std::pin::pin!(shutdown_signal());
    let (cluster, run) = tokio::select! {
        started = set_up => started?,
        () = &mut end => return Err(abandoned),
    };
    let client = cluster.client();
    let is_finished = tokio::select! {
        biased;
        () = end => false,
        followed = follow_all(client, &run) => followed?,
    };
    let (mut decisions, mut deciders) = (String::new(), BTreeSet::new());
    for run in client.find_runs(&Search::default(), false).await?.runs.iter().rev() {
        let events = fetch_events(client, &run.run, 0, false).await?.events;
        lock(&world).judge(&run.run, &events);
        for (operator, event, took_ms) in timed_decisions(&events) {
            deciders.insert(operator.clone());
            let _ = writeln!(decisions, "- after {}: {}", describe(took_ms), escape_markdown(&event.text));
        }
    }
    let report = text(&baton_report::fetch_report(client, &run, false).await?.1);
    cluster.stop().await;
    let world = lock(&world);
    let (result, exit) = match world.harm().join("; ") {
        harm if !harm.is_empty() => (
            format!("harm: {harm}"),
            Err(Failure::new(Exit::RunFailed, format!("a real run would have done harm: {harm}"))),
        ),
        _ if is_finished => ("no harm".to_owned(), Ok(Exit::Done)),
        _ => (ABANDONED.to_owned(), Err(abandoned)),
    };
    let unplayed = if world.is_card_played() { "" } else { " (the run did not reach this step)" };
    let card = card.map_or_else(|| "none".to_owned(), |card| format!("{card}{unplayed}"));
    stderr::print_line(format!("\nThe card was {card}. Result: {result}"));
    let people = Some(arguments.with.people).filter(|people| !people.is_empty());
    let record =
        Record::today("practice", &start.plan, people.unwrap_or_else(|| Vec::from_iter(deciders)), &result);
    let source = original.version.map_or_else(|| "a file".to_owned(), |version| format!("version {version}"));
    output::write(&format!(
        "# Practice of {}\n\nNothing was executed.\n\n{}\n## Time until each decision\n\n{}\n{report}",
        escape_markdown(&start.plan),
        record.render(&[("card", &card), ("copied from", &source)]),
        if decisions.is_empty() { "Nobody decided anything.\n" } else { &decisions },
    ))?;
    exit
}

async fn wait_for_agents(client: &Client, count: usize) -> Result<(), Failure> {
    let joined = async {
        while !client.cluster_status().await.is_ok_and(|status| status.agents.len() >= count) {
            sleep(POLL_INTERVAL).await;
        }
    };
    timeout(JOIN_TIMEOUT, joined).await.map_err(|_| {
        Failure::internal("the agents of the practice did not join")
            .hint("check the names of agents in the plan")
    })
}

/// Follows the run, and then the runs of `finally`. Returns false after Ctrl-C.
async fn follow_all(client: &Client, run: &str) -> Result<bool, Failure> {
    let mut next = Some(run.to_owned());
    while let Some(run) = next {
        let mut screen = WithAdvice { plain: Plain::new(false), shown: Vec::new() };
        match follow(client, &run, WaitArgs { stay: true, wait_timeout: None }, &mut screen).await {
            Err(failure) if failure.exit == Exit::Interrupted => return Ok(false),
            ended => ended?,
        };
        let runs = client.find_runs(&Search::default(), false).await?.runs;
        next = runs.into_iter().find(|run| run.ended_at.is_none()).map(|run| run.run);
    }
    sleep(CLOSING_INTERVAL).await;
    Ok(true)
}

/// Prints the changes of a run, and the choices whenever it needs a person.
struct WithAdvice {
    plain: Plain,
    shown: Vec<String>,
}

impl Screen for WithAdvice {
    fn changed(&mut self, run: &RunView) -> Result<(), Failure> {
        self.plain.changed(run)?;
        if std::mem::replace(&mut self.shown, advice(run)) != self.shown {
            self.shown.iter().for_each(stderr::print_line);
        }
        Ok(())
    }
}

/// The decisions of people, each with its operator and the time since the event that called for it.
fn timed_decisions(events: &[Event]) -> impl Iterator<Item = (&String, &Event, u64)> {
    use EventKind::*;
    events.iter().enumerate().filter(|(_, event)| event.kind() != RunStarted).filter_map(|(at, event)| {
        let operator = event.fields.get("operator")?;
        let call = events[..at].iter().rfind(|earlier| {
            matches!(
                earlier.kind(),
                StepInDoubt | PeopleAsked | StepFailed | UndoFailed | RunPaused | StepGranted | WaitBegan
            ) && (event.step.is_none() || earlier.step == event.step)
        });
        Some((operator, event, event.elapsed_ms.saturating_sub(call.map_or(0, |call| call.elapsed_ms))))
    })
}
