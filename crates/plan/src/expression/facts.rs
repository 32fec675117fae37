//! The values that a condition can use.

use std::collections::{BTreeMap, HashMap};
use std::time::Duration;

use cel::{Context, Value};
use serde::{Deserialize, Serialize};

use super::names::SILENT;
use crate::params::list::parse_lenient;
use crate::plan::param::ParamKind;

/// The values for the evaluation of a condition.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Facts {
    /// The run's parameters with their types. An integer becomes CEL's int, a boolean its bool, and everything else a
    /// string.
    pub params: BTreeMap<String, (ParamKind, String)>,
    /// `id`, `mode`, `plan`, `operator`, `drill` as `true` or `false`, and `silent` with commas between regions.
    pub run: BTreeMap<String, String>,
    /// The plan's objectives, `rto` and `rpo`, in milliseconds. A condition reads them in seconds.
    pub objectives: BTreeMap<String, u64>,
    /// The steps that have ended.
    pub steps: BTreeMap<String, StepFacts>,
    /// The result of an action, for `success`.
    pub answer: Option<AnswerFacts>,
    /// The item of a fan-out.
    pub item: Option<String>,
    /// The copies of datasets, by name and region.
    pub data: BTreeMap<String, BTreeMap<String, CopyFacts>>,
    /// The states of services, by name and region: `active`, `inactive` or `unknown`.
    pub services: BTreeMap<String, BTreeMap<String, String>>,
}

/// What a condition reads for an unknown duration. It exceeds every limit, so a gate waits for a person.
pub(super) const UNKNOWN_MS: i64 = 1 << 53;

pub(super) const LOSS_IF_WRITING: &str = "loss_if_writing_ms";
/// The fields of a copy that bound its loss.
pub(super) const LOSS_FIELDS: [&str; 3] = ["loss_ms", LOSS_IF_WRITING, "behind_ms"];

/// What copies lose if their homes have kept writing. It accompanies [`Facts`], whose released fields are fixed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct LossesIfWriting {
    /// Milliseconds by dataset and region. The loss of any other copy is unknown.
    pub by_copy: BTreeMap<(String, String), u64>,
}

/// The values of a copy that a condition can use. `None` means unknown.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyFacts {
    /// Its lag.
    pub behind_ms: Option<u64>,
    /// What a promotion would lose.
    pub loss_ms: Option<u64>,
    /// The age of the measurement.
    pub age_ms: Option<u64>,
    /// Whether it was measured to be synchronous.
    pub sync: bool,
    /// Whether it meets the conditions for a takeover.
    pub ready: bool,
}

impl CopyFacts {
    pub(super) const NAMES: [&str; 6] = ["behind_ms", "loss_ms", LOSS_IF_WRITING, "age_ms", "sync", "ready"];

    fn value(self, loss_if_writing_ms: Option<u64>) -> Value {
        let number = |ms: Option<u64>| Value::Int(ms.and_then(|ms| ms.try_into().ok()).unwrap_or(UNKNOWN_MS));
        let durations = [self.behind_ms, self.loss_ms, loss_if_writing_ms, self.age_ms].map(number);
        let values = durations.into_iter().chain([self.sync, self.ready].map(Value::Bool));
        Value::from(Self::NAMES.map(str::to_owned).into_iter().zip(values).collect::<HashMap<_, _>>())
    }
}

/// The values for `success`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnswerFacts {
    /// The process's exit code.
    pub exit_code: i32,
    /// The last bytes of its stdout.
    pub stdout: String,
    /// The last bytes of its stderr.
    pub stderr: String,
    /// The outputs of this attempt.
    pub outputs: BTreeMap<String, String>,
}

/// The values of a step that a condition can use.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepFacts {
    /// The step's status, such as `succeeded`.
    pub status: String,
    /// The step's outputs.
    pub outputs: BTreeMap<String, String>,
}

impl Facts {
    pub(super) fn bind(&self, losses: &LossesIfWriting, context: &mut Context<'_, '_>) -> Result<(), String> {
        let mut params: HashMap<String, Value> = HashMap::new();
        for (name, (kind, text)) in &self.params {
            let value = typed_value(*kind, text)
                .ok_or_else(|| format!("parameter `{name}` is `{text}`, which is not of its type"))?;
            params.insert(name.clone(), value);
        }
        let run = by_name(&self.run, |name, text| match name {
            "drill" => Value::from(text == "true"),
            SILENT => Value::from(text.split_terminator(',').map(str::to_owned).collect::<Vec<_>>()),
            _ => Value::from(text.as_str()),
        });
        let steps = by_name(&self.steps, |_, step| step.value());
        let seconds =
            by_name(&self.objectives, |_, ms| Value::from(Duration::from_millis(*ms).as_secs_f64()));
        let data = by_name(&self.data, |data, copies| {
            by_name(copies, |region, copy| {
                copy.value(losses.by_copy.get(&(data.into(), region.into())).copied())
            })
        });
        let services = by_name(&self.services, |_, regions| {
            Value::from(HashMap::from([("regions".to_owned(), texts(regions))]))
        });
        context.add_variable_from_value("services", services);
        context.add_variable_from_value("objectives", seconds);
        context.add_variable_from_value("data", data);
        context.add_variable_from_value("params", params);
        context.add_variable_from_value("run", run);
        context.add_variable_from_value("steps", steps);
        if let Some(item) = &self.item {
            context.add_variable_from_value("item", item.as_str());
        }
        if let Some(answer) = &self.answer {
            context.add_variable_from_value("exit_code", Value::Int(answer.exit_code.into()));
            context.add_variable_from_value("stdout", answer.stdout.as_str());
            context.add_variable_from_value("stderr", answer.stderr.as_str());
            context.add_variable_from_value("outputs", texts(&answer.outputs));
        }
        Ok(())
    }
}

impl StepFacts {
    fn value(&self) -> Value {
        let (status, outputs) = (Value::from(self.status.as_str()), texts(&self.outputs));
        Value::from(HashMap::from([("status".to_owned(), status), ("outputs".to_owned(), outputs)]))
    }
}

fn by_name<T>(values: &BTreeMap<String, T>, convert: impl Fn(&str, &T) -> Value) -> Value {
    let entries = values.iter().map(|(name, value)| (name.clone(), convert(name, value)));
    Value::from(entries.collect::<HashMap<_, _>>())
}

fn texts(outputs: &BTreeMap<String, String>) -> Value {
    by_name(outputs, |_, text| Value::from(text.as_str()))
}

fn typed_value(kind: ParamKind, text: &str) -> Option<Value> {
    match kind {
        ParamKind::Integer => text.parse::<i64>().ok().map(Value::Int),
        ParamKind::Boolean => text.parse::<bool>().ok().map(Value::Bool),
        ParamKind::List => Some(parse_lenient(text).into_iter().map(Value::from).collect::<Vec<_>>().into()),
        ParamKind::String | ParamKind::Region | ParamKind::Duration => Some(Value::from(text)),
    }
}
