//! Stores the attempt's stdout and stderr in a file, so that people can follow them.

use super::Watch;
use crate::os::host::boottime_ns;
use crate::step_output::Stream;

/// A shorter attempt with little output needs no file: its report has all of it.
const MIN_MS_FOR_FILE: u64 = 300;
const MIN_BYTES_FOR_FILE: usize = 3000;

impl Watch {
    /// Stores what was read from the pipes, unless the report will contain all of it.
    pub(super) fn store_output(&mut self) {
        // Output that is never stored must not pile up in memory.
        if self.output_failed || self.assignment.is_query() {
            self.stdout.fresh.clear();
            self.stderr.fresh.clear();
            return;
        }
        if self.stdout.fresh.is_empty() && self.stderr.fresh.is_empty() && self.output.is_empty() {
            return;
        }
        let at_ms = (boottime_ns() - self.began_ns) / 1_000_000;
        let may_cut = self.output.may_cut(Stream::Stdout, &self.stdout.fresh)
            || self.output.may_cut(Stream::Stderr, &self.stderr.fresh);
        if may_cut && !self.output.is_open() {
            self.mask_known_secrets();
        }
        for (stream, pipe) in [(Stream::Stdout, &mut self.stdout), (Stream::Stderr, &mut self.stderr)] {
            if may_cut {
                self.output.take_masked(stream, at_ms, &pipe.fresh, |text| self.secrets.mask_bytes(text));
            } else {
                self.output.take(stream, at_ms, &pipe.fresh);
            }
            pipe.fresh.clear();
        }
        let is_due = self.output.is_open()
            || at_ms >= MIN_MS_FOR_FILE
            || self.output.buffered_bytes() >= MIN_BYTES_FOR_FILE;
        if is_due && !self.output.is_empty() {
            self.write_output();
        }
    }

    /// Completes the record of the output, if there is one.
    pub(super) fn finish_output(&mut self) {
        if self.output.is_open() && !self.output_failed {
            self.output.finish((boottime_ns() - self.began_ns) / 1_000_000);
            self.write_output();
        }
    }

    fn write_output(&mut self) {
        if !self.output.is_open() {
            self.mask_known_secrets();
        }
        let (token, secrets) = (self.assignment.key.token, &self.secrets);
        let written = self.output.write(&self.home, token, |text| secrets.mask(text));
        // A failure to store the output must not fail the step.
        self.output_failed = written.is_err();
    }
}
