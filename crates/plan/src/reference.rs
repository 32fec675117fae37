//! References in a plan's fields: text with `${…}`, which a run replaces by values.

mod chat;
mod parse;
mod url;

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::fault::Fault;
use crate::size::{self, Lengths};

/// What a reference counts at least, because replacing it takes time even if its value is empty.
const MIN_REFERENCE_BYTES: usize = 32;
/// The largest text in which references were replaced by other texts with references.
const MAX_REPLACED_BYTES: usize = 1 << 20;

/// Text with references in it, such as `${params.to}` or `--lag=${steps.lag.outputs.seconds}`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Template {
    pieces: Vec<Piece>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum Piece {
    Text(String),
    Reference(Reference),
}

/// One `${…}`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum Reference {
    /// `${params.NAME}`
    Param(String),
    /// `${run.FIELD}`
    Run(RunField),
    /// `${steps.STEP.outputs.KEY}`
    Output {
        /// The step that gives the output.
        step: String,
        /// The output's name.
        key: String,
    },
    /// `${item}`: the item of a fan-out.
    Item,
    /// `${steps.STEP.outputs.KEY:-TEXT}`
    OutputOr {
        /// The step that gives the output.
        step: String,
        /// The output's name.
        key: String,
        /// The text to use if the step left no such output.
        otherwise: String,
    },
}

/// The properties of a run to which a plan can refer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum RunField {
    /// The run's id.
    Id,
    /// `graceful` or `ungraceful`.
    Mode,
    /// `true` in a drill.
    Drill,
    /// The plan's name.
    Plan,
    /// Who started the run.
    Operator,
    /// How the run ended; known to the steps of `finally`.
    Status,
    /// Why it ended so.
    Reason,
    /// The names of the steps that failed, with commas between them.
    Failed,
}

impl RunField {
    /// The names that every step can use, in the order of the variants.
    pub const NAMES: [&str; 5] = ["id", "mode", "drill", "plan", "operator"];
    /// The names that only the steps of `finally` can use.
    pub const OF_END: [&str; 3] = ["status", "reason", "failed"];

    /// The field's name in a plan.
    pub fn name(self) -> &'static str {
        let place = self as usize;
        Self::NAMES.get(place).copied().unwrap_or_else(|| Self::OF_END[place - Self::NAMES.len()])
    }

    fn of(name: &str) -> Option<Self> {
        let always = [Self::Id, Self::Mode, Self::Drill, Self::Plan, Self::Operator];
        let at_the_end = [Self::Status, Self::Reason, Self::Failed];
        always.into_iter().chain(at_the_end).find(|field| field.name() == name)
    }
}

/// Provides the values for references.
pub trait Scope {
    /// The value of a parameter.
    fn param(&self, name: &str) -> Option<String>;
    /// A property of the run.
    fn run(&self, field: RunField) -> String;
    /// An output of a step.
    fn output(&self, step: &str, key: &str) -> Option<String>;
    /// The current item of a fan-out.
    fn item(&self) -> Option<String>;
}

/// A reference without a value in this run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Missing(pub Reference);

impl std::error::Error for Missing {}

impl fmt::Display for Missing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Reference::Param(name) => {
                write!(f, "`{}` has no value: the run was started without parameter `{name}`", self.0)
            }
            Reference::Run(_) | Reference::Item | Reference::OutputOr { .. } => {
                write!(f, "`{}` has no value in this run", self.0)
            }
            Reference::Output { step, key } => write!(
                f,
                "`{}` has no value: step `{step}` left no output `{key}`; it must write a line `{key}=…` to the file that BATON_OUTPUT names",
                self.0
            ),
        }
    }
}

impl Reference {
    /// The step and the name of an output.
    pub fn output(&self) -> Option<(&str, &str)> {
        match self {
            Self::Output { step, key } | Self::OutputOr { step, key, .. } => Some((step, key)),
            Self::Param(_) | Self::Run(_) | Self::Item => None,
        }
    }
}

impl Template {
    /// Text without references. `${` in it has no special meaning.
    pub fn literal(text: impl Into<String>) -> Self {
        Self { pieces: vec![Piece::Text(text.into())] }
    }

    /// A text that is only this reference.
    pub(crate) fn of(reference: Reference) -> Self {
        Self { pieces: vec![Piece::Reference(reference)] }
    }

    /// Parses a text with references. `$${` means a literal `${`.
    ///
    /// # Errors
    /// If a `${` is not closed, or does not name a known value.
    pub fn parse(text: &str) -> Result<Self, Fault> {
        parse::pieces(text).map(|pieces| Self { pieces })
    }

    /// Replaces the references by their values. The result can have any length: check [`Self::size`] first, or use
    /// [`Self::render_start`].
    ///
    /// # Errors
    /// The first reference without a value.
    pub fn render(&self, scope: &dyn Scope) -> Result<String, Missing> {
        self.render_start(scope, usize::MAX)
    }

    /// Like [`Self::render`], but a text that is longer than `most` bytes is cut there, and marked.
    ///
    /// # Errors
    /// The first reference without a value, up to there.
    pub fn render_start(&self, scope: &dyn Scope, most: usize) -> Result<String, Missing> {
        let mut text = String::new();
        for piece in &self.pieces {
            match piece {
                Piece::Text(literal) => text.push_str(literal),
                Piece::Reference(reference) => text.push_str(&value(reference, scope)?),
            }
            if text.len() > most {
                size::cut(&mut text, most);
                break;
            }
        }
        Ok(text)
    }

    /// An upper bound for the length of the text, once its references are replaced.
    pub fn size(&self, lengths: Lengths<'_>) -> usize {
        let sizes = self.pieces.iter().map(|piece| match piece {
            Piece::Text(text) => text.len(),
            Piece::Reference(reference @ Reference::OutputOr { otherwise, .. }) => {
                lengths(reference).max(otherwise.len()).max(MIN_REFERENCE_BYTES)
            }
            Piece::Reference(reference) => lengths(reference).max(MIN_REFERENCE_BYTES),
        });
        sizes.fold(0, usize::saturating_add)
    }

    /// The text, if it has no references.
    pub fn as_literal(&self) -> Option<&str> {
        match self.pieces.as_slice() {
            [] => Some(""),
            [Piece::Text(text)] => Some(text),
            _ => None,
        }
    }

    /// The parameter's name, if the text is only a reference to a parameter.
    pub(crate) fn as_param(&self) -> Option<&str> {
        let Some(Reference::Param(name)) = self.references().next() else { return None };
        (self.to_string() == format!("${{params.{name}}}")).then_some(name)
    }

    /// Replaces some references by other text. `None` if the result would be too large.
    pub(crate) fn replace_references(&self, by: impl Fn(&Reference) -> Option<Template>) -> Option<Self> {
        let (mut pieces, mut bytes) = (Vec::<Piece>::new(), 0);
        for piece in &self.pieces {
            let other = match piece {
                Piece::Reference(reference) => by(reference).map(|template| template.pieces),
                Piece::Text(_) => None,
            };
            let other = other.unwrap_or_else(|| vec![piece.clone()]);
            bytes += size::of(&other);
            if bytes > MAX_REPLACED_BYTES {
                return None;
            }
            for piece in other {
                match (pieces.last_mut(), piece) {
                    (Some(Piece::Text(before)), Piece::Text(text)) => before.push_str(&text),
                    (_, piece) => pieces.push(piece),
                }
            }
        }
        Some(Self { pieces })
    }

    /// Fills in a URL. Once the text itself has begun the path, a value is one segment, or one value of the query. Before that,
    /// values supply the scheme, the host, or a whole path.
    pub(crate) fn render_url<E>(
        &self,
        fill: &mut impl FnMut(&Template) -> Result<String, E>,
    ) -> Result<String, E> {
        let (mut url, mut is_past_host) = (String::new(), false);
        for piece in &self.pieces {
            match piece {
                Piece::Text(text) => {
                    is_past_host |= text.replacen("://", "", 1).contains(['/', '?', '#']);
                    url.push_str(text);
                }
                Piece::Reference(reference) => {
                    let value = fill(&Template::of(reference.clone()))?;
                    // A reference whose value is not known yet stays as it is written.
                    let is_value = value != reference.to_string();
                    url.push_str(&if is_past_host && is_value { url::encode(&value) } else { value });
                }
            }
        }
        Ok(url)
    }

    /// Fills in a message for a chat. Only the text itself can mention people or have links.
    pub(crate) fn render_chat<E>(
        &self,
        fill: &mut impl FnMut(&Template) -> Result<String, E>,
    ) -> Result<String, E> {
        let pieces = self.pieces.iter().map(|piece| match piece {
            Piece::Text(text) => Ok(text.clone()),
            Piece::Reference(reference) => Ok(chat::escape(&fill(&Template::of(reference.clone()))?)),
        });
        pieces.collect()
    }

    /// All references, in their order in the text.
    pub fn references(&self) -> impl Iterator<Item = &Reference> {
        self.pieces.iter().filter_map(|piece| match piece {
            Piece::Reference(reference) => Some(reference),
            Piece::Text(_) => None,
        })
    }
}

impl fmt::Display for Template {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.pieces.iter().try_for_each(|piece| match piece {
            Piece::Text(text) => f.write_str(&text.replace("${", "$${")),
            Piece::Reference(reference) => reference.fmt(f),
        })
    }
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Param(name) => write!(f, "${{params.{name}}}"),
            Self::Run(field) => write!(f, "${{run.{}}}", field.name()),
            Self::Output { step, key } => write!(f, "${{steps.{step}.outputs.{key}}}"),
            Self::Item => f.write_str("${item}"),
            Self::OutputOr { step, key, otherwise } => {
                write!(f, "${{steps.{step}.outputs.{key}:-{otherwise}}}")
            }
        }
    }
}

fn value(reference: &Reference, scope: &dyn Scope) -> Result<String, Missing> {
    let found = match reference {
        Reference::Param(name) => scope.param(name),
        Reference::Run(field) => Some(scope.run(*field)),
        Reference::Output { step, key } => scope.output(step, key),
        Reference::Item => scope.item(),
        Reference::OutputOr { step, key, otherwise } => {
            Some(scope.output(step, key).unwrap_or_else(|| otherwise.clone()))
        }
    };
    found.ok_or_else(|| Missing(reference.clone()))
}

#[cfg(test)]
mod tests;
