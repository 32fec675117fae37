//! Points in time and durations, formatted for people and programs.

use std::fmt;

use jiff::Timestamp;
use jiff::fmt::temporal::DateTimePrinter;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

const PRINTER: DateTimePrinter = DateTimePrinter::new().precision(Some(3));

/// Wall time in Unix milliseconds, written as RFC 3339 in UTC with milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, JsonSchema)]
pub struct Time(#[schemars(with = "String", extend("format" = "date-time"))] i64);

impl Time {
    /// The point in time this many milliseconds after 1970.
    pub fn from_ms(ms: i64) -> Self {
        Self(ms)
    }

    /// Milliseconds since 1970.
    pub fn as_ms(self) -> i64 {
        self.0
    }
}

impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // A time outside the years -9999 to 9999 is shown as the nearest one inside.
        let edge = if self.0 < 0 { Timestamp::MIN } else { Timestamp::MAX };
        let moment = Timestamp::from_millisecond(self.0).unwrap_or(edge);
        f.write_str(&PRINTER.timestamp_to_string(&moment))
    }
}

impl<'de> Deserialize<'de> for Time {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let time = text.parse::<Timestamp>().map_err(serde::de::Error::custom)?;
        Ok(Self(time.as_millisecond()))
    }
}

impl Serialize for Time {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

/// A duration that is not known exactly.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, JsonSchema)]
pub struct DurationRange {
    /// It is shorter in half of all cases.
    pub p50_ms: u64,
    /// It is shorter in nine of ten cases.
    pub p90_ms: u64,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn always_utc_with_milliseconds() {
        assert_eq!(Time::from_ms(1_700_000_000_000).to_string(), "2023-11-14T22:13:20.000Z");
        assert_eq!(Time::from_ms(1_700_000_000_007).to_string(), "2023-11-14T22:13:20.007Z");
        assert_eq!(Time::from_ms(-1).to_string(), "1969-12-31T23:59:59.999Z");
        assert!(Time::from_ms(i64::MAX).to_string().starts_with("9999-12-"));
    }
}
