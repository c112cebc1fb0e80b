//! A covering design: small blocks of items, such that every two items share a block.
//!
//! The items are placed on a grid of `p` by `p` points, where `p` is prime. The blocks are its `p * (p + 1)` lines,
//! taken modulo `p`. This is an affine plane, in which any two points lie on exactly one line. A *round* of consecutive
//! seeds goes through all lines. Each round places the items anew, so that a pair meets different third items.

use simulator::Stream;

/// Returns the indexes, out of `0..items`, that are in the block of `seed`, in random order.
pub(super) fn block(items: usize, seed: u64) -> Vec<usize> {
    let side = side(items);
    let lines = (side * (side + 1)) as u64;
    let mut grid: Vec<usize> = (0..side * side).collect();
    Stream::new(seed / lines, "swarm-design", 0).shuffle(&mut grid);
    let line = (seed % lines) as usize;
    // Consecutive seeds take parallel lines, so the first `side` seeds of a round already have every item.
    let slope = line / side;
    let offset = line % side;
    let point = |step| match slope == side {
        true => offset * side + step,
        false => step * side + (slope * step + offset) % side,
    };
    (0..side)
        .map(|step| grid[point(step)])
        .filter(|item| *item < items)
        .collect()
}

/// Returns the smallest prime whose square is at least `items`.
fn side(items: usize) -> usize {
    let fits = |side: &usize| side * side >= items && (2..*side).all(|factor| !side.is_multiple_of(factor));
    (2..).find(fits).expect("there is no largest prime")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_two_items_meet_exactly_once_in_a_round() {
        for (items, lines) in [(2, 6), (9, 12), (10, 30), (95, 132)] {
            let blocks: Vec<_> = (3 * lines..4 * lines).map(|seed| block(items, seed)).collect();
            for (one, other) in (0..items).flat_map(|one| (0..one).map(move |other| (one, other))) {
                let shared = blocks
                    .iter()
                    .filter(|block| block.contains(&one) && block.contains(&other));
                assert_eq!(shared.count(), 1, "{one} and {other} of {items}");
            }
        }
        assert_ne!(block(95, 0), block(95, 132));
    }
}
