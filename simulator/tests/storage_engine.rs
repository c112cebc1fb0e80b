//! A small but realistic multi-file storage engine, with a segmented log and a snapshot that is replaced by renaming.
//!
//! A client counts, and each number is acknowledged once its record is durable. Every few numbers the engine starts a
//! new segment, writes a new snapshot, syncs it, renames it, syncs the directory, and removes the segments it covers.
//! No crash may lose an acknowledged number, on a disk with a page cache and names that need a sync of their own. Each
//! [`Shortcut`] omits one step; the sweep passes for the correct engine and catches every shortcut.

use simulator::{
    Client, ClientContext, ClientId, Context, DiskImage, DiskModel, Duration, FaultAction, FileId, Latency, Never,
    NodeId, Payload, PlannedFault, Process, Ratio, Stream, SyncToken, Target, Time, World, WorldConfig,
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Shortcut {
    None,
    /// The snapshot is renamed before its contents are durable.
    RenamesUnsynced,
    /// Old segments are removed when the snapshot is written, before it is in place.
    RemovesEarly,
    /// Numbers are acknowledged when they are written.
    AnswersUnsynced,
    /// A new segment is synced, but not the directory that names it.
    ForgetsDirectory,
    /// What is found at boot is taken for durable, though a killed process may have left it in the page cache.
    TrustsCache,
}

#[derive(Clone, Copy, serde::Serialize)]
struct Number(u64);

impl Payload for Number {}

const SNAPSHOT: FileId = FileId(1);
const DRAFT: FileId = FileId(2);
/// The file ID of the first log segment. Later segments count up from it.
const SEGMENTS: u16 = 10;
/// The minimum count of numbers between snapshots.
const SNAPSHOT_EVERY: u64 = 5;

/// Sync tokens for the snapshot steps. A log sync uses its number as the token.
const DRAFTED: SyncToken = SyncToken(u64::MAX);
const PLACED: SyncToken = SyncToken(u64::MAX - 1);
/// The token of each sync at boot.
const FOUND: SyncToken = SyncToken(u64::MAX - 2);
/// Set in the token of the directory's sync that follows a log sync.
const NAMED: u64 = 1 << 62;

struct Engine {
    shortcut: Shortcut,
    last: u64,
    segment: u16,
    /// The segment that holds the last number.
    holds: FileId,
    /// The last number covered by the current or in-progress snapshot.
    snapshot: u64,
    is_making: bool,
    /// The number of syncs from the boot that are still in flight. No request is served until it is zero.
    syncs_left: usize,
}

type Ctx<'a> = Context<'a, Engine>;

/// Encodes a number with a checksum, so that only a complete record is valid.
fn record(number: u64) -> [u8; 16] {
    let mut bytes = [0; 16];
    bytes[..8].copy_from_slice(&number.to_le_bytes());
    bytes[8..].copy_from_slice(&(!number).to_le_bytes());
    bytes
}

fn read(bytes: &[u8]) -> Option<u64> {
    let number = u64::from_le_bytes(bytes.get(..8)?.try_into().ok()?);
    (*bytes == record(number)).then_some(number)
}

impl Engine {
    fn segments(ctx: &Ctx<'_>) -> Vec<FileId> {
        ctx.files().filter(|file| file.0 >= SEGMENTS).collect()
    }

    fn begin_snapshot(&mut self, ctx: &mut Ctx<'_>) {
        (self.snapshot, self.is_making) = (self.last, true);
        self.segment += 1;
        ctx.file(DRAFT).write(0, &record(self.last));
        if self.shortcut == Shortcut::RemovesEarly {
            self.remove_segments(ctx);
        }
        if self.shortcut == Shortcut::RenamesUnsynced {
            self.place(ctx);
        } else {
            ctx.file(DRAFT).sync(DRAFTED);
        }
    }

    fn place(&mut self, ctx: &mut Ctx<'_>) {
        assert!(ctx.file(DRAFT).rename(SNAPSHOT), "the draft was written");
        ctx.sync_directory(PLACED);
    }

    fn remove_segments(&self, ctx: &mut Ctx<'_>) {
        for file in Self::segments(ctx).into_iter().filter(|file| file.0 < self.segment) {
            ctx.file(file).remove();
        }
    }
}

impl Process for Engine {
    type Config = Shortcut;
    type Message = Never;
    type Request = Number;
    type Response = Number;

    fn boot(shortcut: &Shortcut, _: &DiskImage<'_>, ctx: &mut Ctx<'_>) -> Self {
        let snapshot = read(&ctx.file(SNAPSHOT).read(0, 16)).unwrap_or(0);
        let (mut last, mut segment) = (snapshot, SEGMENTS);
        for file in Self::segments(ctx) {
            let bytes = ctx.file(file).read(0, usize::MAX);
            for number in bytes.chunks(16).map_while(read) {
                last = if number == last + 1 { number } else { last };
            }
            segment = file.0 + 1;
        }
        let mut syncs_left = 0;
        if *shortcut != Shortcut::TrustsCache {
            let files: Vec<FileId> = ctx.files().collect();
            files.iter().for_each(|file| ctx.file(*file).sync(FOUND));
            ctx.sync_directory(FOUND);
            syncs_left = files.len() + 1;
        }
        Self {
            syncs_left,
            shortcut: *shortcut,
            last,
            segment,
            holds: FileId(segment),
            snapshot,
            is_making: false,
        }
    }

    fn on_message(&mut self, _: NodeId, message: Never, _: &mut Ctx<'_>) {
        match message {}
    }

    fn on_request(&mut self, from: ClientId, Number(number): Number, ctx: &mut Ctx<'_>) {
        if self.syncs_left > 0 {
            return;
        }
        if number == self.last + 1 {
            let mut segment = ctx.file(FileId(self.segment));
            let end = segment.len();
            segment.write(end, &record(number));
            (self.last, self.holds) = (number, FileId(self.segment));
        }
        // The record of a retried number may not be synced yet. Records recovered at boot are durable.
        let is_durable = !ctx.file(self.holds).exists();
        if is_durable || self.shortcut == Shortcut::AnswersUnsynced {
            ctx.respond(from, Number(self.last));
        } else {
            ctx.file(self.holds).sync(SyncToken(number));
        }
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Ctx<'_>) {
        match token {
            DRAFTED => self.place(ctx),
            PLACED => {
                self.is_making = false;
                self.remove_segments(ctx);
            }
            FOUND => self.syncs_left -= 1,
            SyncToken(number) if number & NAMED == 0 && self.shortcut != Shortcut::ForgetsDirectory => {
                ctx.sync_directory(SyncToken(number | NAMED));
            }
            SyncToken(token) => {
                let number = token & !NAMED;
                ctx.respond(ClientId(0), Number(number.min(self.last)));
                if !self.is_making && self.last >= self.snapshot + SNAPSHOT_EVERY {
                    self.begin_snapshot(ctx);
                }
            }
        }
    }
}

/// A client that counts, and retries on timeout.
struct Counter {
    acknowledged: u64,
}

impl Client for Counter {
    type Request = Number;
    type Response = Number;

    fn on_start(&mut self, ctx: &mut ClientContext<'_, Self>) {
        self.on_timer(ctx);
    }

    fn on_response(&mut self, _: NodeId, Number(number): Number, ctx: &mut ClientContext<'_, Self>) {
        if number > self.acknowledged {
            self.acknowledged = number;
            self.on_timer(ctx);
        }
    }

    fn on_timer(&mut self, ctx: &mut ClientContext<'_, Self>) {
        ctx.send(NodeId(0), Number(self.acknowledged + 1));
        ctx.set_timer(Some(ctx.now() + Duration::from_millis(20)));
    }
}

/// Runs with about twenty crashes. Returns whether a number was lost, and how many were counted.
fn run(shortcut: Shortcut, model: DiskModel, seed: u64) -> (bool, u64) {
    let mut config = WorldConfig::new(seed);
    config.network.client_latency = Latency::fixed(Duration::from_micros(100));
    config.disk.sync = Latency::uniform(Duration::ZERO, Duration::from_millis(3));
    (config.disk.lost, config.disk.torn) = (Ratio::from_percent(40), Ratio::from_percent(20));
    let mut stream = Stream::new(seed, "crashes", 0);
    let mut at = Time::ZERO;
    for _ in 0..20 {
        at += stream.duration(Duration::from_millis(20), Duration::from_millis(80));
        let action = FaultAction::CrashAtDisk {
            target: Target::Node(NodeId(0)),
            skip: stream.below(6) as u32,
            part: 500_000 * stream.below(3) as u32,
            restart_after: Some(Duration::from_millis(2)),
        };
        config.plan.push(PlannedFault { at, action });
    }
    let clients = vec![Counter { acknowledged: 0 }];
    let mut world: World<Engine, Counter> =
        World::with_disk_model(config, model, vec![shortcut], clients, None).expect("the configuration is valid");
    while world.step_until(at + Duration::from_millis(100)).is_some() {
        let acknowledged = world.client(ClientId(0)).acknowledged;
        if world
            .process(NodeId(0))
            .is_some_and(|engine| engine.last < acknowledged)
        {
            return (true, acknowledged);
        }
    }
    (false, world.client(ClientId(0)).acknowledged)
}

fn hard_disk() -> DiskModel {
    let mut model = DiskModel::default();
    (model.kill, model.directory_sync) = (Ratio::from_percent(50), true);
    model
}

#[test]
fn no_crash_takes_an_acknowledged_number_from_the_careful_engine() {
    let mut counted = 0;
    for seed in 0..300 {
        let (lost, numbers) = run(
            Shortcut::None,
            [hard_disk(), DiskModel::default()][seed as usize % 2],
            seed,
        );
        assert!(!lost, "seed {seed} lost one of {numbers} numbers");
        counted += numbers;
    }
    assert!(counted > 300 * 50, "{counted}");
}

#[test]
fn each_shortcut_loses_numbers() {
    for shortcut in [
        Shortcut::RenamesUnsynced,
        Shortcut::RemovesEarly,
        Shortcut::AnswersUnsynced,
        Shortcut::ForgetsDirectory,
        Shortcut::TrustsCache,
    ] {
        let found = (0..300).find(|seed| run(shortcut, hard_disk(), *seed).0);
        assert!(found.is_some(), "{shortcut:?} is never found");
    }
}

#[test]
fn the_plain_disk_hides_a_forgotten_directory_and_a_trusted_cache() {
    for shortcut in [Shortcut::ForgetsDirectory, Shortcut::TrustsCache] {
        let found = (0..100).find(|seed| run(shortcut, DiskModel::default(), *seed).0);
        assert_eq!(found, None, "{shortcut:?}");
    }
}
