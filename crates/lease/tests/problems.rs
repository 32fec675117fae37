//! Keepers that are heard, but cannot confirm a permit or close their side.

use baton_lease::*;

const EAST: Side = 0;
const WEST: Side = 1;

/// East holds a timed permit.
struct Pair {
    lease: Lease,
    leader: Leader,
    keepers: [Keeper; 2],
    hosts: [Status; 2],
    /// This side's keeper asks, and ignores the answers.
    stuck: Option<Side>,
    leaving: Option<Side>,
    now_ms: u64,
}

impl Pair {
    fn new() -> Pair {
        let regions = ["east", "west"].map(str::to_owned);
        let id = |region: String| KeeperId::new(region.clone(), region.clone(), region, String::new());
        let keepers = regions.clone().map(|region| Keeper::start(id(region), None, 0));
        let mut host = Status::default();
        (host.is_open, host.is_listening) = (true, true);
        let (lease, hosts) = (Lease::new(&regions, 6000, 0), [host.clone(), host]);
        let mut pair =
            Pair { lease, leader: Leader::new(0), keepers, hosts, stuck: None, leaving: None, now_ms: 0 };
        pair.pass(6000);
        assert_eq!(pair.lease.timer_ms(), Some(6000));
        pair
    }

    fn pass(&mut self, ms: u64) {
        for _ in 0..ms / RENEW_INTERVAL_MS {
            self.now_ms += RENEW_INTERVAL_MS;
            for side in [EAST, WEST] {
                let mut report = self.keepers[side].report(self.hosts[side].clone(), self.now_ms);
                report.is_leaving = self.leaving == Some(side);
                let answer = self.leader.answer(&self.lease, &report.status, self.now_ms);
                self.leader.hear(&self.lease, report, self.now_ms);
                if let Some(permit) = answer.filter(|_| self.stuck != Some(side)) {
                    self.keepers[side].adopt(permit);
                }
            }
            let (seen, closed_for_ms) = self.leader.observe(&self.lease, |_| true, self.now_ms);
            self.lease.observe(seen, closed_for_ms, self.now_ms);
            self.lease.enroll(EAST, self.now_ms);
        }
    }
}

#[test]
fn a_standby_that_cannot_journal_is_no_successor() {
    let mut pair = Pair::new();
    pair.hosts[WEST].fault = Some(Fault::Journal("the disk is full".into()));
    pair.pass(2000);
    assert_eq!((pair.lease.handover(WEST), pair.lease.timer_ms()), (Progress::Blocked(WEST), None));
    pair.hosts[WEST].fault = None;
    pair.pass(4000);
    assert_eq!((pair.lease.handover(WEST), pair.lease.timer_ms()), (Progress::Pending, Some(6000)));
}

#[test]
fn no_timer_depends_on_a_keeper_that_a_person_stops() {
    for side in [EAST, WEST] {
        let mut pair = Pair::new();
        assert!(pair.keepers[side].is_relied_on());
        pair.leaving = Some(side);
        pair.pass(2000);
        assert_eq!((pair.lease.timer_ms(), pair.keepers[side].is_relied_on()), (None, false));
        pair.leaving = None;
        pair.pass(4000);
        assert_eq!(pair.lease.timer_ms(), Some(6000));
    }
}

#[test]
fn a_move_does_not_wait_forever_for_a_confirmation() {
    let mut pair = Pair::new();
    pair.stuck = Some(WEST);
    pair.lease.claim(WEST, pair.now_ms);
    pair.pass(CONFIRM_TIMEOUT_MS);
    assert_eq!(pair.lease.handover(WEST), Progress::Pending);
    pair.pass(RENEW_INTERVAL_MS);
    assert_eq!(pair.lease.handover(WEST), Progress::Blocked(WEST));

    pair.lease.claim(EAST, pair.now_ms);
    pair.lease.declare_off(WEST, pair.now_ms);
    pair.pass(2000);
    assert_eq!(pair.lease.handover(EAST), Progress::Done);
}

#[test]
fn the_timed_permit_of_a_holder_that_cannot_confirm_ends_by_waiting() {
    let mut pair = Pair::new();
    (pair.stuck, pair.hosts[EAST].fault) = (Some(EAST), Some(Fault::Journal("the disk is full".into())));
    pair.pass(2000);
    pair.lease.claim(WEST, pair.now_ms);
    assert_eq!(pair.lease.handover(WEST), Progress::Pending);
    pair.pass(10_000);
    assert_eq!(pair.lease.handover(WEST), Progress::Done);
}

#[test]
fn a_gap_counts_until_the_keeper_sees_a_server_without_one() {
    let mut pair = Pair::new();
    let gap = Coverage::Forwarded(([172, 17, 0, 2], 6379).into());
    for reported in [gap, Coverage::Unknown] {
        pair.hosts[EAST].coverage = reported;
        pair.pass(1000);
        assert_eq!(pair.lease.coverage(EAST), gap);
    }
    pair.lease.doubt(1000);
    assert_eq!(pair.lease.coverage(EAST), gap);
    pair.hosts[EAST].coverage = Coverage::Complete;
    pair.pass(1000);
    assert!(!pair.lease.coverage(EAST).has_gap());
}

#[test]
fn a_new_leader_waits_from_the_last_quorum_unless_it_has_promised_itself() {
    let promises = |began_ms: u64, has_promised: bool| {
        let mut pair = Pair::new();
        pair.lease.revoke(EAST, 6000);
        pair.keepers[WEST].adopt(pair.lease.permit().unwrap().clone());
        let mut leader = Leader::continuing(&pair.lease, 9000);
        if has_promised {
            let holder = pair.keepers[EAST].report(pair.hosts[EAST].clone(), 9000).status;
            leader.answer(&Pair::new().lease, &holder, 9000);
        }
        leader.backdate(began_ms, 6000);
        leader.hear(&pair.lease, pair.keepers[WEST].report(pair.hosts[WEST].clone(), 13_000), 13_000);
        leader.observe(&pair.lease, |_| true, 13_000).0.promises
    };
    assert_eq!(promises(9000, false), Promises::Over);
    assert_eq!(promises(9000, true), Promises::Running);
    assert_eq!(promises(8000, false), Promises::Running, "this is not the memory with which the term began");
}

#[test]
fn a_new_keeper_gets_no_answer_while_another_process_may_use_its_journal() {
    let Pair { leader, keepers, hosts, now_ms, .. } = Pair::new();
    let mut clone = keepers[EAST].report(hosts[EAST].clone(), now_ms);
    clone.process = 7;
    assert_eq!(leader.doubt(&clone, now_ms), None, "an open keeper has only restarted");
    clone.is_new = true;
    let doubts = |leader: &Leader| [0, 2000, 3000].map(|ms| leader.doubt(&clone, now_ms + ms));
    assert_eq!(doubts(&leader), [Some(Doubt::Contested), Some(Doubt::Contested), None]);
    assert_eq!(doubts(&Leader::new(now_ms)), [Some(Doubt::TooEarly), None, None]);
}

#[test]
fn a_new_keeper_gets_no_answer_while_its_original_reaches_only_the_other_keeper() {
    let Pair { mut leader, lease, keepers, hosts, now_ms, .. } = Pair::new();
    let now_ms = now_ms + 60_000;
    let [original, mut other] = [EAST, WEST].map(|side| keepers[side].report(hosts[side].clone(), now_ms));
    let mut clone = original.clone();
    (clone.process, clone.is_new) = (7, true);
    for (silent_ms, doubt) in [(1000, Some(Doubt::Contested)), (3000, None)] {
        other.note_answered(&[(silent_ms, &original)]);
        leader.hear(&lease, other.clone(), now_ms);
        assert_eq!(leader.doubt(&clone, now_ms), doubt);
    }
}

#[test]
fn an_original_that_returns_gets_no_answer_once_its_clone_has_been_opened() {
    let Pair { leader, lease, keepers, hosts, now_ms, .. } = Pair::new();
    let now_ms = now_ms + 60_000;
    let report = |process, is_new| {
        let mut report = keepers[EAST].report(hosts[EAST].clone(), now_ms);
        (report.process, report.is_new) = (process, is_new);
        report
    };
    for (story, heard, asking, doubt) in [
        ("an open clone", report(9, false), 7, Some(Doubt::Contested)),
        ("a clone that has never been open", report(9, true), 7, None),
        ("the process before a restart", report(5, false), 7, None),
        ("a downgrade", report(9, false), 0, None),
    ] {
        let mut other = keepers[WEST].report(hosts[WEST].clone(), now_ms);
        other.note_answered(&[(0, &heard)]);
        for evidence in [heard, other] {
            let mut leader = leader.clone();
            leader.hear(&lease, evidence, now_ms);
            assert_eq!(leader.doubt(&report(asking, false), now_ms), doubt, "{story}");
        }
    }
}

#[test]
fn a_keeper_refuses_an_original_after_its_open_clone_has_ended() {
    let Pair { keepers, hosts, now_ms, .. } = Pair::new();
    let report = |(process, is_new)| {
        let mut report = keepers[EAST].report(hosts[EAST].clone(), now_ms);
        (report.process, report.is_new) = (process, is_new);
        report
    };
    for (story, answered, asking, doubt) in [
        ("an open clone", [(7, false), (9, false), (9, false)], 7, Some(Doubt::Contested)),
        ("a clone with an earlier clock", [(7, false), (7, false), (5, false)], 7, Some(Doubt::Contested)),
        ("a clone that has never been open", [(7, false), (9, true), (9, true)], 7, None),
        ("a restart", [(7, false), (9, true), (9, false)], 9, None),
        ("a downgrade", [(0, false), (0, false), (9, false)], 0, None),
    ] {
        let mut processes = Processes::default();
        answered.into_iter().for_each(|one| processes.note(&report(one)));
        assert_eq!(processes.doubt(&report((asking, false))), doubt, "{story}");
    }
}

#[test]
fn a_closed_stranger_does_not_outweigh_the_keeper_that_hears_the_holder() {
    let Pair { mut leader, lease, keepers, hosts, now_ms, .. } = Pair::new();
    let now_ms = now_ms + 60_000;
    let [mut stranger, mut other] =
        [EAST, WEST].map(|side| keepers[side].report(hosts[side].clone(), now_ms));
    (stranger.status.keeper.journal, stranger.status.is_open) = ("another".into(), false);
    (other.holder_answers, other.quiet_ms) = (Some(true), 0);
    leader.hear(&lease, stranger, now_ms);
    leader.hear(&lease, other, now_ms);
    assert_eq!(leader.observe(&lease, |_| true, now_ms).0.holder_answers, Some(true));
}
