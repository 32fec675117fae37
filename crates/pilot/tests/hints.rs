//! Each command that the pilot suggests must be accepted in the state in which it is suggested.

use baton_engine::command::{AutomationChange, Mode, MoveRequest, MoveResult, Request};
use baton_engine::managed::Wish;
use baton_engine::{Answer, Batch, Command, Stamp, State};
use baton_plan::automation::Kind;

/// Why a command would be refused. One that only reads, or that a person must complete, counts as accepted.
pub(crate) fn refusal(state: &State, index: u64, stamp: Stamp, hint: &str) -> Option<String> {
    let (request, reason, salt) = (Request::new("hint", "ana"), "a reason".to_owned(), "hint".to_owned());
    let wish = |name: &str, wish| Command::Wish {
        request: request.clone(),
        service: name.into(),
        wish,
        reason: reason.clone(),
        salt: salt.clone(),
    };
    let command = match Vec::from_iter(hint.split(' '))[1..] {
        ["service", "show", name] => return state.service(name).is_none().then(|| "no such service".into()),
        ["agent" | "run", "list" | "resume", ..] | ["keeper" | "apply" | "cluster" | "automation", ..] => {
            return None;
        }
        ["run", "show", run] => return (!state.runs.contains_key(run)).then(|| "no such run".into()),
        ["service", "set", _, "REGION", ..] => return None,
        ["service", "pause", name] => wish(name, Wish::Pause),
        ["service", "restart", name, ref flags @ ..] => {
            wish(name, Wish::Restart { maintains: !flags.is_empty() })
        }
        ["service", "delete", name] => {
            let (kind, change) = (Kind::Service, AutomationChange::Delete);
            Command::ChangeAutomation { request, kind, name: name.into(), change, reason }
        }
        ["service", "resume", name] => wish(name, Wish::Resume),
        ["service", "discard", name, region, ..] => wish(name, Wish::Discard(region.into())),
        ["service", "move", name, "--to", region, "--accept-loss"] => {
            wish(name, Wish::AcceptLoss(region.into()))
        }
        ["service", "move", name, direction, region, ref flags @ ..] => {
            let [from, to] = ["--from", "--to"].map(|flag| (flag == direction).then(|| region.to_owned()));
            let mode = flags.contains(&"ungraceful").then_some(Mode::Ungraceful);
            let wanted = MoveRequest { services: vec![name.into()], from, to, is_home: false, mode };
            Command::MoveServices { request, wanted, allowed_plans: None, salt }
        }
        ["service", "set", name, region, word, ..] => Command::SetService {
            request,
            service: name.into(),
            region: region.into(),
            active: word == "active",
            reason,
        },
        _ => return hint.starts_with("baton ").then(|| "this test does not know the command".into()),
    };
    let batch = Batch { stamp, term: state.leader.term, commands: vec![command] };
    match state.clone().apply(index + 1, &batch).remove(0) {
        Err(rejection) => Some(rejection.to_string()),
        Ok(Answer::Moves(moves)) => moves.into_iter().find_map(|one| match one.result {
            MoveResult::Refused(why) => Some(why),
            _ => None,
        }),
        Ok(_) => None,
    }
}
