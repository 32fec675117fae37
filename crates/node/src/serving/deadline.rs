//! The deadline that a caller can send along with a call.

use std::time::Duration;

use tokio::time::timeout;
use tonic::Status;
use tonic::body::Body;
use tonic::codegen::http::{HeaderMap, Response};

const HEADER: &str = "grpc-timeout";
/// The most digits that gRPC allows.
const MAX_DIGITS: usize = 8;

/// How long this caller waits.
pub(super) fn limit(headers: &HeaderMap) -> Option<Duration> {
    read(headers.get(HEADER)?.to_str().ok()?)
}

/// The answer, or a refusal as soon as the deadline has passed.
pub(super) async fn within(
    limit: Option<Duration>,
    answer: impl Future<Output = Response<Body>>,
) -> Response<Body> {
    let Some(limit) = limit else { return answer.await };
    let late = |_| Status::deadline_exceeded("the caller's deadline has passed").into_http();
    timeout(limit, answer).await.unwrap_or_else(late)
}

fn read(limit: &str) -> Option<Duration> {
    let (number, unit) = limit.split_at_checked(limit.len().checked_sub(1)?)?;
    let is_number = number.len() <= MAX_DIGITS && number.bytes().all(|digit| digit.is_ascii_digit());
    let number = number.parse().ok().filter(|_| is_number)?;
    match unit {
        "H" => Some(Duration::from_hours(number)),
        "M" => Some(Duration::from_mins(number)),
        "S" => Some(Duration::from_secs(number)),
        "m" => Some(Duration::from_millis(number)),
        "u" => Some(Duration::from_micros(number)),
        "n" => Some(Duration::from_nanos(number)),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use futures::FutureExt as _;
    use tonic::Code;

    use super::*;

    #[test]
    fn deadlines_are_read_as_grpc_writes_them() {
        assert_eq!(read("2H"), Some(Duration::from_secs(7200)));
        assert_eq!(read("3M"), Some(Duration::from_secs(180)));
        assert_eq!(read("99999999S"), Some(Duration::from_secs(99_999_999)));
        assert_eq!(read("15m"), Some(Duration::from_millis(15)));
        assert_eq!(read("15u"), Some(Duration::from_micros(15)));
        assert_eq!(read("15n"), Some(Duration::from_nanos(15)));
        for wrong in ["", "S", "15", "15s", "-1S", "+1S", "1.5S", "100000000S", "1é"] {
            assert_eq!(read(wrong), None, "{wrong}");
        }
    }

    async fn answered(sent: &str, answer: impl Future<Output = ()>) -> Option<Code> {
        let headers = HeaderMap::from_iter([(HEADER.parse().unwrap(), sent.parse().unwrap())]);
        let response = within(limit(&headers), answer.map(|()| Response::new(Body::empty()))).await;
        Status::from_header_map(response.headers()).map(|status| status.code())
    }

    #[tokio::test(start_paused = true)]
    async fn nobody_waits_longer_than_the_caller_does() {
        assert_eq!(answered("15m", pending()).await, Some(Code::DeadlineExceeded));
        assert_eq!(answered("15m", ready(())).await, None);
        assert_eq!(answered("soon", tokio::time::sleep(Duration::from_hours(1))).await, None);
    }
}
