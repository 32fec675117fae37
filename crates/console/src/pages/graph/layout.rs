//! Assigns a column and a row to each node of a graph. Pure.

use std::collections::HashMap;
use std::ops::Range;

use crate::dependencies::topological_order;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Layout {
    /// The column and the row of each node.
    pub(super) nodes: Vec<(usize, usize)>,
    /// From, to, and the row in which an edge crosses the columns in between; `None` if there are none.
    pub(super) edges: Vec<(usize, usize, Option<usize>)>,
    pub(super) columns: usize,
    pub(super) rows: usize,
}

/// The critical path is a straight line at the top. A node is placed as late as its dependents allow, which keeps edges
/// short; a node without dependents is placed as early as possible. The long edges of one node share a row.
pub(super) fn lay_out(needs: &[Vec<usize>], critical: &[bool]) -> Layout {
    let columns = columns(needs);
    let mut grid = Grid::default();
    let mut rows = vec![usize::MAX; needs.len()];
    let mut by_priority: Vec<_> = (0..needs.len()).collect();
    by_priority.sort_by_key(|at| (!critical[*at], columns[*at], *at));
    for at in by_priority {
        // Close to its needs, and below the critical path.
        let near = needs[at].iter().map(|need| rows[*need]).filter(|row| *row != usize::MAX).max();
        let wanted = if critical[at] { 0 } else { near.unwrap_or(0).max(1) };
        rows[at] = grid.occupy(columns[at]..columns[at] + 1, wanted);
    }
    // The column of the last dependent of each node.
    let mut last = columns.clone();
    for (to, needs) in needs.iter().enumerate() {
        needs.iter().for_each(|from| last[*from] = last[*from].max(columns[to]));
    }
    let mut edge_rows = vec![None; needs.len()];
    let mut edges = Vec::new();
    for (to, needs) in needs.iter().enumerate() {
        for from in needs {
            let is_far = columns[*from] + 1 < columns[to];
            let row = is_far.then(|| {
                let direct = columns[*from] + 1..columns[to];
                if critical[*from]
                    && critical[to]
                    && direct.clone().all(|column| grid.first_free_row(column, 0) == 0)
                {
                    return grid.occupy(direct, 0);
                }
                let between = columns[*from] + 1..last[*from];
                *edge_rows[*from].get_or_insert_with(|| grid.occupy(between, rows[*from].max(rows[to])))
            });
            edges.push((*from, to, row));
        }
    }
    Layout {
        columns: columns.iter().max().map_or(0, |last| last + 1),
        rows: grid.rows,
        nodes: columns.into_iter().zip(rows).collect(),
        edges,
    }
}

/// The cells that a node or an edge occupies.
#[derive(Debug, Default)]
struct Grid {
    /// For each occupied cell, a row below it that may be free.
    below: HashMap<(usize, usize), usize>,
    rows: usize,
}

impl Grid {
    /// Occupies the first row, starting at `wanted`, that is free in all these columns.
    fn occupy(&mut self, columns: Range<usize>, wanted: usize) -> usize {
        let mut row = wanted;
        loop {
            let free = columns.clone().fold(row, |row, column| self.first_free_row(column, row));
            if free == row {
                break;
            }
            row = free;
        }
        columns.for_each(|column| _ = self.below.insert((column, row), row + 1));
        self.rows = self.rows.max(row + 1);
        row
    }

    /// The first free row of a column, starting at `wanted`. Shortens the chain for the next search.
    fn first_free_row(&mut self, column: usize, wanted: usize) -> usize {
        let mut free = wanted;
        while let Some(below) = self.below.get(&(column, free)) {
            free = *below;
        }
        let mut row = wanted;
        while row != free {
            row = self.below.insert((column, row), free).unwrap_or(free);
        }
        free
    }
}

/// The column of each node.
pub(super) fn columns(needs: &[Vec<usize>]) -> Vec<usize> {
    let order = topological_order(needs);
    let mut early = vec![0_usize; needs.len()];
    for at in &order {
        early[*at] = needs[*at].iter().map(|need| early[*need] + 1).max().unwrap_or(0);
    }
    let mut late = vec![usize::MAX; needs.len()];
    for at in order.iter().rev() {
        if late[*at] == usize::MAX {
            late[*at] = early[*at];
        }
        for need in &needs[*at] {
            late[*need] = late[*need].min(late[*at].saturating_sub(1));
        }
    }
    late
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn edges_that_begin_together_share_a_row() {
        let all_earlier: Vec<_> = (0..60).map(|at| (0..at).collect()).collect();
        let layout = lay_out(&all_earlier, &[false; 60]);
        assert_eq!((layout.edges.len(), layout.columns), (60 * 59 / 2, 60));
        assert!(layout.rows <= 60, "{}", layout.rows);
    }

    #[test]
    fn the_critical_path_is_the_line_at_the_top_and_nothing_overlaps() {
        // fence → promote → dns; warm beside promote; tell needs fence only, and audit needs tell and dns.
        let needs = [vec![], vec![0], vec![0], vec![1, 2], vec![0], vec![3, 4]];
        let layout = lay_out(&needs, &[true, true, false, true, false, false]);
        assert_eq!(layout.nodes[..4], [(0, 0), (1, 0), (1, 1), (2, 0)]);
        assert_eq!(layout.nodes[4].0, 2, "as late as its dependents allow");
        let mut seen = HashSet::new();
        assert!(layout.nodes.iter().all(|cell| seen.insert(*cell)));
        let (.., row) = layout.edges.iter().find(|(from, to, _)| (*from, *to) == (0, 4)).unwrap();
        assert!(!seen.contains(&(1, row.unwrap())), "edges do not cross steps");
    }
}
