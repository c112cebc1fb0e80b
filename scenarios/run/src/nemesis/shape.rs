//! Partition topologies, expressed as pairs of groups whose links are cut.
//!
//! This module uses no randomness: the caller passes in the nodes already shuffled.

use squall_scenario::scenario::Split;

/// The connectivity of the nodes during a partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Topology {
    /// Pairs of groups with no link between them. Each pair of nodes appears in at most one entry.
    pub apart: Vec<(Vec<u16>, Vec<u16>)>,
    /// The groups that a client can be assigned to. A client reaches only the nodes of its group.
    pub sides: Vec<Vec<u16>>,
}

impl Topology {
    /// Partitions the nodes in `order` according to `split`. `size` is the size of the first of two groups, for splits
    /// that draw it at random.
    pub(crate) fn new(split: Split, order: &[u16], size: usize) -> Self {
        let half = order.len() / 2;
        match split {
            Split::Random | Split::Minority => Self::of_groups(vec![&order[..size], &order[size..]]),
            Split::Even => Self::of_groups(vec![&order[..half], &order[half..]]),
            Split::Thirds => {
                let (first, rest) = order.split_at(order.len() / 3);
                let (second, third) = rest.split_at(rest.len() / 2);
                Self::of_groups(vec![first, second, third])
            }
            Split::Ring => Self::ring(order),
            Split::Bridge => Self::bridge(order),
            Split::Named(groups) => {
                let nodes = order.len() as u16;
                Self {
                    apart: groups.list_cuts(nodes),
                    sides: groups.of(nodes),
                }
            }
        }
    }

    /// Cuts every group off from every other.
    fn of_groups(groups: Vec<&[u16]>) -> Self {
        let groups: Vec<Vec<u16>> = groups
            .into_iter()
            .filter(|group| !group.is_empty())
            .map(<[u16]>::to_vec)
            .collect();
        let mut apart = Vec::new();
        for (index, one) in groups.iter().enumerate() {
            for other in &groups[index + 1..] {
                apart.push((one.clone(), other.clone()));
            }
        }
        Self { apart, sides: groups }
    }

    /// Leaves each node only the links to its two neighbours in `order`, whose ends are neighbours too.
    fn ring(order: &[u16]) -> Self {
        let mut apart = Vec::new();
        for (index, node) in order.iter().enumerate() {
            // Each pair is listed once, at its earlier node. The cut skips the next node, which is a neighbour, and
            // for the first node also the last.
            let end = if index == 0 { order.len() - 1 } else { order.len() };
            if index + 2 < end {
                apart.push((vec![*node], order[index + 2..end].to_vec()));
            }
        }
        Self {
            apart,
            sides: order.iter().map(|node| vec![*node]).collect(),
        }
    }

    /// Splits all nodes but the first into two halves. The first is the bridge, and keeps its links to both.
    fn bridge(order: &[u16]) -> Self {
        let Some((bridge, rest)) = order.split_first() else {
            return Self::of_groups(Vec::new());
        };
        let (one, other) = rest.split_at(rest.len() / 2);
        let mut shape = Self::of_groups(vec![one, other]);
        for side in &mut shape.sides {
            side.push(*bridge);
        }
        shape
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns, for each of `count` nodes, the other nodes it can reach.
    fn reached(split: Split, count: u16, size: usize) -> Vec<Vec<u16>> {
        let order: Vec<u16> = (0..count).collect();
        let shape = Topology::new(split, &order, size);
        let is_apart = |one: u16, other: u16| {
            let between = |a: &Vec<u16>, b: &Vec<u16>| a.contains(&one) && b.contains(&other);
            shape.apart.iter().any(|(a, b)| between(a, b) || between(b, a))
        };
        let row = |one: u16| {
            (0..count)
                .filter(|other| *other != one && !is_apart(one, *other))
                .collect()
        };
        (0..count).map(row).collect()
    }

    #[test]
    fn each_shape_leaves_the_links_that_it_is_named_for() {
        assert_eq!(reached(Split::Random, 3, 1), [vec![], vec![2], vec![1]]);
        assert_eq!(
            reached(Split::Minority, 4, 1),
            [vec![], vec![2, 3], vec![1, 3], vec![1, 2]]
        );
        assert_eq!(reached(Split::Even, 4, 0), [vec![1], vec![0], vec![3], vec![2]]);
        assert_eq!(reached(Split::Even, 3, 0), [vec![], vec![2], vec![1]]);
        assert_eq!(
            reached(Split::Thirds, 5, 0),
            [vec![], vec![2], vec![1], vec![4], vec![3]]
        );
        assert_eq!(reached(Split::Ring, 5, 0), [[1, 4], [0, 2], [1, 3], [2, 4], [0, 3]]);
        assert_eq!(
            reached(Split::Ring, 3, 0),
            [[1, 2], [0, 2], [0, 1]],
            "three nodes in a ring are all neighbours"
        );
        assert_eq!(
            reached(Split::Bridge, 5, 0),
            [vec![1, 2, 3, 4], vec![0, 2], vec![0, 1], vec![0, 4], vec![0, 3]]
        );
        assert_eq!(reached(Split::Bridge, 2, 0), [[1], [0]], "one node and a bridge");
    }

    #[test]
    fn a_client_falls_in_with_one_side() {
        let sides = |split| Topology::new(split, &[0, 1, 2, 3], 1).sides;
        assert_eq!(sides(Split::Even), [[0, 1], [2, 3]]);
        assert_eq!(sides(Split::Thirds), [vec![0], vec![1], vec![2, 3]]);
        assert_eq!(sides(Split::Ring), [[0], [1], [2], [3]]);
        assert_eq!(sides(Split::Bridge), [vec![1, 0], vec![2, 3, 0]]);
    }
}
