//! Drills: schedules, checks, faults, and giving way to real runs.

pub(crate) mod afterwards;
pub(crate) mod alerts;
pub(crate) mod checks;
pub(crate) mod evidence;
pub(crate) mod faults;
pub(crate) mod give_way;
pub(crate) mod leader;
pub(crate) mod prepare;
pub(crate) mod real_runs;
pub(crate) mod schedule;
pub(crate) mod shuffle;
pub(crate) mod state;
