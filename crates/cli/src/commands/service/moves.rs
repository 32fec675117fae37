//! `baton service move`.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_client::view::{Mode, MoveList, MoveStatus};
use baton_client::{Client, MoveOptions, Origin};
use baton_plan::duration::describe;
use clap::ArgGroup;
use tokio::time::{Instant, sleep};

use crate::commands::flags::ChangeArgs;
use crate::failure::{Exit, Failure};
use crate::follow::WaitArgs;
use crate::output::{self, Data as _, Format, prompt, stderr};
use crate::render::{format_move_counts, render_move_questions};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The pause is at least this many times as long as an answer took, so that watching does not slow the moves.
const PAUSE_FACTOR: u32 = 4;

/// Flags of `baton service move`.
#[derive(Debug, clap::Args)]
#[command(group(ArgGroup::new("direction").required(true).multiple(true)))]
pub(crate) struct MoveArgs {
    /// The services [default: all that --from or --home selects]
    #[arg(value_name = "NAME", required_unless_present_any = ["from", "home"])]
    names: Vec<String>,
    /// The region that they leave, or all regions of a site
    #[arg(long, value_name = "REGION,…", group = "direction")]
    from: Vec<String>,
    /// The region that takes over [default: for each service, the one that loses least]
    #[arg(long, value_name = "REGION", group = "direction")]
    to: Option<String>,
    /// Move them back to the `active` of their files
    #[arg(long, group = "direction", conflicts_with_all = ["from", "to"])]
    home: bool,
    /// How the old side is treated [default: graceful, unless it is down or unreachable]
    #[arg(long, value_parser = ["graceful", "ungraceful"])]
    mode: Option<String>,
    /// Make that region the primary of a managed service, whatever writes it lacks
    #[arg(long, requires = "to", conflicts_with_all = ["from", "mode"])]
    accept_loss: bool,
    /// Print the order, the forecast and the loss of each service, and change nothing
    #[arg(long, conflicts_with = "wait")]
    dry_run: bool,
    /// Show the progress until all moves have ended, or only a person can continue them
    #[arg(long)]
    wait: bool,
    #[command(flatten)]
    patience: WaitArgs,
    /// Do not ask for confirmation
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    change: ChangeArgs,
}

pub(super) async fn run(arguments: MoveArgs) -> Result<Exit, Failure> {
    let MoveArgs { names, from, to, home, mode, accept_loss, dry_run, wait, patience, yes, change } =
        arguments;
    if !wait && (patience.stay || patience.wait_timeout.is_some()) {
        return Err(Failure::usage("--stay and --wait-timeout need --wait"));
    }
    let (client, origin) = (change.connection.client()?, change.request.origin()?);
    let (mut options, from) = (MoveOptions::default(), (!from.is_empty()).then(|| from.join(",")));
    (options.services, options.from, options.to, options.home) = (names, from, to, home);
    (options.mode, options.dry_run) = (mode.as_deref().map(Mode::from_name), dry_run);
    options.accept_loss = accept_loss;
    if !dry_run && !yes && prompt::is_at_terminal() {
        confirm(&client, options.clone(), &origin).await?;
    }
    let mut list = client.move_services(&options, &origin).await?;
    let stop = if wait { follow(&client, &mut list, patience, change.output.format).await? } else { None };
    output::print(&list, change.output)?;
    let mut flaws = [(MoveStatus::Failed, Exit::RunFailed), (MoveStatus::Refused, Exit::Refused)].into_iter();
    match stop.or_else(|| Some(flaws.find(|(status, _)| has(&list, *status))?.1)) {
        Some(exit) if change.output.format != Format::Table => {
            Err(Failure::new(exit, format_move_counts(&list)))
        }
        exit => Ok(exit.unwrap_or(Exit::Done)),
    }
}

fn has(list: &MoveList, status: MoveStatus) -> bool {
    list.moves.iter().any(|one| one.status() == status)
}

async fn confirm(client: &Client, mut options: MoveOptions, origin: &Origin) -> Result<(), Failure> {
    if let (true, [name], Some(to)) = (options.accept_loss, &options.services[..], &options.to) {
        let to = to.trim().to_lowercase();
        let sides = client.get_service(name, false).await?.service.sides;
        let loss_ms = sides.iter().find(|side| side.region == to).and_then(|side| side.loss_ms);
        let loss = loss_ms.map_or("an unknown time".to_owned(), |ms| format!("up to {}", describe(ms)));
        return prompt::confirm(
            &format!("{name} loses {loss} of writes. Type {to} to accept that:"),
            &to,
            "nothing was moved",
        );
    }
    options.dry_run = true;
    let preview = client.move_services(&options, origin).await?;
    if !has(&preview, MoveStatus::Planned) {
        return Ok(());
    }
    stderr::print_line(preview.table());
    let word =
        options.from.or(options.to).map_or_else(|| "home".to_owned(), |region| region.trim().to_lowercase());
    prompt::confirm(&format!("Type {word} to begin these moves:"), &word, "nothing was moved")
}

/// Keeps the list up to date until all moves have ended. Returns the exit code if it stops earlier.
async fn follow(
    client: &Client,
    list: &mut MoveList,
    patience: WaitArgs,
    format: Format,
) -> Result<Option<Exit>, Failure> {
    let (began, mut pause, mut shown, mut asked) = (Instant::now(), POLL_INTERVAL, String::new(), 0);
    loop {
        let open = Vec::from_iter(
            list.moves.iter().filter(|one| one.is_under_way()).filter_map(|one| one.run.clone()),
        );
        if open.is_empty() {
            return Ok(None);
        }
        if has(list, MoveStatus::NeedsPerson) && !has(list, MoveStatus::Moving) && !patience.stay {
            return Ok(Some(Exit::NeedsOperator));
        }
        if patience.wait_timeout.is_some_and(|limit| began.elapsed() >= limit) {
            return Ok(Some(Exit::WaitTimedOut));
        }
        let (counts, questions) = (format_move_counts(list), list.shared_questions().len());
        if format == Format::Table && counts != shown {
            stderr::print_line(format!("{:>11}  {counts}", describe(began.elapsed().as_secs() * 1000)));
            if questions > asked {
                stderr::print_line(render_move_questions(list));
            }
        }
        (shown, asked) = (counts, questions);
        sleep(pause).await;
        let sent = Instant::now();
        let news = client.list_moves(open, false).await;
        let news = news.map_err(|error| {
            Failure::from(error).hint("the moves continue; repeat the command to follow them")
        })?;
        pause = (sent.elapsed() * PAUSE_FACTOR).clamp(POLL_INTERVAL, POLL_INTERVAL * PAUSE_FACTOR);
        list.revision = news.revision;
        let mut news = BTreeMap::from_iter(news.moves.into_iter().map(|one| (one.run.clone(), one)));
        for one in list.moves.iter_mut().filter(|one| one.is_under_way()) {
            let is_gone = || {
                Failure::new(Exit::NotFound, format!("the run that moved {} no longer exists", one.service))
            };
            *one = news.remove(&one.run).ok_or_else(is_gone)?;
        }
    }
}
