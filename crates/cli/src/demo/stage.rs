//! The target of the demo: folders that stand for regions, a shop with orders, and a file with the port to which
//! customers are sent.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

use crate::demo::shop;

/// The number of orders placed before the region is lost.
pub(crate) const ORDERS: usize = 3;
/// The region that is lost.
pub(crate) const FROM: &str = "east";
/// The region that takes over.
pub(crate) const TO: &str = "west";

/// The state of the target before the failover.
pub(crate) struct Stage {
    /// The folder with all its files.
    pub(crate) world: PathBuf,
    /// The port of the shop that is lost.
    pub(crate) from_port: u16,
    /// The port of the shop that takes over.
    pub(crate) to_port: u16,
}

impl Stage {
    /// Opens the shop and places the first orders.
    pub(crate) fn set(folder: &Path) -> anyhow::Result<Stage> {
        let [from_port, to_port] = free_ports()?;
        let stage = Stage { world: folder.join("world"), from_port, to_port };
        let region = stage.world.join(FROM);
        std::fs::create_dir_all(&region)?;
        shop::open(FROM, stage.from_port, &region.join("orders"), &region.join("shop.pid"))?;
        std::fs::write(stage.world.join("endpoint"), format!("{}\n", stage.from_port))?;
        for number in 1..=ORDERS {
            shop::order(stage.customer_port()?, &format!("order {number}"))?;
        }
        Ok(stage)
    }

    /// The port to which customers are sent.
    pub(crate) fn customer_port(&self) -> anyhow::Result<u16> {
        Ok(std::fs::read_to_string(self.world.join("endpoint"))?.trim().parse()?)
    }

    /// The plan's parameters for this target.
    pub(crate) fn params(&self) -> anyhow::Result<BTreeMap<String, String>> {
        let program = std::env::current_exe()?.display().to_string();
        let params = [
            ("from", FROM.to_owned()),
            ("to", TO.to_owned()),
            ("w", self.world.display().to_string()),
            ("baton", program),
            ("from-port", self.from_port.to_string()),
            ("to-port", self.to_port.to_string()),
        ];
        Ok(params.map(|(name, value)| (name.to_owned(), value)).into())
    }

    /// The lines of a file in the target's folder; none if the file is missing.
    pub(crate) fn lines(&self, file: &str) -> Vec<String> {
        let text = std::fs::read_to_string(self.world.join(file)).unwrap_or_default();
        text.lines().map(str::to_owned).collect()
    }
}

/// Two different free ports. They are different because both are held at the same time.
fn free_ports() -> std::io::Result<[u16; 2]> {
    let listeners = [TcpListener::bind("127.0.0.1:0")?, TcpListener::bind("127.0.0.1:0")?];
    Ok([listeners[0].local_addr()?.port(), listeners[1].local_addr()?.port()])
}

impl Drop for Stage {
    /// Ends the first shop, which the demo itself started.
    fn drop(&mut self) {
        let pid = std::fs::read_to_string(self.world.join(FROM).join("shop.pid"));
        let pid = pid.ok().and_then(|text| text.trim().parse().ok()).and_then(rustix::process::Pid::from_raw);
        if let Some(pid) = pid
            && shop::is_open(self.from_port)
        {
            let _ = rustix::process::kill_process(pid, rustix::process::Signal::KILL);
        }
    }
}
