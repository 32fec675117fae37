//! The built-in kits: sets of files that belong together, with the values of one team filled in.
//!
//! The `values.yaml` of a kit has `params` and `rules` like a plan. In its other files, `<<NAME>>` stands for a value.
//! The lines `#if NAME`, `#else` and `#end` choose the lines between them by a boolean value. A file that stays empty is left out.

use std::collections::BTreeMap;

use crate::catalogue::builtin;
use crate::check::{check, check_automation, is_automation};
use crate::duration;
use crate::params::items;
use crate::plan::{Param, ParamKind, Plan};
use crate::problem::Problem;
use crate::stored::NEWEST;

macro_rules! kit {
    ($name:literal, $description:literal, [$($file:literal),* $(,)?], [$($host_file:literal),*]) => {
        Kit {
            name: $name,
            description: $description,
            values: include_str!(concat!("../kits/", $name, "/values.yaml")),
            haproxy: include_str!(concat!("../kits/", $name, "/haproxy.cfg")),
            files: &[$(($file, include_str!(concat!(env!("OUT_DIR"), "/kits/", $name, "/", $file)))),*],
            host_files: &[$(($host_file, include_str!(concat!("../kits/", $name, "/", $host_file)))),*],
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
            "stop.yaml",
            "drill.yaml",
            "REGION-lost.trigger.yaml",
            "down.trigger.yaml",
            "returned.trigger.yaml"
        ],
        ["baton-agent.conf"]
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
            "REGION-lost.trigger.yaml",
            "REGION-sick.trigger.yaml"
        ],
        []
    ),
];

/// The values that every kit has.
const COMMON_VALUES: &str = "params:
  name: {type: string, pattern: '[a-z0-9][a-z0-9-]*', description: 'The name of the service, such as my-shop. The other names begin with it.'}
  owner: {type: string, pattern: '.+', default: your-team, description: 'Who is responsible for it.'}
";
/// The values in PromQL, which may have quotes.
const QUERIES: [&str; 2] = ["health", "peak"];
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
    /// The names and contents of the files that belong on the agents' hosts.
    pub host_files: &'static [(&'static str, &'static str)],
    values: &'static str,
    haproxy: &'static str,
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
    /// The lines with which HAProxy follows the service.
    pub haproxy: String,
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
        let mut values = plan.resolve_params(&read_values(&plan.params, given)?, NEWEST)?;
        for (name, text) in &values {
            let special: &[&str] =
                if QUERIES.contains(&name.as_str()) { &["${", "<<"] } else { &["\"", "\\", "$", "<<"] };
            if text.contains(char::is_control) || special.iter().any(|word| text.contains(word)) {
                return Err(vec![format!(
                    "`{name}` cannot contain `{}` or a control character",
                    special.join("`, `")
                )]);
            }
        }
        let with_value = |param: Param| Param { default: values.get(&param.name).cloned(), ..param };
        let params: Vec<_> = plan.params.into_iter().map(with_value).collect();
        // The files have their values in double quotes.
        values.values_mut().for_each(|text| *text = text.replace('\\', "\\\\").replace('"', "\\\""));
        let mut files = Vec::new();
        let chosen =
            Vec::from_iter(self.files.iter().map(|(name, source)| (name, choose_lines(source, &values))));
        for (name, source) in chosen.iter().filter(|(_, source)| !source.is_empty()) {
            for region in if name.contains(EACH_REGION) { regions(&params) } else { vec![""] } {
                values.insert("region".to_owned(), region.to_owned());
                files.push(fill_file(name.replace(EACH_REGION, region), source, &values)?);
            }
        }
        let mut haproxy = String::new();
        for line in self.haproxy.split_inclusive('\n') {
            for region in if line.contains("<<region>>") { regions(&params) } else { vec![""] } {
                haproxy += &fill_text(&line.replace("<<region>>", region), &values);
            }
        }
        Ok(FilledKit { params, files, haproxy })
    }
}

/// Converts `watch` to seconds, and explains a value that does not fit its pattern by the example in its description.
fn read_values(
    params: &[Param],
    given: &BTreeMap<String, String>,
) -> Result<BTreeMap<String, String>, Vec<String>> {
    let mut values = given.clone();
    if let Some(watch) = values.get_mut("watch")
        && let Ok(ms) = duration::parse(watch)
    {
        *watch = ms.div_ceil(1000).to_string();
    }
    let explain = |param: &Param| {
        let value = values.get(&param.name).filter(|_| param.pattern.is_some())?;
        let is_empty_list = param.kind == ParamKind::List
            && param.default.as_deref() != Some("")
            && items(value, NEWEST).is_ok_and(|items| items.is_empty());
        // The value may be a password, so it is not repeated.
        let wanted =
            param.description.as_deref().filter(|_| is_empty_list || param.check(value, NEWEST).is_err())?;
        Some(format!("the value of `{}` is not valid. {wanted}", param.name))
    };
    let problems: Vec<_> = params.iter().filter_map(explain).collect();
    if problems.is_empty() { Ok(values) } else { Err(problems) }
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

fn fill_text(source: &str, values: &BTreeMap<String, String>) -> String {
    values.iter().fold(source.to_owned(), |text, (key, value)| text.replace(&format!("<<{key}>>"), value))
}

fn fill_file(name: String, source: &str, values: &BTreeMap<String, String>) -> Result<KitFile, Vec<String>> {
    let text = fill_text(source, values);
    let command = match is_automation(&text) {
        true => check_automation(&text, builtin()).map(|automation| automation.kind().command()),
        false => check(&text).map(|_| "plan"),
    };
    let command = command.map_err(|problems| sentences(&name, &problems))?;
    Ok(KitFile { name, text, command })
}

fn choose_lines(source: &str, values: &BTreeMap<String, String>) -> String {
    let (mut chosen, mut is_wanted) = (String::new(), true);
    for line in source.split_inclusive('\n') {
        match line.trim_end() {
            "#else" => is_wanted = !is_wanted,
            "#end" => is_wanted = true,
            text if let Some(name) = text.strip_prefix("#if ") => is_wanted = values[name] == "true",
            _ => chosen.extend(is_wanted.then_some(line)),
        }
    }
    chosen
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
            let files = std::fs::read_dir(format!("{}/kits/{folder}", env!("CARGO_MANIFEST_DIR"))).unwrap();
            files
                .flatten()
                .filter(|file| file.path().extension().is_none_or(|extension| extension != "sh"))
                .count()
        };
        assert_eq!(count(""), KITS.len());
        for kit in KITS {
            assert_eq!(count(kit.name), kit.files.len() + kit.host_files.len() + 2);
            let automatic =
                (kit.name == "postgres").then(|| fill(kit, &[("automatic", "true")]).unwrap().files);
            for file in [fill(kit, &[]).unwrap().files, automatic.unwrap_or_default()].concat() {
                assert!(!file.text.contains(">>\"") && !file.text.contains("\"<<"), "{}", file.text);
                if file.command == "plan" {
                    let Checked { findings, warnings, .. } = check(&file.text).unwrap();
                    assert!(findings.is_empty() && warnings.is_empty(), "{findings:#?} {warnings:#?}");
                }
            }
        }
    }

    #[test]
    fn ordinary_values_reach_the_plan_and_wrong_ones_get_an_example() {
        let kit = Kit::find("active-active").unwrap();
        let query = r#"up{job=~"shop\\.(a|b)$"} > 0"#;
        for (name, given, expected) in [
            ("watch", "2m", "120"),
            ("watch", "7", "7"),
            ("max-errors", "0.5", "0.5"),
            ("balancers", "/run/lb.sock", "/run/lb.sock"),
            ("health", query, query),
        ] {
            let files = fill(&kit, &[("prometheus", "http://p.test"), (name, given)]).unwrap().files;
            let plan =
                check(&files.iter().find(|file| file.name == "leave.yaml").unwrap().text).unwrap().plan;
            assert_eq!(
                plan.params.iter().find(|param| param.name == name).unwrap().default.as_deref(),
                Some(expected)
            );
        }
        for wrong in ["", "lb", "lb:99999"] {
            assert!(fill(&kit, &[("balancers", wrong)]).unwrap_err()[0].contains("such as 10.0.1.2:9999"));
        }
    }

    #[test]
    fn every_query_names_the_tenant() {
        let files = fill(&Kit::find("active-active").unwrap(), &[("tenant", "a|b")]).unwrap().files;
        let plans = files.iter().filter(|file| file.command == "plan");
        let steps = plans.flat_map(|file| check(&file.text).unwrap().plan.steps);
        let tenants = steps.flat_map(|step| step.with).filter(|binding| binding.name == "tenant");
        assert_eq!(Vec::from_iter(tenants.map(|binding| binding.value.to_string())), ["a|b"; 7]);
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
            (("tls", "require"), "such as /etc/ssl/db-ca.pem"),
            (("primary-host", "db.east:5433"), "without a port"),
            (("name", "My Shop"), "`name`"),
        ] {
            let problems = fill(&kit, &[value]).unwrap_err().join("\n");
            assert!(problems.contains(expected) && !problems.contains("hunter2"), "{problems}");
        }
    }
}
