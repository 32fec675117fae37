//! Limits the bytes in one log entry or one page.

/// How many items of these sizes to take. The item that exceeds the budget is the last one, so a large item is never stuck.
pub(crate) fn count_within(budget: usize, sizes: impl Iterator<Item = usize>) -> usize {
    let mut bytes = 0;
    let fits = |size: &usize| {
        let has_room = bytes < budget;
        bytes += size;
        has_room
    };
    sizes.take_while(fits).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_item_that_reaches_the_budget_is_the_last() {
        let count = |sizes: &[usize]| count_within(10, sizes.iter().copied());
        assert_eq!(
            [count(&[]), count(&[4, 5]), count(&[4, 6, 1]), count(&[4, 7, 1]), count(&[99, 1])],
            [0, 2, 2, 2, 1]
        );
    }
}
