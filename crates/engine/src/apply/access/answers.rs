//! Writes the audit's records from what a command has done.

use std::collections::BTreeMap;

use baton_plan::Automation;

use crate::access::audit::AuditedCommand;
use crate::access::state::AccessChange;
use crate::command::Command;
use crate::log::{Answer, Event, Moment, MoveResult, ServiceMove};
use crate::plans::document::{ChangeSet, DocumentId, DocumentKind};
use crate::run::view::summary::listed;
use crate::state::State;

/// A longer list continues in further records.
const MAX_ITEMS: usize = 50;

/// What the records need to know of the state before a command.
#[derive(Default)]
pub(super) struct FactsBefore {
    moves: Vec<ServiceMove>,
    /// What a new file takes from a document that is registered.
    losses: BTreeMap<DocumentId, String>,
    is_known_account: bool,
}

impl State {
    pub(super) fn facts_before(&self, command: &Command) -> FactsBefore {
        let mut facts = FactsBefore::default();
        match command {
            Command::MoveServices { wanted, .. } => facts.moves = self.plan_moves(wanted).unwrap_or_default(),
            Command::Apply { changes, .. } => {
                facts.losses.extend(changes.automations().filter_map(|one| self.describe_replacement(one)));
            }
            Command::RegisterAutomation { automation, .. } => {
                facts.losses.extend(self.describe_replacement(automation))
            }
            Command::ChangeAccess { change: AccessChange::Admit(account), .. } => {
                facts.is_known_account = self.access.accounts.contains_key(&account.id);
            }
            _ => {}
        }
        facts
    }

    fn describe_replacement(&self, new: &Automation) -> Option<(DocumentId, String)> {
        let text = match new {
            Automation::Dataset(dataset) => {
                format!("with its home in {} instead of {}", dataset.home, self.replaced_home(dataset)?)
            }
            _ => self.removes_lease(new).then(|| "without its lease".to_owned())?,
        };
        Some((DocumentKind::from(new.kind()).id(&new.about().name), text))
    }

    pub(super) fn audit_answer(
        &mut self,
        at: Moment,
        asked: AuditedCommand<'_>,
        command: &Command,
        answer: &Answer,
        before: &FactsBefore,
    ) {
        match (command, answer) {
            (_, Answer::Moves(moves)) => self.audit_moves(at, &asked, &before.moves, moves),
            (Command::Apply { changes, .. }, _) => {
                let about = changes.set.as_ref().map(|set| format!("set {set}")).unwrap_or_default();
                self.audit_items(at, &AuditedCommand { about, ..asked }, &documents(changes, before));
            }
            (Command::RegisterAutomation { .. }, _) if let Some(loss) = before.losses.values().next() => {
                self.audit(at, AuditedCommand { about: format!("{} {loss}", asked.about), ..asked });
            }
            (Command::CorrectRun { run, .. }, _) => {
                let changes =
                    self.runs.get(run).iter().flat_map(|run| &run.timeline).rev().find_map(|entry| {
                        match &entry.event {
                            Event::RunCorrected { changes, .. } => Some(changes.clone()),
                            _ => None,
                        }
                    });
                self.audit_items(at, &asked, &changes.unwrap_or_default());
            }
            _ if before.is_known_account => self.audit(at, AuditedCommand { what: "log in", ..asked }),
            _ => self.audit(at, asked),
        }
    }

    fn audit_moves(
        &mut self,
        at: Moment,
        asked: &AuditedCommand<'_>,
        planned: &[ServiceMove],
        moves: &[ServiceMove],
    ) {
        let (mut done, mut refused, mut reasons) = (Vec::new(), Vec::new(), Vec::new());
        for (planned, one) in planned.iter().zip(moves) {
            let service = &one.service;
            let from = one.from.iter().map(|region| format!(" from {region}"));
            let way = String::from_iter(from.chain(one.to.iter().map(|region| format!(" to {region}"))));
            match &one.result {
                MoveResult::Run(run) if planned.result == MoveResult::Planned => {
                    done.push(format!("{service} moves{way} in {run}"));
                }
                MoveResult::Run(run) if planned.mode != one.mode => {
                    done.push(format!("escalated {run} of {service}"))
                }
                MoveResult::Run(run) => done.push(format!("{service} has {run} already")),
                MoveResult::InPlace | MoveResult::Planned => done.push(format!("{service} stays")),
                MoveResult::Refused(why) => {
                    refused.push(service.clone());
                    reasons.push(why.clone());
                }
            }
        }
        done.extend(moves.is_empty().then(|| "no service".to_owned()));
        self.audit_items(at, asked, &done);
        let (about, reason) = (format!("{} {}", asked.what, asked.about), listed(&reasons, "; "));
        let refusal = AuditedCommand { request: asked.request, what: "was refused", about, reason: &reason };
        self.audit_items(at, &refusal, &refused);
    }

    /// Writes nothing without items.
    fn audit_items(&mut self, at: Moment, audited: &AuditedCommand<'_>, items: &[String]) {
        for part in items.chunks(MAX_ITEMS) {
            let colon = if audited.about.is_empty() { "" } else { ": " };
            self.audit(
                at,
                AuditedCommand { about: format!("{}{colon}{}", audited.about, part.join(", ")), ..*audited },
            );
        }
    }
}

/// Deletions come first, because the other documents keep the name of their operator.
fn documents(changes: &ChangeSet, before: &FactsBefore) -> Vec<String> {
    let describe = |id: &DocumentId| match before.losses.get(id) {
        Some(loss) => format!("{id} {loss}"),
        None => id.to_string(),
    };
    let (all, deleted) = (changes.changed_ids(), changes.deleted.iter().map(|id| format!("deleted {id}")));
    deleted.chain(all.difference(&changes.deleted).map(describe)).collect()
}
