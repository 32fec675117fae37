//! Inlines the scripts of the step templates, so that plans and agents need no files.
//!
//! In `catalogue/NAME.yaml`, an item `- !include FILE` becomes the text of that script.

use std::path::Path;
use std::{env, fs};

fn main() {
    println!("cargo::rerun-if-changed=catalogue");
    let out = env::var("OUT_DIR").expect("cargo sets it");
    for file in fs::read_dir("catalogue").expect("the catalogue").flatten() {
        let name = file.file_name().into_string().expect("UTF-8");
        if name.ends_with(".yaml") {
            let text: String = read(&name).lines().map(inline_script).collect();
            fs::write(Path::new(&out).join(name), text).expect("a template is written");
        }
    }
}

fn read(name: &str) -> String {
    let path = Path::new("catalogue").join(name);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("cannot read {}: {error}", path.display()))
}

fn inline_script(line: &str) -> String {
    let Some((item, name)) = line.split_once("!include ") else { return format!("{line}\n") };
    let indent = " ".repeat(item.find('-').expect("an item of a list") + 2);
    let script = read(name);
    // In a plan, `${` would begin a reference.
    let script = script.replace(". ./prelude.sh\n", &shared_functions(&script)).replace("${", "$${");
    let lines = script.lines().filter(|line| !line.trim_start().starts_with("# shellcheck "));
    lines.fold(format!("{item}|\n"), |text, line| text + format!("{indent}{line}").trim_end() + "\n")
}

/// The functions of the prelude that the script names, directly or not. Each may call only those above it.
fn shared_functions(script: &str) -> String {
    let mut functions = String::new();
    for function in read("prelude.sh").rsplit("\n\n") {
        let Some((name, _)) = code(function).next().and_then(|line| line.split_once("()")) else { continue };
        let lines = code(script).chain(code(&functions));
        if lines.flat_map(|line| line.split([' ', ';', '|', '&', '(', ')', '\''])).any(|word| word == name) {
            functions = format!("{}\n{functions}", function.trim_end());
        }
    }
    functions
}

fn code(script: &str) -> impl Iterator<Item = &str> {
    script.lines().filter(|line| !line.trim_start().starts_with('#'))
}
