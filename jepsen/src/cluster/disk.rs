//! A node's own disk: ext4 on a loop device. It can lose power, fill up and recover.

use std::fs::{self, File};
use std::os::fd::AsRawFd as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::Context as _;

use crate::sandbox::{find_program, run_program};

/// Large enough for a coordinator, which needs 128 MiB of free space to take part again.
const DISK_BYTES: u64 = 320 << 20;

/// How long strace may take to detach from all threads of a process.
const DETACH_TIMEOUT: Duration = Duration::from_secs(2);

/// `EXT4_IOC_SHUTDOWN`, and its flag that drops all unsynced data, including the journal's last transactions.
const SHUTDOWN: libc::c_ulong = 0x8004_587d;
const WITHOUT_FLUSH: u32 = 2;

#[derive(Debug)]
pub(crate) struct Disk {
    image: PathBuf,
    mount: PathBuf,
}

impl Disk {
    /// Creates and mounts the disk.
    ///
    /// # Errors
    /// If the tools refuse.
    pub(crate) fn create(place: &Path) -> anyhow::Result<Disk> {
        let disk = Disk { image: place.join("image"), mount: place.join("disk") };
        fs::create_dir_all(&disk.mount)?;
        File::create(&disk.image)?.set_len(DISK_BYTES)?;
        let quick = ["-q", "-F", "-m", "0", "-E", "lazy_itable_init=1,lazy_journal_init=1,nodiscard"];
        run_program("mkfs.ext4", &[&quick[..], &[text(&disk.image)]].concat())?;
        disk.mount()?;
        Ok(disk)
    }

    /// # Errors
    /// If it cannot be mounted.
    pub(crate) fn mount(&self) -> anyhow::Result<()> {
        // Unmounting also releases the loop device.
        run_program("mount", &["-o", "loop,errors=remount-ro", text(&self.image), text(&self.mount)])?;
        Ok(())
    }

    /// Simulates a power failure: unsynced data is lost. Kill all writers first, because a sync that is in progress may
    /// report success.
    ///
    /// # Errors
    /// If the kernel refuses.
    pub(crate) fn cut_power(&self) -> anyhow::Result<()> {
        let folder = File::open(&self.mount)?;
        // SAFETY: the descriptor is open, and the flag is read while the call lasts.
        let result = unsafe { libc::ioctl(folder.as_raw_fd(), SHUTDOWN, std::ptr::from_ref(&WITHOUT_FLUSH)) };
        if result != 0 {
            return Err(std::io::Error::last_os_error()).context("the disk's power cannot be cut");
        }
        Ok(())
    }

    /// Remounts the disk after a power failure, which replays its journal.
    ///
    /// # Errors
    /// If it cannot be mounted again.
    pub(crate) fn restore_power(&self) -> anyhow::Result<()> {
        let deadline = Instant::now() + Duration::from_secs(10);
        // Processes that were killed a moment ago may hold it still.
        while let Err(error) = run_program("umount", &[text(&self.mount)]) {
            if Instant::now() > deadline {
                return Err(error);
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        self.mount()
    }

    /// Fills the disk.
    ///
    /// # Errors
    /// If it cannot be filled.
    pub(crate) fn fill(&self) -> anyhow::Result<()> {
        let filler = self.mount.join("filler");
        let file = File::create(&filler)?;
        let mut part = 64_u64 << 20;
        let mut length = 0;
        while part >= 4096 {
            match rustix::fs::fallocate(&file, rustix::fs::FallocateFlags::empty(), length, part) {
                Ok(()) => length += part,
                Err(rustix::io::Errno::NOSPC) => part /= 2,
                Err(error) => return Err(error).context("the disk cannot be filled"),
            }
        }
        Ok(())
    }

    /// Frees the space again, and syncs so that it stays free after a power failure.
    pub(crate) fn remove_filler(&self) {
        let _ = fs::remove_file(self.mount.join("filler"));
        let _ = File::open(&self.mount).and_then(|folder| folder.sync_all());
    }
}

/// Delays or fails the syncs of a process until this is dropped.
#[derive(Debug)]
pub(crate) struct FaultySyncs {
    strace: std::process::Child,
}

impl FaultySyncs {
    /// `what` is the injection in strace's syntax: `error=EIO`, `delay_enter=200000`.
    ///
    /// # Errors
    /// If strace is not installed or cannot attach.
    pub(crate) fn of(pid: i32, what: &str, log: &Path) -> anyhow::Result<FaultySyncs> {
        let mut command = Command::new(find_program("strace").context("strace is not installed")?);
        command.args(["-f", "-qq", "-e", "trace=fsync,fdatasync", "-e"]);
        command.arg(format!("inject=fsync,fdatasync:{what}")).arg("-o").arg(log);
        command.args(["-p", &pid.to_string()]);
        command.stdout(std::process::Stdio::null()).stderr(std::process::Stdio::null());
        Ok(FaultySyncs { strace: command.spawn()? })
    }
}

impl Drop for FaultySyncs {
    fn drop(&mut self) {
        // SIGTERM lets strace leave the process as it found it.
        if let Some(pid) = rustix::process::Pid::from_raw(self.strace.id() as i32) {
            let _ = rustix::process::kill_process(pid, rustix::process::Signal::TERM);
        }
        let deadline = Instant::now() + DETACH_TIMEOUT;
        while matches!(self.strace.try_wait(), Ok(None)) && Instant::now() < deadline {
            std::thread::sleep(Duration::from_millis(5));
        }
        // strace hangs if the process has just died of its failed sync. Then there is nothing to detach from.
        let _ = self.strace.kill();
        let _ = self.strace.wait();
    }
}

/// Inverts one byte, if it still exists.
pub(crate) fn flip_byte(file: &Path, at: u64) -> anyhow::Result<()> {
    let Ok(open) = File::options().read(true).write(true).open(file) else { return Ok(()) };
    let mut byte = [0];
    if open.read_at(&mut byte, at)? == 1 {
        open.write_all_at(&[!byte[0]], at)?;
        open.sync_all()?;
    }
    Ok(())
}

fn text(path: &Path) -> &str {
    path.to_str().expect("the suite's own paths are UTF-8")
}
