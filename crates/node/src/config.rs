//! A coordinator's configuration.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use baton_transport::connect::check_address;
use serde::Deserialize;

/// Everything a coordinator needs to know before it opens its data.
#[derive(Debug, Clone)]
pub struct Config {
    /// This member's id; never given to another data folder.
    pub id: u64,
    /// The region that it runs in.
    pub region: String,
    /// The address that it listens on.
    pub listen: SocketAddr,
    /// How others reach it, `HOST:PORT`.
    pub advertise: String,
    /// The folder for its data, and for nothing else.
    pub data_dir: PathBuf,
    /// Every member's address by id, this one's included, for the first start of a cluster. Afterwards the members come
    /// from the log.
    pub peers: BTreeMap<u64, String>,
    /// The address of a member of the cluster that this one should join.
    pub join: Option<String>,
    /// How often a leader sends a heartbeat. An answer that takes longer does not count, so this must be well above the
    /// slowest round trip between members.
    pub heartbeat_ms: u64,
    /// The shortest and the longest election timeout. A leader that falls silent is replaced after about their sum.
    pub election_ms: (u64, u64),
    /// How long an agent counts as live after its last renewal.
    pub lease_ms: u64,
    /// How often an agent renews if there are few agents. With more of them each renews less often, to keep the total
    /// near 600 renewals a second.
    pub renew_ms: u64,
    /// A snapshot is taken after this many log entries.
    pub snapshot_after: u64,
    /// How long a member of the preferred region must have been healthy before the leader hands over to it.
    pub prefer_after_ms: u64,
    /// Whether `baton drill leader` may freeze or kill this coordinator while it leads.
    pub drills: bool,
    /// Where it answers monitoring, if anywhere.
    pub observe: Option<SocketAddr>,
    /// Where people find its console, `HOST:PORT`, so that the consoles of others can lead them there.
    pub console: Option<String>,
    /// The address of that console in links, such as `https://baton.example.com`.
    pub console_url: Option<String>,
    /// The folder with its certificate. Without one, every caller has full access.
    pub certs: Option<PathBuf>,
    /// Whether it still takes connections without TLS, while a cluster gets its certificates.
    pub plain: bool,
}

/// The keys of the file given with `--config`. A missing key keeps its default.
#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Settings {
    advertise: Option<String>,
    heartbeat_ms: Option<u64>,
    election_ms: Option<(u64, u64)>,
    lease_ms: Option<u64>,
    renew_ms: Option<u64>,
    snapshot_after: Option<u64>,
    prefer_after_ms: Option<u64>,
    drills: Option<bool>,
}

/// Why a configuration cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The file cannot be read.
    #[error("cannot read the configuration {}: {error}", .path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The file system's error.
        error: std::io::Error,
    },
    /// The file is not valid TOML, or has an unknown key.
    #[error("the configuration {} cannot be used: {error}", .path.display())]
    Syntax {
        /// The file.
        path: PathBuf,
        /// Where and why.
        error: toml::de::Error,
    },
    /// Two settings contradict each other.
    #[error("{0}")]
    Contradiction(String),
}

/// How far apart the coordinators are, which decides the timeouts. A heartbeat must be answered before the next one is
/// sent. A silent leader is replaced after five to nine missing heartbeats, so that a lost packet does not count as a death.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Profile {
    /// Round trips of up to 25 ms. A silent leader is replaced in less than half a second.
    Lan,
    /// Regions of one continent, round trips of up to 100 ms. A silent leader is replaced in about a second.
    Regional,
    /// Regions around the world, round trips of up to 250 ms. A silent leader is replaced in about two seconds.
    Wan,
}

impl Profile {
    /// The interval of the heartbeats, in milliseconds.
    pub fn heartbeat_ms(self) -> u64 {
        self.times().0
    }

    /// Heartbeat, shortest and longest election timeout, lease and renewal, in milliseconds. An agent gives up on a
    /// silent leader after three renewals, which is just before the election.
    fn times(self) -> (u64, (u64, u64), u64, u64) {
        match self {
            Profile::Lan => (50, (150, 300), 5000, 140),
            Profile::Regional => (150, (300, 600), 5000, 275),
            Profile::Wan => (375, (750, 1250), 10_000, 600),
        }
    }
}

impl Config {
    /// Uses a profile's times.
    pub fn apply_profile(&mut self, profile: Profile) {
        (self.heartbeat_ms, self.election_ms, self.lease_ms, self.renew_ms) = profile.times();
    }

    /// A configuration with the defaults of a local network.
    pub fn new(
        id: u64,
        region: impl Into<String>,
        listen: SocketAddr,
        data_dir: impl Into<PathBuf>,
        peers: BTreeMap<u64, String>,
    ) -> Self {
        let advertise = peers.get(&id).cloned();
        let (heartbeat_ms, election_ms, lease_ms, renew_ms) = Profile::Lan.times();
        Self {
            id,
            region: region.into(),
            listen,
            advertise: advertise.unwrap_or_else(|| listen.to_string()),
            data_dir: data_dir.into(),
            peers,
            join: None,
            heartbeat_ms,
            election_ms,
            lease_ms,
            renew_ms,
            snapshot_after: 2000,
            prefer_after_ms: 10_000,
            drills: false,
            observe: None,
            console: None,
            console_url: None,
            certs: None,
            plain: false,
        }
    }

    /// Applies the settings of a TOML file.
    ///
    /// # Errors
    /// If the file cannot be read, or names a key that does not exist.
    pub fn read(&mut self, path: &Path) -> Result<(), Error> {
        let text =
            std::fs::read_to_string(path).map_err(|error| Error::Read { path: path.to_path_buf(), error })?;
        let settings: Settings =
            toml::from_str(&text).map_err(|error| Error::Syntax { path: path.to_path_buf(), error })?;
        self.advertise = settings.advertise.unwrap_or(self.advertise.clone());
        self.heartbeat_ms = settings.heartbeat_ms.unwrap_or(self.heartbeat_ms);
        self.election_ms = settings.election_ms.unwrap_or(self.election_ms);
        self.lease_ms = settings.lease_ms.unwrap_or(self.lease_ms);
        self.renew_ms = settings.renew_ms.unwrap_or(self.renew_ms);
        self.snapshot_after = settings.snapshot_after.unwrap_or(self.snapshot_after);
        self.prefer_after_ms = settings.prefer_after_ms.unwrap_or(self.prefer_after_ms);
        self.drills = settings.drills.unwrap_or(self.drills);
        Ok(())
    }

    /// Rejects settings that cannot work.
    ///
    /// # Errors
    /// [`Error::Contradiction`] with the reason.
    pub fn check(&self) -> Result<(), Error> {
        let contradiction = |text: String| Err(Error::Contradiction(text));
        let (shortest, longest) = self.election_ms;
        if !self.peers.is_empty() && !self.peers.contains_key(&self.id) {
            return contradiction(format!(
                "--peers does not name member {}: it lists every member, this one included",
                self.id
            ));
        }
        let advertised = Some(&self.advertise).filter(|address| **address != self.listen.to_string());
        for address in self.peers.values().chain(advertised).chain(&self.join) {
            check_address(address).map_err(Error::Contradiction)?;
        }
        if shortest >= longest || shortest < 2 * self.heartbeat_ms || self.heartbeat_ms == 0 {
            return contradiction(format!(
                "election_ms = [{shortest}, {longest}] does not fit heartbeat_ms = {}: the second must be \
                 larger than the first, and the first at least two heartbeats",
                self.heartbeat_ms
            ));
        }
        if self.lease_ms < 2 * self.renew_ms || self.renew_ms == 0 {
            return contradiction(format!(
                "lease_ms = {} does not fit renew_ms = {}: an agent must be able to renew twice in a lease",
                self.lease_ms, self.renew_ms
            ));
        }
        if self.snapshot_after == 0 {
            return contradiction(
                "snapshot_after = 0 is not valid: remove the setting, or use a positive number".into(),
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config() -> Config {
        let peers = [(1, "127.0.0.1:7001"), (2, "127.0.0.1:7002")];
        let peers = peers.map(|(id, address)| (id, address.to_owned())).into();
        let listen = "127.0.0.1:7001".parse().unwrap();
        Config::new(1, "east", listen, "/data", peers)
    }

    fn read(text: &str) -> Result<Config, Error> {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("baton.toml");
        std::fs::write(&path, text).unwrap();
        let mut config = config();
        config.read(&path)?;
        config.check()?;
        Ok(config)
    }

    #[test]
    fn a_file_sets_what_it_names_and_nothing_else() {
        let config = read("lease_ms = 9000\nelection_ms = [400, 800]").unwrap();
        assert_eq!((config.lease_ms, config.renew_ms), (9000, 140));
        assert_eq!(config.election_ms, (400, 800));
    }

    #[test]
    fn every_profile_fits_together() {
        for profile in [Profile::Lan, Profile::Regional, Profile::Wan] {
            let mut config = config();
            config.apply_profile(profile);
            config.check().unwrap();
        }
    }

    #[test]
    fn an_unknown_key_is_named_with_its_place() {
        let error = read("leese_ms = 9000").unwrap_err().to_string();
        assert!(error.contains("leese_ms") && error.contains("line 1"), "{error}");
        assert!(error.contains("expected one of"), "{error}");
    }

    #[test]
    fn contradictions_are_refused() {
        let wrong =
            ["heartbeat_ms = 100", "election_ms = [300, 300]", "renew_ms = 4000", "snapshot_after = 0"];
        for text in wrong {
            assert!(matches!(read(text), Err(Error::Contradiction(_))), "{text}");
        }
        let mut alone = config();
        alone.peers.remove(&1);
        assert!(alone.check().unwrap_err().to_string().contains("does not name member 1"));
    }
}
