//! A relay to the name server that can hold or drop the answers to updates, after the server has applied them. Queries
//! pass unchanged.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Condvar, Mutex};
use std::thread;

/// What becomes of answers to updates.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Answers {
    Pass,
    Hold,
    Drop,
}

struct RelayState {
    answers: Mutex<Answers>,
    changed: Condvar,
    /// How many answers to updates have come from the name server.
    seen: Mutex<usize>,
}

/// Forwards all messages to the name server.
pub(crate) struct Relay {
    address: SocketAddr,
    wire: Arc<RelayState>,
}

impl Relay {
    pub(crate) fn to(server: &str) -> Relay {
        let near = TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = near.local_addr().expect("an address");
        let wire =
            RelayState { answers: Mutex::new(Answers::Pass), changed: Condvar::new(), seen: Mutex::new(0) };
        let (wire, server) = (Arc::new(wire), server.to_owned());
        let relay = Relay { address, wire: Arc::clone(&wire) };
        // These threads end when the test process exits or their connections close.
        thread::spawn(move || {
            for client in near.incoming().flatten() {
                let Ok(server) = TcpStream::connect(&server) else { continue };
                let (Ok(mut from), Ok(mut to)) = (client.try_clone(), server.try_clone()) else { continue };
                thread::spawn(move || {
                    let _ = std::io::copy(&mut from, &mut to);
                    let _ = to.shutdown(Shutdown::Write);
                });
                let wire = Arc::clone(&wire);
                thread::spawn(move || wire.forward(server, client));
            }
        });
        relay
    }

    /// The relay's address as a parameter of the plan.
    pub(crate) fn param(&self) -> String {
        format!("dns={}", self.address)
    }

    pub(crate) fn set(&self, answers: Answers) {
        *self.wire.answers.lock().expect("the wire") = answers;
        self.wire.changed.notify_all();
    }

    /// How many answers to updates have come from the name server.
    pub(crate) fn answer_count(&self) -> usize {
        *self.wire.seen.lock().expect("the wire")
    }
}

impl RelayState {
    fn forward(&self, mut server: TcpStream, mut client: TcpStream) {
        while let Some(answer) = read_message(&mut server) {
            if !is_of_update(&answer) || self.should_forward() {
                // The client may have disconnected.
                let _ = client.write_all(&answer);
            }
        }
        let _ = client.shutdown(Shutdown::Both);
    }

    fn should_forward(&self) -> bool {
        *self.seen.lock().expect("the wire") += 1;
        let answers = self.answers.lock().expect("the wire");
        let answers = self.changed.wait_while(answers, |answers| *answers == Answers::Hold);
        *answers.expect("the wire") == Answers::Pass
    }
}

/// Reads a DNS message, including its length prefix.
fn read_message(from: &mut TcpStream) -> Option<Vec<u8>> {
    let mut message = vec![0; 2];
    from.read_exact(&mut message).ok()?;
    let length = usize::from(u16::from_be_bytes([message[0], message[1]]));
    message.resize(2 + length, 0);
    from.read_exact(&mut message[2..]).ok()?;
    Some(message)
}

/// Whether the opcode, which follows the length and the id, is UPDATE.
fn is_of_update(message: &[u8]) -> bool {
    message.get(4).is_some_and(|flags| flags >> 3 & 0xf == 5)
}
