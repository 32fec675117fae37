//! moto, which answers as AWS does, for the real `aws` command.

use std::process::Command;

use super::server::{Server, find_program, free_port};
use crate::bench::{Bench, wait_for};

pub(crate) struct Aws {
    _server: Server,
    /// What a stub of `aws` does to reach it.
    pub(crate) command: String,
}

/// `None` where moto or the `aws` command is not installed.
pub(crate) async fn start(bench: &Bench) -> Option<Aws> {
    find_program("curl", &["/usr/bin/curl"])?;
    let find =
        "from importlib.util import find_spec; assert all(map(find_spec, ['awscli', 'moto', 'flask']))";
    if !Command::new("python3").args(["-c", find]).output().is_ok_and(|ended| ended.status.success()) {
        crate::skip::skip("the Python packages awscli and moto[server] are not installed");
        return None;
    }
    let [port, moto] = [(); 2].map(|()| free_port().to_string());
    let server = Server::start(
        Command::new("python3")
            .args(["-c", include_str!("aws.py"), &port, &moto])
            .current_dir(bench.path("")),
    );
    wait_for("moto answers", || std::net::TcpStream::connect(format!("127.0.0.1:{port}")).ok()).await;
    let command = format!(r#"printf '%s\0' "$@" | curl -fsS -H Expect: --data-binary @- 127.0.0.1:{port}"#);
    Some(Aws { _server: server, command })
}

impl Aws {
    /// Runs `aws` to prepare a test.
    pub(crate) fn run(&self, bench: &Bench, arguments: &str) -> String {
        let script = format!("set -- {arguments}\n{}", self.command);
        let ended = Command::new("sh").args(["-c", &script]).current_dir(bench.path("")).output().unwrap();
        assert!(ended.status.success(), "{arguments}: {ended:?}");
        String::from_utf8(ended.stdout).unwrap().trim().to_owned()
    }
}
