//! Parsing a plan uses one stack frame per level of nesting. It runs on its own large stack, so no input within the
//! limits can overflow the stack of a caller's thread.

use std::cell::Cell;
use std::thread;

/// About eight times what the largest condition needs in an unoptimised build. The system only provides the part that
/// is used.
const STACK_BYTES: usize = 64 << 20;

const DEFECT: &str = "Baton failed while reading this text; please report it as a bug";

thread_local! {
    static HAS_LARGE_STACK: Cell<bool> = const { Cell::new(false) };
}

/// Runs `act` on a thread with a deep stack, and waits for it.
///
/// # Errors
/// If no thread can be started, or if `act` panics: a defect in a parser then only refuses the plan, and does not end
/// the process.
pub(crate) fn with_large_stack<T: Send>(act: impl FnOnce() -> T + Send) -> Result<T, String> {
    if HAS_LARGE_STACK.get() {
        return Ok(act());
    }
    let (mut act, mut result) = (Some(act), None);
    run_on_own_thread(&mut || result = act.take().map(|act| act()))?;
    result.ok_or_else(|| DEFECT.to_owned())
}

/// Not generic, so that the code that starts a thread is compiled once.
fn run_on_own_thread(act: &mut (dyn FnMut() + Send)) -> Result<(), String> {
    thread::scope(|scope| {
        let builder = thread::Builder::new().name("plan".to_owned()).stack_size(STACK_BYTES);
        let thread = builder.spawn_scoped(scope, || {
            HAS_LARGE_STACK.set(true);
            act();
        });
        let thread = thread.map_err(|error| {
            format!("no thread could be started to read this ({error}); try again when the machine has room")
        })?;
        thread.join().map_err(|_| DEFECT.to_owned())
    })
}

#[cfg(test)]
mod tests {
    use super::with_large_stack;

    #[test]
    fn a_defect_is_a_sentence_and_the_caller_goes_on() {
        assert_eq!(with_large_stack(|| 7), Ok(7));
        assert_eq!(with_large_stack(|| with_large_stack(|| 7)), Ok(Ok(7)));
        let defect = with_large_stack(|| assert_eq!(1, 2)).unwrap_err();
        assert!(defect.contains("please report"), "{defect}");
    }
}
