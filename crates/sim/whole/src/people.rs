//! People on a host of their own. They send the world's requests with the real client, under the request ids of the
//! world.

use std::future::pending;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use baton_client::{Client, Decision, Error, Origin, Resolution, Start};
use baton_engine::command::{self, Mode, Request};
use baton_engine::{Answer, Command, Rejection};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use turmoil::Sim;

use crate::coordinator;
use crate::play::SharedWorld;
use crate::wire::SimulatedNetwork;

/// The name of their host.
pub(crate) const NAME: &str = "people";

/// How long a client waits for an answer before it repeats the request.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(4);
const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(1500);

type ClientCommand = (usize, Command);

/// Adds the host. Requests are sent to it through the returned channel.
pub(crate) fn start(
    sim: &mut Sim<'_>,
    world: &SharedWorld,
    members: usize,
) -> UnboundedSender<ClientCommand> {
    let (sender, commands) = unbounded_channel();
    let commands: Arc<Mutex<Option<UnboundedReceiver<ClientCommand>>>> = Arc::new(Mutex::new(Some(commands)));
    let world = world.clone();
    sim.host(NAME, move || {
        let commands = commands.lock().unwrap_or_else(PoisonError::into_inner).take();
        let world = world.clone();
        async move {
            let servers: Vec<String> = (0..members).map(coordinator::address).collect();
            let client = Client::connect_over(Arc::new(SimulatedNetwork), &servers)?;
            let client = client.with_deadline(REQUEST_TIMEOUT).with_attempt(ATTEMPT_TIMEOUT);
            if let Some(commands) = commands {
                send_all(client, world, commands).await;
            }
            pending().await
        }
    });
    sender
}

async fn send_all(client: Client, world: SharedWorld, mut commands: UnboundedReceiver<ClientCommand>) {
    while let Some((number, command)) = commands.recv().await {
        let (client, world) = (client.clone(), world.clone());
        tokio::spawn(async move {
            match send(&client, command).await {
                Ok(answer) => world.lock().deliver_answer(number, Ok(answer)),
                Err(Error::NoQuorum(_)) => world.lock().retry_request(number),
                Err(error) => world.lock().deliver_answer(number, Err(convert_error(error))),
            }
        });
    }
}

fn convert_error(error: Error) -> Rejection {
    match error {
        Error::NotFound(text) => Rejection::NotFound(text),
        Error::Refused(text) => Rejection::Refused(text),
        other => Rejection::Invalid(other.to_string()),
    }
}

async fn send(client: &Client, command: Command) -> Result<Answer, Error> {
    match command {
        Command::RegisterPlan { request, source, .. } => {
            let answer = client.register_plan(&source, &origin(request)).await?;
            let (name, version, unchanged) = (answer.plan, answer.plan_version, answer.unchanged);
            Ok(Answer::Registered { name, version, unchanged })
        }
        Command::StartRun { request, plan, version, params, mode, drill, queue, .. } => {
            let mode = if mode == Mode::Graceful { "graceful" } else { "ungraceful" }.to_owned();
            let start = Start { plan, version, params, mode, drill, queue };
            let answer = client.start_run(&start, &origin(request)).await?;
            Ok(Answer::Started { run: answer.run })
        }
        Command::Decide { request, run, decision, reason, .. } => {
            let decision = convert_decision(decision)?;
            client.decide(&decision, &run, &reason, &origin(request)).await?;
            Ok(Answer::Decided { run })
        }
        Command::DeclareLost { request, region, reason } => {
            client.declare_lost(&region, &reason, &origin(request)).await?;
            Ok(Answer::Done)
        }
        Command::RestoreRegion { request, region, reason } => {
            client.restore_region(&region, &reason, &origin(request)).await?;
            Ok(Answer::Done)
        }
        Command::SetCapacity { request, resource, capacity, reason } => {
            client.set_capacity(&resource, capacity, &reason, &origin(request)).await?;
            Ok(Answer::Done)
        }
        other => Err(Error::Usage(format!("nobody asks for {other:?}"))),
    }
}

fn origin(request: Request) -> Origin {
    Origin { request_id: request.id, operator: request.operator, roles: request.roles }
}

fn convert_decision(decision: command::Decision) -> Result<Decision, Error> {
    Ok(match decision {
        command::Decision::Pause => Decision::Pause,
        command::Decision::Resume => Decision::Resume,
        command::Decision::Cancel { undo } => Decision::Cancel { undo },
        command::Decision::Undo => Decision::Undo,
        // The client has no separate method for it.
        command::Decision::Reopen => {
            Decision::Step { step: String::new(), choice: baton_client::Choice::Retry }
        }
        command::Decision::Override => {
            Decision::Step { step: String::new(), choice: baton_client::Choice::Override }
        }
        command::Decision::Escalate { step } => Decision::Escalate { step },
        command::Decision::Step { step, choice } => Decision::Step { step, choice: convert_choice(choice)? },
    })
}

fn convert_choice(choice: command::Choice) -> Result<baton_client::Choice, Error> {
    use baton_client::Choice;
    Ok(match choice {
        command::Choice::Approve => Choice::Approve,
        command::Choice::Decline => Choice::Decline,
        command::Choice::Finish => Choice::Finish,
        command::Choice::Override => Choice::Override,
        command::Choice::Skip => Choice::Skip,
        command::Choice::Retry => Choice::Retry,
        command::Choice::Resolve(command::Resolution::Succeeded) => Choice::Resolve(Resolution::Succeeded),
        command::Choice::Resolve(command::Resolution::Failed) => Choice::Resolve(Resolution::Failed),
        command::Choice::Resolve(command::Resolution::Retry) => Choice::Resolve(Resolution::Retry),
        other => return Err(Error::Usage(format!("nobody decides {other:?} over the wire"))),
    })
}
