//! Read atomic and causal consistency. A reader that sees a transaction sees all of it and, under causal consistency,
//! everything it depends on.
//!
//! Following Biswas and Enea 2019: if a transaction reads a key from some writer, every other writer of that key that
//! it has seen must precede that writer. Each level holds if these edges and the known dependencies are acyclic. As in
//! AWDIT (Møldrup and Pavlogiannis 2025), only the last visible writer of the key from each client needs to be
//! considered.

use super::database::{Database, START};
use super::graph::{Edge, Edges, UnlabeledGraph};
use super::infer::{Inferred, View};
use super::level::sessions;
use crate::sort;

/// The maximum total size of the vector clocks for causal consistency, at one entry per transaction and client.
const CLOCKS_MAX: usize = 1 << 27;

/// Puts `earlier`, which the reader of `view` has seen and which wrote its key up to `position`, before the writer of
/// `view`.
fn add(graph: &mut impl Edges, view: &View, earlier: u32, position: u32) {
    if position <= view.length || earlier == view.writer || earlier == view.txn {
        return;
    }
    graph.add(earlier, view.writer, Edge::Seen(view.key, view.txn));
    if view.writer == START {
        graph.add(START, earlier, Edge::Step);
    }
}

/// Adds the edges that read atomic implies.
pub(super) fn add_atomic(database: &Database<'_>, inferred: &Inferred, graph: &mut impl Edges) {
    for views in inferred.views.chunk_by(|one, other| one.txn == other.txn) {
        for view in views {
            for seen in views {
                if let Some(position) = inferred.last_position(database, seen.writer, view.key) {
                    add(graph, view, seen.writer, position);
                }
            }
        }
    }
}

/// A transaction's position in its session. One of unknown outcome gets its own session, since nothing follows it.
#[derive(Clone, Copy, Default)]
struct Turn {
    session: u32,
    /// Counted from 1.
    number: u32,
}

/// What one transaction wrote to one key.
struct Write {
    turn: Turn,
    txn: u32,
    /// See [`Inferred::last_position`].
    position: u32,
    /// The number of this session's writes to the key from this one onward.
    rest: u32,
}

/// Adds the edges that causal consistency implies. Returns `None` if there are too many clients. Circular reads are
/// left to the graph's cycle check.
pub(super) fn add_causal(database: &Database<'_>, inferred: &Inferred, graph: &mut impl Edges) -> Option<()> {
    let txns = database.txns.len();
    let (mut turns, mut width) = (vec![Turn::default(); txns], 0);
    let mut happened = UnlabeledGraph::new(txns);
    sessions(database, inferred, |earlier, txn| {
        happened.add(earlier, txn, Edge::Session);
        let mut turn = turns[earlier as usize];
        if earlier == START || database.txns[txn as usize].returned.is_none() {
            turn.session = width as u32;
            width += 1;
        }
        turn.number += 1;
        turns[txn as usize] = turn;
    });
    let mut clocks = vec![0u32; txns.checked_mul(width).filter(|numbers| *numbers <= CLOCKS_MAX)?];
    for view in &inferred.views {
        happened.add(view.writer, view.txn, Edge::WriteRead(view.key));
    }
    let Some(order) = happened.order() else {
        return Some(());
    };
    let clock = |txn: u32| txn as usize * width..(txn as usize + 1) * width;
    for txn in order.into_iter().filter(|&txn| txn != START) {
        let Turn { session, number } = turns[txn as usize];
        for later in happened.after(txn) {
            let [from, to] = clocks
                .get_disjoint_mut([clock(txn), clock(later)])
                .expect("no edge is a loop");
            to.iter_mut().zip(from).for_each(|(to, from)| *to = (*to).max(*from));
            to[session as usize] = to[session as usize].max(number);
        }
    }
    drop(happened);
    let writes = writes_by_session(database, inferred, &turns);
    for view in &inferred.views {
        let (clock, mut rest) = (&clocks[clock(view.txn)], &writes[view.key as usize][..]);
        while let Some(first) = rest.first() {
            let of_session;
            (of_session, rest) = rest.split_at(first.rest as usize);
            let seen = of_session.partition_point(|write| write.turn.number <= clock[first.turn.session as usize]);
            if let Some(write) = of_session[..seen].last() {
                add(graph, view, write.txn, write.position);
            }
        }
    }
    Some(())
}

/// Returns the writes to each key, grouped by session.
fn writes_by_session(database: &Database<'_>, inferred: &Inferred, turns: &[Turn]) -> Vec<Vec<Write>> {
    let mut writes: Vec<Vec<Write>> = inferred
        .versions
        .iter()
        .map(|versions| Vec::with_capacity(versions.len()))
        .collect();
    for (txn, &turn) in (0..).zip(turns).filter(|(_, turn)| turn.number > 0) {
        for key in database.keys_written(txn) {
            let position = inferred.last_position(database, txn, key).expect("it wrote the key");
            writes[key as usize].push(Write {
                turn,
                txn,
                position,
                rest: 0,
            });
        }
    }
    for of_key in &mut writes {
        sort::by_key(of_key, |write| {
            u64::from(write.turn.session) << 32 | u64::from(write.turn.number)
        });
        for of_session in of_key.chunk_by_mut(|one, other| one.turn.session == other.turn.session) {
            (1..)
                .zip(of_session.iter_mut().rev())
                .for_each(|(rest, write)| write.rest = rest);
        }
    }
    writes
}
