//! Inlines the scripts of the step templates and kits, so that plans and agents need no files.
//!
//! In their YAML files, an item `- !include FILE` becomes the text of that script.

use std::path::Path;
use std::{env, fs};

const PRELUDE: &str = ". ./prelude.sh\n";

fn main() {
    for folder in ["catalogue", "kits"] {
        println!("cargo::rerun-if-changed={folder}");
        inline_folder(Path::new(folder), Path::new(&env::var("OUT_DIR").expect("cargo sets it")));
    }
}

fn inline_folder(folder: &Path, out: &Path) {
    fs::create_dir_all(out.join(folder)).expect("a folder is created");
    for path in fs::read_dir(folder).expect("a folder").flatten().map(|file| file.path()) {
        if path.is_dir() {
            inline_folder(&path, out);
        } else if path.extension().is_some_and(|extension| extension == "yaml") {
            let text: String = read(&path).lines().map(|line| inline_script(folder, line)).collect();
            fs::write(out.join(path), text).expect("a file is written");
        }
    }
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("cannot read {}: {error}", path.display()))
}

fn inline_script(folder: &Path, line: &str) -> String {
    let Some((item, name)) = line.split_once("!include ") else { return format!("{line}\n") };
    let indent = " ".repeat(item.find('-').expect("an item of a list") + 2);
    let script = read(&folder.join(name));
    let script = script.replacen(PRELUDE, &shared_functions(&script), 1);
    // In a plan, `${` would begin a reference.
    let script = script.replace("${", "$${");
    let lines = script.lines().filter(|line| !line.trim_start().starts_with("# shellcheck "));
    lines.fold(format!("{item}|\n"), |text, line| text + format!("{indent}{line}").trim_end() + "\n")
}

/// The functions of the prelude that the script names, directly or not. Each may call only those above it.
fn shared_functions(script: &str) -> String {
    let mut functions = String::new();
    for function in read(Path::new("catalogue/prelude.sh")).rsplit("\n\n") {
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
