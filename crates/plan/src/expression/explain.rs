//! Says why a condition is false: each comparison that makes it so, with its values and their units.

use cel::common::ast::{Expr, LiteralValue};
use cel::{Context, IdedExpr, Value};

use super::facts::{Facts, LossesIfWriting};
use super::terms::{Terms, comparison, operands, unconverted};

/// The findings about a false condition, in the order of its source. `None` stands for a part that has no words.
pub(super) fn explain(condition: &IdedExpr, facts: &Facts, losses: &LossesIfWriting) -> Vec<Option<String>> {
    let mut context = Context::default();
    let mut findings = Vec::new();
    if facts.bind(losses, &mut context).and_then(|()| super::memory::check(condition, &context)).is_ok() {
        Terms { context: &context }.find(condition, true, &mut findings);
    }
    findings
}

impl Terms<'_, '_, '_> {
    /// Adds the findings about a part that should be `wanted`, and is not.
    fn find(&self, part: &IdedExpr, wanted: bool, findings: &mut Vec<Option<String>>) {
        if self.value(part) != Some(Value::Bool(!wanted)) {
            return;
        }
        if let Expr::Call(call) = &part.expr {
            match (call.func_name.as_str(), call.args.as_slice()) {
                ("!_", [inner]) => return self.find(inner, !wanted, findings),
                ("_&&_" | "_||_", parts) => {
                    return parts.iter().for_each(|part| self.find(part, wanted, findings));
                }
                ("_?_:_", [test, yes, no]) => {
                    let chosen = if self.value(test) == Some(Value::Bool(true)) { yes } else { no };
                    return self.find(chosen, wanted, findings);
                }
                _ => {}
            }
        }
        match self.compare(part, wanted).or_else(|| self.flag(part, !wanted)) {
            Some(finding) => findings.push(Some(finding)),
            None => {
                findings.push(None);
                self.list_values(part, findings);
            }
        }
    }

    fn compare(&self, part: &IdedExpr, wanted: bool) -> Option<String> {
        // The words say what is the case. A demand would be wrong for one of several alternatives.
        let (left, verb, right) = comparison(part, wanted)?;
        let is_limit = |part: &IdedExpr| {
            self.objective(part).is_some() || matches!(unconverted(part).expr, Expr::Literal(_))
        };
        let (left, verb, right) = match mirrored(verb) {
            Some(verb) if is_limit(left) && !is_limit(right) => (right, verb, left),
            _ => (left, verb, right),
        };
        if let (Expr::Literal(LiteralValue::Boolean(_)), Some(Value::Bool(is))) =
            (&right.expr, self.value(left))
        {
            return self.flag(left, is);
        }
        let unit_ms = self.unit_ms(left).or_else(|| self.unit_ms(right));
        let limit = match unit_ms.and_then(|unit_ms| self.duration(right, unit_ms)) {
            _ if self.is_unknown(right) => "unknown".to_owned(),
            Some(duration) => duration,
            None => self.text(right)?,
        };
        let name = self.name(right).map(|name| format!(" ({name})")).unwrap_or_default();
        let relation = match verb {
            "is more than" | "is at least" if self.objective(right).is_some() => {
                format!("; the objective is {limit}")
            }
            _ if self.is_unknown(left) => format!("; it is compared with {limit}{name}"),
            "is" if name.is_empty() => String::new(),
            "is not" => format!(", not {limit}{name}"),
            _ => format!(", which {verb} {limit}{name}"),
        };
        Some(self.state(left, unit_ms)? + &relation)
    }

    /// The clause that says which value a part has.
    fn state(&self, part: &IdedExpr, unit_ms: Option<f64>) -> Option<String> {
        let name = self.name(part)?;
        if self.is_unknown(part) {
            return Some(format!("{name} is unknown"));
        }
        let duration = unit_ms.and_then(|unit_ms| self.duration(part, unit_ms));
        self.with_path(part, |path| {
            Some(match (path, duration) {
                (["data", name, region, "loss_ms" | "loss_if_writing_ms"], Some(loss)) => {
                    format!("{region} would lose up to {loss} of {name}")
                }
                (_, Some(duration)) if self.unit_ms(part).is_some() => format!("{name} is {duration}"),
                // The unit is only that of the other side, so people see the number too.
                (_, Some(duration)) => format!("{name} is {} ({duration})", self.text(part)?),
                (_, None) => format!("{name} is {}", self.text(part)?),
            })
        })
    }

    /// Adds the values that a part reads.
    fn list_values(&self, part: &IdedExpr, findings: &mut Vec<Option<String>>) {
        let flag = || match self.value(part)? {
            Value::Bool(is) => self.flag(part, is),
            _ => None,
        };
        if let Some(finding) = flag().or_else(|| self.state(part, self.unit_ms(part))) {
            return findings.push(Some(finding));
        }
        let parts: Vec<_> = match &part.expr {
            Expr::Call(call) => operands(call).collect(),
            Expr::List(list) => list.elements.iter().collect(),
            Expr::Select(select) => vec![&select.operand],
            Expr::Comprehension(inner) => vec![&inner.iter_range, &inner.loop_step],
            _ => Vec::new(),
        };
        parts.into_iter().for_each(|part| self.list_values(part, findings));
    }
}

/// The words of a comparison whose sides are swapped.
fn mirrored(verb: &'static str) -> Option<&'static str> {
    Some(match verb {
        "is" | "is not" => verb,
        "is less than" => "is more than",
        "is more than" => "is less than",
        "is at most" => "is at least",
        "is at least" => "is at most",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use crate::expression::{CopyFacts, Expression, Facts, StepFacts};
    use crate::plan::ParamKind;

    fn explain(source: &str) -> String {
        let west = CopyFacts { loss_ms: Some(160_000), behind_ms: Some(1500), ..CopyFacts::default() };
        let copies = [("west".to_owned(), west), ("north".to_owned(), CopyFacts::default())];
        let outputs =
            [("seconds", "4711"), ("note", "a\n\u{1b}[2Jb")].map(|(key, value)| (key.into(), value.into()));
        let params = [("to", ParamKind::Region, "west"), ("most", ParamKind::Integer, "3")];
        let facts = Facts {
            params: params.map(|(name, kind, value)| (name.to_owned(), (kind, value.to_owned()))).into(),
            objectives: [("rpo".to_owned(), 30_000)].into(),
            steps: [("lag".to_owned(), StepFacts { status: "succeeded".into(), outputs: outputs.into() })]
                .into(),
            data: [("orders".to_owned(), copies.into())].into(),
            ..Facts::default()
        };
        let condition = Expression::parse(source).unwrap();
        assert_eq!(condition.evaluate(&facts), Ok(false), "{source}");
        condition.explain(&facts).join(" | ")
    }

    #[test]
    fn each_false_comparison_is_named_with_its_values() {
        for (source, expected) in [
            (
                "data.orders[params.to].loss_ms <= objectives.rpo * 1000.0 && data.orders[params.to].ready",
                "west would lose up to 2m40s of orders; the objective is 30s | the copy of orders in west cannot take over",
            ),
            (
                "1000.0 * objectives.rpo >= double(data.orders.north.loss_ms) && params.to == 'west'",
                "what north would lose of orders is unknown; the objective is 30s",
            ),
            (
                "data.orders.west.sync == true || !(data.orders.west.behind_ms > 1000)",
                "the copy of orders in west is not synchronous | the lag of orders in west is 1s500ms, which is more than 1s",
            ),
            (
                "double(steps.lag.outputs.seconds) <= objectives.rpo",
                "the value of seconds that step lag printed is 4711 (1h18m31s); the objective is 30s",
            ),
            (
                "int(steps.lag.outputs.seconds) < params.most",
                "the value of seconds that step lag printed is 4711, which is at least 3 (the parameter most)",
            ),
            ("params.to == 'east'", "the parameter to is \"west\", not \"east\""),
            ("params.to != 'west'", "the parameter to is \"west\""),
            ("has(steps.lag.outputs.x) && steps.lag.outputs.x == '1'", "step lag printed no value of x"),
            (
                "steps.lag.outputs.note.startsWith('b')",
                r#"the value of note that step lag printed is "a\n\u{1b}[2Jb", which does not start with "b""#,
            ),
            (
                "params.most > 5 ? true : params.to in ['east']",
                "the parameter to is \"west\", which is not among [\"east\"]",
            ),
        ] {
            assert_eq!(explain(source), expected, "{source}");
        }
    }

    #[test]
    fn a_part_without_words_is_quoted_with_the_values_that_it_reads() {
        let source = "size(params.to) + params.most > 10";
        let expected =
            format!("`{source}` is false | the parameter to is \"west\" | the parameter most is 3");
        assert_eq!(explain(source), expected);
        assert_eq!(explain("false"), "`false` is false");
    }
}
