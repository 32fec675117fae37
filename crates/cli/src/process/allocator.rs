//! The memory allocator.

use std::ffi::{c_int, c_long};

/// Coordinators and agents allocate from many threads. With this allocator they do a tenth more steps per second than
/// with the system's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The number of the allocator's option for the delay, in milliseconds, after which it returns unused memory to the
/// system.
const PURGE_DELAY_OPTION: c_int = 15;

unsafe extern "C" {
    fn mi_option_set(option: c_int, value: c_long);
}

/// Makes the allocator return unused memory to the system at once. By default it waits for a second, and then for the
/// next deallocation, so a process that becomes idle after a load would keep that memory forever. The variable
/// `MIMALLOC_PURGE_DELAY` takes precedence.
pub(crate) fn disable_purge_delay() {
    if std::env::var_os("MIMALLOC_PURGE_DELAY").is_none() {
        // SAFETY: this stores a number, and no other thread exists yet that could read it.
        unsafe { mi_option_set(PURGE_DELAY_OPTION, 0) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    unsafe extern "C" {
        fn mi_option_get(option: c_int) -> c_long;
    }

    #[test]
    fn the_option_is_the_one_that_is_meant() {
        // SAFETY: this reads a number.
        let delay = || unsafe { mi_option_get(PURGE_DELAY_OPTION) };
        assert_eq!(delay(), 1000, "the default; in another version the numbers may be others");
        disable_purge_delay();
        assert_eq!(delay(), 0);
    }
}
