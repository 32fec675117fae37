//! The values in a condition for people: their names, and their units.

use cel::common::ast::{CallExpr, Expr};
use cel::{Context, IdedExpr, Value};

use super::facts::UNKNOWN_MS;
use super::names::SILENT;
use crate::{duration, size};

/// Longer values are cut.
const MAX_VALUE_BYTES: usize = 200;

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

/// The two sides of a comparison, and the words between them.
pub(super) fn comparison(part: &IdedExpr, negated: bool) -> Option<(&IdedExpr, &'static str, &IdedExpr)> {
    let Expr::Call(call) = &part.expr else { return None };
    let (_, verbs) = COMPARISONS.iter().find(|(name, _)| *name == call.func_name)?;
    let [left, right] = operands(call).collect::<Vec<_>>().try_into().ok()?;
    Some((left, verbs[usize::from(negated)], right))
}

/// The sides of an operator, or the target and the arguments of a function.
pub(super) fn operands(call: &CallExpr) -> impl Iterator<Item = &IdedExpr> {
    call.target.as_deref().into_iter().chain(&call.args)
}

/// The part without conversions such as `double(…)`.
pub(super) fn unconverted(part: &IdedExpr) -> &IdedExpr {
    let Expr::Call(call) = &part.expr else { return part };
    match (call.func_name.as_str(), call.args.as_slice()) {
        ("int" | "uint" | "double" | "string", [inner]) => unconverted(inner),
        _ => part,
    }
}

pub(super) struct Terms<'a, 'p, 'v> {
    pub(super) context: &'a Context<'p, 'v>,
}

impl Terms<'_, '_, '_> {
    pub(super) fn value(&self, part: &IdedExpr) -> Option<Value> {
        self.context.resolve(part).ok()
    }

    /// The parts of a path such as `data.orders[params.to].ready`. An index is replaced by its value, or by its name.
    pub(super) fn path(&self, part: &IdedExpr) -> Option<Vec<String>> {
        let (operand, last) = match &part.expr {
            Expr::Ident(name) => return Some(vec![name.clone()]),
            Expr::Select(select) if !select.test => (&*select.operand, select.field.clone()),
            Expr::Call(call) if call.func_name == "_[_]" => {
                let [operand, index] = call.args.as_slice() else { return None };
                match self.value(index) {
                    Some(Value::String(text)) => (operand, text.to_string()),
                    Some(_) => return None,
                    None => (operand, format!("the region in {}", self.name(index)?)),
                }
            }
            _ => return None,
        };
        let mut path = self.path(operand)?;
        path.push(last);
        Some(path)
    }

    /// Calls `read` with the path of a part, without its conversions.
    pub(super) fn with_path<T>(&self, part: &IdedExpr, read: impl FnOnce(&[&str]) -> Option<T>) -> Option<T> {
        read(&self.path(unconverted(part))?.iter().map(String::as_str).collect::<Vec<_>>())
    }

    /// What people call a value that the condition reads.
    pub(super) fn name(&self, part: &IdedExpr) -> Option<String> {
        self.with_path(part, |path| {
            Some(match path {
                ["steps", step, "status"] => format!("the status of step {step}"),
                ["steps", step, "outputs", key] => format!("the value of {key} that step {step} printed"),
                ["data", name, region, "loss_ms" | "loss_if_writing_ms"] => {
                    format!("what {region} would lose of {name}")
                }
                ["data", name, region, "behind_ms"] => format!("the lag of {name} in {region}"),
                ["data", name, region, "age_ms"] => {
                    format!("the age of the measurement of {name} in {region}")
                }
                ["services", name, "regions", region] => format!("service {name} in {region}"),
                ["objectives", name] => format!("the {}", name.to_uppercase()),
                ["params", name] => format!("the parameter {name}"),
                ["run", SILENT] => "the regions that do not answer".to_owned(),
                ["run", "status"] => "the result of the steps above".to_owned(),
                ["run", field] => format!("the run's {field}"),
                ["exit_code"] => "the exit code".to_owned(),
                ["stdout"] => "the output".to_owned(),
                ["stderr"] => "the error output".to_owned(),
                ["item"] => "the item".to_owned(),
                _ => return None,
            })
        })
    }

    /// The clause that a part is true or false, if the part is no comparison.
    pub(super) fn flag(&self, part: &IdedExpr, is_true: bool) -> Option<String> {
        let word = |yes, no| if is_true { yes } else { no };
        if let Expr::Select(select) = &part.expr
            && select.test
        {
            return self.with_path(&select.operand, |path| match path {
                ["steps", step, "outputs"] => {
                    Some(format!("step {step} printed {} value of {}", word("a", "no"), select.field))
                }
                _ => None,
            });
        }
        self.with_path(part, |path| match path {
            ["data", name, region, "ready"] => {
                Some(format!("the copy of {name} in {region} {} take over", word("can", "cannot")))
            }
            ["data", name, region, "sync"] => {
                Some(format!("the copy of {name} in {region} {} synchronous", word("is", "is not")))
            }
            _ => Some(format!("{} is {is_true}", self.name(part)?)),
        })
    }

    /// The objective that a part is, in its own unit or in milliseconds: its name, and the milliseconds of one unit.
    pub(super) fn objective(&self, part: &IdedExpr) -> Option<(String, f64)> {
        let part = unconverted(part);
        if let Expr::Call(call) = &part.expr
            && let ("_*_", [left, right]) = (call.func_name.as_str(), call.args.as_slice())
        {
            let scaled = |objective, factor| {
                let (name, unit_ms) = self.objective(objective)?;
                (self.number(factor) == Some(unit_ms)).then_some((name, 1.0))
            };
            return scaled(left, right).or_else(|| scaled(right, left));
        }
        self.with_path(part, |path| match path {
            ["objectives", name] => Some((name.to_uppercase(), 1000.0)),
            _ => None,
        })
    }

    /// Whether a part is a duration of a copy. Those are in milliseconds.
    pub(super) fn is_of_copy(&self, part: &IdedExpr) -> bool {
        self.with_path(part, |path| Some(matches!(path, ["data", _, _, field] if field.ends_with("_ms"))))
            == Some(true)
    }

    /// The milliseconds of one unit, if the part is known to be a duration.
    pub(super) fn unit_ms(&self, part: &IdedExpr) -> Option<f64> {
        self.objective(part).map(|(_, unit_ms)| unit_ms).or(self.is_of_copy(part).then_some(1.0))
    }

    #[expect(clippy::cast_precision_loss, reason = "only shown to people")]
    fn number(&self, part: &IdedExpr) -> Option<f64> {
        match self.value(part)? {
            Value::Int(number) => Some(number as f64),
            Value::UInt(number) => Some(number as f64),
            Value::Float(number) => Some(number),
            _ => None,
        }
    }

    /// Whether a part is a duration of a copy that could not be measured.
    pub(super) fn is_unknown(&self, part: &IdedExpr) -> bool {
        self.is_of_copy(part) && self.value(unconverted(part)) == Some(Value::Int(UNKNOWN_MS))
    }

    /// The value of a part as a duration in this unit.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the range is checked")]
    pub(super) fn duration(&self, part: &IdedExpr, unit_ms: f64) -> Option<String> {
        let ms = (self.number(part)? * unit_ms).round();
        (0.0..1e15).contains(&ms).then(|| duration::format(ms as u64))
    }

    /// The value of a part as text.
    pub(super) fn text(&self, part: &IdedExpr) -> Option<String> {
        let mut text = format_value(&self.value(part)?)?;
        size::cut(&mut text, MAX_VALUE_BYTES);
        Some(text)
    }
}

pub(super) fn format_value(value: &Value) -> Option<String> {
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
