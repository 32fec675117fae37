//! Puts a condition into words, for people who follow a plan by hand. Parts that the facts decide are left out.

use cel::common::ast::Expr;
use cel::{Context, IdedExpr, Value};

use super::facts::Facts;
use super::names::path;
use super::terms::{Terms, comparison, format_value};

/// What a condition means, given some of its values.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Description {
    /// The values decide it.
    Decided(bool),
    /// What must be true, as a clause without a full stop.
    Clause(String),
    /// It is too complex for a sentence.
    Unavailable,
}

pub(super) fn describe(condition: &IdedExpr, facts: &Facts) -> Description {
    if tests_presence(&condition.expr) {
        return Description::Unavailable;
    }
    let mut context = Context::default();
    match facts
        .bind(&super::LossesIfWriting::default(), &mut context)
        .and_then(|()| super::memory::check(condition, &context))
    {
        Ok(()) => Terms { context: &context }.clause(condition, false).0,
        Err(_) => Description::Unavailable,
    }
}

/// A description, and its outermost conjunction if it has one.
type Part = (Description, Option<&'static str>);

impl Terms<'_, '_, '_> {
    fn clause(&self, part: &IdedExpr, negated: bool) -> Part {
        if let Expr::Call(call) = &part.expr {
            match (call.func_name.as_str(), call.args.as_slice()) {
                ("!_", [inner]) => return self.clause(inner, !negated),
                (operator @ ("_&&_" | "_||_"), [left, right]) => {
                    return join(
                        [left, right].map(|part| self.clause(part, negated)),
                        (operator == "_||_") != negated,
                    );
                }
                _ => {}
            }
        }
        let description = match self.context.resolve(part) {
            Ok(Value::Bool(value)) => Description::Decided(value != negated),
            _ => self.test(part, negated).map_or(Description::Unavailable, Description::Clause),
        };
        (description, None)
    }

    fn test(&self, part: &IdedExpr, negated: bool) -> Option<String> {
        let Some((left, verb, right)) = comparison(part, negated) else { return self.flag(part, !negated) };
        Some(format!("{} {verb} {}", self.term(left, right)?, self.term(right, left)?))
    }

    /// One side of a comparison: its value if that is known, otherwise its name.
    fn term(&self, part: &IdedExpr, other: &IdedExpr) -> Option<String> {
        let Some(value) = self.value(part) else { return self.name(part) };
        let duration = self.is_of_copy(other).then(|| self.duration(part, 1.0)).flatten();
        Some(match (duration, self.objective(part)) {
            (Some(duration), Some((name, 1.0))) => format!("{duration} (the {name})"),
            (Some(duration), _) => duration,
            (None, Some((name, 1.0))) => format!("{} (the {name} in milliseconds)", format_value(&value)?),
            (None, Some((name, _))) => format!("{} (the {name} in seconds)", format_value(&value)?),
            (None, None) => format_value(&value)?,
        })
    }
}

/// Whether it asks if a parameter or a step exists. One that is only unknown would count as missing.
fn tests_presence(expr: &Expr) -> bool {
    match expr {
        Expr::Select(select) => select.test && path(expr, &[]).is_some_and(|path| path.len() == 2),
        Expr::Call(call) => {
            call.target.as_deref().into_iter().chain(&call.args).any(|part| tests_presence(&part.expr))
        }
        Expr::List(list) => list.elements.iter().any(|part| tests_presence(&part.expr)),
        Expr::Comprehension(inner) => {
            tests_presence(&inner.iter_range.expr) || tests_presence(&inner.loop_step.expr)
        }
        _ => false,
    }
}

fn join(parts: [Part; 2], is_or: bool) -> Part {
    let conjunction = if is_or { "or" } else { "and" };
    let enclose = |text: String, inner: Option<&str>| match inner {
        Some(inner) if inner != conjunction => format!("({text})"),
        _ => text,
    };
    match parts {
        _ if parts.iter().any(|(part, _)| *part == Description::Decided(is_or)) => {
            (Description::Decided(is_or), None)
        }
        [(Description::Decided(_), _), other] | [other, (Description::Decided(_), _)] => other,
        [(Description::Clause(left), in_left), (Description::Clause(right), in_right)] => {
            let text = format!("{} {conjunction} {}", enclose(left, in_left), enclose(right, in_right));
            (Description::Clause(text), Some(conjunction))
        }
        _ => (Description::Unavailable, None),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::expression::{Expression, ExpressionScope};
    use crate::plan::ParamKind;

    fn describe(source: &str) -> Description {
        let facts = Facts {
            params: [("to".to_owned(), (ParamKind::Region, "west".to_owned()))].into(),
            objectives: [("rpo".to_owned(), 30_000)].into(),
            ..Facts::default()
        };
        Expression::read(source, ExpressionScope::Answer).unwrap().0.describe(&facts)
    }

    #[test]
    fn conditions_become_clauses_without_their_decided_parts() {
        for (source, expected) in [
            (
                "double(steps.lag.outputs.s) <= objectives.rpo",
                "the value of s that step lag printed is at most 30 (the RPO in seconds)",
            ),
            ("params.to == 'west' && steps.a.status != 'failed'", "the status of step a is not \"failed\""),
            ("params.to in run.silent", "\"west\" is among the regions that do not answer"),
            ("!has(steps.a.outputs.k)", "step a printed no value of k"),
            (
                "data.orders[params.to].loss_ms <= objectives.rpo * 1000.0 && data.orders[params.to].ready",
                "what west would lose of orders is at most 30s (the RPO) and the copy of orders in west can take over",
            ),
            ("!params['dry-run']", "the parameter dry-run is false"),
            (
                "!(exit_code > 1 || stdout.contains('no') && item != params.to)",
                "the exit code is at most 1 and (the output does not contain \"no\" or the item is \"west\")",
            ),
            (
                "exit_code == 0 && (false || (item == 'a' || item == 'b'))",
                "the exit code is 0 and (the item is \"a\" or the item is \"b\")",
            ),
        ] {
            assert_eq!(describe(source), Description::Clause(expected.to_owned()), "{source}");
        }
    }

    #[test]
    fn values_decide_only_what_they_can() {
        for (source, expected) in [
            ("params.to in ['west', 'north']", Description::Decided(true)),
            ("size(stdout) > 3 && params.to == 'east'", Description::Decided(false)),
            ("size(stdout) > 3 && params.to == 'west'", Description::Unavailable),
            ("has(params.later)", Description::Unavailable),
            ("has(steps.a)", Description::Unavailable),
            ("!has(steps.a)", Description::Unavailable),
        ] {
            assert_eq!(describe(source), expected, "{source}");
        }
    }
}
