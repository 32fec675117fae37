//! `baton run graph`: draws the registered plan with the status of each step.

use crate::arguments::connection::Connection;
use crate::failure::{Exit, Failure};
use crate::output;
use crate::plans::plan_file::{Drawing, executable_plan};
use crate::render;

/// Flags of `baton run graph`.
#[derive(Debug, clap::Args)]
pub(crate) struct GraphArgs {
    /// The run's id
    run: String,
    /// Format of the graph
    #[arg(long, value_enum, default_value = "text")]
    format: Drawing,
    /// Allow stale data from any coordinator, even without a leader
    #[arg(long)]
    stale: bool,
    #[command(flatten)]
    connection: Connection,
}

pub(crate) async fn run(arguments: GraphArgs) -> Result<Exit, Failure> {
    let client = arguments.connection.client()?;
    let run = client.get_run(&arguments.run, arguments.stale).await?;
    let registered = client.get_plan(&run.plan, Some(run.plan_version), arguments.stale).await?;
    let plan = executable_plan(&registered)?;
    let status = |step: &str| run.step(step).map(|step| render::status_label(&run, step));
    let actual_path = run.has_ended().then_some(&run.critical_path[..]);
    let drawing = baton_plan::draw_run(&plan, arguments.format.into(), &status, actual_path);
    output::print_text(&format!("{}\n", drawing.trim_end()))
}
