//! The ids of runs of `finally`. A restore does not change them, so their steps keep their idempotency keys.
//!
//! | id | follows |
//! |---|---|
//! | `finally:shop-7` | the first end of run `shop-7` |
//! | `finally:shop-7.2` | its second end |
//! | `finally:shop-7~move:db` | the first end of the child plan of its step `move/db` |

use crate::log::{Event, chain};
use crate::plans::kind::PlanKind;
use crate::run::forecast;
use crate::run::state::Run;

/// The id for this end of a run. Cluster version 2 gave the numbers up to `numbered` to other runs of `finally`, so these
/// always get the suffix.
pub(crate) fn of_run(run: &Run, numbered: u64) -> String {
    let number = run.id.rsplit_once('-').and_then(|(_, number)| number.parse::<u64>().ok());
    let earlier = earlier_ids(run).filter(|id| !id.contains('~')).count();
    with_count(PlanKind::Finally.plan(&run.id), earlier, number.is_some_and(|number| number > numbered))
}

/// The id for this end of a step's child plan.
pub(crate) fn of_child(run: &Run, step: &str) -> String {
    // An item can have any characters, and an id must fit into a URL and a command.
    let mut path = forecast::kind(step).replace('/', ":");
    if step.contains('[') {
        path = format!("{path}_{}", &chain::link("", &[step])[..16]);
    }
    let id = format!("{}~{path}", PlanKind::Finally.plan(&run.id));
    let earlier = earlier_ids(run).filter(|other| are_related(other, &id)).count();
    with_count(id, earlier, true)
}

fn with_count(id: String, earlier: usize, is_free: bool) -> String {
    if earlier == 0 && is_free { id } else { format!("{id}.{}", earlier + 1) }
}

fn earlier_ids(run: &Run) -> impl Iterator<Item = &String> {
    run.timeline
        .iter()
        .filter_map(|entry| if let Event::FinallyBegan { run } = &entry.event { Some(run) } else { None })
}

/// The id of the run with which a run of `finally` began, from its own id. `None` for any other run. An id that cluster
/// version 2 gave may name another run.
pub(crate) fn followed(id: &str) -> Option<&str> {
    let followed = PlanKind::Finally.file(id)?;
    self::followed(followed).or_else(|| followed.split(['.', '~']).next())
}

/// Whether two runs of `finally` follow the same plan of the same run, at any of its ends.
pub(crate) fn are_related(one: &str, other: &str) -> bool {
    fn plan_path(id: &str) -> impl Iterator<Item = Option<&str>> {
        id.split('~').map(|part| part.split('.').next())
    }
    plan_path(one).eq(plan_path(other))
}

/// What the ids that cluster version 2 gave to all runs of one plan's `finally` have in common. `None` for any other run.
pub(crate) fn plan_key(id: &str) -> Option<&str> {
    let key = id.trim_end_matches(|letter: char| letter.is_ascii_digit() || "-.".contains(letter));
    (PlanKind::of(key) == PlanKind::Finally && !key.contains('~')).then_some(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_tells_which_run_and_which_child_plan_it_follows() {
        let run = Run { id: "drill:shop-7".into(), ..Run::default() };
        let [plain, item, other] =
            ["move/db", "move[a b.c]/db", "move[a]/db"].map(|step| of_child(&run, step));
        assert_eq!(plain, "finally:drill:shop-7~move:db");
        assert!(item.starts_with("finally:drill:shop-7~move:db_") && !are_related(&item, &other), "{item}");
        assert!(are_related(&plain, &format!("{plain}.2")) && !are_related(&plain, "finally:drill:shop-7"));
        assert_eq!([&plain, &item].map(|id| followed(id)), [Some("drill:shop-7"); 2]);
        assert_eq!(followed("finally:finally:shop-7.2~tidy"), Some("shop-7"));
        assert_eq!((followed("shop-7"), plan_key(&plain)), (None, None));
    }
}
