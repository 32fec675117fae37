//! Plans and step templates.

use baton_api as api;

use crate::view::{AutomationChanged, Plan, PlanList, Registration, Template, TemplateList};
use crate::{Client, Error, Origin, convert};

impl Client {
    /// Registers a plan or a step template from its YAML or JSON text. If the newest version has the same content, no
    /// new one is made.
    ///
    /// # Errors
    /// [`Error::InvalidPlan`] with all problems in the text; else as for every write.
    pub async fn register_plan(&self, source: &str, origin: &Origin) -> Result<Registration, Error> {
        let request = api::RegisterPlanRequest {
            request_id: origin.request_id.clone(),
            source: source.to_owned(),
            operator: origin.operator.clone(),
        };
        let answer = self.ask(Some(&origin.request_id), request, rpc!(register_plan)).await;
        answer.map(convert::view).map_err(Error::usage_as_invalid_plan)
    }

    /// Deletes a plan. Its runs stay readable, and so does [`Self::get_plan`] with a version.
    ///
    /// # Errors
    /// [`Error::Refused`] while anything needs the plan; [`Error::NotFound`]; else as for every write.
    pub async fn delete_plan(
        &self,
        name: &str,
        reason: &str,
        origin: &Origin,
    ) -> Result<AutomationChanged, Error> {
        let request = api::DeletePlanRequest {
            request_id: origin.request_id.clone(),
            operator: origin.operator.clone(),
            name: name.to_owned(),
            reason: reason.to_owned(),
        };
        let revision = self.ask(Some(&origin.request_id), request, rpc!(delete_plan)).await?.revision;
        let (kind, name, status) = ("plan".into(), Some(name.into()), "deleted".into());
        Ok(AutomationChanged { kind, name, status, revision, warnings: Vec::new() })
    }

    /// The newest version of every plan. With `stale`, any coordinator may answer, with the state that it knows.
    ///
    /// # Errors
    /// As for every read.
    pub async fn list_plans(&self, stale: bool) -> Result<PlanList, Error> {
        self.ask(None, api::ListPlansRequest { stale }, rpc!(list_plans)).await.map(convert::plan_list)
    }

    /// One plan with its text. Without a version, the newest.
    ///
    /// # Errors
    /// [`Error::NotFound`]; else as for every read.
    pub async fn get_plan(&self, name: &str, version: Option<u32>, stale: bool) -> Result<Plan, Error> {
        let request = api::GetPlanRequest { name: name.to_owned(), version: version.unwrap_or(0), stale };
        convert::plan(self.ask(None, request, rpc!(get_plan)).await?)
    }

    /// The newest version of every step template, including the built-in ones.
    ///
    /// # Errors
    /// As for every read.
    pub async fn list_templates(&self, stale: bool) -> Result<TemplateList, Error> {
        let request = api::ListTemplatesRequest { stale };
        self.ask(None, request, rpc!(list_templates)).await.map(convert::view)
    }

    /// One step template with its text. Without a version, the newest.
    ///
    /// # Errors
    /// [`Error::NotFound`]; else as for every read.
    pub async fn get_template(
        &self,
        name: &str,
        version: Option<u32>,
        stale: bool,
    ) -> Result<Template, Error> {
        let request = api::GetTemplateRequest { name: name.to_owned(), version, stale };
        convert::template(self.ask(None, request, rpc!(get_template)).await?)
    }
}
