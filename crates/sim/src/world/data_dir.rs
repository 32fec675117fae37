//! How an agent starts on its data folder, by the rules of `agent/src/data_dir.rs`. It either trusts its journal, or
//! ends everything that its predecessor left and takes a new identity.

use baton_agent::journal::{Fact, Facts, Open};

use super::World;
use super::agent_place::{AgentPlace, Disk, Journal};
use crate::marks::Mark;
use crate::sabotage::Sabotage;

impl World {
    pub(super) fn recover(&mut self, place: usize) -> Journal {
        let known = self.places[place].disk.journal.clone();
        if let Some(journal) = known.filter(|journal| !has_lost_entries(&self.places[place], &journal.facts))
        {
            self.clear_leftovers(place, &journal.facts);
            return journal;
        }
        if !self.places[place].supervisors.is_empty() || self.has_open_attempts(place) {
            self.hit(Mark::A08);
        }
        let facts = self.end_all_unfinished(place);
        let number = self.next_id();
        let incarnation = match self.is_sabotaged(Sabotage::EmptyFolderKeepsIdentity) {
            true => format!("journal of {}", self.places[place].name),
            false => format!("journal {number}"),
        };
        let journal = Journal { incarnation, facts };
        self.places[place].disk.journal = Some(journal.clone());
        journal
    }

    fn has_open_attempts(&self, place: usize) -> bool {
        let agent = self.applied_log.state.agents.by_name.get(&self.places[place].name);
        agent.is_some_and(|agent| agent.join.host == self.places[place].host && !agent.open.is_empty())
    }

    /// Ends what earlier agents of this folder left running, and keeps the exit records that are on disk.
    fn end_all_unfinished(&mut self, place: usize) -> Facts {
        let mut facts = Facts::default();
        let host = &mut self.places[place];
        host.end_attempts();
        let exits = host.disk.folders.values().filter_map(|folder| folder.exit.clone());
        exits.filter(|report| !report.probe).for_each(|report| facts.absorb(Fact::Finished(report)));
        host.disk.folders.retain(|_, folder| folder.exit.is_some());
        facts
    }

    fn clear_leftovers(&mut self, place: usize, facts: &Facts) {
        let host = &mut self.places[place];
        let unknown = |token: &u64| !facts.open.get(token).is_some_and(Open::has_started);
        let tokens: Vec<u64> = host.disk.folders.keys().copied().filter(unknown).collect();
        for token in tokens {
            host.supervisors.remove(&token);
            host.children.remove(&token);
            host.disk.folders.remove(&token);
        }
    }

    /// Cuts the power of the machine, and puts its disk back to an older copy.
    pub(crate) fn restore_disk(&mut self, place: usize) {
        let Some(copy) = self.places[place].copy.clone() else { return };
        self.power_off(self.places[place].machine);
        self.note(|| format!("the disk of place {place} is put back to an older copy"));
        self.places[place].disk = copy;
        if self.has_forgotten_attempt(place) {
            self.hit(Mark::A11);
        }
    }

    /// Whether the cluster knows of a begun attempt that must not be repeated, but the journal does not.
    fn has_forgotten_attempt(&self, place: usize) -> bool {
        let Some(journal) = &self.places[place].disk.journal else { return false };
        let state = &self.applied_log.state;
        let agent = state.agents.by_name.get(&self.places[place].name);
        let agent = agent.filter(|agent| agent.join.instance.incarnation == journal.incarnation);
        agent.into_iter().flat_map(|agent| &agent.open).any(|(token, (run, index))| {
            let attempt = state.runs[run].steps[*index].attempt().filter(|one| one.token == *token);
            attempt.is_some_and(|one| !one.idempotent && one.begun.is_some())
                && !journal.facts.open.contains_key(token)
        })
    }

    /// Deletes the agent's data folder, or only the journal in it.
    pub(crate) fn delete_data(&mut self, place: usize, whole: bool) {
        self.stop_agent(place, false);
        self.note(|| format!("place {place} loses its {}", if whole { "folder" } else { "journal" }));
        match whole {
            true => self.places[place].disk = Disk::default(),
            false => self.places[place].disk.journal = None,
        }
    }
}

/// Whether an attempt acted that the journal does not mention, which means that the journal has lost entries.
fn has_lost_entries(place: &AgentPlace, facts: &Facts) -> bool {
    place.disk.folders.iter().any(|(token, folder)| {
        let acted = folder.executing || folder.exit.is_some();
        if facts.open.get(token).is_some_and(Open::has_started) || !acted {
            return false;
        }
        let explained = folder.assignment.as_ref().is_some_and(|assignment| {
            assignment.probe || facts.newest.of(&assignment.key).is_some_and(|newest| newest >= *token)
        });
        !explained
    })
}
