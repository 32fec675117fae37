//! Decides whether a step may begin now, from the present state alone. The numbers are those of the README.
//!
//! | file | decides |
//! |---|---|
//! | `verdict` | the guard itself, which asks the rules about steps |
//! | `protection` | rule 1: whether the isolations that protect a step still hold |
//! | `process` | rule 2: whether the processes that a step needs still run |
//! | `isolation` | rules 3 and 4: whether a region may be isolated |
//! | `limits` | rule 9: whether the services of a step stay within their limits |
//! | `successor` | rule 10: whether another side can take over |
//! | `destination` | rule 11: whether the record of a service shows the work as done |
//! | `beginning` | rules 10 to 12: whether a run or a child plan may begin, and in which direction |
//! | `fence` | rule 13: when a manual fence lapses, and which attempts may act late |
//! | `permit` | rule 14: whether the side that a step activates holds the lease |
//! | `loss` | rule 16: whether a side would lose more than its dataset's objective |
//! | `managed` | rule 17, which replaces all others for the runs of a managed service |
//! | `question` | carries out a verdict, and takes a person's answer |
//! | `repeated_work` | rule 5: whether another run has done the work |
//! | `precedence` | rule 6: which runs give way to a recovery, and which of its steps do not wait for them |
//! | `stall` | rule 7: when a recovery that cannot continue needs a person |

pub(crate) mod beginning;
pub(crate) mod destination;
pub(crate) mod fence;
pub(crate) mod isolation;
pub(crate) mod limits;
pub(crate) mod loss;
pub(crate) mod managed;
pub(crate) mod permit;
pub(crate) mod precedence;
pub(crate) mod process;
pub(crate) mod protection;
pub(crate) mod question;
pub(crate) mod repeated_work;
pub(crate) mod stall;
pub(crate) mod successor;
pub(crate) mod verdict;
