//! Checks that every name in a condition exists, and collects the steps and parameters that it uses.

use cel::IdedExpr;
use cel::common::ast::{CallExpr, ComprehensionExpr, EntryExpr, Expr, LiteralValue};

use super::{CopyFacts, ExpressionScope, Path, UsedNames};
use crate::reference::RunField;

/// The deepest nesting of `all`, `exists`, `map` and `filter`. Each level multiplies the work.
const MAX_COMPREHENSIONS: usize = 1;

/// The variables that every condition can use.
const ROOTS: [&str; 6] = ["params", "run", "steps", "objectives", "data", "services"];

/// The additional variables in `success`.
const ANSWER: [&str; 4] = ["exit_code", "stdout", "stderr", "outputs"];

/// The item of a fan-out.
const ITEM: &str = "item";

/// The run's regions that are silent, a list. Only conditions know it.
pub(super) const SILENT: &str = "silent";

/// The names of the objectives.
const OBJECTIVES: [&str; 2] = ["rto", "rpo"];

const FUNCTIONS: [&str; 18] = [
    "size",
    "contains",
    "startsWith",
    "endsWith",
    "int",
    "uint",
    "double",
    "string",
    "bool",
    "bytes",
    "type",
    "dyn",
    "has",
    "all",
    "exists",
    "exists_one",
    "map",
    "filter",
];

/// The result of the check.
#[derive(Default)]
pub(super) struct Names {
    pub(super) used: UsedNames,
    pub(super) paths: Vec<Path>,
    pub(super) tests_presence: bool,
    pub(super) mixes_numbers: bool,
}

/// Checks the names in an expression. Its size has been checked, so the recursion cannot overflow the stack.
pub(super) fn check(text: &str, scope: ExpressionScope, root: &IdedExpr) -> Result<Names, String> {
    let mut walk = NameChecker { text, scope, locals: Vec::new(), depth: 0, names: Names::default() };
    walk.visit(&root.expr)?;
    Ok(walk.names)
}

struct NameChecker<'a> {
    text: &'a str,
    scope: ExpressionScope,
    locals: Vec<String>,
    depth: usize,
    names: Names,
}

impl NameChecker<'_> {
    fn visit(&mut self, expr: &Expr) -> Result<(), String> {
        self.names.tests_presence |= matches!(expr, Expr::Select(select) if select.test);
        if let Some(path) = path(expr, &self.locals) {
            if !self.names.paths.iter().any(|known| *known == path) {
                self.names.paths.push(path.iter().map(ToString::to_string).collect());
            }
            return self.record_path(&path);
        }
        match expr {
            Expr::Ident(name) => self.variable(name),
            Expr::Select(select) => self.visit(&select.operand.expr),
            Expr::Call(call) => self.call(call),
            Expr::Comprehension(comprehension) => self.comprehension(comprehension),
            Expr::List(list) => list.elements.iter().try_for_each(|element| self.visit(&element.expr)),
            Expr::Map(map) => map.entries.iter().try_for_each(|entry| self.entry(&entry.expr)),
            Expr::Struct(message) => Err(format!(
                "`{}{{…}}` creates a message, which conditions do not support; compare texts, numbers and lists",
                message.type_name
            )),
            Expr::Literal(_) | Expr::Unspecified => Ok(()),
        }
    }

    fn entry(&mut self, entry: &EntryExpr) -> Result<(), String> {
        match entry {
            EntryExpr::MapEntry(entry) => {
                self.visit(&entry.key.expr)?;
                self.visit(&entry.value.expr)
            }
            EntryExpr::StructField(field) => self.visit(&field.value.expr),
        }
    }

    fn call(&mut self, call: &CallExpr) -> Result<(), String> {
        let name = call.func_name.as_str();
        if name == "matches" {
            return Err("`matches` is not available: regular expressions can take too long; use contains, startsWith or endsWith".to_owned());
        }
        let is_operator = name.starts_with(['_', '@', '!', '-']);
        if !is_operator && !FUNCTIONS.contains(&name) {
            return Err(format!("there is no function `{name}`; there are {}", FUNCTIONS.join(", ")));
        }
        if let Some([left, right]) = arithmetic_operands(call) {
            self.names.mixes_numbers |=
                is_whole(&left.expr).zip(is_whole(&right.expr)).is_some_and(|(a, b)| a != b);
        }
        let target = call.target.as_deref();
        target.into_iter().chain(&call.args).try_for_each(|part| self.visit(&part.expr))
    }

    fn comprehension(&mut self, inner: &ComprehensionExpr) -> Result<(), String> {
        self.visit(&inner.iter_range.expr)?;
        if self.depth == MAX_COMPREHENSIONS {
            return Err("all, exists, map and filter cannot be nested; compute a part of it in a step, and use that step's output".to_owned());
        }
        self.depth += 1;
        let known = self.locals.len();
        self.locals.extend([inner.iter_var.clone(), inner.accu_var.clone()]);
        self.locals.extend(inner.iter_var2.clone());
        for part in [&inner.accu_init, &inner.loop_cond, &inner.loop_step, &inner.result] {
            self.visit(&part.expr)?;
        }
        self.locals.truncate(known);
        self.depth -= 1;
        Ok(())
    }

    fn variable(&mut self, name: &str) -> Result<(), String> {
        if self.locals.iter().any(|local| local == name) || name.starts_with('@') {
            return Ok(());
        }
        let of_answer = ANSWER.contains(&name);
        match name {
            _ if of_answer && self.scope == ExpressionScope::Answer => {
                self.names.used.stderr |= name == "stderr";
                Ok(())
            }
            ITEM if self.scope != ExpressionScope::Run => {
                self.names.used.item = true;
                Ok(())
            }
            ITEM => Err("there is no variable `item` here; it exists only in the condition of a fan-out: `forEach: {items: …, when: …}`".to_owned()),
            _ if of_answer => Err(format!(
                "there is no variable `{name}` here; `exit_code`, `stdout`, `stderr` and `outputs` belong to the step's own action, and exist only in `success`"
            )),
            "params" => Err("the condition uses `params` as a whole; name one parameter, as in `params.to`".to_owned()),
            "run" => Err("the condition uses `run` as a whole; name one field, as in `run.mode`".to_owned()),
            "objectives" => Err("the condition uses `objectives` as a whole; name one objective, as in `objectives.rpo`".to_owned()),
            "data" => Err("the condition uses `data` as a whole; name one dataset, as in `data.orders.west.behind_ms`".to_owned()),
            "services" => Err("the condition uses `services` as a whole; name one service, as in `services.shop.regions.east`".to_owned()),
            _ if self.text.contains("services.") && self.text.contains('-') => Err(format!(
                "there is no variable `{name}`; a name with a dash in it must be written `services[\"a-b\"].regions[\"us-west\"]`, or CEL reads a minus"
            )),
            _ if self.text.contains("data.") && self.text.contains('-') => Err(format!(
                "there is no variable `{name}`; a name with a dash in it must be written `data[\"a-b\"][\"us-west\"].behind_ms`, or CEL reads a minus"
            )),
            "steps" => Err("the condition uses `steps` as a whole; name one step, as in `steps.check.status`: whether it is upstream must be known before the run".to_owned()),
            _ if self.text.contains("steps.") && self.text.contains('-') => Err(format!(
                "there is no variable `{name}`; a step's name with a dash in it must be written `steps[\"a-b\"].outputs.key`, or CEL reads a minus"
            )),
            _ if self.scope == ExpressionScope::Answer => Err(format!(
                "there is no variable `{name}`; `success` knows `exit_code`, `stdout`, `stderr` and `outputs`, and `params`, `run`, `steps` and `objectives` (and text needs quotes)"
            )),
            _ => Err(format!("there is no variable `{name}`; a condition knows `params`, `run`, `steps` and `objectives` (and text needs quotes)")),
        }
    }

    fn record_path(&mut self, path: &[&str]) -> Result<(), String> {
        match *path {
            ["params", name, ..] => {
                self.names.used.params.insert(name.to_owned());
                Ok(())
            }
            ["objectives", name, ..] if !OBJECTIVES.contains(&name) => Err(format!(
                "there is no objective `{name}`; there are {}, each in seconds",
                OBJECTIVES.join(" and ")
            )),
            ["objectives", name, ..] => {
                self.names.used.objectives.insert(name.to_owned());
                Ok(())
            }
            ["data", _, _, field, ..] if !CopyFacts::NAMES.contains(&field) => {
                Err(format!("a copy has no `{field}`; it has {}", CopyFacts::NAMES.join(", ")))
            }
            ["data", name, ref rest @ ..] => {
                let copies = self.names.used.data.entry(name.to_owned()).or_default();
                copies.extend(rest.first().map(|copy| (*copy).to_owned()));
                Ok(())
            }
            ["services", name, field, ..] if field != "regions" => Err(format!(
                "a service has no `{field}`; write `services[\"{name}\"].regions.east == \"active\"`"
            )),
            ["run", SILENT, ..] => Ok(()),
            ["run", field, ..] if RunField::OF_END.contains(&field) => {
                self.names.used.endings.insert(field.to_owned());
                Ok(())
            }
            ["run", field, ..] if !RunField::NAMES.contains(&field) => {
                Err(format!("a run has no `{field}`; it has {}, {SILENT}", RunField::NAMES.join(", ")))
            }
            ["steps", name, field, ..] if !matches!(field, "status" | "outputs") => Err(format!(
                "a step has `status` and `outputs`, not `{field}`; write `steps[\"{name}\"].outputs.{field}` for an output of that name"
            )),
            ["steps", name, ref field @ ..] => {
                self.names.used.steps.insert(name.to_owned());
                // `steps["a"]` without a field may use anything of the step, including its outputs.
                if field.first() != Some(&"status") {
                    self.names.used.outputs.insert(name.to_owned());
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }
}

fn arithmetic_operands(call: &CallExpr) -> Option<&[IdedExpr]> {
    ["_+_", "_-_", "_*_", "_/_"].contains(&call.func_name.as_str()).then_some(call.args.as_slice())
}

/// Whether a number is whole or decimal, if that is known before the run.
fn is_whole(expr: &Expr) -> Option<bool> {
    match expr {
        Expr::Literal(LiteralValue::Int(_)) => Some(true),
        Expr::Literal(LiteralValue::Double(_)) => Some(false),
        _ if path(expr, &[]).is_some_and(|path| path[0] == "objectives") => Some(false),
        Expr::Select(select) => CopyFacts::NAMES.contains(&select.field.as_str()).then_some(true),
        Expr::Call(call) => match call.func_name.as_str() {
            "int" | "size" => Some(true),
            "double" => Some(false),
            _ => is_whole(&arithmetic_operands(call)?.first()?.expr),
        },
        _ => None,
    }
}

/// The parts of `params.to` or `steps["a"].status`, if the path begins with one of the [`ROOTS`].
pub(super) fn path<'e>(expr: &'e Expr, locals: &[String]) -> Option<Vec<&'e str>> {
    let (mut parts, mut at) = (Vec::new(), expr);
    loop {
        match at {
            Expr::Ident(root) if !parts.is_empty() && ROOTS.contains(&root.as_str()) => {
                let is_local = locals.iter().any(|local| local == root);
                parts.push(root.as_str());
                parts.reverse();
                return (!is_local).then_some(parts);
            }
            Expr::Select(select) => {
                parts.push(&select.field);
                at = &select.operand.expr;
            }
            Expr::Call(CallExpr { func_name, args, target: None }) if func_name == "_[_]" => {
                let [operand, index] = args.as_slice() else { return None };
                let Expr::Literal(LiteralValue::String(name)) = &index.expr else { return None };
                parts.push(name.inner());
                at = &operand.expr;
            }
            _ => return None,
        }
    }
}
