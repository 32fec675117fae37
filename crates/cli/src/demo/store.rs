//! The small database of the demo, and the commands with which Baton operates it. It lives in the working directory.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{env, thread};

use anyhow::{Context, Result, bail};
use serde::{Deserialize, Serialize};

use super::shop::wait_until;

const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);
const COPY_INTERVAL: Duration = Duration::from_millis(100);
/// Leaves the time to kill a leader.
const PROMOTION_TIME: Duration = Duration::from_millis(1500);

/// All that a server has.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Data {
    pub(crate) orders: Vec<String>,
    /// Each call of `promote` counts, so it also names the lineage.
    pub(crate) promotions: u32,
    pub(crate) is_primary: bool,
    /// The port of the server that it copies.
    source: Option<u16>,
    follows: bool,
}

/// The server with this port.
#[derive(Clone, Copy)]
pub(crate) struct Store(pub(crate) u16);

/// Carries out a command of `cluster/local/orders.yaml`, or runs the server.
pub(crate) fn run(verb: &str) -> Result<()> {
    let store_at =
        |name: &str| anyhow::Ok(Store(env::var(name).context("only the demo runs this")?.parse()?));
    let output = |text: String| anyhow::Ok(fs::write(env::var("BATON_OUTPUT")?, text)?);
    let store = store_at("BATON_PORT")?;
    match verb {
        "serve" => store.serve(),
        "canary" => output(format!("count={}\n", store.order(&env::var("BATON_PARAM_CANARY_REGION")?)?)),
        "status" => output(store.status()?),
        "start" => store.start(),
        "stop" => {
            let last = store.change(|data| data.is_primary = false)?;
            let (copy, is_planned) = (store_at("BATON_STANDBY_PORT")?, env::var("BATON_MODE")? == "graceful");
            wait_until(
                || !is_planned || copy.read().is_ok_and(|data| data.orders == last.orders),
                || "the replica lacks orders".to_owned(),
            )
        }
        "promote" => {
            thread::sleep(PROMOTION_TIME);
            store
                .change(|data| {
                    (data.is_primary, data.source, data.promotions) = (true, None, data.promotions + 1)
                })
                .map(drop)
        }
        "follow" => {
            let primary = store_at("BATON_PRIMARY_PORT")?;
            let copied = Data { is_primary: false, source: Some(primary.0), ..primary.read()? };
            store.change(|data| *data = copied)?;
            store.start()
        }
        _ => bail!("the store has no command {verb:?}"),
    }
}

impl Store {
    /// Adds an order, and returns how often the server has it now.
    pub(crate) fn order(self, text: &str) -> Result<usize> {
        self.ask(text)?.parse().context("the server is no primary")
    }

    pub(crate) fn read(self) -> Result<Data> {
        Ok(serde_json::from_str(&self.ask("")?)?)
    }

    fn ask(self, line: &str) -> Result<String> {
        let (mut stream, mut answer) = (
            TcpStream::connect_timeout(&(Ipv4Addr::LOCALHOST, self.0).into(), ANSWER_TIMEOUT)?,
            String::new(),
        );
        stream.set_read_timeout(Some(ANSWER_TIMEOUT))?;
        stream.write_all(format!("{line}\n").as_bytes())?;
        stream.read_to_string(&mut answer)?;
        Ok(answer)
    }

    fn file(self, kind: &str) -> String {
        format!("store-{}.{kind}", self.0)
    }

    /// Changes the file, and returns its new content. A kill leaves the old or the new one.
    pub(crate) fn change(self, change: impl FnOnce(&mut Data)) -> Result<Data> {
        let lock = File::create(self.file("lock"))?;
        lock.lock()?;
        let mut data =
            fs::read(self.file("json")).map_or(Ok(Data::default()), |text| serde_json::from_slice(&text))?;
        let before = data.clone();
        change(&mut data);
        if data != before {
            fs::write(self.file("new"), serde_json::to_vec(&data)?)?;
            fs::rename(self.file("new"), self.file("json"))?;
        }
        Ok(data)
    }

    /// Its keeper may have closed the port, so this asks a lock.
    pub(crate) fn is_running(self) -> bool {
        File::open(self.file("running")).is_ok_and(|file| file.try_lock_shared().is_err())
    }

    fn status(self) -> Result<String> {
        let Data { orders, promotions, is_primary, source, follows } = self.change(|_| ())?;
        let role = match (self.is_running(), is_primary) {
            (false, false) if orders.is_empty() => return Ok("role=stopped\n".to_owned()),
            (false, _) => "stopped",
            (_, true) => "primary",
            _ => "standby",
        };
        Ok(format!(
            "role={role}\nposition={}\nlineage={promotions}\nfollows={}\n",
            orders.len(),
            follows && source.is_some()
        ))
    }

    /// The command that runs the server.
    pub(crate) fn server(self) -> Result<Command> {
        let mut server = Command::new(env::current_exe()?);
        server.args(["demo-store", "serve"]).env("BATON_PORT", self.0.to_string()).process_group(0);
        server.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        Ok(server)
    }

    fn start(self) -> Result<()> {
        self.server()?.spawn()?;
        wait_until(|| self.is_running(), || "the server does not run".to_owned())
    }

    fn serve(self) -> Result<()> {
        let (listener, running) =
            (TcpListener::bind((Ipv4Addr::LOCALHOST, self.0))?, File::create(self.file("running"))?);
        running.lock()?;
        thread::spawn(move || {
            while self.copy().is_ok() {
                thread::sleep(COPY_INTERVAL);
            }
        });
        for stream in listener.incoming().flatten() {
            thread::spawn(move || self.answer(stream));
        }
        Ok(())
    }

    fn answer(self, mut stream: TcpStream) -> Result<()> {
        let order = BufReader::new(&stream).lines().next().context("no request")??;
        let data = self.change(|data| {
            data.orders.extend((data.is_primary && !order.is_empty()).then(|| order.clone()))
        })?;
        let answer = match data.is_primary {
            _ if order.is_empty() => serde_json::to_string(&data)?,
            true => data.orders.iter().filter(|own| **own == order).count().to_string(),
            false => String::new(),
        };
        Ok(stream.write_all(answer.as_bytes())?)
    }

    fn copy(self) -> Result<()> {
        let Some(source) = self.change(|_| ())?.source else { return Ok(()) };
        let copied = Store(source).read().ok();
        self.change(|data| {
            let copied =
                copied.filter(|other| data.source == Some(source) && other.orders.starts_with(&data.orders));
            data.follows = copied.is_some();
            if let Some(other) = copied {
                (data.orders, data.promotions) = (other.orders, other.promotions);
            }
        })
        .map(drop)
    }
}
