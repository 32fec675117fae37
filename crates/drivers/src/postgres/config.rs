//! The files with a server's settings.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Result, ensure};

use super::side::Side;
use crate::host::files;

pub(super) const AUTO_CONF: &str = "postgresql.auto.conf";
/// The server's own limit.
const MAX_DEPTH: usize = 10;
pub(super) const TARGETS: [&str; 5] = [
    "recovery_target",
    "recovery_target_lsn",
    "recovery_target_name",
    "recovery_target_time",
    "recovery_target_xid",
];

/// All settings in a `postgresql.conf`, the files that it includes, and `postgresql.auto.conf`. The last one of a name counts.
pub(super) struct Config {
    pub(super) settings: Vec<(String, String)>,
    pub(super) files: Vec<PathBuf>,
    pub(super) data: PathBuf,
}

impl Config {
    pub(super) fn read(file: &Path) -> Result<Config> {
        let mut config = Config {
            settings: Vec::new(),
            files: Vec::new(),
            data: file.parent().unwrap_or(file).to_owned(),
        };
        config.include(file, 0)?;
        if let Some(data) = config.get("data_directory") {
            config.data = data.trim_end_matches('/').into();
        }
        config.include(&config.data.join(AUTO_CONF), 0)?;
        Ok(config)
    }

    fn include(&mut self, file: &Path, depth: usize) -> Result<()> {
        ensure!(depth <= MAX_DEPTH, "{} includes itself; correct it", file.display());
        self.files.push(file.to_owned());
        for (name, value) in files::read(file)?.unwrap_or_default().lines().filter_map(parse_line) {
            let named = file.with_file_name(&value);
            match name.as_str() {
                "include" | "include_if_exists" => self.include(&named, depth + 1)?,
                "include_dir" => {
                    let is_read = |path: &&PathBuf| {
                        files::name(path).ends_with(".conf")
                            && !files::name(path).starts_with('.')
                            && path.is_file()
                    };
                    files::list(&named)?
                        .iter()
                        .filter(is_read)
                        .try_for_each(|path| self.include(path, depth + 1))?;
                    self.files.push(named);
                }
                _ => self.settings.push((name, value)),
            }
        }
        Ok(())
    }

    /// `None` if it is missing or empty.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.settings
            .iter()
            .rfind(|(own, _)| own == name)
            .map(|(_, value)| value.as_str())
            .filter(|value| !value.is_empty())
    }

    pub(super) fn targets(&self) -> impl Iterator<Item = &'static str> {
        TARGETS.into_iter().filter(|name| self.get(name).is_some())
    }
}

/// The name and the value. `None` for a comment.
fn parse_line(line: &str) -> Option<(String, String)> {
    let line = line.trim_start();
    let (name, rest) = line.split_at(
        line.find(|sign: char| !sign.is_alphanumeric() && !"_.".contains(sign)).filter(|at| *at > 0)?,
    );
    let (name, rest) = (name.to_lowercase(), rest.trim_start().trim_start_matches('=').trim_start());
    let Some(quoted) = rest.strip_prefix('\'') else {
        return Some((name, rest.split(|sign: char| sign == '#' || sign.is_whitespace()).next()?.to_owned()));
    };
    let (mut signs, mut value) = (quoted.chars().peekable(), String::new());
    loop {
        match signs.next()? {
            '\'' if signs.next_if_eq(&'\'').is_none() => return Some((name, value)),
            '\\' => value.push(signs.next()?),
            sign => value.push(sign),
        }
    }
}

pub(super) fn format_line(name: &str, value: &str) -> String {
    format!("{name} = '{}'", value.replace('\\', "\\\\").replace('\'', "''").replace('\n', "\\n"))
}

/// The lines of `postgresql.auto.conf`, the only file whose settings Baton changes. They may have any encoding.
pub(super) struct AutoConf(Vec<Vec<u8>>);

impl AutoConf {
    pub(super) fn read(side: &Side) -> Result<AutoConf> {
        let path = side.file(AUTO_CONF);
        let bytes = files::optional(fs::read(&path), &path)?.unwrap_or_default();
        Ok(AutoConf(
            bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()).map(<[u8]>::to_vec).collect(),
        ))
    }

    pub(super) fn has(mut self, is_it: impl Fn(&str, &str) -> bool) -> bool {
        self.remove(is_it).is_some()
    }

    pub(super) fn edit(side: &Side, change: impl FnOnce(&mut AutoConf)) -> Result<()> {
        let AutoConf(old) = AutoConf::read(side)?;
        let mut new = AutoConf(old.clone());
        change(&mut new);
        if new.0 == old {
            return Ok(());
        }
        new.0.push(Vec::new());
        files::write(&side.file(AUTO_CONF), &new.0.join(&b'\n'))
    }

    /// Removes the lines that `is_it` selects by their name and value, and returns the last value.
    pub(super) fn remove(&mut self, is_it: impl Fn(&str, &str) -> bool) -> Option<String> {
        let parse = |line: &[u8]| parse_line(&String::from_utf8_lossy(line));
        let removed =
            self.0.extract_if(.., |line| parse(line).is_some_and(|(name, value)| is_it(&name, &value)));
        Some(parse(&removed.last()?)?.1)
    }

    /// An earlier line counts again once this one is removed.
    pub(super) fn append(&mut self, name: &str, value: &str) {
        self.0.push(format_line(name, value).into_bytes());
    }

    pub(super) fn set(&mut self, name: &str, value: &str) {
        self.remove(|own, _| own == name);
        self.append(name, value);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_read_as_the_server_reads_them() {
        for (line, expected) in [
            ("port = 5433\t\t# (change requires restart)", Some(("port", "5433"))),
            ("  Port '5433'\r", Some(("port", "5433"))),
            ("port=5433#x", Some(("port", "5433"))),
            (r"a.b = 'it''s \'#\\' # c", Some(("a.b", r"it's '#\"))),
            ("#port = 5432", None),
            ("", None),
        ] {
            assert_eq!(parse_line(line), expected.map(|(name, value)| (name.into(), value.into())), "{line}");
        }
        assert_eq!(parse_line(&format_line("a", r"x='\' ü")).unwrap().1, r"x='\' ü");
    }

    #[test]
    fn the_last_file_counts_and_an_edit_keeps_links_and_foreign_bytes() {
        let folder = tempfile::tempdir().unwrap();
        let side = Side::with(folder.path(), &[]);
        let port = || Config::read(&side.file("postgresql.conf")).unwrap().get("port").unwrap().to_owned();
        fs::create_dir(side.file("conf.d")).unwrap();
        for (name, text) in [
            ("postgresql.conf", &b"port = 1\ninclude_dir 'conf.d'"[..]),
            ("conf.d/a.conf", b"port = 2"),
            ("conf.d/b.bak", b"port = 3"),
            ("linked", b"x = '\xfc'"),
        ] {
            fs::write(side.file(name), text).unwrap();
        }
        std::os::unix::fs::symlink("linked", side.file(AUTO_CONF)).unwrap();
        assert_eq!(port(), "2");
        AutoConf::edit(&side, |file| file.set("port", "4")).unwrap();
        assert_eq!(port(), "4");
        assert_eq!(fs::read(side.file("linked")).unwrap(), b"x = '\xfc'\nport = '4'\n");
    }
}
