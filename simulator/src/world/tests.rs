//! A scripted process and client, shared by the world tests in the submodules.

mod aims;
mod cache;
mod determinism;
mod disks;
mod faults;
mod files;
mod impairment;
mod life;
mod links;
mod mending;
mod storage;
mod timing;

use super::*;
use crate::Payload;
use crate::client::Client;
use crate::digest::Stamp;
use crate::disk::{DiskError, DiskFault, DiskImage, FileId, SyncToken};
use crate::exposure::Exposure;
use crate::fault::{FaultAction, HoldFilter, OneWay, Target};
use crate::network::{CutId, Impairment};
use crate::random::{Ratio, Stream};
use crate::time::{Duration, LocalTime};
use crate::trace::TraceEvent;
use serde_json::json;

type Scripted = World<Probe, ScriptedClient>;

const N0: Endpoint = Endpoint::Node(NodeId(0));
const N1: Endpoint = Endpoint::Node(NodeId(1));
const C0: Endpoint = Endpoint::Client(ClientId(0));

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

const fn at(millis: u64) -> Time {
    Time(millis * 1_000_000)
}

/// A scripted action of a process.
#[derive(Clone, Debug, serde::Serialize)]
enum Op {
    Say(NodeId, u64),
    Write(u64, Vec<u8>),
    Discard(u64),
    Sync(u64),
    WriteTo(FileId, u64, Vec<u8>),
    SyncOf(FileId, u64),
    SyncDirectory(u64),
    DropCache(FileId),
    /// As the only action of a setup: boots from the synced image.
    SyncAtBoot,
    /// `None` removes the file.
    Rename(FileId, Option<FileId>),
    Restart(Duration),
    /// On the local clock.
    Timer(Option<LocalTime>),
    Respond(u64),
    Work(u64),
    /// From now on this node does random things at every event.
    Babble,
}

#[derive(Clone, Debug, serde::Serialize)]
struct Told(Vec<Op>);

#[derive(Clone, Debug, serde::Serialize)]
struct Word(u64);

impl Payload for Told {
    fn kind(&self) -> &'static str {
        "told"
    }

    fn stamp(&self, stamp: &mut Stamp<'_>) {
        stamp.str(&format!("{:?}", self.0));
    }
}

impl Payload for Word {
    fn kind(&self) -> &'static str {
        "word"
    }

    fn stamp(&self, stamp: &mut Stamp<'_>) {
        stamp.u64(self.0);
    }

    fn damaged(&self, stream: &mut Stream) -> Option<Self> {
        (self.0 == Self::UNGUARDED).then(|| Self(self.0 ^ 1 << stream.below(63)))
    }
}

impl Word {
    /// The only word whose corruption goes undetected.
    const UNGUARDED: u64 = 1 << 63;
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Seen {
    Word(NodeId, u64),
    Timer,
    Sync(u64),
    SyncFailed(u64, DiskError),
    Told,
    Worked(u64),
}

/// A probe's boot configuration.
#[derive(Clone, Default)]
struct Setup {
    ops: Vec<Op>,
    primary: bool,
}

/// A process that logs every event it receives.
#[derive(Clone)]
struct Probe {
    seen: Vec<(LocalTime, Seen)>,
    booted_from: Vec<u8>,
    /// The contents of the additional files at boot.
    found: Vec<(FileId, Vec<u8>)>,
    /// The version, and whether the disk was ever wiped.
    booted_as: (u32, bool),
    primary: bool,
    babbles: bool,
}

impl Probe {
    fn obey(&mut self, ops: Vec<Op>, client: Option<ClientId>, ctx: &mut Context<'_, Self>) {
        for op in ops {
            match op {
                Op::Say(to, word) => ctx.send(to, Word(word)),
                Op::Write(offset, bytes) => ctx.write(offset, &bytes),
                Op::Discard(end) => ctx.discard(end),
                Op::Sync(token) => ctx.sync(SyncToken(token)),
                Op::WriteTo(file, offset, bytes) => ctx.file(file).write(offset, &bytes),
                Op::SyncOf(file, token) => ctx.file(file).sync(SyncToken(token)),
                Op::SyncDirectory(token) => ctx.sync_directory(SyncToken(token)),
                Op::SyncAtBoot => {}
                Op::DropCache(file) => ctx.file(file).drop_cache(),
                Op::Rename(file, to) => {
                    let done = match to {
                        Some(to) => ctx.file(file).rename(to),
                        None => ctx.file(file).remove(),
                    };
                    assert!(done, "there is no {file:?}");
                }
                Op::Restart(after) => ctx.restart(after),
                Op::Timer(deadline) => ctx.set_timer(deadline),
                Op::Work(token) => ctx.work(token),
                Op::Respond(word) => ctx.respond(client.expect("nobody to respond to"), Word(word)),
                Op::Babble => {
                    self.babbles = true;
                    ctx.set_timer(Some(ctx.now() + ms(1)));
                }
            }
        }
    }

    fn see(&mut self, seen: Seen, ctx: &mut Context<'_, Self>) {
        self.seen.push((ctx.now(), seen));
        ctx.trace("seen", || json!({ "count": self.seen.len() }));
        if !self.babbles {
            return;
        }
        let draw = ctx.random();
        let to = NodeId((draw % ctx.nodes().len() as u64) as u16);
        let file = FileId(1 + (draw % 3) as u16);
        match draw >> 60 {
            0..4 if seen == Seen::Timer => ctx.send(to, Word(draw)),
            4..6 => ctx.write(draw % 4_096, &draw.to_le_bytes()),
            6..8 => ctx.sync(SyncToken(draw)),
            10 => ctx.work(draw),
            12 => ctx.file(file).write(draw % 4_096, &draw.to_le_bytes()),
            13 => ctx.file(file).sync(SyncToken(draw)),
            14 => drop(ctx.file(file).rename(FileId(1 + (draw / 3 % 3) as u16))),
            11 => ctx.discard(draw % 1_024),
            8..10 if seen == Seen::Told => ctx.respond(ClientId(0), Word(draw)),
            _ => {}
        }
        if seen == Seen::Timer || draw.is_multiple_of(7) {
            ctx.set_timer(Some(ctx.now() + Duration(draw % 3_000_000)));
        }
    }

    fn words(&self) -> Vec<u64> {
        let word = |(_, seen): &(LocalTime, Seen)| {
            if let Seen::Word(_, word) = seen {
                Some(*word)
            } else {
                None
            }
        };
        self.seen.iter().filter_map(word).collect()
    }
}

impl Process for Probe {
    type Config = Setup;
    type Message = Word;
    type Request = Told;
    type Response = Word;

    fn boot(setup: &Setup, disk: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self {
        let disk = if matches!(setup.ops[..], [Op::SyncAtBoot]) {
            disk.synced()
        } else {
            *disk
        };
        let (booted_from, primary) = (disk.to_vec(), setup.primary);
        let files: Vec<FileId> = ctx.files().collect();
        let found = files.into_iter().map(|file| (file, ctx.file(file).read(0, usize::MAX)));
        let found = found.collect();
        let mut probe = Self {
            seen: vec![],
            booted_from,
            found,
            booted_as: (ctx.version(), ctx.wiped()),
            primary,
            babbles: false,
        };
        probe.obey(setup.ops.clone(), None, ctx);
        probe
    }

    fn on_message(&mut self, from: NodeId, word: Word, ctx: &mut Context<'_, Self>) {
        self.see(Seen::Word(from, word.0), ctx);
    }

    fn on_timer(&mut self, ctx: &mut Context<'_, Self>) {
        self.see(Seen::Timer, ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Context<'_, Self>) {
        self.see(Seen::Sync(token.0), ctx);
    }

    fn on_sync_failed(&mut self, token: SyncToken, error: DiskError, ctx: &mut Context<'_, Self>) {
        self.see(Seen::SyncFailed(token.0, error), ctx);
    }

    fn on_worked(&mut self, token: u64, ctx: &mut Context<'_, Self>) {
        self.see(Seen::Worked(token), ctx);
    }

    fn on_request(&mut self, from: ClientId, told: Told, ctx: &mut Context<'_, Self>) {
        self.see(Seen::Told, ctx);
        self.obey(told.0, Some(from), ctx);
    }

    fn is_primary(&self) -> bool {
        self.primary
    }
}

/// A client that sends scripted actions to nodes at given times.
#[derive(Clone)]
struct ScriptedClient {
    /// Sorted by time.
    script: Vec<(Time, NodeId, Vec<Op>)>,
    told: usize,
    heard: Vec<(Time, u64)>,
}

impl ScriptedClient {
    fn new(script: &[(u64, u16, &[Op])]) -> Self {
        let script = script
            .iter()
            .map(|(millis, node, ops)| (at(*millis), NodeId(*node), ops.to_vec()))
            .collect();
        Self {
            script,
            told: 0,
            heard: vec![],
        }
    }
}

impl Client for ScriptedClient {
    type Request = Told;
    type Response = Word;

    fn on_start(&mut self, ctx: &mut ClientContext<'_, Self>) {
        ctx.set_timer(self.script.first().map(|(time, ..)| *time));
    }

    fn on_response(&mut self, _from: NodeId, word: Word, ctx: &mut ClientContext<'_, Self>) {
        self.heard.push((ctx.now(), word.0));
    }

    fn on_timer(&mut self, ctx: &mut ClientContext<'_, Self>) {
        while let Some((time, node, ops)) = self.script.get(self.told) {
            if *time > ctx.now() {
                return ctx.set_timer(Some(*time));
            }
            ctx.trace("tell", || json!({ "node": node }));
            ctx.send(*node, Told(ops.clone()));
            self.told += 1;
        }
    }
}

/// Requests have no latency, so scripted actions run immediately.
fn config(seed: u64) -> WorldConfig {
    let mut config = WorldConfig::new(seed);
    config.network.client_latency = crate::latency::Latency::default();
    config
}

fn world(config: WorldConfig, nodes: usize, script: &[(u64, u16, &[Op])]) -> Scripted {
    World::new(config, vec![Setup::default(); nodes], vec![ScriptedClient::new(script)])
}

fn plan(config: &mut WorldConfig, millis: u64, action: FaultAction) {
    config.plan.push(PlannedFault { at: at(millis), action });
}

fn crash(node: u16, restart_after: Option<Duration>) -> FaultAction {
    FaultAction::Crash {
        target: Target::Node(NodeId(node)),
        restart_after,
    }
}

fn pause(target: Target, resume_after: Option<Duration>) -> FaultAction {
    FaultAction::Pause { target, resume_after }
}

fn set_drift(target: Target, ppm: i32) -> FaultAction {
    let lasts = None;
    FaultAction::ClockDrift { target, ppm, lasts }
}

/// A fault of node 0's disk.
fn disk_fault(fault: DiskFault) -> FaultAction {
    let target = Target::Node(NodeId(0));
    FaultAction::Disk { target, fault }
}

fn write(offset: u64, bytes: &[u8]) -> Op {
    Op::Write(offset, bytes.to_vec())
}

/// Node 0 sends `count` words to node 1, one per millisecond. The world runs for ten minutes.
fn monologue(config: WorldConfig, count: u64) -> Scripted {
    let ops: Vec<[Op; 1]> = (0..count).map(|word| [Op::Say(NodeId(1), word)]).collect();
    let script: Vec<(u64, u16, &[Op])> = ops.iter().enumerate().map(|(i, op)| (i as u64, 0, &op[..])).collect();
    let mut world = world(config, 2, &script);
    world.run_until(at(600_000));
    world
}

fn count(world: &Scripted, class: FaultClass) -> u64 {
    world.exposure().count(class)
}

fn seen(world: &Scripted, node: u16) -> &[(LocalTime, Seen)] {
    &world.process(NodeId(node)).expect("the node is up").seen
}

fn words(world: &Scripted, node: u16) -> Vec<u64> {
    world.process(NodeId(node)).expect("the node is up").words()
}

/// Returns the process lifecycle faults and clock freezes for one round of a storm.
fn lives(round: u32, target: Target) -> [(u64, FaultAction); 5] {
    let down = ms(5);
    [
        (
            7,
            FaultAction::CrashAtDisk {
                target,
                skip: round % 4,
                part: 250_000 * (round % 5),
                restart_after: Some(down),
            },
        ),
        (
            25,
            FaultAction::CrashLoop {
                target,
                times: 3,
                up: ms(3),
                down,
            },
        ),
        (
            48,
            FaultAction::Wipe {
                target,
                after: down,
                retires: false,
            },
        ),
        (
            66,
            FaultAction::Upgrade {
                target,
                process: None,
                version: round % 2,
                restart_after: down,
            },
        ),
        (
            81,
            FaultAction::ClockFreeze {
                target,
                lasts: Some(ms(12)),
                leap: round.is_multiple_of(2),
            },
        ),
    ]
}

/// Configures a storm: every kind of fault, for three nodes that act at random.
fn stormy(seed: u64) -> WorldConfig {
    use crate::latency::Latency;
    let mut config = WorldConfig::new(seed);
    let network = &mut config.network;
    network.latency = Latency::uniform(Duration(0), ms(3)).with_tail(Ratio::from_percent(5), ms(40));
    (network.loss, network.duplicate, network.reorder) =
        (Ratio::from_percent(5), Ratio::from_percent(5), Ratio::from_percent(10));
    (network.duplicate_delay_max, network.reorder_delay_max) = (ms(20), ms(10));
    network.links = crate::network::LinkConfig {
        shape: crate::network::Shape::Mixed,
        slow: Ratio::from_percent(10),
        slow_factor: 3,
        huge: Ratio::from_percent(1),
        huge_max: ms(80),
        bandwidth: 20_000,
        queue_messages: 2,
        corrupt: Ratio::from_percent(1),
        memory: 8,
        ..crate::network::LinkConfig::default()
    };
    config.disk.sync = Latency::uniform(Duration(0), ms(2)).with_tail(Ratio::from_percent(20), ms(30));
    (config.disk.lost, config.disk.torn) = (Ratio::from_percent(30), Ratio::from_percent(40));
    (config.disk.reorder, config.disk.error) = (Ratio::from_percent(50), Ratio::from_percent(2));
    config.disk.settle_age = ms(50);
    (config.clocks.offset_max, config.clocks.drift_max_ppm) = (ms(500), 400);
    config.max_down = 2;
    config.work = Latency::uniform(Duration(0), ms(2));
    let (one, primary, backup) = (Target::Random, Target::Primary, Target::RandomBackup);
    for round in 0..20 {
        let (start, id) = (round * 100, CutId(round as u32));
        let mut add = |place: u64, action| plan(&mut config, start + place, action);
        let lasts = ms(30);
        let disk_faults = [
            DiskFault::Full { lasts },
            DiskFault::Stall { lasts },
            DiskFault::Lie { lasts: ms(90) },
            DiskFault::Rot,
            DiskFault::Unreadable,
            DiskFault::Misdirect,
        ];
        for (place, fault) in (10..).step_by(15).zip(disk_faults) {
            add(place, FaultAction::Disk { target: one, fault });
        }
        add(
            0,
            FaultAction::Crash {
                target: one,
                restart_after: Some(ms(30)),
            },
        );
        for (place, action) in lives(round as u32, one) {
            add(place, action);
        }
        add(20, pause(backup, Some(ms(25))));
        add(
            40,
            FaultAction::Isolate {
                id,
                target: primary,
                one_way: OneWay::None,
                with_clients: true,
                keeps: 0,
            },
        );
        add(
            60,
            FaultAction::Cut {
                id,
                from: vec![N0],
                to: vec![N1, Endpoint::Node(NodeId(2))],
                one_way: true,
            },
        );
        add(80, FaultAction::Mend { id });
        let hold = |chosen, one_way| FaultAction::HoldAround {
            id,
            target: one,
            one_way,
            with_clients: true,
            chosen,
        };
        let word = HoldFilter {
            kind: Some("word".to_owned()),
            ..HoldFilter::default()
        };
        add(5, hold(HoldFilter::default(), OneWay::None));
        add(25, hold(word, OneWay::None));
        add(55, FaultAction::Release { id });
        add(70, FaultAction::Replay { count: 3 });
        let by = Impairment {
            loss: Ratio::from_percent(5),
            latency: Latency::uniform(Duration(0), ms(10)),
            bandwidth: 50_000,
        };
        let impair = FaultAction::ImpairAround {
            id,
            target: one,
            one_way: OneWay::None,
            with_clients: true,
            by,
        };
        add(35, impair);
        add(65, FaultAction::Restore { id });
        add(
            85,
            FaultAction::ClockStep {
                target: one,
                by: -(round as i64) * 1_000_000,
            },
        );
        add(90, set_drift(one, 300));
    }
    config
}

fn storm(config: WorldConfig) -> Scripted {
    let setup = |primary| Setup {
        ops: vec![Op::Babble],
        primary,
    };
    let script: Vec<(u64, u16, &[Op])> = (0..200)
        .map(|round| (round * 10, (round % 3) as u16, &[][..]))
        .collect();
    World::new(
        config,
        vec![setup(true), setup(false), setup(false)],
        vec![ScriptedClient::new(&script)],
    )
}
