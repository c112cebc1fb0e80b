//! The [`Process`] trait, message payloads, and the [`Context`] through which a process acts.
//!
//! A process is a plain state machine. It never blocks and reads only its arguments. Each context method takes effect
//! on the world's queue immediately; `kernel` implements the effects.

use crate::call::CallFaults;
use crate::digest::Stamp;
use crate::disk::{DiskError, DiskImage, FileId, SyncToken};
use crate::exposure::Exposure;
use crate::file::File;
use crate::id::{ClientId, Endpoint, NodeId, NodeIds};
use crate::kernel::FiredCrash;
use crate::kernel::Kernel;
use crate::latency::Latency;
use crate::random::Stream;
use crate::serialized;
use crate::step::Halt;
use crate::supervisor::Supervisor;
use crate::time::{Duration, LocalTime};
use crate::trace::LogLevel;
use crate::volume::{Drive, SharedVolume};
use serde::Serialize;
use simulator_trace::events::TypedEvent;
use simulator_trace::internal::choose_kind;

/// The content of a message between nodes, a request or a response.
pub trait Payload: Clone + Serialize {
    /// Returns the payload's kind for the trace, such as `append-entries`. Defaults to the serialized name of its
    /// variant or type.
    fn kind(&self) -> &'static str {
        serialized::kind(self)
    }

    /// Folds a fixed encoding of the content into the digest. Defaults to the serialized content.
    fn stamp(&self, stamp: &mut Stamp<'_>) {
        stamp.serialized(self);
    }

    /// Returns the approximate wire size in bytes, for bandwidth-limited links.
    fn size(&self) -> u64 {
        64
    }

    /// Returns the payload that a receiver decodes from a corrupted frame, or `None` if it detects the corruption, as a
    /// checksum should.
    ///
    /// A protocol with a codec encodes the payload, corrupts the bytes using `stream`, and decodes them. Any returned
    /// payload is delivered and counted in [`crate::Exposure::undetected`].
    fn damaged(&self, stream: &mut Stream) -> Option<Self> {
        let _ = stream;
        None
    }

    /// Returns whether a simulated transport has sent this on its own, as TCP sends a segment again. Such a message
    /// says nothing about who leads. This is no stable interface.
    #[doc(hidden)]
    fn is_from_transport(&self) -> bool {
        false
    }
}

/// An uninhabited payload, for protocols without requests or responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub enum Never {}

impl Payload for Never {
    fn kind(&self) -> &'static str {
        match *self {}
    }

    fn stamp(&self, _stamp: &mut Stamp<'_>) {
        match *self {}
    }
}

/// A protocol as a state machine, one instance on each node.
pub trait Process: Sized {
    /// The configuration passed to each boot.
    type Config: Clone;
    /// The messages that nodes send each other.
    type Message: Payload;
    /// The requests that clients send to nodes.
    type Request: Payload;
    /// The responses that nodes send to clients.
    type Response: Payload;

    /// Starts the process from its main file. Called with an empty disk when the world starts, and again after each
    /// crash. If there is a page cache, only [`DiskImage::synced`] is known to be durable.
    fn boot(config: &Self::Config, disk: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self;

    /// Called when a message arrives.
    fn on_message(&mut self, from: NodeId, message: Self::Message, ctx: &mut Context<'_, Self>);

    /// Called when the timer set by [`Context::set_timer`] fires. The timer is then unset. Does nothing by default.
    fn on_timer(&mut self, ctx: &mut Context<'_, Self>) {
        let _ = ctx;
    }

    /// Called when the world is reseeded. A process that has its own generator should reseed it from this seed.
    fn reseed(&mut self, _seed: u64) {}

    /// Called when everything written before the matching [`Context::sync`] call is durable. Does nothing by default.
    fn on_sync(&mut self, token: SyncToken, ctx: &mut Context<'_, Self>) {
        let _ = (token, ctx);
    }

    /// Called when the matching [`Context::sync`] call fails. Each write between the previous sync and that call may be
    /// kept, lost or torn. Later syncs do not cover those writes, so a process that continues must repeat them. The
    /// usual response is to stop and recover from disk: see [`Context::restart`].
    ///
    /// Does nothing by default, so anything waiting for the sync waits forever.
    fn on_sync_failed(&mut self, token: SyncToken, error: DiskError, ctx: &mut Context<'_, Self>) {
        let _ = (token, error, ctx);
    }

    /// Called when a piece of [`Context::work`] finishes. Does nothing by default.
    fn on_worked(&mut self, token: u64, ctx: &mut Context<'_, Self>) {
        let _ = (token, ctx);
    }

    /// Called when a client's request arrives. Does nothing by default.
    fn on_request(&mut self, from: ClientId, request: Self::Request, ctx: &mut Context<'_, Self>) {
        let _ = (from, request, ctx);
    }

    /// Whether [`poll_timer`](Self::poll_timer) is called.
    #[doc(hidden)]
    const POLLS_TIMER: bool = false;

    /// Called before [`on_timer`](Self::on_timer), for a host that cannot tell when the code in it next has something
    /// to do. If it has nothing, there is no event.
    #[doc(hidden)]
    fn poll_timer(&mut self, now: LocalTime) -> Polled<LocalTime> {
        let _ = now;
        Polled::Due
    }

    /// Returns the supervisor of a node that is a whole machine with processes.
    #[doc(hidden)]
    fn supervisor(&self) -> Option<&dyn Supervisor> {
        None
    }

    /// Returns whether this node believes it is the primary. Used by faults that target the primary.
    fn is_primary(&self) -> bool {
        false
    }
}

/// What a process or a client has found when its timer was polled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Polled<T> {
    /// The timer fires.
    Due,
    /// There is nothing to do, and this is the timer's next deadline.
    Idle(Option<T>),
}

pub(crate) type KernelOf<P> = Kernel<<P as Process>::Message, <P as Process>::Request, <P as Process>::Response>;

/// A process's interface to the world while it handles an event.
pub struct Context<'a, P: Process> {
    kernel: &'a mut KernelOf<P>,
    node: NodeId,
    /// The node's clock, which stands still during an event.
    now: LocalTime,
}

impl<'a, P: Process> Context<'a, P> {
    #[inline(always)]
    pub(crate) fn new(kernel: &'a mut KernelOf<P>, node: NodeId) -> Self {
        let now = kernel.local_now(node);
        Self { kernel, node, now }
    }

    /// Returns the ID of this process's node.
    #[inline]
    pub fn id(&self) -> NodeId {
        self.node
    }

    /// Returns the true time. That is for a host's verdicts: the code under test must see only its node's clock.
    #[doc(hidden)]
    pub fn true_time(&self) -> crate::Time {
        self.kernel.now
    }

    /// Returns the number of boots on this node, including this one. Like a supervisor's count, it survives disk loss.
    #[inline]
    pub fn boots(&self) -> u32 {
        self.kernel.nodes[self.node.index()].boots
    }

    /// Returns whether this node's disk was ever wiped. An empty disk looks like a first start, so this stands in for
    /// the operator who replaced the disk. A real one says so only once: with `disk.wipe_notice = "once"`, this is
    /// false again after the node's first successful sync, which must therefore cover whatever it has to remember.
    pub fn wiped(&self) -> bool {
        self.kernel.nodes[self.node.index()].wiped
    }

    /// Returns whether the main file has lost a synced write in a way that no recovery can see: the write was
    /// misdirected, and the next ones erased it before any could vouch for it. A real process is not told. Asking at
    /// boot declares that the protocol, as with a lying sync, does not claim to survive this unaided.
    pub fn has_silent_loss(&self) -> bool {
        self.kernel.nodes[self.node.index()].disk.has_silent_loss()
    }

    /// Returns whether the power has failed at a disk operation of this event, so that nothing has an effect any more.
    /// A real process does not get to ask. This is for a host that must stop code which would notice. It must also stop
    /// code whose files have outgrown the simulator.
    #[doc(hidden)]
    pub fn has_lost_power(&self) -> bool {
        self.kernel.fired_crash.is_some() || matches!(self.kernel.halt, Some(Halt::DiskFull { .. }))
    }

    /// Returns the faults that wait for calls, and the counts to which a host adds their effects.
    #[doc(hidden)]
    pub fn call_faults(&mut self) -> (&mut CallFaults, &mut Exposure) {
        (&mut self.kernel.call_faults, &mut self.kernel.exposure)
    }

    /// Cuts this node's power for a host's strike. Nothing that the node does in the rest of the event has an effect.
    #[doc(hidden)]
    pub fn cut_power(&mut self, restart_after: Duration) {
        self.kernel.fired_crash.get_or_insert(FiredCrash {
            node: self.node,
            restart_after: Some(restart_after),
            is_strike: true,
        });
    }

    /// Puts a file system on this node's disk, unless it has one, and returns the drive below it.
    #[doc(hidden)]
    pub fn mount(&mut self, volume: impl FnOnce() -> SharedVolume) -> impl Drive {
        self.kernel.nodes[self.node.index()].volume.get_or_insert_with(volume);
        self.kernel.drive(self.node, self.kernel.current)
    }

    /// Returns the version of the settings this process runs with, which is 0 until an upgrade.
    pub fn version(&self) -> u32 {
        self.kernel.nodes[self.node.index()].version
    }

    /// Returns the IDs of all nodes, including this one.
    #[inline]
    pub fn nodes(&self) -> NodeIds {
        self.kernel.node_ids()
    }

    /// Reads this node's local clock.
    #[inline]
    pub fn now(&self) -> LocalTime {
        self.now
    }

    /// Returns the nanoseconds by which steps have moved this node's clock so far, and has its timer fire at each
    /// further step. This is for a host that shows a monotonic clock beside the wall clock.
    #[doc(hidden)]
    pub fn watch_clock_steps(&mut self) -> i64 {
        let state = &mut self.kernel.nodes[self.node.index()];
        state.watches_steps = true;
        state.stepped
    }

    /// Sends a message to a node. A message to this node itself also goes through the network.
    ///
    /// # Panics
    ///
    /// Panics if the node does not exist.
    #[inline]
    pub fn send(&mut self, to: NodeId, message: P::Message) {
        self.kernel.send_message(self.node, to, message);
    }

    /// Sends a response to a client.
    ///
    /// # Panics
    ///
    /// Panics if the client does not exist.
    #[inline]
    pub fn respond(&mut self, client: ClientId, response: P::Response) {
        self.kernel.send_response(self.node, client, response);
    }

    /// Writes to this node's main file. The write is volatile until a later [`Context::sync`] completes. Growing the
    /// file beyond [`crate::DiskConfig::max_bytes`] halts the world.
    #[inline]
    pub fn write(&mut self, offset: u64, bytes: &[u8]) {
        self.kernel.write(self.node, FileId::MAIN, offset, bytes);
    }

    /// Reads up to `len` bytes at `offset` from the main file, including unsynced writes. The read stops at the end of
    /// the file, and discarded or unreadable bytes read as zero. During boot, read from the image passed to `boot`
    /// instead.
    pub fn read(&self, offset: u64, len: usize) -> Vec<u8> {
        self.kernel.nodes[self.node.index()].disk.read(offset, len)
    }

    /// Discards the bytes before `end` in the main file, as a log drops its oldest segments. They then take no space
    /// and read as zero, and [`DiskImage::start`] tells a later boot where the file begins. Nothing past the durable
    /// end of the file is discarded.
    ///
    /// A discard is volatile until a later sync completes. A crash may lose it, or keep it and lose an earlier write,
    /// so the data that replaces the discarded bytes must be durable first.
    pub fn discard(&mut self, end: u64) {
        self.kernel.discard(self.node, FileId::MAIN, end);
    }

    /// Starts a sync of all earlier writes to the main file. [`Process::on_sync`] receives the token on completion. A
    /// file's syncs complete in call order.
    #[inline]
    pub fn sync(&mut self, token: SyncToken) {
        self.kernel.sync(self.node, FileId::MAIN, token);
    }

    /// Returns a handle to one of this node's files, such as a snapshot, manifest or log segment. The first write
    /// creates the file. As with `fsync`, each file is synced separately: [`Context::sync`] and the methods above apply
    /// only to the main file.
    ///
    /// ```
    /// # use simulator::{Context, FileId, Process, SyncToken};
    /// const SNAPSHOT: FileId = FileId(1);
    /// const DRAFT: FileId = FileId(2);
    ///
    /// /// Writes a new snapshot next to the old one. Call [`install`] once this sync completes.
    /// fn draft<P: Process>(ctx: &mut Context<'_, P>, snapshot: &[u8]) {
    ///     ctx.file(DRAFT).write(0, snapshot);
    ///     ctx.file(DRAFT).sync(SyncToken(1));
    /// }
    ///
    /// /// A crash leaves either the old snapshot or the new one, and only the new one once this sync completes.
    /// fn install<P: Process>(ctx: &mut Context<'_, P>) {
    ///     ctx.file(DRAFT).rename(SNAPSHOT);
    ///     ctx.sync_directory(SyncToken(2));
    /// }
    /// ```
    pub fn file(&mut self, file: FileId) -> File<'_, P> {
        File::new(self.kernel, self.node, file)
    }

    /// Starts a sync of the directory, which covers every earlier creation, rename and removal of a file, and no file's
    /// contents. It ends like any other sync. The main file needs none: it exists from the start.
    pub fn sync_directory(&mut self, token: SyncToken) {
        self.kernel.sync_directory(self.node, token);
    }

    /// Returns the names of this node's files in order, excluding the main file.
    pub fn files(&self) -> impl Iterator<Item = FileId> + '_ {
        self.kernel.nodes[self.node.index()].files.ids()
    }

    /// Returns whether background work currently takes time (see [`crate::WorldConfig::work`]). If not, the process
    /// should do the work inline.
    #[inline]
    pub fn work_takes_time(&self) -> bool {
        self.kernel.work != Latency::default()
    }

    /// Starts a piece of background work, such as applying committed entries. [`Process::on_worked`] receives the token
    /// on completion. Work finishes in call order, and a crash drops it.
    pub fn work(&mut self, token: u64) {
        self.kernel.start_work(self.node, token);
    }

    /// Stops this process after the current event and restarts it from disk after a delay. It handles no events in
    /// between. Unsynced writes stay in the page cache if there is one ([`crate::DiskModel::has_cache`]), and are
    /// otherwise treated as in a crash. The stop does not count as a fault.
    pub fn restart(&mut self, after: Duration) {
        self.kernel.exit(self.node, after);
    }

    /// Sets, moves or clears this node's single timer. A deadline in the past fires immediately, as a separate event.
    #[inline]
    pub fn set_timer(&mut self, deadline: Option<LocalTime>) {
        self.kernel.set_timer(self.node, deadline);
    }

    /// Returns the deadline of this node's timer, if it is set.
    #[inline]
    pub fn timer(&self) -> Option<LocalTime> {
        self.kernel.nodes[self.node.index()].timer.deadline().map(LocalTime)
    }

    /// Returns 64 random bits from this node's stream, which continues across crashes.
    #[inline]
    pub fn random(&mut self) -> u64 {
        self.kernel.node_stream(self.node).next_u64()
    }

    /// Returns that stream itself, whose other draws a shrinker can make neutral.
    #[doc(hidden)]
    pub fn stream(&mut self) -> &mut Stream {
        self.kernel.node_stream(self.node)
    }

    /// Returns whether a trace is being recorded. The process's behaviour must not depend on this.
    #[inline]
    pub fn tracing(&self) -> bool {
        self.kernel.trace.on
    }

    /// Adds an event of your own to the trace, caused by the current event. Stories and the page show it, and never
    /// take it for one of Squall's: if Squall uses the name too, as with `install` or `crash`, its kind in the trace is
    /// `own:install`.
    ///
    /// `fields` returns any value, best a struct or a map, and is called only when tracing is on. Call this method even
    /// when tracing is off, because each call consumes an event number.
    #[inline]
    pub fn trace<F: Serialize>(&mut self, kind: &'static str, fields: impl FnOnce() -> F) {
        let kind = if self.tracing() { choose_kind(kind) } else { kind };
        self.note(kind, fields);
    }

    /// Adds to the digest how a hosted program has ended, which no message shows.
    #[doc(hidden)]
    pub fn digest_outcome(&mut self, outcome: &[u8]) {
        let node = self.id();
        self.kernel.digest_outcome(Some(node.into()), outcome);
    }

    /// Attaches a line of a log to the current event, as the features `log` and `tracing` do with their records. It
    /// takes no event number, and is not in the digest.
    pub fn log(&mut self, level: LogLevel, target: &str, text: &str) {
        self.kernel.trace.log(level, target, text);
    }

    /// Like [`Context::trace`], for an event of the standard [vocabulary](simulator_trace::events), which the tools
    /// interpret.
    #[inline]
    pub fn tell<M: TypedEvent>(&mut self, event: impl FnOnce() -> M) {
        self.note(M::KIND, event);
    }

    #[inline]
    fn note<F: Serialize>(&mut self, kind: &'static str, fields: impl FnOnce() -> F) {
        // Nothing happens after the power has failed.
        if self.kernel.fired_crash.is_none() {
            self.kernel.note(Some(Endpoint::Node(self.node)), kind, fields);
        }
    }
}
