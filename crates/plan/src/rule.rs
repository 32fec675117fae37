//! Rules between parameters, such as `params.from != params.to`. They are compared when a run starts, by every member
//! alike, so they are a small part of CEL: comparisons of parameters with each other and with values.

use std::collections::BTreeMap;
use std::fmt;

use cel::IdedExpr;
use cel::common::ast::{CallExpr, Expr, LiteralValue};
use serde::{Deserialize, Serialize};

use crate::duration;
use crate::expression::Expression;
use crate::plan::param::{Param, ParamKind};

/// A condition on a combination of a run's parameters.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Rule {
    /// The text as it was written.
    pub source: String,
    /// The error message for a run that breaks the rule.
    pub message: Option<String>,
    /// What is compared.
    pub test: Test,
}

/// A comparison. Stored: append-only.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Test {
    /// Both are the same.
    Equal(Term, Term),
    /// The first is less than the second.
    Less(Term, Term),
    /// The first is one of the others.
    Among(Term, Vec<Term>),
    /// The value is `true`.
    Holds(Term),
    /// The inner test is false.
    Not(Box<Test>),
    /// Both hold.
    And(Box<Test>, Box<Test>),
    /// One of them holds.
    Or(Box<Test>, Box<Test>),
}

/// One side of a comparison. Stored: append-only.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Term {
    /// The value of a parameter.
    Param(String),
    /// A text, or a duration.
    Text(String),
    /// A number.
    Number(i64),
    /// True or false.
    Truth(bool),
}

/// A value to compare. Durations count in milliseconds.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Operand {
    Text(String),
    Number(i64),
    Truth(bool),
    List(Vec<String>),
}

type Values = BTreeMap<String, String>;

impl Rule {
    /// Reads a rule.
    ///
    /// # Errors
    /// What is wrong with it, as a sentence with advice after a semicolon.
    pub(crate) fn read(source: &str, params: &[Param]) -> Result<Test, String> {
        let test = Expression::parse_with(source, test)??;
        test.check(params)?;
        Ok(test)
    }
}

impl fmt::Display for Rule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.source)
    }
}

const FORMS: &str = "compare parameters with `==`, `!=`, `<`, `<=`, `>`, `>=` or `in`, as in `params.from != params.to`, and join \
                     comparisons with `&&` and `||`";

fn refusal_message(what: &str) -> String {
    format!("a rule cannot have {what}; {FORMS}")
}

fn test(expression: &IdedExpr) -> Result<Test, String> {
    let Expr::Call(CallExpr { func_name, args, target: None }) = &expression.expr else {
        return term(expression).map(Test::Holds);
    };
    let both = |args: &[IdedExpr]| Ok::<_, String>((term(&args[0])?, term(&args[1])?));
    let tests = |args: &[IdedExpr]| Ok::<_, String>((Box::new(test(&args[0])?), Box::new(test(&args[1])?)));
    let not = |test| Test::Not(Box::new(test));
    match (func_name.as_str(), args.as_slice()) {
        ("_==_", [_, _]) => both(args).map(|(one, other)| Test::Equal(one, other)),
        ("_!=_", [_, _]) => both(args).map(|(one, other)| not(Test::Equal(one, other))),
        ("_<_", [_, _]) => both(args).map(|(one, other)| Test::Less(one, other)),
        ("_>_", [_, _]) => both(args).map(|(one, other)| Test::Less(other, one)),
        ("_<=_", [_, _]) => both(args).map(|(one, other)| not(Test::Less(other, one))),
        ("_>=_", [_, _]) => both(args).map(|(one, other)| not(Test::Less(one, other))),
        ("_&&_", [_, _]) => tests(args).map(|(one, other)| Test::And(one, other)),
        ("_||_", [_, _]) => tests(args).map(|(one, other)| Test::Or(one, other)),
        ("!_", [only]) => test(only).map(not),
        ("@in", [one, list]) => {
            let others = match &list.expr {
                Expr::List(list) => list.elements.iter().map(term).collect::<Result<_, _>>()?,
                _ => vec![term(list)?],
            };
            Ok(Test::Among(term(one)?, others))
        }
        _ => term(expression).map(Test::Holds),
    }
}

fn term(expression: &IdedExpr) -> Result<Term, String> {
    match &expression.expr {
        Expr::Literal(LiteralValue::String(text)) => Ok(Term::Text(text.inner().to_owned())),
        Expr::Literal(LiteralValue::Int(number)) => Ok(Term::Number(*number.inner())),
        Expr::Literal(LiteralValue::Boolean(truth)) => Ok(Term::Truth(*truth.inner())),
        _ => Expression::param(expression).map(Term::Param).ok_or_else(|| {
            refusal_message("anything but parameters, texts, numbers and truth values in a comparison")
        }),
    }
}

impl Test {
    /// Checks that both sides of each comparison have the same type.
    fn check(&self, params: &[Param]) -> Result<(), String> {
        let kind = |term: &Term| match term {
            Term::Param(name) => params.iter().find(|param| param.name == *name).map(|param| param.kind),
            Term::Text(_) => Some(ParamKind::String),
            Term::Number(_) => Some(ParamKind::Integer),
            Term::Truth(_) => Some(ParamKind::Boolean),
        };
        let is_alike = |one: &Term, other: &Term| match (kind(one), kind(other)) {
            // An unknown parameter is reported elsewhere.
            (None, _) | (_, None) => true,
            (Some(one), Some(other)) => {
                let texts = [ParamKind::String, ParamKind::Region];
                one == other
                    || texts.contains(&one) && texts.contains(&other)
                    || [one, other].contains(&ParamKind::Duration)
                        && [one, other].contains(&ParamKind::String)
            }
        };
        let differ = || Err(refusal_message("values of different types on both sides"));
        match self {
            Test::Equal(one, other) | Test::Less(one, other) if !is_alike(one, other) => differ(),
            Test::Less(one, _) if matches!(kind(one), Some(ParamKind::Boolean | ParamKind::List)) => {
                Err(refusal_message("`<` between values without an order"))
            }
            Test::Among(one, others) => {
                let fits = |other: &Term| kind(other) == Some(ParamKind::List) || is_alike(one, other);
                if others.iter().all(fits) { Ok(()) } else { differ() }
            }
            Test::Holds(term) if !matches!(kind(term), None | Some(ParamKind::Boolean)) => {
                Err(refusal_message("a value that is not true or false where a comparison must stand"))
            }
            Test::Not(inner) => inner.check(params),
            Test::And(one, other) | Test::Or(one, other) => {
                one.check(params).and_then(|()| other.check(params))
            }
            _ => Ok(()),
        }
    }

    /// Whether it holds for these values, which are valid ones of their types.
    pub(crate) fn holds(&self, params: &[Param], values: &Values) -> bool {
        let value = |term: &Term| term.value(params, values);
        match self {
            Test::Equal(one, other) => compare_values(value(one), value(other), |one, other| one == other),
            Test::Less(one, other) => compare_values(value(one), value(other), |one, other| one < other),
            Test::Among(one, others) => others.iter().any(|other| match (value(one), value(other)) {
                (Operand::Text(one), Operand::List(items)) => items.contains(&one),
                (one, other) => compare_values(one, other, |one, other| one == other),
            }),
            Test::Holds(term) => value(term) == Operand::Truth(true),
            Test::Not(inner) => !inner.holds(params, values),
            Test::And(one, other) => one.holds(params, values) && other.holds(params, values),
            Test::Or(one, other) => one.holds(params, values) || other.holds(params, values),
        }
    }

    /// The parameters that it compares.
    pub(crate) fn params(&self) -> Vec<&str> {
        let mut found = Vec::new();
        let mut open = vec![self];
        while let Some(test) = open.pop() {
            match test {
                Test::Equal(one, other) | Test::Less(one, other) => found.extend([one, other]),
                Test::Among(one, others) => found.extend(others.iter().chain([one])),
                Test::Holds(term) => found.push(term),
                Test::Not(inner) => open.push(inner),
                Test::And(one, other) | Test::Or(one, other) => open.extend([&**one, &**other]),
            }
        }
        found.into_iter().filter_map(Term::param).collect()
    }
}

impl Term {
    fn param(&self) -> Option<&str> {
        match self {
            Term::Param(name) => Some(name),
            _ => None,
        }
    }

    fn value(&self, params: &[Param], values: &Values) -> Operand {
        match self {
            Term::Text(text) => Operand::Text(text.clone()),
            Term::Number(number) => Operand::Number(*number),
            Term::Truth(truth) => Operand::Truth(*truth),
            Term::Param(name) => {
                let value = values.get(name).cloned().unwrap_or_default();
                let kind = params.iter().find(|param| param.name == *name).map(|param| param.kind);
                match kind {
                    Some(ParamKind::Integer | ParamKind::Duration) => {
                        Operand::Number(kind.and_then(|kind| kind.measure(&value)).unwrap_or_default())
                    }
                    Some(ParamKind::Boolean) => Operand::Truth(value.eq_ignore_ascii_case("true")),
                    Some(ParamKind::List) => Operand::List(value.split(',').map(str::to_owned).collect()),
                    _ => Operand::Text(value),
                }
            }
        }
    }
}

/// Compares two values. A text beside a number is a duration.
fn compare_values(one: Operand, other: Operand, compare: impl Fn(&Operand, &Operand) -> bool) -> bool {
    let measured = |text: &str| {
        let ms = duration::parse(text).ok()?;
        Some(Operand::Number(i64::try_from(ms).unwrap_or(i64::MAX)))
    };
    match (&one, &other) {
        (Operand::Text(text), Operand::Number(_)) => measured(text).is_some_and(|one| compare(&one, &other)),
        (Operand::Number(_), Operand::Text(text)) => {
            measured(text).is_some_and(|other| compare(&one, &other))
        }
        _ => compare(&one, &other),
    }
}
