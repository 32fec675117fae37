//! Puts a condition into words, for people who follow a plan by hand. Parts that the facts decide are left out.

use cel::common::ast::{CallExpr, Expr};
use cel::{Context, IdedExpr, Value};

use super::facts::Facts;
use super::names::{SILENT, path};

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

/// Each comparison with its words, and with those of its opposite.
const COMPARISONS: [(&str, [&str; 2]); 10] = [
    ("_==_", ["is", "is not"]),
    ("_!=_", ["is not", "is"]),
    ("_<_", ["is less than", "is at least"]),
    ("_<=_", ["is at most", "is more than"]),
    ("_>_", ["is more than", "is at most"]),
    ("_>=_", ["is at least", "is less than"]),
    ("@in", ["is among", "is not among"]),
    ("contains", ["contains", "does not contain"]),
    ("startsWith", ["starts with", "does not start with"]),
    ("endsWith", ["ends with", "does not end with"]),
];

pub(super) fn describe(condition: &IdedExpr, facts: &Facts) -> Description {
    if tests_presence(&condition.expr) {
        return Description::Unavailable;
    }
    let mut context = Context::default();
    match facts.bind(&mut context).and_then(|()| super::memory::check(condition, &context)) {
        Ok(()) => Describer { context: &context }.clause(condition, false).0,
        Err(_) => Description::Unavailable,
    }
}

/// A description, and its outermost conjunction if it has one.
type Part = (Description, Option<&'static str>);

struct Describer<'a, 'p, 'v> {
    context: &'a Context<'p, 'v>,
}

impl Describer<'_, '_, '_> {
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
        match &part.expr {
            Expr::Select(select) if select.test => match path(&part.expr, &[])?[..] {
                ["steps", step, "outputs", key] => {
                    Some(format!("step {step} printed {} value of {key}", if negated { "no" } else { "a" }))
                }
                _ => None,
            },
            Expr::Call(call) if call.func_name != "_[_]" => {
                let (_, verbs) = COMPARISONS.iter().find(|(name, _)| *name == call.func_name)?;
                let [left, right] = operands(call)?;
                Some(format!("{} {} {}", self.term(left)?, verbs[usize::from(negated)], self.term(right)?))
            }
            _ => Some(format!("{} is {}", self.term(part)?, !negated)),
        }
    }

    fn term(&self, part: &IdedExpr) -> Option<String> {
        let path = path(&part.expr, &[]).unwrap_or_default();
        if let Ok(value) = self.context.resolve(part) {
            let value = format_value(&value)?;
            return Some(match path[..] {
                ["objectives", name] => format!("{value} (the {} in seconds)", name.to_uppercase()),
                _ => value,
            });
        }
        Some(match (&path[..], &part.expr) {
            (_, Expr::Select(select)) if select.test => return None,
            (["steps", step, "status"], _) => format!("the status of step {step}"),
            (["steps", step, "outputs", key], _) => format!("the value of {key} that step {step} printed"),
            (["data", name, region, field], _) => format!("{field} of the copy of {name} in {region}"),
            (["params", name], _) => format!("the parameter {name}"),
            (["run", SILENT], _) => "the regions that do not answer".to_owned(),
            (["run", "status"], _) => "the result of the steps above".to_owned(),
            (_, Expr::Ident(name)) => match name.as_str() {
                "exit_code" => "the exit code",
                "stdout" => "the output",
                "stderr" => "the error output",
                "item" => "the item",
                _ => return None,
            }
            .to_owned(),
            (_, Expr::Call(call)) => match (call.func_name.as_str(), call.args.as_slice()) {
                ("int" | "uint" | "double" | "string", [inner]) => self.term(inner)?,
                _ => return None,
            },
            _ => return None,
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

/// The two sides of an operator, or the target and the argument of a method.
fn operands(call: &CallExpr) -> Option<[&IdedExpr; 2]> {
    call.target.as_deref().into_iter().chain(&call.args).collect::<Vec<_>>().try_into().ok()
}

fn format_value(value: &Value) -> Option<String> {
    Some(match value {
        Value::Int(number) => number.to_string(),
        Value::UInt(number) => number.to_string(),
        Value::Float(number) => number.to_string(),
        Value::Bool(value) => value.to_string(),
        Value::String(text) if text.is_empty() => "empty".to_owned(),
        Value::String(text) => format!("{text:?}"),
        Value::List(items) => {
            format!("[{}]", items.iter().map(format_value).collect::<Option<Vec<_>>>()?.join(", "))
        }
        _ => return None,
    })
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
