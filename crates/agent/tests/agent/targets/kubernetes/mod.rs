//! An in-memory Kubernetes API for the real `kubectl`. Its controllers take one step with every request, so nothing
//! waits for a clock.

mod controllers;
mod discovery;
mod objects;
mod requests;

use std::fs;
use std::io::{self, BufReader, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::sync::{Arc, Condvar, Mutex};
use std::thread;

use serde_json::{Value, json};

use super::server::{find_program, listen};
use crate::bench::Bench;
use objects::{Key, Objects};
use requests::{Answer, Request};

/// Everything that the cluster has.
#[derive(Default)]
pub(super) struct World {
    objects: Objects,
    /// Volumes that nobody has claimed yet.
    volumes: usize,
    /// The pods of StatefulSets in the order in which they became ready.
    ready: Vec<String>,
    asked: usize,
}

#[derive(Default)]
struct Shared {
    world: Mutex<World>,
    changed: Condvar,
}

/// A mock Kubernetes cluster. It runs until the test process exits.
pub(crate) struct Cluster {
    shared: Arc<Shared>,
    /// For `KUBECONFIG`; its context is `west`.
    pub(crate) config: PathBuf,
}

impl Cluster {
    /// `None` where there is no `kubectl`.
    pub(crate) fn start(bench: &Bench) -> Option<Cluster> {
        find_program("kubernetes-client", &["/usr/bin/kubectl", "/usr/local/bin/kubectl"])?;
        let shared = Arc::new(Shared::default());
        let served = Arc::clone(&shared);
        let address = listen(move |stream| {
            let shared = Arc::clone(&served);
            // The client may have disconnected.
            thread::spawn(move || drop(shared.serve(stream)));
        });
        let (config, server) = (bench.path("kubeconfig"), format!("http://{address}"));
        let written = json!({
            "apiVersion": "v1", "kind": "Config",
            "clusters": [{"name": "west", "cluster": {"server": server}}],
            "users": [{"name": "baton", "user": {}}],
            "contexts": [{"name": "west", "context": {"cluster": "west", "user": "baton"}}],
        });
        fs::write(&config, written.to_string()).unwrap();
        Some(Cluster { shared, config })
    }

    /// Adds an object that exists before the test begins.
    pub(crate) fn add(&self, resource: &str, object: Value) {
        let key = Key::new(resource, "default", object["metadata"]["name"].as_str().unwrap());
        self.shared.change(|world| world.objects.apply(&key, &object, "somebody")).unwrap();
    }

    /// The current state of an object; `null` if it does not exist.
    pub(crate) fn get(&self, resource: &str, name: &str) -> Value {
        let world = self.shared.world.lock().unwrap();
        world.objects.get(&Key::new(resource, "default", name)).cloned().unwrap_or_default()
    }

    /// Adds this many unclaimed volumes.
    pub(crate) fn add_volumes(&self, count: usize) {
        self.shared.change(|world| world.volumes += count);
    }

    /// The pods of StatefulSets in the order in which they became ready.
    pub(crate) fn ready(&self) -> Vec<String> {
        self.shared.world.lock().unwrap().ready.clone()
    }

    /// How many requests there were.
    pub(crate) fn request_count(&self) -> usize {
        self.shared.world.lock().unwrap().asked
    }
}

impl Shared {
    fn change<T>(&self, change: impl FnOnce(&mut World) -> T) -> T {
        let changed = change(&mut self.world.lock().unwrap());
        self.changed.notify_all();
        changed
    }

    fn serve(&self, stream: TcpStream) -> io::Result<()> {
        let mut reader = BufReader::new(stream);
        let request = Request::read(&mut reader)?;
        let mut stream = reader.into_inner();
        let answer = self.change(|world| {
            world.asked += 1;
            let answer = requests::answer(&request, world);
            world.step();
            answer
        });
        match answer {
            Answer::Whole { code, body } => {
                let is_openapi = request.path.starts_with("/openapi");
                let kind = if is_openapi { "application/octet-stream" } else { "application/json" };
                let head = format!("HTTP/1.1 {code} -\r\nContent-Type: {kind}\r\nConnection: close\r\n");
                write!(stream, "{head}Content-Length: {}\r\n\r\n", body.len())?;
                stream.write_all(&body)
            }
            Answer::Watch(key) => {
                write!(
                    stream,
                    "HTTP/1.1 200 -\r\nContent-Type: application/json\r\nConnection: close\r\n\r\n"
                )?;
                self.stream_changes(&mut stream, &key)
            }
        }
    }

    /// Sends the object after every change, until the client disconnects.
    fn stream_changes(&self, stream: &mut TcpStream, key: &Key) -> io::Result<()> {
        let mut told = Value::Null;
        loop {
            let now = {
                let mut world = self.world.lock().unwrap();
                loop {
                    world.step();
                    let now = world.objects.get(key).cloned().unwrap_or_default();
                    if now != told {
                        break now;
                    }
                    world = self.changed.wait(world).unwrap();
                }
            };
            writeln!(stream, "{}", json!({"type": "MODIFIED", "object": now}))?;
            told = now;
        }
    }
}
