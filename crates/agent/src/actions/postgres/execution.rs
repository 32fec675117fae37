//! Executes the SQL: as a text of one or several statements, or as one statement with parameters.

use futures::StreamExt;
use tokio_postgres::types::{FromSql as _, Type};
use tokio_postgres::{Client, Error, RowStream, SimpleQueryMessage, Statement};

use super::connection::{Limits, Session, cause_of, describe_error};
use super::params::Postgres;
use super::values::{TextParam, TextValue};
use crate::actions::result::Failure;

/// The result of the SQL: the first row with its column names, and the number of rows.
#[derive(Debug, Default)]
pub(super) struct Rows {
    pub(super) first: Vec<(String, Option<String>)>,
    pub(super) count: u64,
}

/// A failed execution. The moment of the failure limits what the SQL can have done.
pub(super) enum ExecutionError {
    /// Before the server executed anything.
    Before(Failure),
    /// During the execution, after `complete` statements had succeeded.
    During { error: Error, complete: usize },
}

impl Postgres {
    pub(super) async fn execute(&self, session: &Session) -> Result<Rows, ExecutionError> {
        let client = &session.client;
        let (rows, complete) = match (self.args.is_empty(), session.limits) {
            (true, _) => self.execute_text(client).await?,
            (false, Limits::None) => (self.execute_at_once(client).await?, 1),
            (false, _) => (self.execute_prepared(client).await?, 1),
        };
        if session.limits == Limits::OfTransaction {
            let within = |error| ExecutionError::During { error, complete };
            client.batch_execute("COMMIT").await.map_err(within)?;
        }
        Ok(rows)
    }

    /// Executes one or several statements. The server sends all values as text, whatever their types.
    async fn execute_text(&self, client: &Client) -> Result<(Rows, usize), ExecutionError> {
        let mut complete = 0;
        let within = |error, complete| ExecutionError::During { error, complete };
        let answers = client.simple_query_raw(&self.sql).await.map_err(|error| within(error, 0))?;
        let mut answers = std::pin::pin!(answers);
        let mut rows = Rows::default();
        while let Some(answer) = answers.next().await {
            match answer.map_err(|error| within(error, complete))? {
                SimpleQueryMessage::Row(row) => {
                    if rows.count == 0 {
                        let columns = row.columns().iter().enumerate();
                        let value = |index| row.get(index).map(str::to_owned);
                        rows.first =
                            columns.map(|(index, column)| (column.name().to_owned(), value(index))).collect();
                    }
                    rows.count += 1;
                }
                SimpleQueryMessage::RowDescription(_) => rows = Rows::default(),
                SimpleQueryMessage::CommandComplete(count) => {
                    complete += 1;
                    if rows.first.is_empty() {
                        rows.count = count;
                    }
                }
                _ => {}
            }
        }
        Ok((rows, complete))
    }

    /// Executes one statement with parameters. Preparing it first shows the result's types before anything is executed.
    async fn execute_prepared(&self, client: &Client) -> Result<Rows, ExecutionError> {
        let statement = client.prepare(&self.sql).await.map_err(|error| {
            let reason = format!("{} refuses the SQL: {}", self.server_label(), describe_error(&error));
            ExecutionError::Before(Failure { reason, cause: cause_of(&error) })
        })?;
        let (wanted, given) = (statement.params().len(), self.args.len());
        if wanted != given {
            let why = format!("the SQL has {wanted} parameters, and `args` has {given}");
            return Err(ExecutionError::Before(why.into()));
        }
        if let Some(column) = statement.columns().iter().find(|column| !TextValue::accepts(column.type_())) {
            let (name, kind) = (column.name(), column.type_());
            let why = format!("the column `{name}` is of type {kind}; cast it to text, as in `{name}::text`");
            return Err(ExecutionError::Before(why.into()));
        }
        let args: Vec<_> = self.args.iter().map(|arg| TextParam(arg)).collect();
        let rows = read(client.query_raw(&statement, args).await).await?;
        forget_types(client, &statement).await;
        Ok(rows)
    }

    /// As `execute_prepared`, but in one message: a pooler may send the next message to another server, which does not
    /// know the prepared statement.
    async fn execute_at_once(&self, client: &Client) -> Result<Rows, ExecutionError> {
        let args = self.args.iter().map(|arg| (TextParam(arg), Type::UNKNOWN));
        read(client.query_typed_raw(&self.sql, args.collect::<Vec<_>>()).await).await
    }
}

async fn read(answered: Result<RowStream, Error>) -> Result<Rows, ExecutionError> {
    let within = |error| ExecutionError::During { error, complete: 0 };
    let mut answers = std::pin::pin!(answered.map_err(within)?);
    let mut rows = Rows::default();
    while let Some(row) = answers.next().await {
        let row = row.map_err(within)?;
        if rows.count == 0 {
            let columns = row.columns().iter().enumerate();
            let value = |index| row.try_get::<_, Option<TextValue>>(index).ok().flatten();
            rows.first = columns
                .map(|(index, column)| (column.name().to_owned(), value(index).map(|shown| shown.0)))
                .collect();
        }
        rows.count += 1;
    }
    rows.count = answers.rows_affected().unwrap_or(rows.count);
    Ok(rows)
}

/// Removes the statements `s1` to `s3`, which the client prepares to look up types that are not built into PostgreSQL.
/// Behind a pooler they would stay, and collide with the same names of another client.
async fn forget_types(client: &Client, statement: &Statement) {
    let columns = statement.columns().iter().map(|column| column.type_());
    if statement.params().iter().chain(columns).all(|kind| Type::from_oid(kind.oid()).is_some()) {
        return;
    }
    let asked = "SELECT name FROM pg_prepared_statements WHERE name IN ('s1', 's2', 's3')";
    for answer in client.simple_query(asked).await.unwrap_or_default() {
        if let SimpleQueryMessage::Row(row) = answer
            && let Some(name) = row.get(0)
        {
            let _ = client.batch_execute(&format!("DEALLOCATE {name}")).await;
        }
    }
}
