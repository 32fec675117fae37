//! Which threads do what.
//!
//! The main threads run Raft, apply its entries, and answer the members and the first few hundred agents. Everything else
//! has other threads, so that an overloaded leader becomes slow, but not silent.

use std::sync::OnceLock;
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::task::JoinSet;

use crate::blocking::has_threads;

/// The allocator keeps memory for each thread until that ends, and tasks move to another thread whenever one blocks.
const IDLE_THREAD_LIFETIME: Duration = Duration::from_millis(200);

/// The duties of a leader, and the requests of people and programs.
pub(crate) static BACKGROUND: Threads = Threads::named("background");
/// The renewals of the leases of services.
pub(crate) static KEEPERS: Threads = Threads::named("keepers");
/// The agents beyond the first few hundred.
pub(crate) static AGENTS: Threads = Threads::named("agents");
/// The JSON of the HTTP interface. That of a large run would delay the duties.
pub(crate) static HTTP: Threads = Threads::named("http");

/// Uses half of the cores. The other half writes to the disk, and a task that stays on its thread causes no wake-up.
pub fn build_runtime(builder: &mut Builder) -> std::io::Result<Runtime> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    builder.worker_threads(cores.div_ceil(2)).thread_keep_alive(IDLE_THREAD_LIFETIME).enable_all().build()
}

/// Whether all tasks of this thread need the state. While that is locked, further threads for them would only wait too.
pub(crate) fn all_need_state() -> bool {
    std::thread::current().name().is_some_and(|name| name == BACKGROUND.name || name == KEEPERS.name)
}

/// A group of threads that starts at its first use.
pub(crate) struct Threads {
    name: &'static str,
    runtime: OnceLock<Option<Runtime>>,
}

impl Threads {
    const fn named(name: &'static str) -> Self {
        Self { name, runtime: OnceLock::new() }
    }

    /// `None` in the simulator, and if the system provides no threads.
    pub(crate) fn get(&self) -> Option<&Handle> {
        has_threads().then(|| self.runtime.get_or_init(|| self.start()))?.as_ref().map(Runtime::handle)
    }

    /// These threads, or else those of the caller.
    pub(crate) fn or_current(&self) -> Handle {
        self.get().cloned().unwrap_or_else(Handle::current)
    }

    /// Runs a task on these threads. Dropping the future ends it.
    pub(crate) async fn run(&self, task: BoxFuture<'static, ()>) {
        let mut running = JoinSet::new();
        running.spawn_on(task, &self.or_current());
        running.join_all().await;
    }

    fn start(&self) -> Option<Runtime> {
        build_runtime(Builder::new_multi_thread().thread_name(self.name)).ok()
    }
}
