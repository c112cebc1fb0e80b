//! Monotonic read committed, read atomic and causal consistency. They differ in what a reader has seen: the writers of
//! its earlier reads, of all its reads, or everything that it depends on.
//!
//! Following Biswas and Enea 2019: if a transaction reads a key from some writer, every other writer of that key that
//! it has seen must precede that writer. Each level holds if these edges and the known dependencies are acyclic. As in
//! AWDIT (Møldrup and Pavlogiannis 2025), only the last visible writer of the key from each client needs to be
//! considered.

use hashbrown::HashMap;
use rustc_hash::FxBuildHasher;

use super::allowance::Allowance;
use super::database::{Database, START};
use super::dependencies::sessions;
use super::graph::{Edge, Edges, UnlabeledGraph};
use super::infer::{Inferred, View};
use crate::sort;

/// The most entries of the vector clocks, whatever the memory.
const CLOCKS_MAX: usize = 1 << 27;

/// The most views of one reader that are compared pair by pair.
const PAIRED_MAX: usize = 8;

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
    add_seen(database, inferred, graph, |_| 0);
}

/// Adds the edges that monotonic read committed implies.
pub(super) fn add_monotonic(database: &Database<'_>, inferred: &Inferred, graph: &mut impl Edges) {
    add_seen(database, inferred, graph, |place| place + 1);
}

/// Compares the writer of each view with the views of the same reader, from the place that `first_bound` gives for it.
fn add_seen(
    database: &Database<'_>,
    inferred: &Inferred,
    graph: &mut impl Edges,
    first_bound: impl Fn(usize) -> usize,
) {
    let mut compare = |view: &View, writer: u32| {
        if let Some(position) = inferred.last_position(database, writer, view.key) {
            add(graph, view, writer, position);
        }
    };
    for views in inferred.views.chunk_by(|one, other| one.txn == other.txn) {
        if views.len() <= PAIRED_MAX {
            for (place, seen) in views.iter().enumerate() {
                views[first_bound(place)..]
                    .iter()
                    .for_each(|view| compare(view, seen.writer));
            }
            continue;
        }
        let sort_places = |by: fn(&View) -> u32| {
            let mut places: Vec<(u64, u32)> = views.iter().map(|view| by(view).into()).zip(0..).collect();
            places.sort_unstable();
            places
        };
        let (by_key, mut writers) = (sort_places(|view| view.key), sort_places(|view| view.writer));
        writers.dedup_by_key(|(writer, _)| *writer);
        let mut keys: Vec<u32> = by_key.iter().map(|&(key, _)| key as u32).collect();
        keys.dedup();
        for (writer, place) in writers {
            let (writer, bound) = (writer as u32, first_bound(place as usize) as u32);
            // The first view from another writer is enough, as that writer is compared with the later ones in turn.
            let compare_key = |key: u32| {
                let later = &by_key[by_key.partition_point(|&view| view < (key.into(), bound))..];
                let of_key = later.iter().map(|&(_, place)| &views[place as usize]);
                if let Some(view) = of_key
                    .take_while(|view| view.key == key)
                    .find(|view| view.writer != writer)
                {
                    compare(view, writer);
                }
            };
            // Going through the shorter side bounds the work for n steps by n^1.5.
            if database.range(writer).len() < keys.len() {
                database.keys_written(writer).for_each(compare_key);
            } else {
                keys.iter().copied().for_each(compare_key);
            }
        }
    }
}

/// Adds the edges that follow if each transaction has seen the earlier ones of its client.
pub(super) fn add_own_writes(database: &Database<'_>, inferred: &Inferred, graph: &mut impl Edges) {
    let mut last_writers: HashMap<(u32, u32), u32, FxBuildHasher> = HashMap::default();
    sessions(database, inferred, |_, txn| {
        let client = database.txns[txn as usize].client;
        let views = &inferred.views[inferred.views.partition_point(|view| view.txn < txn)..];
        for view in views.iter().take_while(|view| view.txn == txn) {
            if let Some(&writer) = last_writers.get(&(client, view.key))
                && let Some(position) = inferred.last_position(database, writer, view.key)
            {
                add(graph, view, writer, position);
            }
        }
        if database.txns[txn as usize].returned.is_some() {
            last_writers.extend(database.keys_written(txn).map(|key| ((client, key), txn)));
        }
    });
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

/// Adds the edges that causal consistency implies. Returns `None` if the vector clocks, with an entry for each
/// transaction and client, are too many or need more than half of `memory`. Circular reads are left to the graph's
/// cycle check.
pub(super) fn add_causal(
    database: &Database<'_>,
    inferred: &Inferred,
    graph: &mut impl Edges,
    memory: Allowance,
) -> Option<()> {
    let txns = database.txns.len();
    let (mut turns, mut width) = (vec![Turn::default(); txns], 0);
    let mut happened = UnlabeledGraph::new(txns, Allowance::UNLIMITED);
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
    let entries = txns
        .checked_mul(width)
        .filter(|entries| *entries <= memory.room(8).min(CLOCKS_MAX))?;
    let mut clocks = vec![0u32; entries];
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
    graph.reserve_memory(entries as u64 * 4);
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

/// Returns whether `memory` holds more entries of vector clocks than are ever made, so that more of it would not help.
pub(super) fn outgrows_clocks(memory: Allowance) -> bool {
    memory.room(8) >= CLOCKS_MAX
}
