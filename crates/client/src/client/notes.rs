//! Notes in the timeline of a run.

use baton_api as api;

use crate::view::ChangeResult;
use crate::{Client, Error, Origin};

impl Client {
    /// Adds a note to the timeline and the report of a run.
    ///
    /// # Errors
    /// [`Error::Usage`] if the note is empty or longer than 4 KiB, and as for every write.
    pub async fn add_note(&self, run: &str, text: &str, origin: &Origin) -> Result<ChangeResult, Error> {
        let Origin { request_id, operator, .. } = origin.clone();
        let request =
            api::AddNoteRequest { request_id, run: run.to_owned(), text: text.to_owned(), operator };
        let answer = self.ask(Some(&origin.request_id), request, rpc!(add_note)).await?;
        Ok(ChangeResult { name: run.to_owned(), revision: answer.revision })
    }
}
