//! `baton plan templates` lists the step templates, and `baton plan template` prints one. Without a cluster, they
//! know the built-in ones.

use baton_client::view::{Template, TemplateList, TemplateSummary};
use baton_plan::{builtin, builtin_source};

use crate::commands::flags::ReadArgs;
use crate::failure::{Exit, Failure};
use crate::output;

/// Flags of `baton plan template`.
#[derive(Debug, clap::Args)]
pub(crate) struct GetArgs {
    /// The step template's name
    name: String,
    /// The template's version; 0 is the built-in one [default: the newest]
    #[arg(long, value_name = "N")]
    template_version: Option<u32>,
    #[command(flatten)]
    read: ReadArgs,
}

pub(crate) async fn list(arguments: ReadArgs) -> Result<Exit, Failure> {
    let templates = match arguments.connection.client_if_named()? {
        Some(client) => client.list_templates(arguments.stale).await?,
        None => {
            let templates = builtin().names().into_iter().filter_map(|name| find_builtin(&name, None));
            TemplateList { templates: templates.map(|template| template.summary).collect(), revision: 0 }
        }
    };
    output::print(&templates, arguments.output)
}

pub(crate) async fn get(arguments: GetArgs) -> Result<Exit, Failure> {
    let GetArgs { name, template_version, read: ReadArgs { stale, connection, output } } = arguments;
    let template = match connection.client_if_named()? {
        Some(client) => client.get_template(&name, template_version, stale).await?,
        None => find_builtin(&name, template_version).ok_or_else(|| {
            let version =
                template_version.map(|version| format!(" in version {version}")).unwrap_or_default();
            let hint =
                "`baton plan templates` lists them; for registered ones, name the cluster with --servers";
            Failure::new(Exit::NotFound, format!("there is no built-in step template `{name}`{version}"))
                .hint(hint)
        })?,
    };
    output::print(&template, output)
}

fn find_builtin(name: &str, version: Option<u32>) -> Option<Template> {
    let (template_version, template) = builtin().find(name, version)?;
    let summary = TemplateSummary {
        template: template.name,
        template_version,
        owner: template.owner,
        description: template.description,
        params: template.params.into_iter().map(|param| param.name).collect(),
        operator: None,
        registered_at: None,
    };
    Some(Template { summary, source: builtin_source(name)?.to_owned(), revision: 0 })
}
