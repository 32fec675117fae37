//! `baton support`: one text file with all that somebody needs who helps with a fault.

mod redaction;

use std::fmt::Display;
use std::fs::{self, File};
use std::io::{Read, Seek, SeekFrom, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use baton_client::{Client, Error, EventFilter, Search};
use serde::Serialize;
use serde_json::Value;

use self::redaction::Redactor;
use crate::arguments::connection::Connection;
use crate::failure::{Exit, Failure, io};
use crate::host::layout::Layout;
use crate::host::processes::Process;
use crate::host::record;
use crate::output::{stderr, terminal};

const MAX_RUNS: u32 = 50;
const MAX_TIMELINES: usize = 10;
const MAX_DETAILED_SERVICES: usize = 50;
const MAX_AUDIT_RECORDS: usize = 200;
const MAX_LOG_LINES: &str = "5000";
const MAX_FILE_BYTES: u64 = 2 << 20;

/// Flags of `baton support`.
#[derive(Debug, clap::Args)]
pub(crate) struct SupportArgs {
    /// The file to write, which must not exist [default: baton-support-TIME.txt]
    file: Option<PathBuf>,
    /// Also take the end of this log file, for a process that systemd does not run; repeat it for more
    #[arg(long, value_name = "FILE")]
    log: Vec<PathBuf>,
    #[command(flatten)]
    layout: Layout,
    #[command(flatten)]
    connection: Connection,
}

/// The content of a section.
enum Content {
    Data(Value),
    Text(String),
    /// A file with variables.
    Variables(String),
    Missing(String),
}

type Section = (String, Content);

fn data(title: impl Into<String>, answer: Result<impl Serialize, impl Display>) -> Section {
    let value = answer
        .map_err(|error| error.to_string())
        .and_then(|one| serde_json::to_value(one).map_err(|error| error.to_string()));
    (title.into(), value.map_or_else(Content::Missing, Content::Data))
}

pub(crate) async fn run(SupportArgs { file, log, layout, connection }: SupportArgs) -> Result<Exit, Failure> {
    let now = jiff::Timestamp::now();
    let path = file.unwrap_or_else(|| format!("baton-support-{}.txt", now.strftime("%Y%m%d-%H%M%S")).into());
    let unusable = |what: &str, path: &Path, error: std::io::Error| {
        Failure::usage(format!("cannot {what} {}: {error}", path.display()))
    };
    let mut logs = Vec::new();
    for one in &log {
        logs.push((
            one.display().to_string(),
            Content::Text(read_end(one).map_err(|error| unusable("read", one, error))?),
        ));
    }
    let created = File::options().write(true).create_new(true).mode(0o600).open(&path);
    let mut file = created.map_err(|error| unusable("create", &path, error).hint("name another file"))?;

    let mut sections =
        vec![("Baton".to_owned(), Content::Text(format!("version {}, at {now}", env!("CARGO_PKG_VERSION"))))];
    match connection.client() {
        Ok(client) => sections.extend(of_cluster(&client).await),
        Err(failure) => sections.push(("cluster".to_owned(), Content::Missing(failure.message().to_owned()))),
    }
    sections.extend(of_host(&layout).into_iter().chain(logs));
    let redactor = Redactor::new(known_secrets(&layout, &sections));
    for (title, content) in sections {
        let text = match content {
            Content::Data(value) => format!("{:#}", redactor.value(value)),
            Content::Text(text) => redactor.text(&text),
            Content::Variables(text) => redactor.text(&redaction::own_variables(&text)),
            Content::Missing(why) => {
                let why = redactor.text(&why);
                stderr::print_line(format!("warning: the bundle lacks `{title}`: {why}"));
                format!("missing: {why}")
            }
        };
        let section = format!("==== {title}\n{}\n\n", text.trim_end());
        file.write_all(terminal::sanitize(&section).as_bytes())
            .map_err(io(format!("cannot write {}", path.display())))?;
    }
    stderr::print_line(
        "It has names and addresses, and Baton masks only the secrets that it can recognise. Read it before you send it.",
    );
    crate::output::write(&format!("{}\n", path.display()))?;
    Ok(Exit::Done)
}

/// All reads are stale ones, which any coordinator answers by itself.
async fn of_cluster(client: &Client) -> Vec<Section> {
    let (status, services) = tokio::join!(client.cluster_status(), client.list_services(true));
    let mut sections = vec![data("cluster", status)];
    let Ok(services) = services else {
        return sections.into_iter().chain([data("services", services)]).collect();
    };
    let mut services = services.services;
    baton_report::services::sort(&mut services);
    for (place, listed) in services.into_iter().enumerate() {
        let detailed = if place < MAX_DETAILED_SERVICES {
            client.get_service(&listed.name, true).await.ok()
        } else {
            None
        };
        let service = detailed.map_or(listed, |details| details.service);
        let (title, mut content) = data(format!("service {}", service.name), Ok::<_, Error>(&service));
        if let Content::Data(value) = &mut content {
            value["source"] = redaction::without_commands(&service.source);
        }
        sections.push((title, content));
    }
    let mut search = Search::default();
    search.filter.limit = MAX_RUNS;
    let runs = client.find_runs(&search, true).await;
    let newest = Vec::from_iter(
        runs.iter().flat_map(|list| &list.runs).take(MAX_TIMELINES).map(|one| one.run.clone()),
    );
    sections.extend([data("regions", client.list_regions(true).await), data("runs", runs)]);
    for run in newest {
        sections.push(data(
            format!("timeline of {run}"),
            client.find_events(&run, EventFilter::default(), true).await,
        ));
    }
    sections.push(data("audit", super::audit::newest(client, MAX_AUDIT_RECORDS, true).await));
    sections
}

fn of_host(layout: &Layout) -> Vec<Section> {
    let mut sections = vec![output_of("kernel", Command::new("uname").arg("-a"))];
    for name in Process::ALL.map(Process::flags_file).into_iter().chain([record::FILE.to_owned()]) {
        let path = layout.etc().path().join(&name);
        let content = match read_end(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => continue,
            Err(error) => Content::Missing(format!("{error}; run this command as root")),
            Ok(text) if name == record::FILE => {
                Content::Data(serde_json::from_str(&text).unwrap_or_default())
            }
            Ok(text) => Content::Variables(text),
        };
        sections.push((path.display().to_string(), content));
    }
    if let Ok(protected) = baton_agent::keeper::list(&layout.data(Process::Keeper)) {
        sections.push(("protected ports".to_owned(), Content::Text(format!("{protected:#?}"))));
    }
    for unit in Process::ALL.map(Process::unit).iter().filter(|_| layout.has_units()) {
        let arguments =
            ["--no-pager", "--output", "short-iso-precise", "--lines", MAX_LOG_LINES, "--unit", unit];
        sections.push(output_of(&format!("log of {unit}"), Command::new("journalctl").args(arguments)));
    }
    sections
}

fn output_of(title: &str, command: &mut Command) -> Section {
    let content = match command.stdin(Stdio::null()).output() {
        Ok(done) if done.status.success() => {
            Content::Text(String::from_utf8_lossy(&done.stdout).into_owned())
        }
        Ok(done) => Content::Missing(String::from_utf8_lossy(&done.stderr).trim().to_owned()),
        Err(error) => Content::Missing(error.to_string()),
    };
    (title.to_owned(), content)
}

/// The last whole lines of a file.
fn read_end(path: &Path) -> std::io::Result<String> {
    let skipped = fs::metadata(path)?.len().saturating_sub(MAX_FILE_BYTES);
    if !path.is_file() {
        return Err(std::io::Error::other("it is no regular file"));
    }
    let (mut file, mut bytes) = (File::open(path)?, Vec::new());
    file.seek(SeekFrom::Start(skipped))?;
    file.take(MAX_FILE_BYTES).read_to_end(&mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    Ok(if skipped > 0 { text.split_once('\n').map_or("", |(_, rest)| rest) } else { &text }.to_owned())
}

/// The stored passwords of this host, the files that services name, and the values of other programs' variables.
fn known_secrets(layout: &Layout, sections: &[Section]) -> Vec<String> {
    let stored =
        fs::read_dir(layout.secrets().path()).into_iter().flatten().flatten().map(|entry| entry.path());
    let (mut files, mut secrets) = (Vec::from_iter(stored), Vec::new());
    for (_, content) in sections {
        match content {
            Content::Data(value) => {
                files.extend(redaction::secret_files(value));
                secrets.extend(redaction::literal_secrets(&value["source"]));
            }
            Content::Variables(text) => secrets.extend(redaction::foreign_values(text)),
            Content::Text(_) | Content::Missing(_) => {}
        }
    }
    secrets.extend(files.iter().filter_map(|file| Some(read_end(file).ok()?.trim().to_owned())));
    secrets
}
