//! A proxy between an action and its target. Once a certain request has passed, it holds back the target's answers.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::{Arc, Condvar, Mutex};
use std::thread;

use super::server::listen;
use crate::bench::until;

/// Recognises that request.
type Is = fn(&[u8]) -> bool;

#[derive(Default)]
struct State {
    holds: bool,
    is_released: bool,
    /// An answer has come and is kept back.
    keeps: bool,
}

#[derive(Default)]
struct Shared {
    state: Mutex<State>,
    released: Condvar,
}

/// Its threads end with what they connect.
pub(crate) struct Wire {
    pub(crate) address: SocketAddr,
    shared: Arc<Shared>,
}

impl Wire {
    pub(crate) fn to(target: String, is: Is) -> Wire {
        let shared = Arc::new(Shared::default());
        let own = Arc::clone(&shared);
        let address = listen(move |near| {
            let Ok(far) = TcpStream::connect(&target) else { return };
            let (Ok(near_up), Ok(far_up)) = (near.try_clone(), far.try_clone()) else { return };
            let (up, down) = (Arc::clone(&own), Arc::clone(&own));
            thread::spawn(move || up.carry(near_up, far_up, |up, bytes| up.hold_at(bytes, is)));
            thread::spawn(move || down.carry(far, near, |down, _| down.keep()));
        });
        Wire { address, shared }
    }

    /// Waits until the request has been carried out and its answer is kept back.
    pub(crate) async fn until_answered(&self) {
        until("an answer", || self.shared.state.lock().unwrap().keeps).await;
    }

    /// Lets all answers through from now on.
    pub(crate) fn release(&self) {
        self.shared.state.lock().unwrap().is_released = true;
        self.shared.released.notify_all();
    }
}

impl Shared {
    fn carry(&self, mut from: TcpStream, mut to: TcpStream, before: impl Fn(&Shared, &[u8])) {
        let mut bytes = [0; 16 << 10];
        while let Ok(length @ 1..) = from.read(&mut bytes) {
            before(self, &bytes[..length]);
            if to.write_all(&bytes[..length]).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Write);
    }

    fn hold_at(&self, request: &[u8], is: Is) {
        if is(request) {
            self.state.lock().unwrap().holds = true;
        }
    }

    fn keep(&self) {
        let mut state = self.state.lock().unwrap();
        state.keeps |= state.holds;
        drop(self.released.wait_while(state, |state| state.holds && !state.is_released).unwrap());
    }
}
