//! Sends one signal to the process that a pid file names.

use std::fs::{self, File};
use std::io::Read;
use std::time::Duration;

use rustix::process::{Pid, Signal, test_kill_process};

use super::{Params, is_baton};
use crate::os::host::boottime_ns;
use crate::os::process::Process;

/// How much later than its pid file a process may seem to have started. File times are coarse.
const CLOCK_TOLERANCE: Duration = Duration::from_secs(2);

pub(super) fn send_signal(params: &Params) -> Result<(), String> {
    let signal = match params.signal.as_str() {
        "" | "KILL" => Signal::KILL,
        "TERM" => Signal::TERM,
        other => return Err(format!("`signal` is `{other}`; write `KILL` or `TERM`")),
    };
    let file = &params.pid_file;
    let process =
        find_process(file).map_err(|reason| format!("cannot kill the process of {file}: {reason}"))?;
    process.signal(signal);
    println!("sent a signal to process {}", process.pid);
    Ok(())
}

pub(super) fn find_process(file: &str) -> Result<Process, String> {
    let metadata = fs::metadata(file).map_err(|error| error.to_string())?;
    if !metadata.is_file() {
        return Err("it is not a file".into());
    }
    let mut start = Vec::new();
    File::open(file)
        .and_then(|file| file.take(64).read_to_end(&mut start))
        .map_err(|error| error.to_string())?;
    let pid = String::from_utf8_lossy(&start).lines().next().and_then(|line| line.trim().parse::<i32>().ok());
    let pid = pid.filter(|pid| *pid > 1).ok_or("its first line is not a process id above 1")?;
    let process = Process::find(pid).filter(|process| !process.ended);
    let process = process.ok_or_else(|| format!("process {pid} is not running"))?;
    if is_baton(pid) {
        return Err(format!("process {pid} is Baton's own"));
    }
    let started = Duration::from_millis(process.start_time * 1000 / rustix::param::clock_ticks_per_second());
    let age = Duration::from_nanos(boottime_ns()).saturating_sub(started);
    let file_age = metadata.modified().ok().and_then(|modified| modified.elapsed().ok()).unwrap_or_default();
    if age + CLOCK_TOLERANCE < file_age {
        return Err(format!("process {pid} started after the file was written, so it is another process"));
    }
    let allowed = Pid::from_raw(pid).map_or(Ok(()), test_kill_process);
    allowed.map_err(|error| format!("the agent may not signal process {pid}: {error}"))?;
    Ok(process)
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};
    use std::time::UNIX_EPOCH;

    use super::*;

    #[test]
    fn only_the_process_that_the_file_was_written_for_is_found() {
        let mut child = Command::new("cat").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let file = tempfile::NamedTempFile::new().unwrap();
        let find = |text: String| {
            fs::write(file.path(), text).unwrap();
            find_process(file.path().to_str().unwrap()).map(|process| process.pid.cast_unsigned())
        };
        assert_eq!(find(format!("{}\r\n/var/lib/postgresql\n", child.id())), Ok(child.id()));
        file.as_file().set_modified(UNIX_EPOCH).unwrap();
        assert!(find_process(file.path().to_str().unwrap()).unwrap_err().contains("another process"));
        assert!(find(std::process::id().to_string()).unwrap_err().contains("Baton's own"));
        for text in ["", "1", "0", "-1", "postgres"] {
            assert!(find(text.into()).unwrap_err().contains("not a process id"), "{text}");
        }
        drop(child.stdin.take());
        child.wait().unwrap();
    }
}
