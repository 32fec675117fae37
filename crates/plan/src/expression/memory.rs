//! Limits the values that a condition can build. The interpreter cannot be stopped, and a short condition that joins
//! texts inside of `map` can ask for any amount of memory. So an upper bound is computed before it runs.

use cel::common::ast::{EntryExpr, Expr};
use cel::{Context, IdedExpr, Value};

use super::names::path;
use crate::size;

/// The most that a condition may read and build, in bytes.
const MAX_BYTES: usize = 64 << 20;
/// What a value takes besides its text.
const VALUE_BYTES: usize = 32;

/// Upper bounds for a value.
#[derive(Clone, Copy)]
struct Bound {
    bytes: usize,
    /// The elements of the longest list or map in it.
    elements: usize,
    /// The bytes of its largest element.
    element_bytes: usize,
}

impl Bound {
    const SCALAR: Bound = Bound::text(0);

    const fn text(length: usize) -> Bound {
        Bound { bytes: VALUE_BYTES + length, elements: 0, element_bytes: 0 }
    }

    fn of(value: &Value) -> Bound {
        match value {
            Value::String(text) => Bound::text(text.len()),
            Value::Bytes(bytes) => Bound::text(bytes.len()),
            Value::List(items) => Bound::list(items.iter().map(Bound::of)),
            Value::Map(map) => Bound::list(
                map.map.iter().map(|(key, value)| Bound::text(key.to_string().len()).join(Bound::of(value))),
            ),
            _ => Bound::SCALAR,
        }
    }

    fn list(items: impl Iterator<Item = Bound>) -> Bound {
        items.zip(1..).fold(Bound::SCALAR, |list, (item, count)| Bound {
            bytes: list.bytes.saturating_add(item.bytes),
            elements: list.elements.max(item.elements).max(count),
            element_bytes: list.element_bytes.max(item.bytes),
        })
    }

    /// Covers the sum of two values, each of them, and each of their parts.
    fn join(self, other: Bound) -> Bound {
        Bound {
            bytes: self.bytes.saturating_add(other.bytes),
            elements: self.elements.saturating_add(other.elements),
            element_bytes: self.element_bytes.max(other.element_bytes),
        }
    }
}

/// Refuses a condition that could need too much memory with these values.
pub(super) fn check(condition: &IdedExpr, context: &Context<'_, '_>) -> Result<(), String> {
    let mut estimate = Estimate { context, names: Vec::new(), bounds: Vec::new(), bytes: 0 };
    estimate.visit(condition);
    if estimate.bytes > MAX_BYTES {
        return Err(format!(
            "its values could come to more than {}, which is the limit; let a step work part of it out, and ask for its \
             output",
            size::format(MAX_BYTES)
        ));
    }
    Ok(())
}

struct Estimate<'a, 'b, 'c> {
    context: &'a Context<'b, 'c>,
    /// The variables of the surrounding comprehension, and their bounds.
    names: Vec<String>,
    bounds: Vec<Bound>,
    /// All that is read or repeated. Every other value is made of these.
    bytes: usize,
}

impl Estimate<'_, '_, '_> {
    fn visit(&mut self, part: &IdedExpr) -> Bound {
        match &part.expr {
            Expr::Ident(name) if let Some(at) = self.names.iter().rposition(|local| local == name) => {
                self.count(self.bounds[at])
            }
            Expr::Ident(_) | Expr::Literal(_) | Expr::Struct(_) | Expr::Unspecified => self.read(part),
            _ if path(&part.expr, &self.names).is_some() => self.read(part),
            Expr::Select(select) => self.visit(&select.operand),
            Expr::Call(call) => {
                let operands = call.target.as_deref().into_iter().chain(&call.args);
                let joined = operands.map(|operand| self.visit(operand)).fold(Bound::SCALAR, Bound::join);
                let passes_on = ["_+_", "_?_:_", "_[_]", "_[?_]", "_?._", "string", "bytes", "dyn"];
                if passes_on.contains(&call.func_name.as_str()) { joined } else { Bound::SCALAR }
            }
            Expr::List(list) => Bound::list(list.elements.iter().map(|element| self.visit(element))),
            Expr::Map(map) => Bound::list(map.entries.iter().map(|entry| match &entry.expr {
                EntryExpr::MapEntry(entry) => self.visit(&entry.key).join(self.visit(&entry.value)),
                EntryExpr::StructField(field) => self.visit(&field.value),
            })),
            Expr::Comprehension(inner) => {
                let (range, known) = (self.visit(&inner.iter_range), self.names.len());
                let element = Bound { bytes: range.element_bytes, ..range };
                for name in [&inner.iter_var].into_iter().chain(&inner.iter_var2) {
                    self.names.push(name.clone());
                    self.bounds.push(element);
                }
                // Each round adds this much to the result.
                let round = self.visit(&inner.loop_step);
                self.names.truncate(known);
                self.bounds.truncate(known);
                let (bytes, elements) = (round.bytes.saturating_mul(range.elements), range.elements);
                self.count(Bound { bytes, elements: elements.max(round.elements), ..round })
            }
        }
    }

    fn read(&mut self, part: &IdedExpr) -> Bound {
        self.count(self.context.resolve(part).map_or(Bound::SCALAR, |value| Bound::of(&value)))
    }

    fn count(&mut self, bound: Bound) -> Bound {
        self.bytes = self.bytes.saturating_add(bound.bytes);
        bound
    }
}
