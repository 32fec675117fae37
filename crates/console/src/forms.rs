//! Handles submitted forms. A refused form is shown again, with its input and the reason.

use std::collections::BTreeSet;

use axum::extract::{Form, Path, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Redirect, Response};
use baton_client::view::{Danger, Move, MoveStatus};
use baton_client::{
    DecisionKind, Error, MoveOptions, Origin, Start, StartOptions, is_terminal_control, new_request_id,
};
use baton_http::MAX_NAME_CHARS;
use serde::Deserialize;

use crate::app::{App, AppState, PageOptions};
use crate::pages::PageId;
use crate::pages::form::{Draft, Fields, Notice};
use crate::pages::moves::question_id;
use crate::pages::plan::START_CHOICES;
use crate::pages::service::decisions::Decision;
use crate::{address, decision, format};

fn field<'a>(fields: &'a Fields, name: &str) -> &'a str {
    fields.get(name).map_or("", |value| value.trim())
}

fn missing_choice_error() -> Error {
    Error::Usage("choose one of the options".to_owned())
}

/// The name and the roles under which a form is submitted.
fn origin(app: &App, fields: &Fields) -> Result<Origin, Error> {
    let entered = |name: &str| Some(field(fields, name).to_owned()).filter(|value| !value.is_empty());
    let operator = app.console.operator.clone().or_else(|| entered("operator"));
    let operator = operator.ok_or_else(|| Error::Usage("enter your name; it is recorded".to_owned()))?;
    if operator.chars().count() > MAX_NAME_CHARS || operator.contains(is_terminal_control) {
        return Err(Error::Usage(format!("your name must have 1 to {MAX_NAME_CHARS} printable characters")));
    }
    let mut roles = app.console.roles.clone();
    roles.extend(entered("role").filter(|_| app.forms.asks_role));
    Ok(Origin { request_id: new_request_id(), operator, roles })
}

/// Refuses a request unless the visitor has typed the name of each endangered region.
fn require_confirmation(dangers: Vec<Danger>, fields: &Fields) -> Result<(), Notice> {
    let is_confirmed = |danger: &Danger| {
        field(fields, &format!("confirm.{}", danger.region)).eq_ignore_ascii_case(&danger.region)
    };
    if dangers.iter().all(is_confirmed) { Ok(()) } else { Err(Notice::Dangers(dangers)) }
}

/// Redirects to the result of a form, or shows its page again.
async fn respond(
    app: &App,
    (page, step): (PageId, Option<String>),
    fields: Fields,
    result: Result<String, Notice>,
) -> Response {
    match result {
        Ok(address) => Redirect::to(&address).into_response(),
        Err(notice) => {
            let draft = Some(Draft { fields, notice });
            let page = app.page(&page, PageOptions { draft, step, ..PageOptions::default() }).await;
            (StatusCode::UNPROCESSABLE_ENTITY, page).into_response()
        }
    }
}

#[derive(Debug, Deserialize)]
pub(crate) struct RunPath {
    run: String,
    /// The step that is opened on the page.
    step: Option<String>,
}

/// Sends a decision about a run or one of its steps, or a note.
pub(crate) async fn decide(
    State(app): AppState,
    Path(RunPath { run, step }): Path<RunPath>,
    Form(fields): Form<Fields>,
) -> Response {
    let result = async {
        if let Some(text) = fields.get("note") {
            let added = app.console.client.add_note(&run, text, &origin(&app, &fields)?).await?;
            return Ok(format!("{}?at={}#notes", address::run(&run), added.revision));
        }
        let (decision, step) = decision::parse(field(&fields, "choice"), field(&fields, "step"))
            .ok_or_else(missing_choice_error)?;
        let (client, reason, origin) =
            (&app.console.client, field(&fields, "reason"), origin(&app, &fields)?);
        require_confirmation(client.find_decision_dangers(decision, &run, step, &origin).await, &fields)?;
        let question = fields.get("question").map(|number| number.trim().parse()).transpose();
        let question =
            question.map_err(|_| Error::Usage("the form is invalid; reload the page".to_owned()))?;
        let result = match step.filter(|_| field(&fields, "choice") == decision::ACCEPT_LOSS) {
            Some(step) => client.finish_accepting_loss(&run, step, question, reason, &origin).await,
            None => client.send_decision(decision, &run, step, question, reason, &origin).await,
        };
        // Only a decision about the whole run can confirm this warning.
        if let (Err(Error::Refused(_)), DecisionKind::Undo | DecisionKind::Retry, None) =
            (&result, decision, step)
            && let Some(later) = client.get_run(&run, false).await?.later_recovery
            && question != Some(later.question)
        {
            let warning =
                format!("{} has run since {run} ended, so two sides may be active at once", later.run);
            return Err(Notice::Warning(warning, later.question));
        }
        Ok(format!("{}?at={}", address::run(&run), result?.revision))
    };
    let result = result.await;
    respond(&app, (PageId::Run(run), step), fields, result).await
}

/// Moves the services of a lost region, confirms that it is off, or answers a question that moves share.
pub(crate) async fn decide_moves(State(app): AppState, Form(fields): Form<Fields>) -> Response {
    let result = async {
        let (client, reason, origin) =
            (&app.console.client, field(&fields, "reason"), origin(&app, &fields)?);
        let (list, region) =
            (client.list_moves(Vec::new(), false).await?, field(&fields, "region").to_owned());
        match field(&fields, "choice") {
            "move" | "lost" if !list.lost_regions.contains(&region) => {
                return Err(Notice::Refusal(format!("{region} answers again, so nothing was done")));
            }
            "lost" => _ = client.declare_lost(&region, reason, &origin).await?,
            "move" => {
                let mut options = MoveOptions::default();
                options.from = Some(region);
                let moves = client.move_services(&options, &origin).await?.moves.into_iter();
                let refused = Vec::from_iter(moves.filter(|one| one.status() == MoveStatus::Refused));
                if let Some(Move { service, reason: Some(why), .. }) = refused.first() {
                    return Err(Notice::Refusal(format!(
                        "{} cannot move; any others do. {service}: {why}",
                        format::count(refused.len(), "service")
                    )));
                }
            }
            choice => {
                let (decision, _) = decision::parse(choice, "").ok_or_else(missing_choice_error)?;
                let (seen, mut group) = (
                    BTreeSet::from_iter(field(&fields, "questions").split(' ')),
                    list.shared_questions().concat(),
                );
                group.retain(|asked| {
                    asked.1.topic == field(&fields, "topic") && seen.contains(&*question_id(asked))
                });
                if group.is_empty() {
                    return Err(Notice::Refusal("this question is no longer asked".to_owned()));
                }
                client
                    .answer_all(&group, decision, reason, &origin)
                    .await
                    .into_iter()
                    .try_for_each(|result| result.map(drop))?;
            }
        }
        Ok("/".to_owned())
    };
    let result = result.await;
    respond(&app, (PageId::Home, None), fields, result).await
}

/// Carries out a decision about a service, if that still offers it.
pub(crate) async fn steer_service(
    State(app): AppState,
    Path(name): Path<String>,
    Form(fields): Form<Fields>,
) -> Response {
    let result = async {
        let (client, origin) = (&app.console.client, origin(&app, &fields)?);
        let service = client.get_service(&name, false).await?.service;
        let choice = Some(field(&fields, "choice"))
            .filter(|choice| !choice.is_empty())
            .ok_or_else(missing_choice_error)?;
        let decision = Decision::all(&service).into_iter().find(|decision| decision.value() == choice);
        let decision = decision.ok_or_else(|| {
            Notice::Refusal(format!("{name} has changed, and no longer offers that choice"))
        })?;
        require_confirmation(Vec::from_iter(decision.danger(&service)), &fields)?;
        let at = |revision: u64| format!("{}?at={revision}", address::service(&name));
        let mut options = MoveOptions::default();
        options.services.push(name.clone());
        let reason = field(&fields, "reason");
        match decision {
            Decision::Pause => return Ok(at(client.pause_service(&name, reason, &origin).await?.revision)),
            Decision::Resume => return Ok(at(client.resume_service(&name, reason, &origin).await?.revision)),
            Decision::CancelRestart => {
                return Ok(at(client.cancel_restart(&name, reason, &origin).await?.revision));
            }
            Decision::DeclareOff(region) => {
                return Ok(at(client.set_service(&name, &region, false, reason, &origin).await?.revision));
            }
            Decision::Discard(region) => {
                return Ok(at(client.discard_commits(&name, &region, reason, &origin).await?.revision));
            }
            Decision::Enter(region) => options.to = Some(region),
            Decision::MoveBeside(other, region) => {
                (options.services, options.to) = (vec![other], Some(region))
            }
            Decision::Leave(region) => options.from = Some(region),
            Decision::AcceptLoss(region) => (options.to, options.accept_loss) = (Some(region), true),
        }
        let list = client.move_services(&options, &origin).await?;
        match list.moves.into_iter().find(|one| one.status() == MoveStatus::Refused) {
            Some(refused) => Err(Notice::Refusal(refused.reason.unwrap_or_default())),
            None => Ok(at(list.revision)),
        }
    };
    let result = result.await;
    respond(&app, (PageId::Service(name), None), fields, result).await
}

/// Starts a plan.
pub(crate) async fn start(
    State(app): AppState,
    Path(plan): Path<String>,
    Form(fields): Form<Fields>,
) -> Response {
    let result = async {
        let choice = START_CHOICES.iter().find(|choice| choice.value == field(&fields, "choice"));
        let choice = choice.ok_or_else(missing_choice_error)?;
        let params = fields.iter().filter_map(|(name, value)| Some((name.strip_prefix("param.")?, value)));
        let params = params
            .filter(|(name, value)| !value.is_empty() || !fields.contains_key(&format!("derived.{name}")));
        let start = Start {
            plan: plan.clone(),
            params: params.map(|(name, value)| (name.to_owned(), value.clone())).collect(),
            mode: choice.mode.to_owned(),
            drill: choice.is_drill,
            ..Start::default()
        };
        let (client, origin) = (&app.console.client, origin(&app, &fields)?);
        let dangers = client.find_start_dangers(&start, &StartOptions::default(), &origin).await;
        require_confirmation(dangers, &fields)?;
        let started = client.start_run_in_known_regions(&start, &origin).await?;
        Ok(address::run(&started.run))
    };
    let result = result.await;
    respond(&app, (PageId::Plan(plan), None), fields, result).await
}

/// Enables or disables a trigger, a notification, or all automatic starts.
pub(crate) async fn change_automation(State(app): AppState, Form(fields): Form<Fields>) -> Response {
    let result = async {
        let (client, reason, origin) =
            (&app.console.client, field(&fields, "reason"), origin(&app, &fields)?);
        let result = match field(&fields, "choice") {
            change @ ("on" | "off") => client.switch_automation(change == "off", reason, &origin).await?,
            change @ ("enable" | "disable") => {
                let automation = (field(&fields, "kind"), field(&fields, "name"));
                client.change_automation(automation, change, reason, &origin).await?
            }
            _ => return Err(missing_choice_error().into()),
        };
        Ok(format!("/automation?at={}", result.revision))
    };
    let result = result.await;
    respond(&app, (PageId::Automation, None), fields, result).await
}

/// Declares a region lost, or restores it.
pub(crate) async fn change_region(State(app): AppState, Form(fields): Form<Fields>) -> Response {
    let result = async {
        let (client, reason, origin) =
            (&app.console.client, field(&fields, "reason"), origin(&app, &fields)?);
        let result = match field(&fields, "choice") {
            "lost" => client.declare_lost(field(&fields, "region"), reason, &origin).await?,
            "restore" => client.restore_region(field(&fields, "region"), reason, &origin).await?,
            _ => return Err(missing_choice_error().into()),
        };
        Ok(format!("/cluster?at={}", result.revision))
    };
    let result = result.await;
    respond(&app, (PageId::Cluster, None), fields, result).await
}
