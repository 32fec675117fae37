//! Tests with real coordinators and agents on loopback ports, which are killed, frozen, wiped and restarted. Witness
//! files count the effects of steps.

mod support;

mod again;
mod agents;
mod automation;
mod browser;
mod console;
mod coordinators;
mod disaster;
mod drained;
mod drills;
mod every_call;
mod footprint;
mod forecast;
mod http;
mod journals;
mod lasts;
mod limits;
mod local;
mod matrix_agents;
mod matrix_coordinators;
mod matrix_cuts;
mod matrix_frozen;
mod membership;
mod monitoring;
mod operators;
mod output;
mod patterns;
mod people;
mod plans;
mod preference;
mod readiness;
mod region_loss;
mod regions;
mod renewal;
mod retention;
mod runbooks;
mod secured;
mod set_back;
mod shape;
mod sizes;
mod takeover;
mod told;
mod under_fire;
mod undo;
