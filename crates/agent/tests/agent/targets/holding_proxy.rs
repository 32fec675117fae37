//! A proxy between an action and its target. Once a certain request has passed, it holds back the target's answers.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::{Arc, Condvar, Mutex};
use std::thread;

use super::server::listen;
use crate::bench::wait_until;

/// Recognises the request after which answers are held back.
type RequestMatcher = fn(&[u8]) -> bool;

#[derive(Default)]
struct State {
    is_holding: bool,
    is_released: bool,
    /// An answer has come and is kept back.
    has_held_answer: bool,
}

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    released: Condvar,
}

/// The proxy. Its threads end when their connections close.
pub(crate) struct HoldingProxy {
    pub(crate) address: SocketAddr,
    shared: Arc<Shared>,
}

impl HoldingProxy {
    pub(crate) fn to(target: String, matches: RequestMatcher) -> HoldingProxy {
        let shared = Arc::new(Shared::default());
        let own = Arc::clone(&shared);
        let address = listen(move |client| {
            let Ok(server) = TcpStream::connect(&target) else { return };
            let (Ok(client_up), Ok(server_up)) = (client.try_clone(), server.try_clone()) else { return };
            let (up, down) = (Arc::clone(&own), Arc::clone(&own));
            thread::spawn(move || {
                up.forward(client_up, server_up, |up, bytes| up.hold_if_matching(bytes, matches))
            });
            thread::spawn(move || down.forward(server, client, |down, _| down.wait_for_release()));
        });
        HoldingProxy { address, shared }
    }

    /// Waits until the request has been carried out and its answer is kept back.
    pub(crate) async fn wait_for_held_answer(&self) {
        wait_until("an answer", || self.shared.state.lock().unwrap().has_held_answer).await;
    }

    /// Lets all answers through from now on.
    pub(crate) fn release(&self) {
        self.shared.state.lock().unwrap().is_released = true;
        self.shared.released.notify_all();
    }
}

impl Shared {
    fn forward(&self, mut from: TcpStream, mut to: TcpStream, before: impl Fn(&Shared, &[u8])) {
        let mut bytes = [0; 16 << 10];
        while let Ok(length @ 1..) = from.read(&mut bytes) {
            before(self, &bytes[..length]);
            if to.write_all(&bytes[..length]).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Write);
    }

    fn hold_if_matching(&self, request: &[u8], matches: RequestMatcher) {
        if matches(request) {
            self.state.lock().unwrap().is_holding = true;
        }
    }

    fn wait_for_release(&self) {
        let mut state = self.state.lock().unwrap();
        state.has_held_answer |= state.is_holding;
        drop(self.released.wait_while(state, |state| state.is_holding && !state.is_released).unwrap());
    }
}
