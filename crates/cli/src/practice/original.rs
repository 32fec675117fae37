//! Reads everything that a practice needs from the real cluster, and registers it in the local one.

use std::collections::{BTreeMap, BTreeSet};

use baton_client::view::{RunStatus, ServiceState, StepStatus, StepView};
use baton_client::{Client, Error, Origin};
use baton_plan::service::ServiceDefaults;
use baton_plan::{Automation, Plan, builtin, check_automation, parse_yaml};
use serde_json::{Value, json};

use crate::arguments::connection::Connection;
use crate::failure::Failure;
use crate::output::Format;
use crate::plans::history::{ended_runs, past_run};
use crate::plans::plan_file::{PlanArgument, executable_plan, load_checked_plan, parse_plan_argument};
use crate::plans::templates::Templates;

/// A plan and its surroundings. Triggers, drills and notifications are left out.
#[derive(Default)]
pub(crate) struct Original {
    /// The plan and then its child plans, each with its text.
    pub(super) plans: Vec<(Plan, String)>,
    /// The version of the plan, unless it comes from a file.
    pub(crate) version: Option<u32>,
    /// The texts of the registered step templates, by name and version.
    templates: BTreeMap<(String, u32), String>,
    /// Datasets and then services, each with a text that has its present regions.
    pub(super) automations: Vec<(Automation, String)>,
    pub(super) defaults: ServiceDefaults,
    /// The steps of the newest successful run, and the others of the newest successful drill.
    pub(super) past: BTreeMap<String, StepView>,
}

/// The origin of the practice's own requests. It is none of the people, so that each of them may approve.
pub(crate) fn origin() -> Origin {
    Origin::new("practice")
}

impl Original {
    pub(crate) async fn read(plan: &str, connection: &Connection) -> Result<Original, Failure> {
        let (mut original, cluster) = (Original::default(), connection.client_if_named()?);
        match parse_plan_argument(plan) {
            PlanArgument::File(file) => {
                let (source, checked) = load_checked_plan(&file, cluster.as_ref(), Format::Table).await?;
                original.plans.push((checked.plan, source));
            }
            PlanArgument::Registered { name, version } => {
                original.version = Some(original.read_plan(&connection.client()?, &name, version).await?);
            }
        }
        while let Some(child) = original.missing_child() {
            let client = cluster.as_ref().ok_or_else(|| {
                Failure::usage(format!("the child plan {child} must be read from a cluster"))
                    .hint("name that cluster with --servers or BATON_SERVERS")
            })?;
            original.read_plan(client, &child, None).await?;
        }
        if let Some(client) = &cluster {
            original.read_surroundings(client).await?;
            original.read_templates(client).await?;
            original.read_past(client).await?;
        }
        Ok(original)
    }

    pub(crate) fn plan(&self) -> &Plan {
        &self.plans[0].0
    }

    pub(super) fn find_plan(&self, name: &str) -> Option<&Plan> {
        self.plans.iter().map(|(plan, _)| plan).find(|plan| plan.name == name)
    }

    fn missing_child(&self) -> Option<String> {
        self.plans
            .iter()
            .flat_map(|(plan, _)| plan.child_plans())
            .find(|name| self.find_plan(name).is_none())
            .cloned()
    }

    async fn read_plan(&mut self, client: &Client, name: &str, version: Option<u32>) -> Result<u32, Failure> {
        let registered = client.get_plan(name, version, false).await?;
        self.plans.push((executable_plan(&registered)?, registered.source));
        Ok(registered.summary.plan_version)
    }

    async fn read_surroundings(&mut self, client: &Client) -> Result<(), Failure> {
        for dataset in if_supported(client.list_datasets(None, false).await.map(|list| list.datasets))? {
            self.add_automation(client, dataset.source, "home", json!(dataset.home)).await?;
        }
        for listed in if_supported(client.list_services(false).await.map(|list| list.services))? {
            let service = client.get_service(&listed.name, false).await?.service;
            let active = json!(service.regions_in(ServiceState::Active));
            self.add_automation(client, service.source, "active", active).await?;
            self.defaults.insert(service.name, service.defaults);
        }
        Ok(())
    }

    /// Listing templates makes the leader parse all built-in ones, so this asks only if a registered one is used.
    async fn read_templates(&mut self, client: &Client) -> Result<(), Failure> {
        let mut used = self.plans.iter().flat_map(|(plan, _)| plan.all_steps()).flat_map(|step| &step.uses);
        if used.all(|uses| uses.version == 0)
            && self.automations.iter().all(|(_, source)| check_automation(source, builtin()).is_ok())
        {
            return Ok(());
        }
        for template in client.list_templates(false).await?.templates {
            for version in 1..=template.template_version {
                let source = client.get_template(&template.template, Some(version), false).await?.source;
                self.templates.insert((template.template.clone(), version), source);
            }
        }
        Ok(())
    }

    /// Sets a key of `spec` to its present value, unless a file may not say that, such as a home without another copy.
    async fn add_automation(
        &mut self,
        client: &Client,
        source: String,
        key: &str,
        now: Value,
    ) -> Result<(), Failure> {
        let mut file = parse_yaml(&source).map_err(Failure::internal)?;
        file["spec"][key] = now;
        for source in [file.to_string(), source] {
            if let Ok(automation) =
                Templates::default().check_automation(source.as_bytes(), Some(client)).await?
            {
                self.automations.push((automation, source));
                break;
            }
        }
        Ok(())
    }

    async fn read_past(&mut self, client: &Client) -> Result<(), Failure> {
        let with_finally = self.plans.iter().filter(|(plan, _)| plan.finally.0.is_some());
        let finally = with_finally.map(|(plan, _)| format!("finally:{}", plan.name));
        for plan in Vec::from_iter(finally.chain([self.plan().name.clone()])) {
            let mut search = ended_runs(&plan, None);
            search.statuses = vec![RunStatus::Succeeded.to_string()];
            let runs = match client.find_runs(&search, false).await {
                Err(Error::NotFound(_)) => continue,
                found => found?.runs,
            };
            for run in
                [true, false].into_iter().filter_map(|drill| runs.iter().find(|run| run.drill == drill))
            {
                let steps = past_run(client, &plan, &run.run).await?.into_iter().flat_map(|run| run.steps);
                let done = steps.filter(|step| step.status() == StepStatus::Succeeded);
                self.past.extend(done.map(|step| (step.step.clone(), step)));
            }
        }
        Ok(())
    }

    pub(crate) async fn register(&self, local: &Client) -> Result<(), Failure> {
        for source in self.templates.values() {
            local.register_plan(source, &origin()).await?;
        }
        for (automation, source) in &self.automations {
            local.register_automation(automation.kind().word(), source, &origin()).await?;
        }
        let mut waiting = Vec::from_iter(&self.plans);
        while !waiting.is_empty() {
            let is_waiting = |name: &String| waiting.iter().any(|(plan, _)| plan.name == *name);
            let next = waiting.iter().position(|(plan, _)| !plan.child_plans().any(is_waiting));
            let (plan, source) = waiting.remove(next.unwrap_or(0));
            // A plan gets the newest templates, so those that it had must be the newest again.
            let used = plan.all_steps().filter_map(|step| step.uses.as_ref());
            let used: BTreeSet<_> = used.map(|uses| (uses.name.clone(), uses.version)).collect();
            for source in used.iter().filter_map(|key| self.templates.get(key)).chain([source]) {
                local.register_plan(source, &origin()).await?;
            }
        }
        Ok(())
    }
}

/// Older coordinators refuse to list datasets or services. If the plan needs one, the local cluster says so.
fn if_supported<T>(listed: Result<Vec<T>, Error>) -> Result<Vec<T>, Error> {
    listed.or_else(|error| if error.is_no_quorum() { Err(error) } else { Ok(Vec::new()) })
}
