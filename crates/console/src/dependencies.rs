//! The order of steps, which are given as the positions of the steps that each one needs. Pure.

/// Which steps are on the longest path, and how long that path takes.
pub(crate) fn longest_path(needs: &[Vec<usize>], durations: &[u64]) -> (Vec<bool>, u64) {
    let mut ends = vec![(0_u64, 0_usize); needs.len()];
    let order = topological_order(needs);
    for at in &order {
        // Without estimates, the path with the most steps is the longest.
        let before = needs[*at].iter().map(|need| ends[*need]).max().unwrap_or_default();
        ends[*at] = (before.0 + durations[*at], before.1 + 1);
    }
    let mut on_path = vec![false; needs.len()];
    let mut next = order.iter().copied().max_by_key(|at| ends[*at]);
    let length_ms = next.map_or(0, |last| ends[last].0);
    while let Some(at) = next.filter(|at| !on_path[*at]) {
        on_path[at] = true;
        next = needs[at].iter().copied().max_by_key(|need| ends[*need]);
    }
    (on_path, length_ms)
}

/// The positions of the steps, each after those that it needs. Steps in a cycle come last.
pub(crate) fn topological_order(needs: &[Vec<usize>]) -> Vec<usize> {
    let mut missing: Vec<_> = needs.iter().map(Vec::len).collect();
    let mut dependents = vec![Vec::new(); needs.len()];
    for (at, needs) in needs.iter().enumerate() {
        needs.iter().for_each(|need| dependents[*need].push(at));
    }
    let mut found: Vec<_> = (0..needs.len()).filter(|at| missing[*at] == 0).collect();
    let mut next = 0;
    while next < found.len() {
        for dependent in &dependents[found[next]] {
            missing[*dependent] -= 1;
            if missing[*dependent] == 0 {
                found.push(*dependent);
            }
        }
        next += 1;
    }
    found.extend((0..needs.len()).filter(|at| missing[*at] > 0));
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_path_has_the_longest_duration_or_the_most_steps() {
        let needs = [vec![], vec![0], vec![0], vec![1, 2]];
        assert_eq!(longest_path(&needs, &[1, 5, 2, 1]), (vec![true, true, false, true], 7));
        assert_eq!(longest_path(&[vec![], vec![], vec![1]], &[0, 0, 0]).0, [false, true, true]);
    }
}
