//! Moves of services, and the questions that they share.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use baton_client::DecisionKind;
use baton_client::view::{Move, MoveList, MoveQuestion, MoveStatus};
use baton_plan::duration::describe;
use baton_plan::shell::quoted;
use owo_colors::Style;

use super::readiness::loss;
use super::{Cell, Table, join_names, or_dash, printable};
use crate::output::Data;

impl Data for MoveList {
    fn table(&self) -> String {
        if self.moves.is_empty() {
            return "no service needs to move\n".to_owned();
        }
        let mut table =
            Table::new(&["TIER", "SERVICE", "FROM", "TO", "MODE", "STATUS", "RUN", "FORECAST", "LOSS"]);
        let mut reasons = String::new();
        for one in &self.moves {
            let is_flawed = matches!(one.status(), MoveStatus::Failed | MoveStatus::Refused);
            let cells = [
                one.tier.to_string(),
                one.service.clone(),
                or_dash(one.from.as_ref()),
                or_dash(one.to.as_ref()),
                or_dash(one.mode.as_ref()),
                one.status.replace('_', " "),
                or_dash(one.run.as_ref()),
                or_dash(one.forecast_ms.map(describe)),
                or_dash(one.loss.iter().map(loss).reduce(|all, next| format!("{all}, {next}"))),
            ];
            table.row(
                cells.map(|text| Cell::new(text, if is_flawed { Style::new().red() } else { Style::new() })),
            );
            if let Some(reason) = one.reason.as_ref().filter(|_| {
                !one.is_under_way()
                    || one.questions.is_empty()
                        && (self.moves.len() == 1 || one.status() == MoveStatus::NeedsPerson)
            }) {
                let _ = writeln!(reasons, "{}: {}", one.service, printable(reason));
            }
        }
        for warning in &self.warnings {
            let _ = writeln!(reasons, "warning: {}", printable(warning));
        }
        format!("{}\n{reasons}{}{}\n", table.text(), render_move_questions(self), format_move_counts(self))
    }

    fn names(&self) -> Vec<String> {
        self.moves.iter().filter_map(|one| one.run.clone()).collect()
    }
}

/// Such as `3 of 10 done; moving: 2; waiting: 5`.
pub(crate) fn format_move_counts(list: &MoveList) -> String {
    let mut counts = BTreeMap::<_, usize>::new();
    list.moves
        .iter()
        .filter(|one| !one.is_done())
        .for_each(|one| *counts.entry(&one.status).or_default() += 1);
    let done = list.moves.len() - counts.values().sum::<usize>();
    let others = counts.into_iter().map(|(status, count)| format!("; {}: {count}", status.replace('_', " ")));
    format!("{done} of {} done{}", list.moves.len(), String::from_iter(others))
}

/// Each distinct question once, with the commands that answer it.
pub(crate) fn render_move_questions(list: &MoveList) -> String {
    let mut text = String::new();
    for group in list.shared_questions() {
        let (first, asked) = group[0];
        let _ = writeln!(text, "{} asks: {}", first.service, printable(&asked.text));
        if let [_, others @ ..] = &group[..]
            && !others.is_empty()
        {
            let _ = writeln!(
                text,
                "the same question: {}",
                join_names(&Vec::from_iter(others.iter().map(|(one, _)| &*one.service)))
            );
        }
        if let Some(region) =
            first.from.as_ref().filter(|from| asked.fence && list.lost_regions.contains(from))
        {
            let _ = writeln!(
                text,
                "  baton region declare-lost {region} --reason \"…\"    if the whole region is off"
            );
        }
        for command in asked.decisions.iter().filter_map(|decision| format_answer(first, asked, *decision)) {
            let _ =
                writeln!(text, "  {}{}", printable(&command), if group.len() > 1 { " --alike" } else { "" });
        }
        let _ = writeln!(text, "  baton run show {}\n", or_dash(first.run.as_ref()));
    }
    text
}

fn format_answer(one: &Move, asked: &MoveQuestion, decision: DecisionKind) -> Option<String> {
    let (verb, flags) = match decision {
        DecisionKind::Approve => ("approve", ""),
        DecisionKind::Decline => ("decline", ""),
        DecisionKind::Finish => ("done", " --evidence \"…\""),
        DecisionKind::Override => ("override", " --reason \"…\""),
        _ => return None,
    };
    let step = asked.step.as_ref().map(|step| format!(" {}", quoted(step))).unwrap_or_default();
    Some(format!("baton run {verb} {}{step}{flags}", one.run.as_ref()?))
}
