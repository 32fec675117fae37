//! Clusters with certificates.

use super::{Cluster, CommandOutput, Process, run_baton};

impl Cluster {
    /// Three coordinators that were restarted with certificates and these flags. Commands act as the administrator.
    pub(crate) fn start_secured(settings: &str, flags: &[&str]) -> Cluster {
        let mut cluster = Cluster::start(&[], settings);
        cluster.make_certificates();
        (1..=3).for_each(|id| cluster.secure_server(id, flags));
        cluster.act_as("admin");
        cluster.wait_until_ready();
        cluster
    }

    /// The folder with somebody's certificate.
    pub(crate) fn certs_of(&self, name: &str) -> String {
        self.file(&format!("certs/{name}"))
    }

    /// Makes the certificates of this cluster. Commands go on without one.
    pub(crate) fn make_certificates(&self) {
        self.baton(&["cert", "init", "--dir", &self.file("certs"), "--peers", &self.peers()]).success();
    }

    /// Whose certificate commands use from now on.
    pub(crate) fn act_as(&mut self, name: &str) {
        self.certs = self.certs_of(name);
    }

    /// Restarts a coordinator with these flags in place of those about certificates that it had.
    pub(crate) fn secure_server(&mut self, id: u64, flags: &[&str]) {
        self.stop_server(id);
        let certs = self.certs_of(&id.to_string());
        let arguments = &mut self.server(id).arguments;
        let at = arguments.iter().position(|one| one == "--certs").unwrap_or(arguments.len());
        arguments.truncate(at);
        arguments.extend(["--certs", &certs].iter().chain(flags).map(|flag| (*flag).to_owned()));
        self.start_server(id);
    }

    /// Invites an agent under the name and region that it has, and restarts it with the invitation alone.
    pub(crate) fn invite_agent(&mut self, name: &str, region: &str) {
        let invited = self.baton(&["agent", "invite", "--name", name, "--region", region]).success();
        let word = invited.stdout.trim().rsplit(' ').next().expect("a word").to_owned();
        self.kill_agent(name);
        let data = self.data_dir(name).display().to_string();
        *self.agent(name) = Process::new(&["agent", "--data-dir", &data, "--invite", &word]);
        self.start_agent(name);
    }

    /// Creates an invitation with these flags, and logs in with it under this name.
    pub(crate) fn invite(&self, name: &str, flags: &[&str]) -> CommandOutput {
        self.log_in(name, &self.invitation(flags))
    }

    /// Creates an invitation with these flags and returns it.
    pub(crate) fn invitation(&self, flags: &[&str]) -> String {
        let invited = self.baton(&[&["access", "invite"], flags].concat()).success();
        invited.stdout.trim().rsplit(' ').next().expect("a word").to_owned()
    }

    pub(crate) fn log_in(&self, name: &str, word: &str) -> CommandOutput {
        run_baton(&["login", word, "--certs", &self.certs_of(name)], &[])
    }
}
