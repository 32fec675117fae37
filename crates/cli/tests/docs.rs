//! Runs the commands of the documentation in the order in which they are printed, with the built binary and real
//! processes on loopback.
//!
//! Blocks marked `sh` are run. Blocks marked `console` are commands that cannot run here; [`NOT_RUN`] says why.

#[path = "../../skip.rs"]
mod skip;

use std::fs::{self, File, Permissions};
use std::net::{Ipv4Addr, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process, kill_process_group};
use serde_json::Value;
use tempfile::TempDir;

const FIRST_PLAN: &str = "cluster/docs/plans/first-plan.md";
const EXAMPLES: &str = "cluster/docs/plans/examples.md";

/// Page, beginning of the block, and why it is not run.
const NOT_RUN: [(&str, &str, &str); 8] = [
    (
        "cluster/docs/operate/apply.md",
        "baton plan check",
        "needs a repository; command_line.rs runs it on the kits",
    ),
    ("README.md", "cargo run", "would run the demo and all tests within a test"),
    (
        "cluster/docs/plans/drills.md",
        "baton drill",
        "has a limit for time; cluster/drills.rs runs it without one",
    ),
    ("cluster/docs/plans/drills.md", "baton plan", "needs a plan that these pages do not register"),
    (
        "cluster/docs/operate/members.md",
        "baton agent remove",
        "the agent is live, and the next pages need it",
    ),
    ("cluster/docs/on-call/outage.md", "baton service", "needs a managed database in each kind of trouble"),
    ("README.md", "cargo install", "would build the program again"),
    (FIRST_PLAN, "cargo build", "cargo has built the binary already"),
];

/// The hosts of the manual for operators. Each becomes a loopback address with folders of its own.
const HOSTS: [&str; 4] = ["10.0.1.5", "10.0.2.5", "10.0.3.5", "10.0.3.6"];

/// The hosts of the two databases. Tests that run side by side need addresses of their own.
const DATABASE_HOSTS: [&str; 2] = ["127.0.1.10", "127.0.2.10"];

/// How long a command or a condition may take on a busy machine.
const PATIENCE: Duration = Duration::from_secs(120);

#[test]
fn plans_and_runs() {
    let mut reader = Reader::new();
    std::os::unix::fs::symlink(project().join("cluster"), reader.path("cluster")).expect("a link");
    for page in [
        "README.md",
        FIRST_PLAN,
        "cluster/docs/plans/README.md",
        "cluster/docs/on-call/outage.md",
        "cluster/docs/plans/outage-plans.md",
        EXAMPLES,
        "cluster/docs/operate/apply.md",
    ] {
        reader.follow(page);
    }
    assert_eq!(reader.read("baton/greetings"), "hello\n", "the leader was killed, and nothing was repeated");
    assert_eq!(reader.read("baton/primary"), "west\n", "the step in doubt happened once");
}

#[test]
#[ignore = "has real servers, so `scripts/servers` runs it"]
fn failing_over_postgres() {
    if !Path::new("/usr/lib/postgresql/15/bin/initdb").exists() {
        return crate::skip::skip("PostgreSQL 15 is not installed");
    }
    let mut reader = Reader::new();
    // Like /tmp, because root runs the databases as another user.
    fs::set_permissions(reader.path(""), Permissions::from_mode(0o1777)).expect("permissions");
    for heading in ["Start two databases and a cluster", "Apply the kit", "Lose east, and fail over"] {
        reader.follow_section("cluster/docs/plans/postgres-kit.md", heading);
    }
    let mut blocks = blocks("cluster/docs/plans/postgres-kit.md");
    blocks.retain(|block| block.section == "Rebuild east, and move back");
    let clean_up = blocks.split_off(blocks.len() - 1);
    reader.run_blocks("cluster/docs/plans/postgres-kit.md", blocks);
    let output = reader.read("terminal");
    assert!(output.contains(" second\n(2 rows)"), "{output}");
    assert!(output.contains("shop: nothing"), "{output}");
    assert!(!output.contains("is not live"), "{output}");
    reader.run_blocks("cluster/docs/plans/postgres-kit.md", clean_up);
}

#[test]
fn operating_a_cluster() {
    let mut reader = Reader::new();
    reader.follow_section("cluster/docs/operate/by-hand.md", "Start a cluster");
    reader.follow("cluster/docs/operate/members.md");
    reader.follow("cluster/docs/operate/topology.md");
    reader.follow("cluster/docs/plans/lost-regions.md");
    reader.follow("cluster/docs/plans/drills.md");
    for heading in ["Delete old runs", "Back up", "Restore"] {
        reader.follow_section("cluster/docs/operate/backup.md", heading);
    }
    reader.follow_section("cluster/docs/on-call/no-quorum.md", "If the majority is gone for good");
}

#[test]
#[ignore = "has real servers, so `scripts/servers` runs it"]
fn regions_leave_and_return_behind_haproxy() {
    const PAGE: &str = "cluster/docs/plans/active-active.md";
    const CONFIG: &str = "cluster/local/haproxy.cfg";
    let tools = ["/usr/sbin/haproxy", "/usr/bin/socat", "/usr/bin/curl"];
    if let Some(missing) = tools.iter().find(|tool| !Path::new(tool).exists()) {
        return crate::skip::skip(&format!("{missing} is not installed"));
    }
    let mut reader = Reader::new();
    let config = fs::read_to_string(project().join(CONFIG)).expect("the balancer's settings");
    let mut blocks = blocks(PAGE);
    blocks[0].text.insert_str(0, &format!("mkdir -p cluster/local\ncat > {CONFIG} <<'EOF'\n{config}EOF\n"));
    for block in &mut blocks {
        // The page's ports may be taken on 127.0.0.1, and each of these hosts gets an address of its own.
        block.text =
            block.text.replace("127.0.0.1:", &format!("{}:", HOSTS[0])).replace("watch=2", "watch=1");
    }
    reader.run_blocks(PAGE, blocks);
    let check = "baton run show shop-leave-2 -o json > sick.json; baton service show shop -o json > shop.json
        curl -s 'http://10.0.1.5:8080/[1-30]' | sort -u > answers";
    reader.run(PAGE, check);
    let json = |name| serde_json::from_str::<Value>(&reader.read(name)).expect("JSON");
    let sick = json("sick.json");
    let step = |name: &str| sick["steps"].as_array()?.iter().find(|step| step["step"] == name);
    assert_eq!(step("watch-90").expect("the first stage")["status"], "failed", "{sick:#}");
    let everywhere = serde_json::json!({"east": "active", "north": "active", "west": "active"});
    assert_eq!(json("shop.json")["regions"], everywhere);
    assert_eq!(reader.read("answers"), "east\nnorth\nwest\n");
}

/// A coordinator renews its certificate in place, and `ProtectSystem=strict` makes all other folders read-only.
#[test]
fn the_unit_lets_a_coordinator_write_to_the_documented_folder_of_its_certificates() {
    let read = |page: &str| fs::read_to_string(project().join(page)).expect("a file of the project");
    let (page, unit) =
        (read("cluster/docs/operate/security.md"), read("cluster/systemd/baton-server.service"));
    let folder = Path::new(word_after(&page, "--certs").expect("a folder"));
    let mut writable = unit.lines().filter_map(|line| line.strip_prefix("ReadWritePaths=-"));
    assert!(writable.any(|path| folder.starts_with(path)), "{}", folder.display());
}

/// A fenced block of a page.
struct Block {
    line: usize,
    /// The heading of the second level above the block.
    section: String,
    language: String,
    text: String,
}

/// Somebody who types what the pages say, and opens another terminal for what does not end.
struct Reader {
    folder: TempDir,
    terminals: Vec<Child>,
}

impl Reader {
    fn new() -> Reader {
        let folder = tempfile::Builder::new().prefix("baton-docs-").tempdir().expect("a folder");
        Reader { folder, terminals: Vec::new() }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    fn follow(&mut self, page: &str) {
        self.run_blocks(page, blocks(page));
    }

    fn follow_section(&mut self, page: &str, heading: &str) {
        let blocks: Vec<_> = blocks(page).into_iter().filter(|block| block.section == heading).collect();
        assert!(!blocks.is_empty(), "{page} has no commands under `{heading}`");
        self.run_blocks(page, blocks);
    }

    fn run_blocks(&mut self, page: &str, blocks: Vec<Block>) {
        for block in blocks {
            let place = format!("{page}:{}", block.line);
            match block.language.as_str() {
                "sh" => self.run(&place, &block.text),
                "console" => {
                    let told =
                        NOT_RUN.iter().any(|(of, start, _)| *of == page && block.text.starts_with(start));
                    assert!(told, "{place}: say in NOT_RUN why this is not run");
                }
                "yaml" | "ini" | "text" | "mermaid" => {}
                other => panic!("{place}: `{other}` does not say whether this is run"),
            }
        }
    }

    fn run(&mut self, place: &str, text: &str) {
        let script = self.on_this_machine(place, text);
        if text.contains("baton cluster restore") {
            // It is for a cluster that was lost.
            self.terminals.drain(..).for_each(end);
        } else if text.starts_with("baton cluster") && !text.starts_with("baton cluster status") {
            self.until(place, "all members to be well", || self.is_well());
        }
        // A server or an agent comes last in its block, for it stays.
        let stays = ["baton dev", "baton server", "baton agent --", "/usr/sbin/haproxy"]
            .map(|command| script.rfind(command));
        let stays = stays.into_iter().flatten().find(|at| *at == 0 || script[..*at].ends_with('\n'));
        let Some(at) = stays else { return self.finish(place, &script) };
        if at > 0 {
            self.finish(place, &script[..at]);
        }
        // The tests share a few processors, which is too slow for the default timeouts.
        let command = &script[at..].replace("baton server", "baton server --distance wan");
        let terminal = self.spawn(&format!("terminal-{}", self.terminals.len()), &format!("exec {command}"));
        self.terminals.push(terminal);
        match word_after(command, "--listen") {
            Some(address) => self.until(place, "a server to listen", || TcpStream::connect(address).is_ok()),
            None if command.starts_with("baton dev") => {
                self.until(place, "the cluster", || self.path("config/baton/dev/dev/servers").exists());
            }
            None => {}
        }
    }

    /// The commands with addresses and folders of this test.
    fn on_this_machine(&self, place: &str, text: &str) -> String {
        let at = ["--listen", "--address"].iter().find_map(|option| word_after(text, option));
        let host = at.and_then(|address| address.split(':').next()).unwrap_or("here");
        let host = self.path(&host.replace('.', "-"));
        fs::create_dir_all(&host).expect("a folder");
        let mut script = text.to_owned();
        // The test's own folder may be in /tmp, so that comes first.
        for (folder, own) in
            [("/tmp", self.folder.path()), ("/var/backups", self.folder.path()), ("/var/lib", &host)]
        {
            script = script.replace(&format!("{folder}/"), &format!("{}/", own.display()));
        }
        let process = std::process::id();
        for (host, number) in HOSTS.iter().zip(1..) {
            let own = format!("127.{}.{}.{number}", 1 + process / 250 % 250, 1 + process % 250);
            script = script.replace(&format!("{host}:"), &format!("{own}:"));
        }
        for (host, number) in DATABASE_HOSTS.iter().zip(101..) {
            script = script
                .replace(host, &format!("127.{}.{}.{number}", 1 + process / 250 % 250, 1 + process % 250));
        }
        let numbers = script.split(|letter: char| !letter.is_ascii_digit() && letter != '.');
        for address in numbers.filter_map(|word| word.parse::<Ipv4Addr>().ok()) {
            assert!(address.is_loopback(), "{place}: {address} is not on this machine");
        }
        script
    }

    /// Runs commands to their end. The next ones find the cluster that these have named.
    fn finish(&self, place: &str, script: &str) {
        let mut lines: Vec<_> = script.lines().map(expecting).collect();
        lines.push(format!("echo ${{BATON_SERVERS:-}} > {}", self.path("servers").display()));
        let mut shell = self.spawn("terminal", &lines.join("\n"));
        let ended = poll(|| shell.try_wait().expect("a status"));
        end(shell);
        let output = self.read("terminal");
        assert!(ended.is_some_and(|status| status.success()), "{place}: {ended:?}\n{output}");
    }

    fn spawn(&self, terminal: &str, script: &str) -> Child {
        let terminal = File::create(self.path(terminal)).expect("a file");
        let binary = Path::new(env!("CARGO_BIN_EXE_baton")).parent().expect("its folder");
        let path = format!("{}:{}", binary.display(), std::env::var("PATH").expect("PATH"));
        let mut command = Command::new("bash");
        command.args(["-euxc", script]).current_dir(self.folder.path()).env("PATH", path);
        command.env("XDG_CONFIG_HOME", self.path("config")).env_remove("BATON_CONTEXT");
        match self.read("servers").trim() {
            "" => command.env_remove("BATON_SERVERS"),
            servers => command.env("BATON_SERVERS", servers),
        };
        command.stdin(Stdio::null()).stdout(terminal.try_clone().expect("a file")).stderr(terminal);
        command.process_group(0).spawn().expect("bash runs")
    }

    /// There is a leader, and every member has all of the log.
    fn is_well(&self) -> bool {
        let status = self.path("status");
        let mut shell =
            self.spawn("terminal", &format!("baton cluster status -o json > {}", status.display()));
        shell.wait().expect("a status");
        let Ok(status) = serde_json::from_str::<Value>(&self.read("status")) else { return false };
        let Some(members) = status["members"].as_array() else { return false };
        let has_all =
            |member: &Value| member["reachable"] == true && member["applied"] == members[0]["applied"];
        !status["leader"].is_null() && members.iter().all(has_all)
    }

    fn until(&self, place: &str, what: &str, holds: impl Fn() -> bool) {
        let held = poll(|| holds().then_some(()));
        assert!(held.is_some(), "{place}: waited in vain for {what}\n{}", self.read("terminal"));
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        self.terminals.drain(..).for_each(end);
        for region in ["east", "west"] {
            let postmaster = self.read(&format!("databases/{region}/postmaster.pid"));
            if let Some(pid) = postmaster.lines().next().and_then(|pid| Pid::from_raw(pid.parse().ok()?)) {
                let _ = kill_process(pid, Signal::QUIT);
            }
        }
        // Steps outlive their agents. They are known by what they inherit.
        let mark = format!("BATON_AGENT_HOME={}", self.folder.path().display());
        for entry in fs::read_dir("/proc").expect("/proc").flatten() {
            let environment = fs::read(entry.path().join("environ")).unwrap_or_default();
            let is_ours = environment.split(|byte| *byte == 0).any(|one| one.starts_with(mark.as_bytes()));
            let pid = entry.file_name().to_str().and_then(|name| name.parse().ok()).and_then(Pid::from_raw);
            if let (true, Some(pid)) = (is_ours, pid) {
                let _ = kill_process(pid, Signal::KILL);
            }
        }
    }
}

/// Ends a terminal with all that it started.
fn end(mut terminal: Child) {
    if terminal.try_wait().expect("a status").is_none() {
        let group = Pid::from_raw(terminal.id() as i32).expect("a process id");
        let _ = kill_process_group(group, Signal::KILL);
        let _ = terminal.wait();
    }
}

/// `COMMAND   # exit code N` must end with N.
fn expecting(line: &str) -> String {
    match line.split_once("# exit code ") {
        Some((command, code)) => format!("code=0; {command} || code=$?; [ $code = {code} ]"),
        None => line.to_owned(),
    }
}

fn word_after<'a>(text: &'a str, option: &str) -> Option<&'a str> {
    text.split_whitespace().skip_while(|word| *word != option).nth(1)
}

fn poll<T>(mut find: impl FnMut() -> Option<T>) -> Option<T> {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let found = find();
        if found.is_some() || Instant::now() > deadline {
            return found;
        }
        std::thread::park_timeout(Duration::from_millis(20));
    }
}

fn project() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn blocks(page: &str) -> Vec<Block> {
    let text = fs::read_to_string(project().join(page)).unwrap_or_else(|error| panic!("{page}: {error}"));
    let mut blocks = Vec::new();
    let mut open: Option<Block> = None;
    let mut section = "";
    for (line, number) in text.lines().zip(1..) {
        match (line.strip_prefix("```"), &mut open) {
            (Some(language), None) => {
                let (section, language) = (section.to_owned(), language.to_owned());
                open = Some(Block { line: number, section, language, text: String::new() });
            }
            (Some(_), Some(_)) => blocks.extend(open.take()),
            (None, Some(block)) => block.text += &format!("{line}\n"),
            (None, None) => section = line.strip_prefix("## ").unwrap_or(section),
        }
    }
    assert!(open.is_none(), "{page}: a block does not end");
    blocks
}
