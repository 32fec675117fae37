//! Explains why a script that exists is "not found": its first line names an interpreter that is missing.

use std::fs::File;
use std::io::Read;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

/// Bytes. The kernel searches no further for the end of the first line.
const MAX_SHEBANG_BYTES: u64 = 256;

/// Explains which interpreter of a script is missing; `None` if the interpreter exists.
pub(super) fn missing_interpreter(script: &Path) -> Option<String> {
    let mut start = Vec::new();
    File::open(script).ok()?.take(MAX_SHEBANG_BYTES).read_to_end(&mut start).ok()?;
    let line = start.strip_prefix(b"#!")?.split(|byte| *byte == b'\n').next()?;
    let mut words = line.split(|byte| matches!(byte, b' ' | b'\t')).filter(|word| !word.is_empty());
    let interpreter = words.next()?;
    if Path::new(std::ffi::OsStr::from_bytes(interpreter)).exists() {
        return None;
    }
    let name = interpreter.escape_ascii();
    Some(match interpreter.ends_with(b"\r") {
        true => format!(
            "the file has Windows line ends, so its first line names `{name}`; convert it with `dos2unix`"
        ),
        false => format!("its interpreter `{name}` is not installed"),
    })
}

#[cfg(test)]
mod tests {
    use super::missing_interpreter;

    #[test]
    fn a_missing_interpreter_is_named() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let lacks = |text: &str| {
            std::fs::write(file.path(), text).unwrap();
            missing_interpreter(file.path())
        };
        let windows = lacks("#!/bin/sh\r\necho hi\r\n").unwrap();
        assert!(windows.contains(r"`/bin/sh\r`") && windows.contains("Windows"), "{windows}");
        assert!(lacks("#! /no/such/python3 -u\n").unwrap().contains("`/no/such/python3`"));
        assert_eq!(lacks("#!/bin/sh\n"), None);
        assert_eq!(lacks("echo hi\r\n"), None);
        assert_eq!(missing_interpreter("/no/such/file".as_ref()), None);
    }
}
