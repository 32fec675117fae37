//! Decides which coordinator to ask next. Pure: answers are inputs, and the result is an address or a pause.

use std::collections::BTreeSet;

/// The next action in a search for the leader.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum NextStep {
    /// Ask this coordinator.
    Ask(String),
    /// All coordinators were asked: pause before the next round.
    Pause,
}

/// One search for the leader.
#[derive(Debug, Default)]
pub(crate) struct Route {
    servers: Vec<String>,
    next_server: usize,
    hint: Option<String>,
    tried: BTreeSet<String>,
    /// Those of `tried` that have not answered yet.
    pending: BTreeSet<String>,
    /// A coordinator that asks for a certificate, which this client does not have. `None` if another one has served it.
    pub(crate) requires_certificate: Option<String>,
}

impl Route {
    /// Starts with the remembered leader, if there is one, then continues with the servers in order.
    pub(crate) fn new(servers: &[String], remembered: Option<String>) -> Self {
        Self { servers: servers.to_vec(), hint: remembered, ..Self::default() }
    }

    /// Records which coordinator is said to be the leader. If it was asked in this round already, it is not asked again
    /// before the pause. Otherwise two coordinators with wrong information would cause an endless loop.
    pub(crate) fn hint(&mut self, leader: Option<String>) {
        self.hint = leader;
    }

    /// Whether the next coordinator to ask is one that is said to be the leader.
    pub(crate) fn has_untried_hint(&self) -> bool {
        self.hint.as_ref().is_some_and(|address| !self.tried.contains(address))
    }

    /// The coordinator has answered or was given up, so it can be asked again in the next round.
    pub(crate) fn mark_answered(&mut self, address: &str) {
        self.pending.remove(address);
    }

    /// Returns the next coordinator to ask, or a pause.
    pub(crate) fn next(&mut self) -> NextStep {
        let hinted = self.hint.take().filter(|address| !self.tried.contains(address));
        match hinted.or_else(|| self.next_untried()) {
            Some(address) => {
                self.tried.insert(address.clone());
                self.pending.insert(address.clone());
                NextStep::Ask(address)
            }
            None => {
                self.tried.clone_from(&self.pending);
                NextStep::Pause
            }
        }
    }

    fn next_untried(&mut self) -> Option<String> {
        for _ in 0..self.servers.len() {
            let address = &self.servers[self.next_server % self.servers.len()];
            self.next_server += 1;
            if !self.tried.contains(address) {
                return Some(address.clone());
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn servers() -> Vec<String> {
        ["a", "b", "c"].map(String::from).to_vec()
    }

    fn ask(address: &str) -> NextStep {
        NextStep::Ask(address.into())
    }

    /// The next move, if every coordinator answers at once.
    fn next_with_answer(route: &mut Route) -> NextStep {
        let next = route.next();
        if let NextStep::Ask(address) = &next {
            route.mark_answered(address);
        }
        next
    }

    #[test]
    fn every_server_is_asked_once_before_a_pause() {
        let mut route = Route::new(&servers(), None);
        let moves: Vec<_> = (0..5).map(|_| next_with_answer(&mut route)).collect();
        assert_eq!(moves, [ask("a"), ask("b"), ask("c"), NextStep::Pause, ask("a")]);
    }

    #[test]
    fn the_remembered_leader_comes_first_and_only_once() {
        let mut route = Route::new(&servers(), Some("c".into()));
        let moves: Vec<_> = (0..4).map(|_| next_with_answer(&mut route)).collect();
        assert_eq!(moves, [ask("c"), ask("a"), ask("b"), NextStep::Pause]);
    }

    #[test]
    fn a_silent_server_is_not_asked_again_until_it_is_given_up() {
        let mut route = Route::new(&servers(), None);
        assert_eq!(route.next(), ask("a"));
        for _ in 0..2 {
            assert_eq!([(); 3].map(|()| next_with_answer(&mut route)), [ask("b"), ask("c"), NextStep::Pause]);
            route.hint(Some("a".into()));
            assert!(!route.has_untried_hint());
        }
        route.mark_answered("a");
        assert_eq!([(); 2].map(|()| next_with_answer(&mut route)), [ask("b"), ask("c")]);
        assert_eq!(route.next(), NextStep::Pause);
        assert_eq!(route.next(), ask("a"));
    }

    #[test]
    fn a_hint_is_followed_even_to_an_address_that_was_not_given() {
        let mut route = Route::new(&servers(), None);
        assert_eq!(route.next(), ask("a"));
        route.hint(Some("elsewhere".into()));
        assert_eq!(route.next(), ask("elsewhere"));
    }

    #[test]
    fn two_servers_that_name_each_other_cause_no_endless_loop() {
        let mut route = Route::new(&servers(), None);
        let mut asked = 0;
        while let NextStep::Ask(address) = next_with_answer(&mut route) {
            asked += 1;
            route.hint(Some(if address == "a" { "b" } else { "a" }.into()));
        }
        assert_eq!(asked, 3);
    }
}
