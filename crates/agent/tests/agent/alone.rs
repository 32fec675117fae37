//! The agent alone, for tests that kill it: `run NAME SERVERS DIR [SUPERVISOR]`, `supervise DIR` or `act DIR`.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use baton_agent::{Config, act, run, supervise};
use tokio::signal::unix::{SignalKind, signal};

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match *arguments {
        ["supervise", folder] => supervise(Path::new(folder)),
        ["act", folder] => act(Path::new(folder)),
        ["haproxy-shift", ..] => baton_drivers::haproxy::shift(&Vec::from_iter(std::env::args().skip(2))),
        ["run", name, servers, data_dir] => {
            agent(name, servers, data_dir, vec!["/proc/self/exe".into(), "supervise".into()])
        }
        ["run", name, servers, data_dir, supervisor] => {
            agent(name, servers, data_dir, vec![supervisor.into()])
        }
        _ => {
            eprintln!("usage: run NAME SERVERS DIR [SUPERVISOR] | supervise DIR | act DIR");
            ExitCode::from(2)
        }
    }
}

fn agent(name: &str, servers: &str, data_dir: &str, supervisor: Vec<OsString>) -> ExitCode {
    let config = Config {
        name: name.into(),
        region: "east".into(),
        servers: servers.split(',').map(str::to_owned).collect(),
        data_dir: PathBuf::from(data_dir),
        slots: 4,
        labels: Default::default(),
        secrets: Vec::new(),
        faults: Vec::new(),
        supervisor,
        agent_check: None,
        sentinel: None,
        observe: None,
        certs: None,
    };
    let runtime = tokio::runtime::Runtime::new().expect("a runtime");
    let mut terminated =
        runtime.block_on(async { signal(SignalKind::terminate()) }).expect("a signal to listen to");
    let shutdown = async move {
        terminated.recv().await;
    };
    match runtime.block_on(run(config, shutdown)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error:#}");
            ExitCode::FAILURE
        }
    }
}
