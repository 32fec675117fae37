//! Applies `baton run note`.

use std::sync::Arc;

use crate::log::{Answer, Event, Moment, Rejection, Reply, Request};
use crate::state::State;

const MAX_NOTE_BYTES: usize = 4096;
const MAX_NOTES: usize = 200;

impl State {
    /// Adds a note to the timeline of a run, which may have ended.
    pub(crate) fn add_note(&mut self, at: Moment, request: &Request, id: &str, text: &str) -> Reply {
        let (rules, text) = (self.rules(), text.trim());
        if !(1..=MAX_NOTE_BYTES).contains(&text.len()) {
            return Err(Rejection::Invalid(format!(
                "a note must have 1 to {MAX_NOTE_BYTES} bytes, and this one has {}",
                text.len()
            )));
        }
        let run = self.runs.get_mut(id).ok_or_else(|| State::no_run(id))?;
        let notes = run.timeline.iter().filter(|entry| matches!(entry.event, Event::NoteAdded { .. }));
        if notes.count() >= MAX_NOTES {
            return Err(Rejection::Refused(format!(
                "run `{id}` has {MAX_NOTES} notes, which is the limit; write further ones into its review"
            )));
        }
        let note = Event::NoteAdded { author: request.operator.clone(), text: text.to_owned() };
        Arc::make_mut(run).record(at, note, rules);
        // Nothing may react to the end of a run a second time.
        if !run.status.has_ended() {
            self.touched.insert(id.to_owned());
        }
        Ok(Answer::Done)
    }
}
