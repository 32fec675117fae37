//! Conditions: CEL with limits, so that no plan can overload or crash a coordinator.

mod bounds;
mod describe;
mod explain;
mod facts;
mod memory;
mod names;
mod satisfiable;
mod terms;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};

use cel::parser::Parser;
use cel::{Context, ExecutionError, IdedExpr, Value};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

pub use describe::Description;
pub use facts::{AnswerFacts, CopyFacts, Facts, LossesIfWriting, StepFacts};
pub(crate) use satisfiable::FinalStatuses;

use names::Names;
use satisfiable::possible;

use crate::fault::shortened;
use crate::size;
use crate::stack::with_large_stack;
use crate::stored::Since;

/// The limits of an explanation, which the log and the timeline keep.
const MAX_FINDINGS: usize = 10;
const MAX_FINDING_BYTES: usize = 600;

/// A valid condition. It is compared, hashed and written as JSON by its source alone.
#[derive(Debug, Clone, Eq)]
pub struct Expression {
    source: String,
    /// `None` if it comes from JSON, or was stored before cluster version 4.
    paths: Since<4, Option<Vec<Path>>>,
}

/// The literal parts of a value that a condition reads: `steps["a"].status` is `steps`, `a` and `status`.
pub type Path = Vec<String>;

impl PartialEq for Expression {
    fn eq(&self, other: &Self) -> bool {
        self.source == other.source
    }
}

impl Hash for Expression {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.source.hash(hasher);
    }
}

impl Serialize for Expression {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return self.source.serialize(serializer);
        }
        (&self.source, &self.paths).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Expression {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            return String::deserialize(deserializer).map(|source| Self { source, paths: Since(None) });
        }
        Deserialize::deserialize(deserializer).map(|(source, paths)| Self { source, paths })
    }
}

/// The names that a condition uses.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UsedNames {
    /// Parameters, by name.
    pub params: BTreeSet<String>,
    /// Steps, by name.
    pub steps: BTreeSet<String>,
    /// The steps whose outputs it uses.
    pub outputs: BTreeSet<String>,
    /// The plan's objectives, `rto` and `rpo`.
    pub objectives: BTreeSet<String>,
    /// Datasets, each with the copies that it names literally.
    pub data: BTreeMap<String, BTreeSet<String>>,
    /// How the run ended: `status`, `reason` and `failed`.
    pub endings: BTreeSet<String>,
    /// The item of a fan-out.
    pub item: bool,
    /// What the action wrote to stderr.
    pub stderr: bool,
}

/// The names that a condition can use in addition to `params`, `run`, `steps` and `objectives`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ExpressionScope {
    /// None, for `when` and `gate`.
    Run,
    /// `exit_code`, `stdout`, `stderr`, `outputs` and `item`, for `success`.
    Answer,
    /// `item`, for the condition of a fan-out.
    Item,
}

impl Expression {
    /// Parses a condition.
    ///
    /// # Errors
    /// A syntax error, an exceeded limit or an unknown name, as a sentence.
    pub fn parse(text: &str) -> Result<Self, String> {
        Self::read(text, ExpressionScope::Run).map(|(expression, _)| expression)
    }

    /// Parses a condition. Also returns the names that it uses.
    pub(crate) fn read(text: &str, scope: ExpressionScope) -> Result<(Self, UsedNames), String> {
        let Names { used, paths, .. } = with_large_stack(|| compile(text, scope).map(|(_, names)| names))??;
        Ok((Self { source: text.to_owned(), paths: Since(Some(paths)) }, used))
    }

    /// Parses a condition, and applies `read` to its syntax tree.
    pub(crate) fn parse_with<T: Send>(
        text: &str,
        read: impl FnOnce(&IdedExpr) -> T + Send,
    ) -> Result<T, String> {
        with_large_stack(|| compile(text, ExpressionScope::Run).map(|(tree, _)| read(&tree)))?
    }

    /// The parameter that a part of a condition names, if that part is only a parameter.
    pub(crate) fn param(part: &IdedExpr) -> Option<String> {
        match names::path(&part.expr, &[])?[..] {
            ["params", name] => Some(name.to_owned()),
            _ => None,
        }
    }

    /// The text as it was written.
    pub fn source(&self) -> &str {
        &self.source
    }

    /// The names that it uses.
    pub fn references(&self) -> UsedNames {
        self.names().used
    }

    /// Whether it can read a value at or below a path such as `["run", "mode"]`, in which `*` matches any part. `None`
    /// if its paths were not stored. This never parses, so it can be called while a log entry is applied.
    pub fn reads(&self, wanted: &[&str]) -> Option<bool> {
        Some(overlaps(self.paths.0.as_ref()?, wanted))
    }

    /// As [`Self::reads`], but parses the condition if its paths were not stored.
    pub fn may_read(&self, wanted: &[&str]) -> bool {
        self.reads(wanted).unwrap_or_else(|| overlaps(&self.paths(), wanted))
    }

    /// Whether it may read what a copy loses if its home has kept writing.
    pub fn reads_loss_if_writing(&self) -> bool {
        self.source().contains(facts::LOSS_IF_WRITING) && self.may_read(&["data"])
    }

    /// Whether it can compare what a copy would lose. This never parses, so it can be called while a log entry is applied.
    pub fn judges_loss(&self, data: &str, region: &str) -> bool {
        // A path ends where a parameter chooses the copy, so only the source has the field.
        self.reads(&["data", data, region]) != Some(false)
            && self.source.contains(data)
            && facts::LOSS_FIELDS.iter().any(|field| self.source.contains(field))
    }

    /// The paths that it reads, in the order of its source. Parses the condition if they were not stored.
    pub fn paths(&self) -> Vec<Path> {
        self.paths.0.clone().unwrap_or_else(|| self.names().paths)
    }

    /// Whether it calls `has`.
    pub(crate) fn tests_presence(&self) -> bool {
        self.names().tests_presence
    }

    /// Whether it calculates with a whole and a decimal number, which CEL refuses.
    pub(crate) fn mixes_numbers(&self) -> bool {
        // Most conditions do not calculate, and need no second parse.
        (self.source.contains(['+', '*', '/']) || self.source.contains(" - ")) && self.names().mixes_numbers
    }

    fn names(&self) -> Names {
        let names = || compile(&self.source, ExpressionScope::Answer).map(|(_, names)| names);
        with_large_stack(names).flatten().unwrap_or_default()
    }

    /// Whether it can be true in some run, judged only by its questions about the status of steps.
    pub(crate) fn can_hold(&self, ends: &FinalStatuses<'_>) -> bool {
        Self::parse_with(&self.source, |condition| possible(&condition.expr, ends).yes).unwrap_or(true)
    }

    /// Evaluates the condition. This may take milliseconds and starts a thread with its own stack, so do not call it
    /// while a log entry is applied.
    ///
    /// # Errors
    /// Why there is no result, as a sentence: a value is missing or has the wrong type, or the result is not a boolean.
    pub fn evaluate(&self, facts: &Facts) -> Result<bool, String> {
        self.evaluate_with(facts, &LossesIfWriting::default())
    }

    /// As [`Self::evaluate`], with values for `loss_if_writing_ms`.
    ///
    /// # Errors
    /// As [`Self::evaluate`].
    pub fn evaluate_with(&self, facts: &Facts, losses: &LossesIfWriting) -> Result<bool, String> {
        with_large_stack(|| self.answer(facts, losses))?
    }

    /// The condition in words. `facts` has only the values that are known in advance.
    pub fn describe(&self, facts: &Facts) -> Description {
        let describe = || {
            let (tree, _) = compile(&self.source, ExpressionScope::Answer).ok()?;
            Some(describe::describe(&tree, facts))
        };
        with_large_stack(describe).ok().flatten().unwrap_or(Description::Unavailable)
    }

    /// Why the condition is false: a clause for each comparison that makes it so, with its values and their units. Do not
    /// call it while a log entry is applied.
    pub fn explain(&self, facts: &Facts) -> Vec<String> {
        self.explain_with(facts, &LossesIfWriting::default())
    }

    /// As [`Self::explain`], with values for `loss_if_writing_ms`.
    pub fn explain_with(&self, facts: &Facts, losses: &LossesIfWriting) -> Vec<String> {
        let explain =
            || Some(explain::explain(&compile(&self.source, ExpressionScope::Answer).ok()?.0, facts, losses));
        let found = with_large_stack(explain).ok().flatten().filter(|found| !found.is_empty());
        let mut findings = Vec::new();
        for finding in found.unwrap_or_else(|| vec![None]) {
            let source = || self.source.split_whitespace().collect::<Vec<_>>().join(" ");
            let mut finding = finding.unwrap_or_else(|| format!("`{}` is false", source()));
            size::cut(&mut finding, MAX_FINDING_BYTES);
            if !findings.contains(&finding) {
                findings.push(finding);
            }
        }
        if findings.len() > MAX_FINDINGS {
            let more = findings.drain(MAX_FINDINGS - 1..).count();
            findings.push(format!("{more} more parts are false"));
        }
        findings
    }

    fn answer(&self, facts: &Facts, losses: &LossesIfWriting) -> Result<bool, String> {
        let scope = match (&facts.answer, &facts.item) {
            (Some(_), _) => ExpressionScope::Answer,
            (None, Some(_)) => ExpressionScope::Item,
            (None, None) => ExpressionScope::Run,
        };
        let (tree, _) = compile(&self.source, scope)?;
        let mut context = Context::default();
        facts.bind(losses, &mut context)?;
        memory::check(&tree, &context).map_err(|why| format!("`{}` has no answer: {why}", self.source))?;
        match Value::resolve(&tree, &context) {
            Ok(Value::Bool(answer)) => Ok(answer),
            Ok(other) => {
                Err(format!("`{}` is {}, where true or false is needed", self.source, other.type_of()))
            }
            Err(error) => Err(format!("`{}` has no answer: {}", self.source, format_error(&error))),
        }
    }
}

/// A path that is shorter than `wanted` counts, because the condition can compute the rest.
fn overlaps(paths: &[Path], wanted: &[&str]) -> bool {
    paths.iter().any(|path| path.iter().zip(wanted).all(|(part, wanted)| *wanted == "*" || part == wanted))
}

fn compile(text: &str, scope: ExpressionScope) -> Result<(IdedExpr, Names), String> {
    bounds::check(text)?;
    let parser = Parser::new().max_recursion_depth(bounds::MAX_RECURSION);
    let tree = parser.parse(text).map_err(|errors| format_syntax_error(text, &errors))?;
    let names = names::check(text, scope, &tree)?;
    Ok((tree, names))
}

fn format_syntax_error(text: &str, errors: &cel::ParseErrors) -> String {
    if let Some(brackets) = ["${", "{{"].iter().find(|brackets| text.contains(**brackets)) {
        return format!(
            "a condition has no `{brackets}` in it; write the name directly, as in `params.to == \"west\"`"
        );
    }
    let Some(error) = errors.errors.first() else {
        return "this is not CEL".to_owned();
    };
    if error.msg.contains("Recursion limit") {
        return "the condition is nested too deep; compute a part of it in a step, and use that step's output"
            .to_owned();
    }
    let what = error.msg.split(" expecting ").next().unwrap_or_default();
    let (what, how) = translate_parser_message(what.trim_start_matches("Syntax error: "));
    let (line, column) = error.pos;
    let place = if text.contains('\n') {
        format!("line {line}, character {column}")
    } else {
        format!("character {column}")
    };
    format!("{} at {place} of the condition; {how}", shortened(&what))
}

/// Translates a message of the parser for people who rarely write conditions.
fn translate_parser_message(what: &str) -> (String, &'static str) {
    if what.starts_with("token recognition error at: '=") {
        return ("there is a single `=`".to_owned(), "compare with `==`");
    }
    if let Some(at) = what.strip_prefix("token recognition error at: ") {
        return (format!("{at} is not CEL"), "look for a quote that is not closed, or an extra character");
    }
    if what.contains("<EOF>") {
        return ("the condition ends too early".to_owned(), "add what is missing, or close the bracket");
    }
    if let Some(input) = what.strip_prefix("extraneous input ") {
        return (
            format!("{input} is unexpected"),
            "join two conditions with `&&` or `||`; text needs quotes",
        );
    }
    (format!("this is not CEL: {what}"), "write a condition such as `params.to == \"west\"`")
}

fn format_error(error: &ExecutionError) -> String {
    match error {
        ExecutionError::NoSuchKey(key) => {
            format!("there is no `{key}`; test it with `has(…)` first if it can be missing")
        }
        ExecutionError::NoSuchOverload(wrong) => {
            let operator = wrong.function().trim_matches('_').to_owned();
            let found = wrong.argument_types().join(" and ");
            format!(
                "`{operator}` does not take {found}; outputs are text, so convert them with `int(…)` or `double(…)`"
            )
        }
        ExecutionError::UnsupportedBinaryOperator(_, left, right) => format!(
            "it calculates with {} and {}; convert one of them with `int(…)` or `double(…)`",
            left.type_of(),
            right.type_of()
        ),
        other => other.to_string(),
    }
}

#[doc(hidden)]
#[deprecated(note = "use `UsedNames`")]
pub type Mentions = UsedNames;

#[cfg(test)]
mod tests;
