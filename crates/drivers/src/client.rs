//! Lets a verb wait for the requests of a connection, with errors that name the server.

use std::fmt::Display;
use std::time::Duration;

use anyhow::{Context, Result};

use crate::failure::Failure;
use crate::runtime::{block_while, within};

const LOGIN_PATIENCE: Duration = Duration::from_secs(3);

pub(crate) struct BlockingClient<C> {
    /// It is gone after a request without an answer, because that answer could still come.
    pub(crate) connection: Option<C>,
    place: String,
}

impl<C> BlockingClient<C> {
    pub(crate) fn open(place: impl Display, login: impl Future<Output = Result<C, Failure>>) -> Result<Self> {
        let connection = block_while(login, within(LOGIN_PATIENCE)).and_then(|done| Ok(done?));
        let connection = connection.with_context(|| format!("cannot log in to the server at {place}"))?;
        Ok(BlockingClient { connection: Some(connection), place: place.to_string() })
    }

    /// `name` stands for the request in errors, because its text may have a password.
    pub(crate) fn request<T>(
        &mut self,
        name: &str,
        send: impl AsyncFnOnce(&mut C) -> Result<T, Failure>,
        watch: impl FnMut(Duration) -> Result<()>,
    ) -> Result<T> {
        let context = || format!("{name} has failed on the server at {}", self.place);
        let mut connection = self.connection.take().ok_or_else(Failure::silence).with_context(context)?;
        let answer = block_while(send(&mut connection), watch).with_context(context)?;
        self.connection = Some(connection);
        answer.with_context(context)
    }
}
