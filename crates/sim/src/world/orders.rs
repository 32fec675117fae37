//! Orders by which the world applies the script to real coordinators and agents outside of it.

use baton_agent::ledger::Event;
use baton_engine::Command;

use super::World;
use super::fault_end::Frozen;
use super::links::Link;

/// A process with an address.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Site {
    /// A coordinator.
    Member(usize),
    /// The agent of this place.
    Place(usize),
}

/// What must be done to real processes.
#[derive(Debug, Clone)]
pub enum Order {
    /// Start the process.
    Start(Site),
    /// End the process.
    Stop(Site),
    /// Freeze the process: until it thaws, it neither sends nor receives anything.
    Freeze(Site),
    /// Let the process continue.
    Thaw(Site),
    /// Cut the connection from the first to the second.
    Cut(Site, Site),
    /// Restore the connection from the first to the second.
    Reconnect(Site, Site),
    /// Tell the agent of this place about an event.
    NotifyAgent(usize, Event),
    /// Send a command as a request of this client.
    SendRequest(usize, Box<Command>),
}

impl World {
    /// Gives an order if processes are real. Returns whether they are.
    pub(crate) fn order(&mut self, order: Order) -> bool {
        if let Some(orders) = &mut self.orders {
            orders.push(order);
        }
        self.orders.is_some()
    }

    pub(crate) fn order_cut(&mut self, line: Link, is_cut: bool) {
        let (from, to) = match line {
            Link::Members { from, to } => (Site::Member(from), Site::Member(to)),
            Link::Up { place, member } => (Site::Place(place), Site::Member(member)),
            Link::Down { place, member } => (Site::Member(member), Site::Place(place)),
        };
        self.order(if is_cut { Order::Cut(from, to) } else { Order::Reconnect(from, to) });
    }

    /// Orders a process to freeze or thaw. Must be called after the world has noted the change.
    pub(crate) fn order_freeze(&mut self, target: Frozen, freezes: bool) {
        let sites: Vec<Site> = match target {
            Frozen::Member(member) => vec![Site::Member(member)],
            Frozen::Agent(place) => vec![Site::Place(place)],
            Frozen::Machine(machine) => self.places_on(machine).into_iter().map(Site::Place).collect(),
            Frozen::Attempt(..) => Vec::new(),
        };
        // An agent can be frozen alone and with its machine. It continues only when both have thawed.
        for site in sites {
            match self.freezes_of(site) {
                1 if freezes => self.order(Order::Freeze(site)),
                0 if !freezes => self.order(Order::Thaw(site)),
                _ => false,
            };
        }
    }

    fn freezes_of(&self, site: Site) -> usize {
        let reasons = match site {
            Site::Member(member) => vec![Frozen::Member(member)],
            Site::Place(place) => vec![Frozen::Agent(place), Frozen::Machine(self.places[place].machine)],
        };
        reasons.into_iter().filter(|reason| self.is_process_frozen(*reason)).count()
    }
}
