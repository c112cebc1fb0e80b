//! Drives the parts by a script, in a world of three nodes and a client. `systems/foreign` runs them on real libraries.

mod orders;

use super::*;
use crate::logbook::{Members, Role};
use crate::prelude::*;
use simulator::{Client, ClientContext, World, WorldConfig};
use squall_scenario::parameters::Parameters;
use std::collections::BTreeSet;

type Script = fn(&mut Node, &mut Context<'_, Node>);

/// A node that runs a script at its first boot. Entries and snapshots are their own marks.
struct Node {
    log: DurableLog<Self, u8>,
    memory: MemoryLog<Self>,
    service: Service,
    receipts: Vec<u8>,
}

impl Storable for Node {
    type Entry = LogMark;
    type Snapshot = LogMark;

    fn mark(&LogMark { index, term }: &LogMark) -> EntryMark {
        EntryMark { index, term, digest: 0 }
    }

    fn last_covered(snapshot: &LogMark) -> LogMark {
        *snapshot
    }

    fn find_vote(message: &Response) -> Option<Vote> {
        Some(Vote::Granted(message.sequence))
    }

    fn find_acknowledgement(message: &Response) -> Option<Acknowledgement> {
        Some(Acknowledgement::new(message.sequence, 5))
    }
}

impl Process for Node {
    type Config = (Options, Script);
    type Message = Response;
    type Request = Request;
    type Response = Response;

    fn boot(config: &Self::Config, image: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self {
        let (log, memory) = DurableLog::recover(image, None, &config.0, ctx);
        let (service, receipts) = (Service::new(&config.0, ctx), Vec::new());
        let mut node = Self {
            log,
            memory,
            service,
            receipts,
        };
        if ctx.boots() == 1 && ctx.id() == NodeId(0) {
            config.1(&mut node, ctx);
        }
        node
    }

    fn on_message(&mut self, _: NodeId, _: Response, _: &mut Context<'_, Self>) {}

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Context<'_, Self>) {
        self.log.synced(token);
        self.receipts.extend(std::iter::from_fn(|| self.log.release(ctx)));
    }

    fn on_timer(&mut self, ctx: &mut Context<'_, Self>) {
        self.log.sync_failed(SyncToken(0), ctx);
    }

    fn is_primary(&self) -> bool {
        self.log.book.role() == Role::Leader
    }
}

/// Collects responses as a client, and the names of observations as a reporter.
#[derive(Default)]
struct Witness(Vec<Response>, Vec<String>);

impl Client for Witness {
    type Request = Request;
    type Response = Response;

    fn on_start(&mut self, _: &mut ClientContext<'_, Self>) {}
    fn on_timer(&mut self, _: &mut ClientContext<'_, Self>) {}
    fn on_response(&mut self, _: NodeId, response: Response, _: &mut ClientContext<'_, Self>) {
        self.0.push(response);
    }
}

impl Reporter for Witness {
    type Stop = ();

    fn observation(&mut self, observation: &Observation<'_>) -> Result<(), ()> {
        self.1
            .extend(format!("{observation:?}").split([' ', '(']).next().map(str::to_owned));
        Ok(())
    }
    fn fact(&mut self, fact: &checker::properties::Fact) -> Result<(), ()> {
        if let checker::properties::Fact::Acknowledged { leader, term, index } = fact {
            self.1.push(format!("Acknowledged(n{leader},{term},{index})"));
        }
        Ok(())
    }
    fn sometimes(&mut self, _: &str) {}
    fn signal(&mut self, _: ServiceSignal) {}
}

struct Scripted;

impl System for Scripted {
    type Process = Node;

    defaults! {
        service(campaign), inspect(service), logbook(log.book), members(log.book), peers,
        properties("one-durable-vote"; except "committed-durable"),
        bugs(SentBeforeSync, VoteForgotten = "no-vote"),
    }

    fn name(&self) -> &'static str {
        "scripted"
    }

    fn boot(&self, cluster: &Cluster<'_>, _: NodeId) -> (Options, Script) {
        (Options::of(cluster), |_, _| {})
    }

    fn settings(&self) -> &'static [Setting] {
        Settings::ALL
    }
}

settings! {
    struct Settings {
        snapshot_every: count = SNAPSHOT_EVERY;
        /// how reads are
        /// served
        reads: word(&["index", "lease"]), drawn ["lease"];
    }
}

fn run(mistake: Option<Mistake>, script: Script) -> World<Node, Witness> {
    let mut options = Options::default();
    (options.founders, options.snapshot_every, options.mistake) = (2, 1, mistake);
    let mut world = World::new(
        WorldConfig::new(0),
        vec![(options, script); 3],
        vec![Witness::default()],
    );
    world.run_until(Time::ZERO + Duration::from_secs(9));
    world
}

fn observe(world: &mut World<Node, Witness>) -> String {
    let mut witness = Witness::default();
    Scripted
        .observe(world.process_mut(NodeId(0)).unwrap(), &mut witness)
        .unwrap();
    witness.1[1..].join(" ")
}

fn at(index: u64, term: u64) -> LogMark {
    LogMark { index, term }
}

/// Stores a vote, a leader's snapshot and an entry, and then grants that vote.
fn store(node: &mut Node, ctx: &mut Context<'_, Node>) {
    let hard = HardState::new(2, Some(NodeId(1)), 0);
    node.log.book.set_role(node.log.book.role(), 2, None, ctx);
    node.log
        .stage(Change::new(Some(hard), Some(at(4, 1)), vec![at(5, 2)]), ctx);
    node.log
        .flush(vec![(NodeId(1), Response::new(2, Reply::Done, 0))], 7, ctx);
    node.log.defer(Vec::new(), 8, ctx);
    assert_eq!(node.log.release(ctx), None);
}

#[test]
fn a_message_leaves_once_its_write_is_durable() {
    let (mut world, durable) = (run(None, store), "DurableHardState DurableInstalled DurableAppended");
    assert_eq!(
        observe(&mut world),
        format!("Term Role Installed Appended {durable} VoteCast Acknowledged(n1,2,5)")
    );
    assert_eq!(world.process(NodeId(0)).unwrap().receipts, [7, 8]);
    let early = observe(&mut run(Some(Mistake::SentBeforeSync), store));
    assert_eq!(
        early,
        format!("Term Role Installed Appended VoteCast Acknowledged(n1,2,5) {durable}")
    );
}

#[test]
fn a_failed_sync_restarts_the_node_with_what_was_written() {
    for (mistake, expected) in [
        (None, (2, true, 5)),
        (Some(Mistake::TermForgotten), (0, false, 5)),
        (Some(Mistake::VoteForgotten), (2, false, 5)),
        (Some(Mistake::OwnEntriesForgotten), (2, true, 4)),
        (Some(Mistake::SnapshotNotWritten), (2, true, 0)),
        // It has not restarted, so it has recovered nothing.
        (Some(Mistake::SyncFailureIgnored), (0, false, 0)),
    ] {
        let world = run(mistake, |node, ctx| {
            node.log.book.set_role(Role::Leader, 2, None, ctx);
            store(node, ctx);
            ctx.set_timer(Some(ctx.now() + Duration::from_secs(5)));
        });
        let memory = &world.process(NodeId(0)).unwrap().memory;
        let found = (
            memory.hard().term,
            memory.hard().vote == Some(NodeId(1)),
            memory.last_index(),
        );
        assert_eq!(found, expected, "{mistake:?}");
    }
}

#[test]
fn entries_replace_the_end_of_a_log_and_compaction_keeps_a_tail() {
    let mut log = MemoryLog::<Node>::new(None);
    log.apply(&Change::new(None, None, (1..=5).map(|index| at(index, 1)).collect()));
    log.apply(&Change::new(None, None, vec![at(4, 2)]));
    log.compact(at(3, 1), 1);
    assert_eq!(log.entries_from(3), Some(&[at(3, 1), at(4, 2)][..]));
    assert_eq!(
        [1, 2, 4, 5].map(|index| log.term(index)),
        [None, Some(1), Some(2), None]
    );
    assert_eq!(
        (log.entries_from(2), log.entries_from(6), log.covered()),
        (None, None, at(3, 1))
    );
}

#[test]
fn clients_are_answered_once_their_index_is_applied() {
    let script: Script = |Node { service, log, .. }, ctx| {
        let ask = |sequence, operation| Request::new(operation, Attempt { session: 1, sequence });
        let write = ask(
            1,
            Operation::Write {
                key: 0,
                value: "a".into(),
            },
        );
        service.proposed(1, ClientId(0), write.clone(), ctx);
        log.book.set_role(Role::Leader, 1, None, ctx);
        let read = service.read(ClientId(0), ask(2, Operation::Read { key: 0 }), &mut log.book);
        service.serve_reads(&mut log.book, ctx);
        service.confirm_read(read, 1);
        service.serve_reads(&mut log.book, ctx);
        service.apply(Node::mark(&at(1, 1)), Some(write.command()), &mut log.book, ctx);
        service.serve_reads(&mut log.book, ctx);
    };
    for (mistake, expected) in [
        (None, [(1, 1), (2, 1)]),
        (Some(Mistake::AnsweredBeforeCommit), [(1, 0), (2, 1)]),
        (Some(Mistake::ReadOnLeadersWord), [(1, 1), (2, 0)]),
        (Some(Mistake::ReadBeforeApplied), [(1, 1), (2, 0)]),
        (Some(Mistake::SnapshotWithoutSessions), [(1, 1), (2, 1)]),
    ] {
        let world = run(mistake, script);
        let answers = world
            .client(ClientId(0))
            .0
            .iter()
            .map(|answer| (answer.sequence, answer.applied));
        assert_eq!(BTreeSet::from_iter(answers), expected.into(), "{mistake:?}");
        let service = &world.process(NodeId(0)).unwrap().service;
        assert!(service.is_snapshot_due(0) && !service.is_snapshot_due(1));
        let is_whole = decode::<State>(&encode(&service.snapshot())) == *service.state();
        assert_eq!(is_whole, mistake != Some(Mistake::SnapshotWithoutSessions));
    }
}

#[test]
fn recovery_follows_the_configurations_in_a_mirrored_log() {
    let mut world = run(None, |Node { log, .. }, ctx| {
        let members = |voters: &[u32]| Members {
            voters: voters.into(),
            ..Members::default()
        };
        let old = |index| {
            Some((
                Node::mark(&at(index, 1)),
                Some(members(&[0, 1, 2][..4 - index as usize])),
            ))
        };
        log.book.mirror(2, old, ctx);
        log.book.mirror(
            2,
            |index| {
                if index == 1 {
                    old(1)
                } else {
                    Some((Node::mark(&at(2, 2)), None))
                }
            },
            ctx,
        );
        log.book.set_role(Role::Leader, 2, None, ctx);
        log.book.committed(1, ctx);
        log.book.applied(Node::mark(&at(1, 1)), 0, ctx);
    });
    assert!(observe(&mut world).contains("ConfigurationActive Truncated Appended ConfigurationActive Term"));
    let (nobody, n1) = (BTreeSet::new(), BTreeSet::from([NodeId(1)]));
    let obstacle = Scripted.obstacle(&Survivors::of(&world, &n1)).unwrap();
    assert!(obstacle.sentence.starts_with("n2 "), "{}", obstacle.sentence);
    let all = Survivors::of(&world, &nobody);
    assert!(Scripted.can_do_without(&n1, &all, (&BTreeSet::new(), &[])));
    assert!(!Scripted.can_do_without(&n1, &all, (&[vec![0, 1]].into(), &[])));
}

#[test]
fn the_defaults_describe_the_system() {
    let (info, attempt) = (
        crate::run::register(Scripted),
        Attempt {
            session: 0,
            sequence: 1,
        },
    );
    let is_served = |operation| Scripted.request(operation, attempt).is_some();
    assert!(is_served(Operation::Campaign) && !is_served(Operation::Leave { node: 0 }));
    assert_eq!(
        (info.log_properties.len(), Settings::ALL[1].about),
        (13, "how reads are served")
    );
    let breaks: Vec<_> = info.bugs.iter().filter_map(|bug| bug.breaks).collect();
    assert_eq!(breaks, ["linearizable", "one-durable-vote"]);
    let count_breaches = |key: &str, value: &str| {
        let (text, set) = (info.scenario("clocks").unwrap().text, [(key.into(), value.into())]);
        let scenario = squall_scenario::scenario::parse("clocks", text, &set, &info.known).unwrap();
        let parameters = Parameters::new(&scenario, 0);
        let mut cluster = Cluster::new(&scenario, &parameters);
        cluster.bug = info.bug("no-vote").ok();
        assert_eq!(Options::of(&cluster).mistake, Some(Mistake::VoteForgotten));
        assert_eq!(
            Options::of(&cluster).snapshot_every,
            Settings::of(&cluster).snapshot_every
        );
        Scripted
            .assumptions(&cluster)
            .find_breaches(&scenario, &parameters)
            .len()
    };
    assert_eq!(
        [
            count_breaches("cluster.nodes", "1"),
            count_breaches("cluster.nodes", "2")
        ],
        [1, 0]
    );
    assert!(count_breaches("system.reads", "lease") > 0);
}
