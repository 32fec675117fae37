//! `baton discover`: asks all agents for their servers, and then lets them try the logins.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_client::Client;
use baton_drivers::discovery::{Answer, Question};

use crate::arguments::connection::Connection;
use crate::failure::{Exit, Failure};
use crate::host::databases::{self, Survey};
use crate::host::layout::Layout;
use crate::host::secret;
use crate::output::{self, json_failure, stderr};

const DISCOVER_TIMEOUT: Duration = Duration::from_mins(1);

/// Flags of `baton discover`.
#[derive(Debug, clap::Args)]
pub(crate) struct DiscoverArgs {
    /// The name of the service, if one database is found [default: that of its driver]
    #[arg(value_parser = super::keeper::parse_service)]
    name: Option<String>,
    /// Only the database with a server on this port
    #[arg(long)]
    port: Option<u16>,
    /// The database user as whom Baton logs in [default: that of the driver]
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// The name under which the hosts store its password [default: that of the driver]
    #[arg(long, value_name = "NAME", value_parser = secret::parse_name)]
    secret: Option<String>,
    /// What Baton does for it; `watch` changes nothing, and works beside your present tool [default: automatic]
    #[arg(long, value_name = "MODE", value_parser = ["watch", "ask", "automatic"])]
    failover: Option<String>,
    #[command(flatten)]
    layout: Layout,
    #[command(flatten)]
    connection: Connection,
}

pub(crate) async fn run(
    DiscoverArgs { name, port, user, secret, failover, layout, connection }: DiscoverArgs,
) -> Result<Exit, Failure> {
    let client = connection.client()?;
    let hosts = client.list_hosts().await?.hosts;
    let client = client.with_deadline(DISCOVER_TIMEOUT);
    let mut question = Question {
        secrets: layout.secrets().path().to_owned(),
        secret,
        user,
        targets: Vec::new(),
        only_watches: failover.as_deref() == Some("watch"),
    };
    let first = ask(&client, &question).await?;
    for (host, answer) in &first {
        answer.failures.iter().for_each(|why| stderr::print_line(format!("warning: {host}: {why}")));
    }
    let mut found = databases::group(&hosts, &first);
    found.retain(|database| port.is_none_or(|port| database.has_port(port)));
    for database in &found {
        stderr::print_line(format!(
            "found {database}{}",
            database.obstacle().map(|why| format!(", which {why}")).unwrap_or_default()
        ));
    }
    found.retain(|database| database.obstacle().is_none());
    if found.is_empty() {
        return Err(Failure::new(Exit::NotFound, "the hosts run no further database with a replica")
            .hint("start its servers, or write the file as in the manual's managed.md"));
    } else if let Some(name) =
        name.as_ref().filter(|name| hosts.iter().any(|host| host.services.contains_key(*name)))
    {
        return Err(
            Failure::usage(format!("another database has the name {name}")).hint("choose another name")
        );
    } else if name.is_some() && found.len() > 1 {
        return Err(Failure::usage("one name does not fit several databases")
            .hint("choose one with --port, or leave the name out"));
    }
    question.targets = found.iter().flat_map(databases::Database::targets).collect();
    let survey = Survey {
        hosts: &hosts,
        layout: &layout,
        answers: &ask(&client, &question).await?,
        question: &question,
        failover: failover.as_deref().unwrap_or("automatic"),
    };
    output::write(&survey.files(&found, name.as_deref()))?;
    if failover.is_none() {
        stderr::print_line(
            "hint: with `--failover watch`, Baton changes nothing, and reports what it would have done",
        );
    }
    let missing = Vec::from_iter(found.iter().flat_map(|database| survey.missing(database)));
    missing.iter().for_each(|text| stderr::print_line(format!("\n{text}")));
    Ok(if missing.is_empty() { Exit::Done } else { Exit::InvalidPlan })
}

async fn ask(client: &Client, question: &Question) -> Result<BTreeMap<String, Answer>, Failure> {
    let answers = client.discover(serde_json::to_string(question).map_err(json_failure)?).await?;
    let parse = |text: Result<String, String>| {
        let answer = text.and_then(|text| {
            serde_json::from_str(&text).map_err(|_| "its agent has another release".to_owned())
        });
        answer.unwrap_or_else(|why| Answer { failures: vec![why], ..Answer::default() })
    };
    Ok(answers.into_iter().map(|(host, text)| (host, parse(text))).collect())
}
