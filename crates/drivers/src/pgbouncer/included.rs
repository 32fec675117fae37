//! The file with the databases of one service. A person writes its lines, and Baton sets their `host` and `port`.

use std::fs::{self, File};
use std::path::Path;

use anyhow::{Context, Result, bail, ensure};

use crate::call::{Address, Values};
use crate::host::files;
use crate::host::owner::as_owner_of;

const MAX_BYTES: u64 = 1 << 20;
/// Begins the name of a database that exists only for a moment.
pub(super) const TRIAL_PREFIX: &str = "baton_trial_";

fn load(path: &Path) -> Result<String> {
    let found = fs::symlink_metadata(path).with_context(|| {
        format!(
            "cannot read {}; `baton service connect NAME --for pgbouncer` prints that file",
            path.display()
        )
    })?;
    ensure!(
        found.is_file() && found.len() <= MAX_BYTES,
        "{} is a link, or no file of up to 1 MiB; give the pooler's `file` the path of the file itself",
        path.display()
    );
    fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))
}

/// The names of the databases.
pub(super) fn read(values: &Values) -> Result<Vec<String>> {
    let nowhere = Address { host: String::new(), port: 0 };
    Ok(rewrite(&load(values.get("file").as_ref())?, &nowhere)?.0)
}

/// The same, once all lines name the primary.
pub(super) fn point(values: &Values) -> Result<Vec<String>> {
    write(values, "")
}

/// The same with a further line.
pub(super) fn write(values: &Values, further: &str) -> Result<Vec<String>> {
    let path = Path::new(values.get("file"));
    let (old, directory) = (load(path)?, path.with_file_name(""));
    let (names, new) =
        rewrite(&old, &values.primary()?).with_context(|| format!("cannot use {}", path.display()))?;
    let new = new + further;
    // Also without a change, so that a person learns of it before a move.
    ensure!(files::is_writable(&directory), "the agent cannot write to {}", directory.display());
    if new != old {
        // The services and poolers of one directory share the name of the draft.
        let turn = File::open(&directory)?;
        super::record::lock(&turn)?;
        as_owner_of(&directory, || files::write(path, new.as_bytes()))?;
    }
    Ok(names)
}

fn rewrite(text: &str, Address { host, port }: &Address) -> Result<(Vec<String>, String)> {
    let (mut names, mut new) = (Vec::new(), String::new());
    for (number, line) in (1..).zip(text.trim_start_matches('\u{feff}').lines().map(str::trim)) {
        if line.starts_with(TRIAL_PREFIX) {
            continue;
        } else if line.is_empty() || line.starts_with([';', '#']) || line == "[databases]" {
            new += &format!("{line}\n");
            continue;
        }
        let Some((name, settings)) = line
            .split_once('=')
            .map(|(name, rest)| (name.trim(), rest))
            .filter(|(name, _)| !["", "*"].contains(name))
        else {
            bail!(
                "line {number} names no single database; the file may have only lines such as `shop = dbname=shop`"
            );
        };
        let mut is_quoted = false;
        let words = settings.split(|sign: char| {
            is_quoted ^= sign == '\'';
            sign.is_whitespace() && !is_quoted
        });
        let is_address = |word: &str| {
            word.split_once('=')
                .is_some_and(|(key, value)| ["host", "port"].contains(&key) && !value.is_empty())
        };
        // The last value counts, so an address that is written in another way does no harm.
        let kept = String::from_iter(
            words.filter(|word| !word.is_empty() && !is_address(word)).map(|word| format!("{word} ")),
        );
        new += &format!("{name} = {kept}host={host} port={port}\n");
        names.push(name.trim_matches('"').to_owned());
    }
    ensure!(!names.is_empty(), "it has no database; add a line such as `shop = dbname=shop`");
    Ok((names, new))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_address_of_each_database_changes() {
        let west = Address { host: "10.0.2.7".into(), port: 5433 };
        let saved = "\u{feff}; ours\r\nshop=host=10.0.1.7  password='a  host=b''c' port=5432\r\nmail =";
        let (names, new) = rewrite(saved, &west).unwrap();
        assert_eq!(names, ["shop", "mail"]);
        assert_eq!(
            new,
            "; ours\nshop = password='a  host=b''c' host=10.0.2.7 port=5433\nmail = host=10.0.2.7 port=5433\n"
        );
        assert_eq!(rewrite(&new, &west).unwrap().1, new);
        for foreign in ["", "* = host=a", "shop = dbname=shop\n[pgbouncer]\nlisten_port = 6432"] {
            assert!(rewrite(foreign, &west).is_err(), "{foreign}");
        }
    }
}
