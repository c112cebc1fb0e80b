//! The orders in which a library may call the kit, as the real checkers see them.

use super::*;
use checker::properties::{At, Properties};

/// Checks the scripted node as n1, beside a sole voter that holds three entries and has committed two.
struct Checks(Properties);

impl Reporter for Checks {
    type Stop = String;

    fn observation(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        let verdict = self.0.observe(At::default(), 1, observation);
        verdict.map_err(|violation| violation.signature())
    }
    fn sometimes(&mut self, _: &str) {}
    fn signal(&mut self, _: ServiceSignal) {}
}

fn check(script: Script) -> Result<(), String> {
    let mut checks = Checks(Properties::new(1).only(crate::logbook::PROPERTIES).unwrap());
    let mut feed = |observation| checks.0.observe(At::default(), 0, &observation).unwrap();
    let (role, term, voted_for, snapshot, entries) = (Role::Leader, 1, None, 0, &[]);
    feed(Observation::Booted {
        term,
        voted_for,
        snapshot,
        entries,
    });
    feed(Observation::Role { role, term });
    for entry in [1, 2, 3].map(|index| Node::mark(&at(index, 1))) {
        feed(Observation::Appended(entry));
        feed(Observation::DurableAppended(entry));
    }
    feed(Observation::Committed { index: 2 });
    Scripted.observe(run(None, script).process_mut(NodeId(0)).unwrap(), &mut checks)
}

/// Stores the leader's three entries, and then each snapshot, unless it is 0, with its entries of term 1.
fn follow(node: &mut Node, changes: &[(u64, &[u64])], ctx: &mut Context<'_, Node>) {
    node.log.book.set_role(Role::Follower, 1, None, ctx);
    for (snapshot, entries) in [(0, &[1, 2, 3][..])].iter().chain(changes) {
        let (snapshot, entries) = (
            (*snapshot > 0).then(|| at(*snapshot, 1)),
            entries.iter().map(|index| at(*index, 1)),
        );
        node.log.stage(Change::new(None, snapshot, entries.collect()), ctx);
    }
    node.log.flush(Vec::new(), 0, ctx);
}

#[test]
fn the_entries_after_a_snapshot_may_be_kept_or_dropped_unless_they_are_committed() {
    let legal: [Script; 5] = [
        |node, ctx| follow(node, &[(1, &[2, 3]), (0, &[4])], ctx),
        |node, ctx| follow(node, &[(2, &[1, 2, 3])], ctx),
        |node, ctx| follow(node, &[(1, &[2]), (1, &[2]), (0, &[3])], ctx),
        |node, ctx| {
            follow(node, &[(2, &[])], ctx);
            node.log.book.committed(0, ctx);
            node.log.book.set_role(Role::Follower, 2, None, ctx);
            node.log.stage(Change::new(None, None, vec![at(3, 2)]), ctx);
            node.log.flush(Vec::new(), 0, ctx);
        },
        |node, ctx| {
            node.log.book.set_role(Role::Follower, 1, None, ctx);
            node.log.book.installed_before(at(2, 1), Vec::new(), ctx);
            node.log.compact(&at(2, 1), ctx);
            follow(node, &[], ctx);
        },
    ];
    assert_eq!(legal.map(check), [const { Ok(()) }; 5]);
    let lost = Err("committed-immutable/truncated-committed".to_owned());
    assert_eq!(check(|node, ctx| follow(node, &[(1, &[])], ctx)), lost);
    // Entries may be written again, but the log then ends with them.
    assert_eq!(check(|node, ctx| follow(node, &[(0, &[2, 3])], ctx)), Ok(()));
    assert_eq!(check(|node, ctx| follow(node, &[(0, &[1])], ctx)), lost);
}

#[test]
fn a_leader_whose_sync_blocks_commits_its_own_entries_once_they_are_durable() {
    run(None, |Node { log, .. }, ctx| {
        log.book.set_role(Role::Leader, 2, None, ctx);
        let entries = [at(1, 1), at(2, 2), at(3, 2)].map(|entry| Node::mark(&entry));
        log.book.appended(&entries, ctx);
        let commits = entries.map(|entry| {
            let (entries, nothing) = (vec![entry], crate::logbook::LogWrite::default());
            log.book.durable(crate::logbook::LogWrite { entries, ..nothing });
            log.book.commit_synced(3, ctx)
        });
        assert_eq!(commits, [0, 2, 3]);
    });
}

#[test]
fn a_call_out_of_order_is_named() {
    let wrong: [(Script, &str); 4] = [
        (
            |node, ctx| {
                node.log
                    .stage(Change::new(Some(HardState::new(1, None, 0)), None, vec![at(1, 1)]), ctx);
            },
            "call `set_role` first",
        ),
        (
            |node, ctx| {
                node.log.book.committed(2, ctx);
                follow(node, &[], ctx);
            },
            "call `stage` first",
        ),
        (
            |node, ctx| node.log.compact(&at(1, 1), ctx),
            "`stage` a leader's snapshot",
        ),
        (|node, ctx| node.log.compact(&at(0, 0), ctx), "`Storable::last_covered`"),
    ];
    for (script, remedy) in wrong {
        let panic = std::panic::catch_unwind(|| drop(run(None, script))).unwrap_err();
        assert!(panic.downcast_ref::<String>().unwrap().ends_with(remedy), "{remedy}");
    }
}

#[test]
fn the_win_of_a_sole_voter_counts_once_it_could_outlast_a_crash() {
    fn win(log: &mut DurableLog<Node, u8>, ctx: &mut Context<'_, Node>) {
        let voters = vec![0];
        log.book.acts_under(
            0,
            &Members {
                voters,
                ..Members::default()
            },
            ctx,
        );
        log.book.set_role(Role::Leader, 1, Some(0), ctx);
        log.stage(
            Change::new(Some(HardState::new(1, Some(NodeId(0)), 0)), None, vec![at(1, 1)]),
            ctx,
        );
    }
    let scripts: [Script; 4] = [
        |node, ctx| win(&mut node.log, ctx),
        |node, ctx| {
            win(&mut node.log, ctx);
            node.log.flush(Vec::new(), 0, ctx);
        },
        |node, ctx| {
            win(&mut node.log, ctx);
            node.log.book.committed(1, ctx);
        },
        |node, ctx| {
            win(&mut node.log, ctx);
            node.log.send(vec![(NodeId(1), Response::new(1, Reply::Done, 0))], ctx);
        },
    ];
    let is_told = scripts.map(|script| observe(&mut run(None, script)).contains("Role Appended"));
    assert_eq!(is_told, [false, true, true, true]);

    let read: Script = |node, ctx| {
        win(&mut node.log, ctx);
        node.log.book.note(Observation::ReadServed { read: 0, index: 0 });
    };
    let told = observe(&mut run(None, read));
    assert!(told.ends_with("ReadServed") && !told.contains("Role"), "{told}");
}
