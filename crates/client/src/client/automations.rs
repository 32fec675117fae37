//! Triggers, notifications and signals.

use std::collections::BTreeMap;
use std::time::Duration;

use baton_api as api;

use crate::view::{AutomationChanged, AutomationList, DatasetList, SignalSent, TriggerTest};
use crate::{Client, Error, Origin, convert};

impl Client {
    /// Registers a trigger or a notification from its YAML or JSON text, in place of an earlier one of its name. `kind`
    /// is `trigger` or `notification`.
    ///
    /// # Errors
    /// [`Error::InvalidPlan`] with all problems in the text; [`Error::NotFound`] for the plan that a trigger starts; else
    /// as for every write.
    pub async fn register_automation(
        &self,
        kind: &str,
        source: &str,
        origin: &Origin,
    ) -> Result<AutomationChanged, Error> {
        let request = api::RegisterAutomationRequest {
            request_id: origin.request_id.clone(),
            source: source.to_owned(),
            operator: origin.operator.clone(),
            kind: kind.to_owned(),
        };
        let answer = self.ask(Some(&origin.request_id), request, rpc!(register_automation)).await;
        let answer = self.explain_unknown_kind(kind, answer).await;
        let api::RegisterAutomationResponse { kind, name, unchanged, revision, warnings, .. } =
            answer.map_err(Error::usage_as_invalid_plan)?;
        let status = if unchanged { "unchanged" } else { "registered" }.into();
        Ok(AutomationChanged { kind, name: Some(name), status, revision, warnings })
    }

    /// All triggers or notifications, or the one of this name.
    ///
    /// # Errors
    /// [`Error::NotFound`]; else as for every read.
    pub async fn list_automations(
        &self,
        kind: &str,
        name: Option<&str>,
        stale: bool,
    ) -> Result<AutomationList, Error> {
        let name = name.unwrap_or_default().to_owned();
        let request = api::ListAutomationsRequest { kind: kind.to_owned(), name, stale };
        let answer = self.ask(None, request, rpc!(list_automations)).await?;
        let automations = convert::view(answer.automations);
        let off = convert::view(answer.off);
        Ok(AutomationList { kind: kind.to_owned(), automations, off, revision: answer.revision })
    }

    /// All datasets, or the one of this name. They are registered and deleted as automations of the kind `dataset`.
    ///
    /// # Errors
    /// [`Error::NotFound`]; else as for every read.
    pub async fn list_datasets(&self, name: Option<&str>, stale: bool) -> Result<DatasetList, Error> {
        let name = name.unwrap_or_default().to_owned();
        let request = api::ListAutomationsRequest { kind: "dataset".to_owned(), name, stale };
        Ok(convert::dataset_list(self.ask(None, request, rpc!(list_automations)).await?))
    }

    /// Changes a trigger or a notification; `change` is `enable`, `disable` or `delete`.
    ///
    /// # Errors
    /// [`Error::NotFound`]; else as for every write.
    pub async fn change_automation(
        &self,
        (kind, name): (&str, &str),
        change: &str,
        reason: &str,
        origin: &Origin,
    ) -> Result<AutomationChanged, Error> {
        let request = api::ChangeAutomationRequest {
            request_id: origin.request_id.clone(),
            operator: origin.operator.clone(),
            kind: kind.to_owned(),
            name: name.to_owned(),
            change: change.to_owned(),
            reason: reason.to_owned(),
        };
        let answer = self.ask(Some(&origin.request_id), request, rpc!(change_automation)).await;
        let answer = self.explain_unknown_kind(kind, answer).await?;
        let (kind, name, status) = (kind.into(), Some(name.into()), format!("{change}d"));
        Ok(AutomationChanged { kind, name, status, revision: answer.revision, warnings: answer.warnings })
    }

    /// Turns everything that starts by itself off, or on again.
    ///
    /// # Errors
    /// [`Error::Usage`] without a reason; else as for every write.
    pub async fn switch_automation(
        &self,
        off: bool,
        reason: &str,
        origin: &Origin,
    ) -> Result<AutomationChanged, Error> {
        let request = api::SwitchAutomationRequest {
            request_id: origin.request_id.clone(),
            operator: origin.operator.clone(),
            off,
            reason: reason.to_owned(),
        };
        let answer = self.ask(Some(&origin.request_id), request, rpc!(switch_automation)).await?;
        let (kind, status) = ("automation".into(), if off { "off" } else { "on" }.into());
        Ok(AutomationChanged { kind, name: None, status, revision: answer.revision, warnings: Vec::new() })
    }

    /// Sends a signal from another system to the cluster. The same request id counts once.
    ///
    /// # Errors
    /// As for every write.
    pub async fn send_signal(
        &self,
        name: &str,
        labels: &BTreeMap<String, String>,
        resolved: bool,
        origin: &Origin,
    ) -> Result<SignalSent, Error> {
        let request = api::SendSignalRequest {
            request_id: origin.request_id.clone(),
            name: name.to_owned(),
            labels: labels.clone(),
            source: origin.operator.clone(),
            resolved,
            since_ms: None,
        };
        let answer = self.ask(Some(&origin.request_id), request, rpc!(send_signal)).await?;
        let effects = convert::view(answer.effects);
        Ok(SignalSent { signal: name.to_owned(), effects, revision: answer.revision })
    }

    /// When a trigger would have fired on the signals that the cluster has kept.
    ///
    /// # Errors
    /// [`Error::InvalidPlan`] with all problems in the text; else as for every read.
    pub async fn test_trigger(&self, source: &str, since: Duration) -> Result<TriggerTest, Error> {
        let request = api::TestTriggerRequest { source: source.to_owned(), since_ms: convert::to_ms(since) };
        let answer = self.ask(None, request, rpc!(test_trigger)).await;
        answer.map(convert::view).map_err(Error::usage_as_invalid_plan)
    }
}
