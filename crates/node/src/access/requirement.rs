//! What each call needs, and whether a caller has it. Pure.

use std::collections::BTreeSet;

use baton_engine::access::Access;
use baton_identity::accept::Caller;
use baton_identity::name::Name;

use super::roles::{describe_missing, has_role, roles_of};
use crate::grpc::operator::rpcs;

/// What a call needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Requirement {
    /// Nothing: an invited caller has no certificate yet.
    Nothing,
    /// Any certificate that counts.
    Certificate,
    /// The certificate of a coordinator, also of a removed one, which learns by this call that it has to end.
    AnyCoordinator,
    /// The certificate of a coordinator.
    Coordinator,
    /// The certificate of an agent.
    Agent,
    /// The certificate of an agent, or of a coordinator.
    Keeper,
    /// A role that includes this one.
    Role(&'static str),
    /// This role for all plans: it concerns everybody.
    RoleForAll(&'static str),
    /// The role of an operator, or the certificate of a coordinator.
    Signal,
    /// Any role: a person who decides about a step may have only the role that the step asks for.
    AnyRole,
}

/// The requirement of the call at this path. An unknown call needs the highest role, so that none is open by mistake.
pub(crate) fn requirement_for(path: &str) -> Requirement {
    match path.trim_start_matches('/').split_once('/') {
        Some(("baton.v1.Peer", "Identify")) => Requirement::AnyCoordinator,
        Some(("baton.v1.Peer", _)) => Requirement::Coordinator,
        Some(("baton.v1.Agents", _)) => Requirement::Agent,
        Some(("baton.v1.Leases", _)) => Requirement::Keeper,
        Some(("signals", _)) => Requirement::Role("operator"),
        _ => rpcs::find(path).map_or(Requirement::RoleForAll("admin"), |rpc| rpc.requirement),
    }
}

/// Whether a call changes something, so that only the leader can answer it.
pub(crate) fn is_change(path: &str) -> bool {
    rpcs::find(path).is_some_and(|rpc| rpc.kind == rpcs::Kind::Changes)
}

/// Whether this is a call of the operator's service that this release does not have.
pub(crate) fn is_unknown_rpc(path: &str) -> bool {
    path.starts_with(rpcs::PATH_PREFIX) && rpcs::find(path).is_none()
}

/// Why a caller is refused, in a sentence with what to do; `None` if it is not.
pub(crate) fn refusal(
    caller: &Caller,
    need: Requirement,
    access: &Access,
    retired: &BTreeSet<u64>,
) -> Option<String> {
    let proven = match caller {
        Caller::Unsecured => return None,
        Caller::Anonymous if need == Requirement::Nothing => return None,
        Caller::Anonymous => {
            return Some(
                "this cluster asks for a certificate; set BATON_CERTS to yours, or get one with `baton login INVITATION`"
                    .into(),
            );
        }
        Caller::Proven(proven) => proven,
    };
    let name = &proven.name;
    if !access.is_valid(&name.to_string(), proven.made_s) {
        return Some(format!("the certificate of {name} was revoked; ask for another invitation"));
    }
    let role = match (need, name) {
        (Requirement::Nothing | Requirement::Certificate, _)
        | (Requirement::AnyCoordinator, Name::Coordinator(_)) => return None,
        (_, Name::Coordinator(id)) if retired.contains(id) => {
            return Some(format!("{name} was removed from the cluster"));
        }
        // Coordinators forward the signals and renewals that they receive.
        (Requirement::Coordinator | Requirement::Signal | Requirement::Keeper, Name::Coordinator(_)) => {
            return None;
        }
        (Requirement::Agent | Requirement::Keeper, Name::Agent { .. }) => return None,
        (Requirement::Coordinator | Requirement::AnyCoordinator, _) => {
            return Some(format!("only coordinators may do this, and this is {name}"));
        }
        (Requirement::Agent | Requirement::Keeper, _) => {
            return Some(format!("only agents may do this, and this is {name}"));
        }
        (Requirement::AnyRole, _) => None,
        (Requirement::Signal, _) => Some("operator"),
        (Requirement::Role(role) | Requirement::RoleForAll(role), _) => Some(role),
    };
    // For which plan a role counts is decided where the plan is known.
    let for_all = matches!(need, Requirement::RoleForAll(_));
    let roles = roles_of(proven, access, |grant| !for_all || grant.covers(None));
    let is_allowed =
        role.map_or_else(|| roles.iter().any(|role| *role != "viewer"), |role| has_role(&roles, role));
    (!is_allowed).then(|| {
        let why = describe_missing(name, &[role.unwrap_or("operator")], None);
        if matches!(name, Name::Coordinator(_) | Name::Agent { .. }) {
            why
        } else if for_all {
            format!("{why}; a role for some plans is not enough, because this concerns all plans")
        } else {
            format!("{why}; add `--plans` to limit it to some plans")
        }
    })
}

#[cfg(test)]
mod tests {
    use baton_engine::access::Grant;
    use baton_identity::name::{ADMINISTRATORS, VerifiedIdentity};

    use super::*;

    fn caller(name: &str, group: &str) -> Caller {
        let groups = (!group.is_empty()).then(|| group.to_owned()).into_iter().collect();
        let name = Name::parse(name).unwrap();
        Caller::Proven(VerifiedIdentity { name, cluster: "shop".into(), groups, made_s: 100, ends_s: 200 })
    }

    fn access() -> Access {
        let grant = |to: &str, role: &str| Grant { to: to.into(), role: role.into(), plans: "*".into() };
        let grants =
            [grant("person/ana", "operator"), grant("group/sre", "viewer"), grant("person/dan", "dba")];
        Access { grants: grants.into(), revoked: [("person/eve".into(), 100)].into(), ..Access::default() }
    }

    fn may(caller: &Caller, method: &str) -> bool {
        refusal(caller, requirement_for(&format!("/baton.v1.{method}")), &access(), &[4].into()).is_none()
    }

    #[test]
    fn everybody_may_do_what_the_role_says_and_nothing_else() {
        let ana = caller("person/ana", "");
        for method in
            ["Operator/ListRuns", "Operator/StartRun", "Operator/Decide", "Operator/RenewCertificate"]
        {
            assert!(may(&ana, method), "{method}");
        }
        for method in
            ["Operator/RegisterPlan", "Operator/AddMember", "Operator/New", "Peer/Append", "Agents/Session"]
        {
            assert!(!may(&ana, method), "{method}");
        }
        let ben = caller("person/ben", "sre");
        assert!(
            may(&ben, "Operator/GetRun") && !may(&ben, "Operator/StartRun") && !may(&ben, "Operator/Decide")
        );
        let dan = caller("person/dan", "");
        assert!(may(&dan, "Operator/Decide") && !may(&dan, "Operator/StartRun"));
        assert!(may(&caller("person/kim", ADMINISTRATORS), "Operator/Backup"));
        assert!(!may(&caller("person/eve", ADMINISTRATORS), "Operator/ListRuns"));
    }

    /// What each role may call, for some plans or for all. Which plan a call concerns is checked behind the door.
    const TABLE: [(&str, &str); 20] = [
        ("ListRuns", "viewer dba operator-shop operator author-shop author admin"),
        ("GetRun", "viewer dba operator-shop operator author-shop author admin"),
        ("Decide", "dba operator-shop operator author-shop author admin"),
        ("StartRun", "operator-shop operator author-shop author admin"),
        ("SendSignal", "operator-shop operator author-shop author admin"),
        ("RegisterPlan", "author-shop author admin"),
        ("DeletePlan", "author-shop author admin"),
        ("RegisterAutomation", "author-shop author admin"),
        ("ChangeAutomation", "operator-shop operator author-shop author admin"),
        ("DeclareLost", "operator author admin"),
        ("SetService", "operator-shop operator author-shop author admin"),
        ("SwitchAutomation", "operator author admin"),
        ("TransferLeader", "operator author admin"),
        ("ConfirmData", "operator author admin"),
        ("ChangeAgent", "operator author admin"),
        ("SetCapacity", "author admin"),
        ("GetAccess", "viewer dba operator-shop operator author-shop author admin"),
        ("GetAudit", "admin"),
        ("AddMember", "admin"),
        ("ChangeAccess", "admin"),
    ];

    #[test]
    fn every_role_has_its_calls() {
        let (one, all) = ("shop-*", "*");
        let people = [
            ("viewer", all),
            ("dba", one),
            ("operator", one),
            ("operator", all),
            ("author", one),
            ("author", all),
            ("admin", all),
        ];
        let name = |(role, plans): (&str, &str)| match (role, plans) {
            ("dba", _) | (_, "*") => role.to_owned(),
            _ => format!("{role}-shop"),
        };
        let grants = people.map(|person| Grant {
            to: format!("person/{}", name(person)),
            role: person.0.into(),
            plans: person.1.into(),
        });
        let access = Access { grants: grants.into(), ..Access::default() };
        for (method, expected) in TABLE {
            let may = |person: &String| {
                let need = requirement_for(&format!("/baton.v1.Operator/{method}"));
                refusal(&caller(&format!("person/{person}"), ""), need, &access, &BTreeSet::new()).is_none()
            };
            let allowed: Vec<_> = people.map(name).into_iter().filter(may).collect();
            assert_eq!(allowed.join(" "), expected, "{method}");
        }
    }

    /// The requirement of each RPC, and whether it changes anything.
    const PINNED: [(Requirement, bool, &str); 17] = [
        (Requirement::Nothing, false, "GetProvider"),
        (Requirement::Nothing, true, "Enroll RenewCertificate JoinHost"),
        (Requirement::Agent, true, "LeaveHost"),
        (Requirement::RoleForAll("admin"), false, "Discover"),
        (Requirement::Certificate, false, "GetAccess"),
        (Requirement::Coordinator, true, "LogIn"),
        (Requirement::Role("viewer"), true, "CreateLoginLink"),
        (Requirement::AnyRole, true, "AddNote"),
        (
            Requirement::Role("viewer"),
            false,
            "ListPlans GetPlan ListTemplates GetTemplate GetReadiness GetAnsweringRegions ListRuns GetRun WatchRun \
             GetEvents GetOutput ListAutomations TestTrigger ListHosts ListRegions ListLocks ListResources GetClusterStatus \
             GetUpgrade GetDrillTerms GetDrillMarks ListMoves GetRunContext",
        ),
        (Requirement::AnyRole, true, "Decide"),
        (Requirement::Signal, true, "SendSignal"),
        (
            Requirement::Role("operator"),
            true,
            "ChangeAutomation StartRun SetService SteerService MoveServices CorrectRun",
        ),
        (
            Requirement::RoleForAll("operator"),
            true,
            "DeclareLost RestoreRegion SwitchAutomation TransferLeader ConfirmData ChangeAgent TakeLeaderAway RecordLeaderDrill",
        ),
        (Requirement::Role("author"), true, "RegisterPlan DeletePlan RegisterAutomation Apply"),
        (Requirement::RoleForAll("author"), true, "SetCapacity"),
        (Requirement::RoleForAll("admin"), false, "GetAudit"),
        (
            Requirement::RoleForAll("admin"),
            true,
            "AddMember PromoteMember RemoveMember PreferLeader SetRetention FinalizeUpgrade Backup ChangeAccess InviteHost RetireHost",
        ),
    ];

    #[test]
    fn every_rpc_of_the_protocol_has_its_pinned_role() {
        let mut pinned = BTreeSet::new();
        for (requirement, changes, names) in PINNED {
            for name in names.split(' ') {
                let path = format!("/baton.v1.Operator/{name}");
                assert_eq!((requirement_for(&path), is_change(&path)), (requirement, changes), "{name}");
                assert!(!is_unknown_rpc(&path), "{name}");
                pinned.insert(name);
            }
        }
        let lines = include_str!("../../../../proto/operator.proto").lines();
        let declared = lines.filter_map(|line| line.trim().strip_prefix("rpc ")?.split('(').next());
        assert_eq!(pinned, declared.collect());
        assert!(is_unknown_rpc("/baton.v1.Operator/GetNew") && !is_unknown_rpc("/baton.v1.Peer/Append"));
    }

    #[test]
    fn only_coordinators_are_members_and_only_agents_do_steps() {
        let (agent, coordinator) = (caller("agent/east/e1", ""), caller("coordinator/2", ""));
        assert!(
            may(&agent, "Agents/Session") && !may(&agent, "Peer/Append") && !may(&agent, "Operator/ListRuns")
        );
        assert!(may(&coordinator, "Peer/Append") && may(&coordinator, "Operator/SendSignal"));
        assert!(may(&Caller::Anonymous, "Operator/Enroll") && !may(&Caller::Anonymous, "Operator/ListRuns"));
        assert!(!may(&coordinator, "Operator/ListRuns") && !may(&caller("coordinator/4", ""), "Peer/Append"));
        assert!(may(&caller("coordinator/4", ""), "Peer/Identify") && !may(&agent, "Peer/Identify"));
        assert!(may(&Caller::Unsecured, "Peer/Append"));
    }

    #[test]
    fn a_refusal_says_who_gives_the_role_and_how() {
        let refused =
            refusal(&caller("program/ci", ""), Requirement::Role("operator"), &access(), &BTreeSet::new())
                .unwrap();
        assert!(refused.contains("`baton access grant --program ci --role operator`"), "{refused}");
    }
}
