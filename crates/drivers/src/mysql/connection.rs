//! A connection to MySQL.

use std::path::{Path, PathBuf};
use std::time::Duration;

use mysql_async::prelude::Queryable;
use mysql_async::{Conn, DriverError, Error, IoError, OptsBuilder, Row, SslOpts, Value};

use crate::call::{Address, Values};
use crate::failure::{Cause, Failure};
use crate::fields::Fields;

pub(super) const PASSWORD: &str = "MYSQL_PWD";
const ACCESS_DENIED: &str = "1045";
/// InnoDB shows the age of a transaction in the zone of the host.
const SESSION: &str = "SET NAMES utf8mb4, sql_mode = '', autocommit = 1, lock_wait_timeout = 2, innodb_lock_wait_timeout = 1, wait_timeout = 31536000,
    time_zone = 'SYSTEM', max_execution_time = 0, sql_safe_updates = 0, sql_big_selects = 1, sql_select_limit = 1000000, group_concat_max_len = 1000000";

pub(crate) struct Connection(Conn);

/// A text as a literal of SQL.
pub(super) fn quote(text: &str) -> String {
    Value::from(text).as_sql(false)
}

impl Connection {
    /// Without the value `tls`, it encrypts if it can, as MySQL's own client does.
    pub(crate) async fn by_tcp(
        values: &Values,
        address: &Address,
        user: &str,
    ) -> Result<Connection, Failure> {
        let open = |tls: Option<SslOpts>| {
            let options =
                OptsBuilder::default().ip_or_hostname(&address.host).tcp_port(address.port).ssl_opts(tls);
            Connection::open(
                options.tcp_keepalive(Some(Duration::from_secs(10))),
                user,
                values.variable(PASSWORD),
            )
        };
        match values.get("tls") {
            "" => match open(Some(SslOpts::default().with_danger_accept_invalid_certs(true))).await {
                Err(failure) if failure.cause == Cause::Refused && failure.code.is_empty() => {
                    open(None).await
                }
                opened => opened,
            },
            file if !Path::new(file).is_file() => Err(Failure::new(
                Cause::Refused,
                format!("this agent has no file {file}; correct the value tls"),
            )),
            file => {
                open(Some(
                    SslOpts::default()
                        .with_disable_built_in_roots(true)
                        .with_root_certs(vec![PathBuf::from(file).into()]),
                ))
                .await
            }
        }
    }

    pub(super) async fn by_socket(values: &Values, socket: &Path) -> Result<Connection, Failure> {
        let options = || OptsBuilder::default().socket(Some(socket.to_string_lossy()));
        match Connection::open(options(), values.get("user"), values.variable(PASSWORD)).await {
            // A new server has only this user.
            Err(failure) if failure.cause == Cause::Refused && !values.is_watching() => {
                Connection::open(options(), "root", "").await.map_err(|_| failure)
            }
            opened => opened,
        }
    }

    async fn open(options: OptsBuilder, user: &str, password: &str) -> Result<Connection, Failure> {
        // With these two given, the library does not ask the server for them.
        let options = options.max_allowed_packet(Some(1 << 30)).wait_timeout(Some(0));
        let options = options.user(Some(user)).pass(Some(password)).prefer_socket(false).init(vec![SESSION]);
        Conn::new(options).await.map(Connection).map_err(|error| classify(error, Cause::Refused))
    }

    pub(super) fn version(&self) -> [u16; 3] {
        self.0.server_version().into()
    }

    /// The rows of all statements. Their columns have names in lower case, and NULL is empty.
    pub(super) async fn query(&mut self, sql: &str) -> Result<Vec<Fields>, Failure> {
        let query = async {
            let (mut result, mut rows) = (self.0.query_iter(sql).await?, Vec::new());
            // The error of a later statement shows only when its result is read.
            loop {
                let was_empty = result.is_empty();
                rows.extend(result.map(fields).await?);
                if was_empty {
                    return Ok(rows);
                }
            }
        };
        query.await.map_err(|error| classify(error, Cause::Failed))
    }

    /// MySQL keeps one further connection for an administrator. A canary that has got it must not stand for clients, who get none.
    pub(crate) async fn unless_reserved(mut self) -> Result<Connection, Failure> {
        let rows = self
            .query("SHOW GLOBAL STATUS LIKE 'Threads_connected'; SELECT @@max_connections AS value")
            .await?;
        if let [used, limit] = Vec::from_iter(rows.iter().filter_map(|row| row.number("value").ok()))[..]
            && used > limit
        {
            self.close().await;
            return Err(Failure::new(
                Cause::Refused,
                format!("Too many connections (max_connections is {limit})"),
            ));
        }
        Ok(self)
    }

    /// The request of the canary. Its own lock tells a commit that hangs from another client's lock.
    pub(crate) async fn count_write(&mut self, sender: &str) -> Result<u64, Failure> {
        let (lock, sender) = (quote(&format!("baton-canary-{sender}")), quote(sender));
        let sql = format!(
            "SET wait_timeout = 10, lock_wait_timeout = 1, @turn = GET_LOCK({lock}, 0);
            INSERT INTO baton.canary SELECT {sender}, LAST_INSERT_ID(1) FROM DUAL WHERE @turn ON DUPLICATE KEY UPDATE count = LAST_INSERT_ID(count + 1);
            SELECT LAST_INSERT_ID() AS count, RELEASE_LOCK({lock}) FROM DUAL WHERE @turn"
        );
        let count = self.query(&sql).await?.pop().and_then(|row| row.number("count").ok());
        count.ok_or_else(|| Failure::new(Cause::Failed, "an earlier write has not been committed"))
    }

    pub(crate) async fn is_writable(&mut self) -> Result<bool, Failure> {
        Ok(self.query("SELECT 1 FROM DUAL WHERE NOT @@read_only").await?.pop().is_some())
    }

    /// The server counts and logs each client that leaves without this.
    pub(crate) async fn close(self) {
        _ = tokio::time::timeout(Duration::from_millis(200), self.0.disconnect()).await;
    }
}

fn fields(row: Row) -> Fields {
    let text = |index: usize| match row.as_ref(index) {
        Some(Value::Bytes(bytes)) => String::from_utf8_lossy(bytes).into_owned(),
        _ => String::new(),
    };
    Fields(
        row.columns_ref()
            .iter()
            .enumerate()
            .map(|(index, column)| (column.name_str().to_lowercase(), text(index)))
            .collect(),
    )
}

/// `usual` is the cause of any other answer of the server.
fn classify(error: Error, usual: Cause) -> Failure {
    const SHUTTING_DOWN: u16 = 1053;
    /// No memory, no thread, and the offline mode.
    const OF_THIS_SERVER: [u16; 3] = [1041, 1135, 3032];
    /// A missing right or table, a limit of the user, a lock, and an expired password.
    const OF_ANY_SERVER: [u16; 10] = [1044, 1049, 1142, 1143, 1146, 1205, 1213, 1226, 1227, 1820];
    match error {
        Error::Server(error) => {
            let cause = match error.code {
                SHUTTING_DOWN => Cause::Starting,
                code if OF_THIS_SERVER.contains(&code) => Cause::Failed,
                code if OF_ANY_SERVER.contains(&code) => Cause::Refused,
                _ => usual,
            };
            Failure {
                cause,
                code: error.code.to_string(),
                text: format!("{} (error {})", error.message, error.code),
            }
        }
        Error::Io(IoError::Io(error)) => error.into(),
        // For a user that does not exist, the server asks for a random plugin.
        Error::Driver(DriverError::UnknownAuthPlugin { name }) => Failure {
            cause: Cause::Refused,
            code: ACCESS_DENIED.to_owned(),
            text: format!(
                "the user does not exist, or has the plugin {name}; create it with caching_sha2_password"
            ),
        },
        Error::Driver(DriverError::ConnectionClosed) => Failure::new(Cause::Lost, error),
        other => Failure::new(usual, other),
    }
}
