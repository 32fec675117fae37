//! The log of a server or an agent: lines on stderr, filtered by `BATON_LOG`.

use std::io::IsTerminal;

use baton_observe::{STAGE, Stopwatch};
use clap::ValueEnum;
use tracing_appender::non_blocking::{NonBlockingBuilder, WorkerGuard};
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::fmt::format::FmtSpan;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer as _};

use crate::arguments::connection::variable;
use crate::output::stderr;

/// The default filter. It turns off `openraft::raft`, because the callers log those errors themselves.
const DEFAULT_FILTER: &str = "info,openraft=error,openraft::raft=off,sled=warn";
const MAX_WAITING_LINES: usize = 1000;

/// The format of log lines.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum LogFormat {
    /// Plain text, for people
    #[default]
    Text,
    /// One JSON object per line
    Json,
}

/// Starts logging. The default level is `info`, and `BATON_LOG` can change it (`debug`, `baton_node=trace`, …). With
/// `stage=debug`, each stage of a step is a span that logs its duration. `observed` stages are measured for monitoring.
pub(crate) fn start(format: LogFormat, observed: bool) {
    start_with(|| stderr::Escaped, format, observed);
}

/// Starts a log that drops lines instead of waiting for stderr. Dropping the result writes the last lines.
pub(crate) fn start_lossy(format: LogFormat) -> WorkerGuard {
    let (writer, guard) =
        NonBlockingBuilder::default().buffered_lines_limit(MAX_WAITING_LINES).finish(stderr::Escaped);
    start_with(writer, format, false);
    guard
}

fn start_with(
    writer: impl for<'a> MakeWriter<'a> + Send + Sync + 'static,
    format: LogFormat,
    observed: bool,
) {
    let filter = variable("BATON_LOG").map(|wanted| filter(&wanted.to_string_lossy())).transpose();
    let filter = filter.unwrap_or_else(|why| {
        stderr::print_line(format!("warning: {why}. It is ignored"));
        None
    });
    let filter = filter.unwrap_or_else(|| EnvFilter::new(DEFAULT_FILTER));
    let colour = std::io::stderr().is_terminal() && variable("NO_COLOR").is_none();
    let lines = tracing_subscriber::fmt::layer()
        .with_writer(writer)
        // Spans log their duration when they close.
        .with_span_events(FmtSpan::CLOSE);
    // Another log may have been started before, by a test.
    let lines = match format {
        LogFormat::Text => lines.with_ansi(colour).with_target(false).boxed(),
        LogFormat::Json => lines.json().flatten_event(true).boxed(),
    };
    let stopwatch =
        observed.then(|| Stopwatch.with_filter(Targets::new().with_target(STAGE, LevelFilter::DEBUG)));
    let _ = tracing_subscriber::registry().with(lines.with_filter(filter)).with(stopwatch).try_init();
}

/// Parses `BATON_LOG`. A single word must be a level: as a module name it would silence all other modules.
fn filter(wanted: &str) -> Result<EnvFilter, String> {
    let help = "write a level (`error`, `warn`, `info`, `debug`, `trace`), or `info,stage=debug`";
    let parts: Vec<_> = wanted.split(',').map(str::trim).collect();
    for part in &parts {
        let is_module = part.contains(['=', '[', '_', ':']);
        if !part.is_empty() && !is_module && part.parse::<LevelFilter>().is_err() {
            return Err(format!("BATON_LOG has `{part}`, which is not a log level; {help}"));
        }
    }
    EnvFilter::try_new(parts.join(",")).map_err(|error| format!("BATON_LOG is `{wanted}`: {error}; {help}"))
}

#[cfg(test)]
mod tests {
    use super::filter;

    #[test]
    fn a_filter_that_means_nothing_is_named() {
        for fine in ["debug", "INFO", "off", "info,stage=debug", "baton_node=trace", "warn, baton_agent=info"]
        {
            assert!(filter(fine).is_ok(), "{fine}");
        }
        for (wrong, part) in
            [("inof", "`inof`"), ("info,stage=debgu", "stage=debgu"), ("info;debug", "info;debug")]
        {
            let why = filter(wrong).unwrap_err();
            assert!(why.contains(part) && why.contains("info,stage=debug"), "{why}");
        }
    }
}
