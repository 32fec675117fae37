//! Registered plans and step templates.

use baton_client::view::{Plan, PlanList, Registration, Template, TemplateList};
use owo_colors::OwoColorize;

use super::{Table, or_dash, printable};
use crate::output::Data;

impl Data for PlanList {
    fn table(&self) -> String {
        if self.plans.is_empty() {
            return "no plans; register one with: baton apply FILE\n".into();
        }
        Table::of(&self.plans)
            .column("PLAN", |plan| &plan.plan)
            .column("VERSION", |plan| plan.plan_version)
            .column("PROVEN", |plan| match &plan.proven {
                _ if plan.is_proven() => "yes".to_owned(),
                Some(proof) => format!("no (version {} was)", proof.version),
                None => "no".to_owned(),
            })
            .column("STEPS", |plan| plan.steps)
            .column("RUNS", |plan| plan.runs)
            .column("OWNER", |plan| or_dash(plan.owner.as_ref()))
            .column("REGISTERED", |plan| or_dash(plan.registered_at))
            .column("DESCRIPTION", |plan| plan.description.as_deref().unwrap_or_default())
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.plans.iter().map(|plan| plan.plan.clone()).collect()
    }
}

impl Data for Plan {
    const IS_FILE: bool = true;

    /// The text exactly as it was registered, so that it can be saved to a file.
    fn table(&self) -> String {
        self.source.clone()
    }

    fn names(&self) -> Vec<String> {
        vec![self.summary.plan.clone()]
    }
}

impl Data for TemplateList {
    fn table(&self) -> String {
        if self.templates.is_empty() {
            return "no step templates; register one with: baton apply FILE\n".into();
        }
        Table::of(&self.templates)
            .column("TEMPLATE", |template| &template.template)
            .column("VERSION", |template| match template.template_version {
                0 => "built in".to_owned(),
                version => version.to_string(),
            })
            .column("TESTED", |template| {
                or_dash(tested_with(&template.template).filter(|_| template.template_version == 0))
            })
            .column("WITH", |template| template.params.join(", "))
            .column("OWNER", |template| or_dash(template.owner.as_ref()))
            .column("REGISTERED", |template| or_dash(template.registered_at))
            .column("DESCRIPTION", |template| template.description.as_deref().unwrap_or_default())
            .text()
    }

    fn names(&self) -> Vec<String> {
        self.templates.iter().map(|template| template.template.clone()).collect()
    }
}

/// The first clause of `Tested:` in the header of a built-in template.
fn tested_with(name: &str) -> Option<String> {
    let (_, rest) = baton_plan::builtin_source(name)?.split_once("# Tested:")?;
    let words = rest.split("\napiVersion").next()?.split_whitespace().filter(|word| *word != "#");
    let text = Vec::from_iter(words).join(" ");
    Some(text.split(';').next()?.split(". ").next()?.trim_end_matches('.').to_owned())
}

impl Data for Template {
    const IS_FILE: bool = true;

    /// The text exactly as it was registered, so that it can be saved to a file.
    fn table(&self) -> String {
        self.source.clone()
    }

    fn names(&self) -> Vec<String> {
        vec![self.summary.template.clone()]
    }
}

impl Data for Registration {
    fn table(&self) -> String {
        let what = if self.unchanged { "is registered already, as" } else { "is registered as" };
        let kind = if self.is_template() { "step template " } else { "" };
        format!("{kind}{} {what} version {}\n", printable(&self.plan).bold(), self.plan_version)
    }

    fn names(&self) -> Vec<String> {
        vec![self.plan.clone()]
    }
}
