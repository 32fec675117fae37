//! The configuration file of a server.

use std::path::Path;

use anyhow::{Context, Result, ensure};

use crate::fields::Fields;
use crate::host::files;

/// The extension of the file that repeats Baton's line.
pub(super) const GUARD: &str = "baton";
const MAX_DEPTH: usize = 16;
const DEFAULTS: [(&str, &str); 3] =
    [("dbfilename", "dump.rdb"), ("appendfilename", "appendonly.aof"), ("appenddirname", "appendonlydir")];

/// The last value of each directive, from this file and those that it includes, except Baton's own.
pub(super) fn read(file: &Path) -> Result<Fields> {
    let mut directives = Fields(DEFAULTS.map(|(name, value)| (name.to_owned(), value.to_owned())).into());
    add_file(&mut directives, file, 0)?;
    Ok(directives)
}

fn add_file(directives: &mut Fields, file: &Path, depth: usize) -> Result<()> {
    ensure!(depth < MAX_DEPTH, "{} includes itself", file.display());
    let text = files::read(file)?.with_context(|| format!("{} does not exist", file.display()))?;
    for (name, value) in text.lines().filter_map(|line| line.trim().split_once(char::is_whitespace)) {
        let value = value.trim_start().trim_matches(['"', '\'']);
        match name.to_lowercase().as_str() {
            "include" if Path::new(value) == file.with_added_extension(GUARD) => {}
            "include" => {
                // The server changes its directory as soon as it reads `dir`.
                let pattern = Path::new(directives.get("dir")).join(value);
                files::matching(&pattern.to_string_lossy())
                    .try_for_each(|file| add_file(directives, &file, depth + 1))?;
            }
            "replicaof" | "slaveof" => {
                _ = directives.0.insert("replicaof".to_owned(), crate::exit::one_line(value))
            }
            name => _ = directives.0.insert(name.to_owned(), value.to_owned()),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;

    #[test]
    fn the_last_directive_wins_in_any_spelling_and_any_file() {
        let folder = tempfile::Builder::new().prefix("a b").tempdir().unwrap();
        let (dir, file) = (folder.path().to_str().unwrap(), folder.path().join("redis.conf"));
        fs::write(
            &file,
            format!("  DIR\t\"{dir}\" \r\n# dir /old\r\nreplicaof 127.0.0.1 1\r\ninclude *.more"),
        )
        .unwrap();
        fs::write(folder.path().join("a.more"), "SlaveOf east   6379").unwrap();
        let found = super::read(&file).unwrap();
        assert_eq!(
            ["dir", "replicaof", "dbfilename"].map(|name| found.get(name)),
            [dir, "east 6379", "dump.rdb"]
        );
        fs::write(folder.path().join("b.more"), "include b.more").unwrap();
        assert!(super::read(&file).is_err());
    }
}
