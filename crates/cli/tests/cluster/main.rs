//! Tests with real coordinators and agents on loopback ports, which are killed, frozen, wiped and restarted. Witness
//! files count the effects of steps.

#[path = "../../generated.rs"]
mod generated;
#[path = "../../../skip.rs"]
mod skip;
mod support;

mod again;
mod agents;
mod apply;
mod automation;
mod balancers;
mod browser;
mod canaries;
mod console;
mod contexts;
mod coordinators;
mod corrections;
mod data;
mod disaster;
mod disturbed_drills;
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
mod logins;
mod managed;
mod matrix_agents;
mod matrix_coordinators;
mod matrix_cuts;
mod matrix_frozen;
mod membership;
mod monitoring;
mod moves;
mod notes;
mod operators;
mod output;
mod patterns;
mod people;
mod plans;
mod practice;
mod preference;
mod readiness;
mod region_loss;
mod regions;
mod renewal;
mod retention;
mod runbooks;
mod secured;
mod services;
mod set_back;
mod shape;
mod sizes;
mod takeover;
mod told;
mod under_fire;
mod undo;
mod upgrade;
