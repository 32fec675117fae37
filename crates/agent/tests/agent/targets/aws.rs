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
pub(crate) async fn start() -> Option<Aws> {
    let [moto, aws] = [("moto[server]", "moto_server"), ("awscli", "aws")].map(|(package, name)| {
        let folders = std::env::var("PATH").unwrap();
        let paths: Vec<_> = folders.split(':').map(|folder| format!("{folder}/{name}")).collect();
        find_program(package, &paths.iter().map(String::as_str).collect::<Vec<_>>())
    });
    let (moto, aws, port) = (moto?, aws?, free_port());
    let server = Server::start(Command::new(moto).args(["-H", "127.0.0.1", "-p", &port.to_string()]));
    wait_for("moto answers", || std::net::TcpStream::connect(("127.0.0.1", port)).ok()).await;
    // For some services and regions `aws` leaves the address in its environment alone.
    let command = format!(
        "export AWS_ACCESS_KEY_ID=nobody AWS_SECRET_ACCESS_KEY=nothing AWS_EC2_METADATA_DISABLED=true AWS_DEFAULT_REGION=eu-west-1\n\
         export AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null\n\
         exec {} --endpoint-url http://127.0.0.1:{port} \"$@\"",
        aws.display()
    );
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
