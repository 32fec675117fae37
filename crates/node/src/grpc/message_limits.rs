//! Makes assignments small enough for their agent. One that is too large would end the session, and with it all other
//! work of the agent. Instead, the step runs without some outputs that it may not need, or fails on its own.
//!
//! Also makes reports small enough for the log, because a report is never dropped.

use baton_api as api;
use baton_api::action::Action;
use baton_plan::size;

/// What one agent accepts, in bytes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Limits {
    /// One environment variable with its name.
    variable: usize,
    /// All texts of an assignment together.
    all: usize,
    /// Whether its `haproxy` has the field `last`.
    has_last: bool,
}

/// Reserve for names, numbers and the message's frame.
const RESERVED_BYTES: usize = 1 << 20;

impl Limits {
    /// The limits of a release. The first one, which does not report its version, passes everything to the process
    /// unchanged, and Linux accepts 128 KiB for one variable. Later releases put longer values into a file.
    pub(crate) fn of(release: &str) -> Limits {
        let has_last = !release.starts_with("0.2.") && !release.starts_with("0.3.");
        match release {
            "" => Limits { variable: 128 * 1024 - 1, all: RESERVED_BYTES, has_last: false },
            _ => Limits { variable: usize::MAX, all: api::LARGEST_TO_AGENT - RESERVED_BYTES, has_last },
        }
    }

    /// Removes `last` for an agent that would refuse the field, so that `haproxy-drain` works there as it did before.
    pub(crate) fn remove_unknown_fields(self, assignment: &mut api::Assignment) {
        if !self.has_last
            && let Some(api::Action { action: Some(Action::Native(native)) }) = &mut assignment.action
            && native.kind == "haproxy"
            && let Ok(serde_json::Value::Object(mut fields)) = serde_json::from_str(&native.asked)
            && fields.remove("last").is_some()
        {
            native.asked = serde_json::Value::Object(fields).to_string();
        }
    }

    /// Removes the longest outputs until the rest can be sent, and lists them in `BATON_OUTPUTS_LEFT_OUT`.
    pub(crate) fn truncate_outputs(self, assignment: &mut api::Assignment) {
        let environment = &mut assignment.environment;
        let mut outputs: Vec<_> = environment
            .iter()
            .filter(|(name, _)| name.starts_with("BATON_OUTPUT_"))
            .map(|(name, value)| (name.len() + 1 + value.len(), name.clone()))
            .collect();
        outputs.sort_unstable();
        let named: usize =
            environment.iter().map(|(name, value)| name.len() + value.len() + STRING_OVERHEAD_BYTES).sum();
        let lasting = assignment.lasting.as_ref().and_then(|lasting| lasting.action.as_ref());
        let mut total = named + lasting.or(assignment.action.as_ref()).map_or(0, length);
        let mut left_out = Vec::new();
        while let Some((length, name)) = outputs.pop()
            && (length > self.variable || total > self.all)
        {
            environment.remove(&name);
            total -= length;
            left_out.push(name);
        }
        if !left_out.is_empty() {
            environment.insert("BATON_OUTPUTS_LEFT_OUT".into(), left_out.join(" "));
        }
        if total > self.all {
            (assignment.action, assignment.lasting) = (Some(refusal(total, self.all)), None);
        }
    }
}

/// The longest text and the most outputs in a report. Baton's agents send far less.
const MAX_REPORTED_TEXT_BYTES: usize = 16 << 10;
const MAX_REPORTED_OUTPUT_BYTES: usize = 128 << 10;

/// Cuts long texts. Outputs that are too large are left out, and the report says that it lacks them.
pub(crate) fn shorten_report(report: &mut api::Report) {
    if size::of(&report.outputs) > MAX_REPORTED_OUTPUT_BYTES {
        report.outputs.clear();
        report.lacks = Some(format!("they are larger than {}", size::format(MAX_REPORTED_OUTPUT_BYTES)));
    }
    for text in
        [&mut report.reason, &mut report.stdout, &mut report.stderr].into_iter().chain(&mut report.lacks)
    {
        size::cut(text, MAX_REPORTED_TEXT_BYTES);
    }
}

const STRING_OVERHEAD_BYTES: usize = 16;

fn length(action: &api::Action) -> usize {
    let native = |native: &api::Native| native.asked.len();
    let texts = |argv: &[String]| argv.iter().map(|word| word.len() + STRING_OVERHEAD_BYTES).sum::<usize>();
    match &action.action {
        Some(Action::Command(command)) => texts(&command.argv),
        Some(Action::Native(asked)) => native(asked),
        Some(Action::Wait(wait)) => texts(&wait.until) + wait.native.as_ref().map_or(0, native),
        Some(Action::Noop(_)) | None => 0,
    }
}

/// A command that fails with the same exit code as one whose arguments are too long, and prints the reason.
fn refusal(length: usize, most: usize) -> api::Action {
    let why = format!(
        "this step was not started: its arguments have {length} bytes, and its agent accepts at most {most}; pass large values in \
         files of your own"
    );
    let argv = ["sh", "-c", "echo \"$1\" >&2; exit 126", "baton", &why].map(str::to_owned).to_vec();
    api::Action { action: Some(Action::Command(api::Command { argv, ..api::Command::default() })) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assignment(outputs: &[(&str, usize)], argument: usize) -> api::Assignment {
        let command = api::Command { argv: vec!["x".repeat(argument)], ..api::Command::default() };
        let outputs = outputs.iter().map(|(name, length)| ((*name).to_owned(), "x".repeat(*length)));
        api::Assignment {
            environment: outputs.collect(),
            action: Some(api::Action { action: Some(Action::Command(command)) }),
            ..api::Assignment::default()
        }
    }

    fn names(assignment: &api::Assignment) -> Vec<&str> {
        let mut names: Vec<_> = assignment.environment.keys().map(String::as_str).collect();
        names.sort_unstable();
        names
    }

    #[test]
    fn the_first_release_goes_without_what_it_cannot_pass_on() {
        let mut long = assignment(&[("BATON_OUTPUT_A_B", 200_000), ("BATON_OUTPUT_A_C", 10)], 10);
        Limits::of("").truncate_outputs(&mut long);
        assert_eq!(names(&long), ["BATON_OUTPUTS_LEFT_OUT", "BATON_OUTPUT_A_C"]);
        assert_eq!(long.environment["BATON_OUTPUTS_LEFT_OUT"], "BATON_OUTPUT_A_B");
        let mut long = assignment(&[("BATON_OUTPUT_A_B", 200_000)], 10);
        Limits::of("0.2.0").truncate_outputs(&mut long);
        assert_eq!(names(&long), ["BATON_OUTPUT_A_B"]);
    }

    #[test]
    fn an_older_agent_drains_without_the_field_that_it_does_not_know() {
        const ASKED: &str = r#"{"last":"false","state":"drain"}"#;
        const WITHOUT: &str = r#"{"state":"drain"}"#;
        let drain = |asked: &str| {
            let native = api::Native { kind: "haproxy".into(), asked: asked.into() };
            let action = Some(api::Action { action: Some(Action::Native(native)) });
            api::Assignment { action, ..api::Assignment::default() }
        };
        for (release, expected) in [("", WITHOUT), ("0.2.0", WITHOUT), ("0.3.0", WITHOUT), ("0.4.0", ASKED)] {
            let mut assignment = drain(ASKED);
            Limits::of(release).remove_unknown_fields(&mut assignment);
            assert_eq!(assignment, drain(expected), "{release}");
        }
    }

    #[test]
    fn a_report_of_any_size_fits_into_the_log() {
        let long = "x".repeat(1 << 20);
        let mut report = api::Report {
            key: Some(api::AttemptKey::default()),
            outcome: api::Outcome::Succeeded.into(),
            outputs: [("key".to_owned(), long.clone())].into(),
            reason: long.clone(),
            stdout: long.clone(),
            stderr: long,
            ..api::Report::default()
        };
        let fits = |report: &api::Report| {
            crate::grpc::convert::report(Default::default(), report.clone()).unwrap().check_size().is_ok()
        };
        assert!(!fits(&report));
        shorten_report(&mut report);
        assert!(fits(&report));
        assert_eq!(report.lacks.as_deref(), Some("they are larger than 128 KiB"));
    }

    #[test]
    fn what_cannot_be_sent_fails_by_itself() {
        let mut long = assignment(&[("BATON_STEP", 10)], api::LARGEST_TO_AGENT);
        Limits::of("0.2.0").truncate_outputs(&mut long);
        let Some(api::Action { action: Some(Action::Command(command)) }) = long.action else { panic!() };
        assert_eq!(command.argv[2], "echo \"$1\" >&2; exit 126");
        assert!(command.argv[4].contains("have 33554"), "{}", command.argv[4]);
    }
}
