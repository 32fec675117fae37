//! The clusters that this user knows by name. Each is a folder with a certificate, or with the files `servers` and `certs-path`.
//!
//! | below `~/.config/baton` | has |
//! |---|---|
//! | the folder itself | the first login, where scripts and older releases expect it |
//! | `contexts/NAME` | the other contexts |
//! | `dev/NAME` | the context of a `baton dev`, while that locks the folder |
//! | `context` | the name that was chosen |

use std::fs::{self, File};
use std::path::{Path, PathBuf};

use baton_identity::credentials::Credentials;
use baton_identity::folder::{Folder, ROOT};
use baton_identity::name::VerifiedIdentity;

use crate::failure::{Exit, Failure, io};

const CHOSEN: &str = "context";
const NAME: &str = "name";
const CERTS: &str = "certs-path";

/// One cluster, and the login for it.
#[derive(Debug, Clone)]
pub(crate) struct Context {
    pub(crate) name: String,
    pub(crate) folder: Folder,
    pub(crate) is_dev: bool,
}

impl Context {
    /// The folder of its certificate.
    pub(crate) fn certs(&self) -> Option<PathBuf> {
        let own = self.folder.is_filled().then(|| self.folder.path().to_owned());
        own.or_else(|| read_line(&self.folder, CERTS).map(PathBuf::from))
    }

    /// Its coordinators. Empty if the folder of its certificate names them.
    pub(crate) fn servers(&self) -> Vec<String> {
        if self.folder.is_filled() { Vec::new() } else { self.folder.servers_after(&[]) }
    }

    /// Stores where its cluster and its certificate are.
    pub(crate) fn point_at(&self, servers: &[String], certs: Option<&Path>) -> Result<(), Failure> {
        let certs = certs
            .map(std::path::absolute)
            .transpose()
            .map_err(io("cannot find the certificate directory"))?;
        self.folder.write(CERTS, &certs.unwrap_or_default().to_string_lossy())?;
        Ok(self.folder.keep_servers(servers)?)
    }
}

/// All contexts of this user.
#[derive(Debug)]
pub(crate) struct Contexts {
    home: Folder,
    pub(crate) all: Vec<Context>,
}

impl Contexts {
    pub(crate) fn read(home: &Path) -> Contexts {
        let home = Folder::at(home);
        let mut all = Vec::from_iter(home.is_filled().then(|| {
            let name = read_line(&home, NAME).or_else(|| Some(identity(home.path())?.cluster));
            Context { name: name.unwrap_or_else(|| "default".into()), folder: home.clone(), is_dev: false }
        }));
        for (parent, is_dev) in [("contexts", false), ("dev", true)] {
            for entry in fs::read_dir(home.path().join(parent)).into_iter().flatten().flatten() {
                let name = entry.file_name().to_string_lossy().into_owned();
                let context = Context { name, folder: Folder::at(entry.path()), is_dev };
                let is_locked =
                    || File::open(entry.path()).is_ok_and(|folder| folder.try_lock_shared().is_err());
                if (context.certs().is_some() || !context.servers().is_empty()) && (!is_dev || is_locked()) {
                    all.push(context);
                }
            }
        }
        all.sort_by_key(|context| (context.is_dev, context.name.clone()));
        Contexts { home, all }
    }

    pub(crate) fn find(&self, name: &str) -> Option<&Context> {
        self.all.iter().find(|context| context.name == name)
    }

    /// The context with this name, or else the chosen one. One that is gone is an error, so that no command reaches
    /// another cluster in its place.
    pub(crate) fn select(&self, name: Option<&str>) -> Result<Option<&Context>, Failure> {
        let Some(name) = name.map(str::to_owned).or_else(|| read_line(&self.home, CHOSEN)) else {
            let file = self.home.path().join(CHOSEN);
            if file.symlink_metadata().is_ok() {
                return Err(Failure::usage(format!("{} is empty, unreadable or not UTF-8", file.display()))
                    .hint("`baton context use NAME` writes it again"));
            }
            return Ok(self.all.iter().find(|context| context.folder == self.home || context.is_dev));
        };
        self.find(&name).map(Some).ok_or_else(|| {
            Failure::new(Exit::NotFound, format!("there is no context `{name}`"))
                .hint("`baton context list` shows them, and `baton context use NAME` chooses one")
        })
    }

    pub(crate) fn choose(&self, context: &Context) -> Result<(), Failure> {
        if context.folder == self.home {
            self.home.write(NAME, &context.name)?;
        }
        Ok(self.home.write(CHOSEN, &context.name)?)
    }

    /// A context that is not stored yet.
    pub(crate) fn create(&self, name: String) -> Context {
        Context { folder: Folder::at(self.home.path().join("contexts").join(&name)), name, is_dev: false }
    }

    /// Where a login to the cluster with this root belongs. Two clusters can have the same name.
    pub(crate) fn for_login(&self, name: Option<&str>, cluster: &str, root: &str) -> Context {
        let is_same = |context: &&Context| context.folder.is_filled() && trusts(&context.folder, root);
        let known = match name {
            Some(name) => self.find(name),
            None => self.select(None).ok().flatten().into_iter().chain(&self.all).find(is_same),
        };
        known.cloned().unwrap_or_else(|| {
            let new = self
                .create(self.free_names(name.unwrap_or(cluster)).next().expect("there is no last number"));
            if self.home.is_filled() { new } else { Context { folder: self.home.clone(), ..new } }
        })
    }

    /// Creates a context that lasts while the returned file is open. `None` if the home cannot be written.
    pub(crate) fn offer(
        &self,
        name: &str,
        servers: &[String],
        certs: Option<&Path>,
    ) -> Option<(String, File)> {
        for name in self.free_names(name) {
            let path = self.home.path().join("dev").join(&name);
            let lock = fs::create_dir_all(&path).and_then(|()| File::open(&path)).ok()?;
            match lock.try_lock() {
                Err(fs::TryLockError::WouldBlock) => continue,
                locked => locked.ok()?,
            }
            let context = Context { name, folder: Folder::at(path), is_dev: true };
            return context.point_at(servers, certs).ok().map(|()| (context.name, lock));
        }
        None
    }

    fn free_names(&self, name: &str) -> impl Iterator<Item = String> {
        let numbered = (2..).map(move |number| format!("{name}-{number}"));
        [name.to_owned()].into_iter().chain(numbered).filter(|name| self.find(name).is_none())
    }
}

/// Accepts the name of a new context, which becomes that of a folder.
pub(crate) fn check_name(name: &str) -> Result<(), Failure> {
    match baton_plan::params::is_region(name) {
        true => Ok(()),
        false => Err(Failure::usage(format!("`{name}` cannot name a context"))
            .hint("use lower-case letters, digits and dashes")),
    }
}

/// The holder of the certificate in a folder.
pub(crate) fn identity(certs: &Path) -> Option<VerifiedIdentity> {
    Credentials::open(Folder::at(certs)).ok()?.own()
}

/// Whether a folder belongs to the cluster with this root.
pub(crate) fn trusts(folder: &Folder, root: &str) -> bool {
    let compact =
        |pem: &str| String::from_iter(pem.lines().map(str::trim).filter(|line| !line.starts_with('-')));
    folder.read(ROOT).is_ok_and(|own| compact(&own).contains(&compact(root)))
}

fn read_line(folder: &Folder, file: &str) -> Option<String> {
    let text = folder.read(file).ok()?;
    Some(text.trim_start_matches('\u{feff}').trim().to_owned()).filter(|line| !line.is_empty())
}
