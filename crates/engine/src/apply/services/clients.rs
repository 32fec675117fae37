//! Records what the leader has noticed about the clients of a service.

use baton_plan::automation::{Kind, NotificationEvent};
use baton_plan::service::Service;

use crate::clients::{ClientNews, Clients};
use crate::log::{Answer, Moment, Rejection, Reply, Stamp};
use crate::state::State;
use crate::triggers::message::NotificationMessage;

/// An idle leader writes an entry every five seconds.
const MAX_IDLE_MS: i64 = 6000;
const MAX_ELECTION_MS: i64 = 3000;

impl State {
    /// Notes the time since the entry `before`, if the coordinators cannot have had a quorum.
    pub(crate) fn note_unrecorded_time(&mut self, before: Stamp, term: u64) {
        let (from_ms, until_ms) = (before.wall_ms, self.stamp.wall_ms);
        let usual_ms = if term > self.leader.term { MAX_ELECTION_MS } else { MAX_IDLE_MS };
        if self.rules().notes_lost_quorums() && until_ms.saturating_sub(from_ms) > usual_ms {
            let watched = self.automations.services().filter(|service| service.canary.is_some());
            for name in Vec::from_iter(watched.map(|service| service.about.name.clone())) {
                self.services.change_clients(&name, |clients| clients.note_unrecorded(from_ms, until_ms));
            }
            for name in
                Vec::from_iter(self.service_names().filter(|name| self.is_watched(name)).map(str::to_owned))
            {
                self.services.change_watch(&name, |watch| watch.note_unrecorded(from_ms, until_ms));
            }
        }
    }

    pub(crate) fn record_clients(
        &mut self,
        at: Moment,
        name: &str,
        revision: u64,
        news: &ClientNews,
    ) -> Reply {
        self.registered(Kind::Service, name)?;
        if self.service(name).is_some_and(|(_, record)| record.clients().revision != revision) {
            return Err(Rejection::NotCurrent(format!("the canary of {name} has changed")));
        }
        let (now, term, retention, rules) = (at.stamp, self.leader.term, self.retention, self.rules());
        let sides = self.service(name).into_iter().flat_map(|(_, record)| record.wanted_sides());
        let sides = Vec::from_iter(sides.map(str::to_owned));
        match news {
            ClientNews::Results(results) => {
                self.services.change_clients(name, |clients| clients.note_results(results, now, term));
            }
            ClientNews::Began { last_wall_ms, cause } => {
                let began_ms = last_wall_ms.or_else(|| self.last_served_wall_ms(name)).unwrap_or(now.wall_ms);
                self.services
                    .change_clients(name, |clients| clients.begin_outage(began_ms, sides, cause, now, rules));
            }
            ClientNews::Ended(receipts) => {
                self.services.change_clients(name, |clients| clients.end_outage(receipts, now, retention));
            }
            ClientNews::Lapse { began_wall_ms, ended } => self.services.change_clients(name, |clients| {
                clients.insert_lapse(*began_wall_ms, *ended, sides, retention);
            }),
            ClientNews::Acknowledged { sent_ms } => self.services.change_managed(at, name, None, |record| {
                record.history.note_acknowledged(*sent_ms, now.time_ms);
            }),
            ClientNews::Measured(is_measured) => {
                self.services.change_clients(name, |clients| clients.note_measured(*is_measured, now));
            }
            ClientNews::RenewalGap(gap) => {
                self.services.change_clients(name, |clients| clients.renewal_gaps.insert(*gap));
            }
            ClientNews::Page(reason) => {
                self.services.change_clients(name, Clients::note_page);
                let message =
                    NotificationMessage::of(NotificationEvent::NeedsPerson, &format!("{name}/{}", at.index));
                let message = NotificationMessage { reason: reason.clone(), ..message };
                self.notify_about_services(at, &[(name.to_owned(), message)]);
            }
        }
        Ok(Answer::Done)
    }

    /// When a renewal, a check or `status` last showed that the service served.
    fn last_served_wall_ms(&self, name: &str) -> Option<i64> {
        let record = self.service(name)?.1;
        if let Some(managed) = record.managed() {
            return Some(managed.served?.wall_ms);
        }
        let sides = record.wanted_sides().into_iter();
        let served_ms = sides.filter_map(|region| self.records().last_served_ms(name, region)).max();
        let wall_ms = |ms: u64| self.stamp.earlier_by(self.stamp.time_ms.saturating_sub(ms)).wall_ms;
        served_ms.map(wall_ms).or_else(|| self.outage_wall_ms(name))
    }

    /// Prepares the record for a new file, while the old one is still registered.
    pub(super) fn register_canary(&mut self, at: Moment, service: &Service) {
        let name = &service.about.name;
        let request = |service: &Service| {
            let command = service.canary.as_ref().map(|canary| canary.request.command.clone());
            (command, service.managed.as_ref().map(|managed| managed.sides.clone()))
        };
        let is_same = self.service(name).is_some_and(|(old, _)| request(old) == request(service));
        if self.rules().watches_clients() {
            self.services.change_clients(name, |clients| {
                clients.watch(at.stamp);
                if !is_same {
                    clients.forget_canary(at.index);
                }
            });
        }
    }

    /// Begins the records of the services that an older cluster version has registered.
    pub(crate) fn adopt_clients(&mut self, at: Moment) {
        for name in Vec::from_iter(self.service_names().map(str::to_owned)) {
            self.services.change_clients(&name, |clients| clients.watch(at.stamp));
        }
    }
}
