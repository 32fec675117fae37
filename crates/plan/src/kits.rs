//! The built-in kits: sets of files that belong together, with the values of one team filled in.
//!
//! The `values.yaml` of a kit has `params` and `rules` like a plan. In its other files, `<<NAME>>` stands for a value.

use std::collections::BTreeMap;

use crate::catalogue::builtin;
use crate::check::{check, check_automation, is_automation};
use crate::plan::{Param, ParamKind, Plan};
use crate::problem::Problem;
use crate::stored::NEWEST;

macro_rules! kit {
    ($name:literal, $description:literal, [$($file:literal),* $(,)?]) => {
        Kit {
            name: $name,
            description: $description,
            values: include_str!(concat!("../kits/", $name, "/values.yaml")),
            files: &[$(($file, include_str!(concat!("../kits/", $name, "/", $file)))),*],
        }
    };
}

/// All folders in `kits`, each with its files in the order in which they are registered.
pub const KITS: &[Kit] = &[
    kit!(
        "postgres",
        "Move a PostgreSQL primary between two regions, rebuild the old side, and drill it.",
        [
            "dataset.yaml",
            "service.yaml",
            "move.yaml",
            "rebuild.yaml",
            "drill.yaml",
            "REGION-lost.trigger.yaml"
        ]
    ),
    kit!(
        "active-active",
        "Take regions out of HAProxy and bring them back, in stages that health checks pace.",
        [
            "service.yaml",
            "grow.yaml",
            "leave.yaml",
            "return.yaml",
            "leave.drill.yaml",
            "REGION-lost.trigger.yaml"
        ]
    ),
];

/// The values that every kit has.
const COMMON_VALUES: &str = "params:
  name: {type: string, pattern: '[a-z0-9][a-z0-9-]*', description: 'The name of the service. The other names begin with it.'}
  owner: {type: string, pattern: '.+', default: your-team, description: 'Who is responsible for it.'}
";
/// A file with this word in its name is written for each region.
const EACH_REGION: &str = "REGION";

/// The files with which a team starts.
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct Kit {
    /// Its name.
    pub name: &'static str,
    /// What it is for.
    pub description: &'static str,
    values: &'static str,
    files: &'static [(&'static str, &'static str)],
}

/// A kit with its values filled in.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct FilledKit {
    /// Its parameters, with the values as their defaults.
    pub params: Vec<Param>,
    /// Its files, in the order in which they are registered.
    pub files: Vec<KitFile>,
}

/// A valid file of a kit.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct KitFile {
    /// Its name.
    pub name: String,
    /// Its content.
    pub text: String,
    /// The command that registers it, such as `plan` or `data`.
    pub command: &'static str,
}

impl Kit {
    /// The kit with this name.
    pub fn find(name: &str) -> Option<Kit> {
        KITS.iter().find(|kit| kit.name == name).copied()
    }

    /// A plan that does nothing, and has the kit's values as its parameters.
    ///
    /// # Errors
    /// Never for a built-in kit.
    pub fn values(&self) -> Result<Plan, Vec<String>> {
        let spec = self.values.replacen("params:\n", COMMON_VALUES, 1).replace('\n', "\n  ");
        let header = format!("apiVersion: baton/v1\nkind: Plan\nmetadata: {{name: {}}}", self.name);
        let source = format!("{header}\nspec:\n  steps: [{{name: none, noop: {{}}}}]\n  {spec}");
        Ok(check(&source).map_err(|problems| sentences("values.yaml", &problems))?.plan)
    }

    /// Fills in the values, and checks every file.
    ///
    /// # Errors
    /// One sentence for each value that is missing, unknown or invalid.
    pub fn fill(&self, given: &BTreeMap<String, String>) -> Result<FilledKit, Vec<String>> {
        let plan = self.values()?;
        let mut values = plan.resolve_params(given, NEWEST)?;
        // The files have their values in double quotes.
        let is_special = |letter: char| letter.is_control() || "\"\\$".contains(letter);
        if let Some((name, _)) =
            values.iter().find(|(_, text)| text.contains(is_special) || text.contains("<<"))
        {
            return Err(vec![format!(
                "`{name}` cannot contain `\"`, `\\`, `$`, `<<` or a control character"
            )]);
        }
        let with_value = |param: Param| Param { default: values.get(&param.name).cloned(), ..param };
        let params: Vec<_> = plan.params.into_iter().map(with_value).collect();
        let mut files = Vec::new();
        for (name, source) in self.files {
            for region in if name.contains(EACH_REGION) { regions(&params) } else { vec![""] } {
                values.insert("region".to_owned(), region.to_owned());
                files.push(fill_file(name.replace(EACH_REGION, region), source, &values)?);
            }
        }
        Ok(FilledKit { params, files })
    }
}

/// The items of the value `regions`, or else the values of the type `region`.
fn regions(params: &[Param]) -> Vec<&str> {
    match params.iter().find(|param| param.name == "regions") {
        Some(list) => list.default.iter().flat_map(|items| items.split(',')).collect(),
        None => {
            let regions = params.iter().filter(|param| param.kind == ParamKind::Region);
            regions.filter_map(|param| param.default.as_deref()).collect()
        }
    }
}

fn fill_file(name: String, source: &str, values: &BTreeMap<String, String>) -> Result<KitFile, Vec<String>> {
    let text = values
        .iter()
        .fold(source.to_owned(), |text, (key, value)| text.replace(&format!("<<{key}>>"), value));
    let command = match is_automation(&text) {
        true => check_automation(&text, builtin()).map(|automation| automation.kind().command()),
        false => check(&text).map(|_| "plan"),
    };
    let command = command.map_err(|problems| sentences(&name, &problems))?;
    Ok(KitFile { name, text, command })
}

fn sentences(file: &str, problems: &[Problem]) -> Vec<String> {
    problems.iter().map(|problem| format!("{file}: {}; {}", problem.message, problem.help)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Checked;

    /// Fills a kit with these values, and with the examples in the descriptions of the required ones.
    fn fill(kit: &Kit, values: &[(&str, &str)]) -> Result<FilledKit, Vec<String>> {
        let params = kit.values().unwrap().params;
        let examples = params.iter().filter(|param| param.default.is_none()).filter_map(|param| {
            let (_, example) = param.description.as_deref()?.rsplit_once("such as ")?;
            Some((param.name.as_str(), example.trim_end_matches('.')))
        });
        let given = examples.chain([("name", "my-shop")]).chain(values.iter().copied());
        kit.fill(&given.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
    }

    #[test]
    fn every_kit_is_complete_and_has_no_findings() {
        let count = |folder: &str| {
            std::fs::read_dir(format!("{}/kits/{folder}", env!("CARGO_MANIFEST_DIR"))).unwrap().count()
        };
        assert_eq!(count(""), KITS.len());
        for kit in KITS {
            assert_eq!(count(kit.name), kit.files.len() + 1);
            for file in fill(kit, &[]).unwrap().files {
                assert!(!file.text.contains(">>\"") && !file.text.contains("\"<<"), "{}", file.text);
                if file.command == "plan" {
                    let Checked { findings, warnings, .. } = check(&file.text).unwrap();
                    assert!(findings.is_empty() && warnings.is_empty(), "{findings:#?} {warnings:#?}");
                }
            }
        }
    }

    #[test]
    fn wrong_values_are_refused() {
        let kit = Kit::find("postgres").unwrap();
        for (value, expected) in [
            (("form", "east"), "did you mean `from`?"),
            (("to", "east"), "params.from != params.to"),
            (("standby-host", "db.east.example.com"), "two servers"),
            (("standby-port", "65536"), "at most 65535"),
            (("password", "hunter2"), "`password`"),
            (("owner", "a\", b: \"c"), "`owner` cannot contain"),
            (("name", "My Shop"), "`name`"),
        ] {
            let problems = fill(&kit, &[value]).unwrap_err().join("\n");
            assert!(problems.contains(expected) && !problems.contains("hunter2"), "{problems}");
        }
    }
}
