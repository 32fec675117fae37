//! The commands, one file for each command or group: flags, requests to the client, and output.

pub(crate) mod access;
pub(crate) mod agent;
pub(crate) mod apply;
pub(crate) mod audit;
pub(crate) mod automation;
pub(crate) mod cert;
pub(crate) mod cluster;
pub(crate) mod completion;
pub(crate) mod console;
pub(crate) mod context;
pub(crate) mod data;
pub(crate) mod dev;
pub(crate) mod discover;
pub(crate) mod drill;
mod flags;
pub(crate) mod host;
pub(crate) mod init;
pub(crate) mod internal;
pub(crate) mod join;
pub(crate) mod keeper;
pub(crate) mod leave;
pub(crate) mod lock;
pub(crate) mod login;
pub(crate) mod notification;
pub(crate) mod plan;
pub(crate) mod ready;
pub(crate) mod region;
pub(crate) mod report;
pub(crate) mod resource;
pub(crate) mod run;
pub(crate) mod server;
pub(crate) mod service;
pub(crate) mod signal;
pub(crate) mod status;
pub(crate) mod support;
pub(crate) mod trigger;

use tokio::signal::unix::{self, SignalKind};

/// Waits for Ctrl-C or SIGTERM.
pub(crate) async fn shutdown_signal() {
    // Without this handler, SIGTERM ends the process anyway.
    let Ok(mut terminate) = unix::signal(SignalKind::terminate()) else {
        let _ = tokio::signal::ctrl_c().await;
        return;
    };
    tokio::select! {
        _ = terminate.recv() => {}
        _ = tokio::signal::ctrl_c() => {}
    }
}
