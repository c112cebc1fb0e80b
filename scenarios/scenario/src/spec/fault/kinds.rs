//! Every kind of `[[fault]]`, described once: its name, its summary, its keys with their defaults, and the facts that
//! the rest of the harness asks about. The nemesis turns each into actions.

use super::description::Field::{
    Count, Drift, Durations, File, Flag, Gap, Length, Links, MaxDown, MaxStopped, Message, Node, Nodes, Probability,
    Region, Selector, Step, Thread, Victims, Word,
};
use super::description::{About, DownLimit, FaultDescription, Field, NodeState, Rolled, Signalling, Split, Worded};
use crate::spec::flips::Flips;
use crate::spec::impair::{Impaired, Impairment};
use crate::spec::limits::MAX_NODES;
use crate::spec::named::NamedLinks;
use crate::spec::range::{DurationRange, NO_TIME, OffsetRange, millis};
use crate::spec::target::{Side, Target};
use crate::syntax::units::WHOLE;
use simulator::Domain::{Clock, Disk, Network, Process};
use simulator::internal::call::CallEffect;
use simulator::internal::fault::Hazard;
use simulator::{FaultClass as Class, FileId, FileRegion, StopSignal};

/// Defines [`FaultKind`]. Each entry has a variant, its name, its summary, its keys and the rest of its description.
/// Each key has its name, its field with the default (a placeholder if the key is required), and its syntax.
macro_rules! kinds {
    ($(
        $kind:ident $name:literal $summary:literal {
            $($key:literal $field:ident: $type:ty = $default:expr => $syntax:expr,)*
        } => $description:expr;
    )+) => {
        /// A kind of fault and its settings. Durations are drawn for each injection.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum FaultKind {
            $(
                #[doc = concat!("`", $name, "`: ", $summary, ".")]
                $kind {$(
                    #[doc = concat!("The key `", $key, "`, as `squall list settings` describes it.")]
                    $field: $type,
                )*},
            )+
        }

        impl FaultKind {
            /// Every kind with the defaults of its keys, in the order of the documentation.
            pub const ALL: &'static [Self] = &[$(Self::$kind { $($field: $default),* }),+];

            /// Returns the facts about this kind of fault.
            #[inline]
            pub const fn describe(&self) -> &'static FaultDescription {
                match self {
                    $(Self::$kind { .. } => {
                        &const { FaultDescription { name: $name, summary: $summary, ..$description } }
                    })+
                }
            }

            /// Calls `visit` with the name and the field of each key.
            pub(crate) fn visit_keys<'a>(&'a mut self, visit: &mut dyn FnMut(&'static str, Field<'a>)) {
                match self {
                    $(Self::$kind { $($field),* } => { $(visit($key, $syntax);)* })+
                }
            }
        }
    };
}

const FOR: About = "how long the fault lasts (required without `until`)";
const EACH_DOWN: About = "how long each node is down (required)";
const RESTART_GAP: About = "the time from one node's restart until the next one stops";
pub(crate) const SIDE: About = "which of the node's messages are affected";
pub(crate) const CLIENTS: About = "whether the node's links to clients are affected too";
const PAUSED_OR_DOWN: &str = "its node was already paused, or down";

kinds! {
    Partition "partition" "splits the nodes into groups and cuts the links between them" {
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
        "split" split: Split = Split::Random => Field::Split(split),
        "clients" clients: bool = false => Flag(clients, "whether each client is confined to a random group too"),
        "around_observed" is_around_observed: bool = false => Flag(
            is_around_observed,
            "with `when` and an even or minority `split`, whether the observed node is in the smaller group",
        ),
    } => FaultDescription::of_links("cut", &[Class::Partition]);

    CutClients "cut-clients" "cuts some clients off from some nodes" {
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
    } => FaultDescription::of(Network, &[Class::Partition]);

    CutLinks "cut-links" "cuts the named links" {
        "links" links: NamedLinks = NamedLinks::NONE => Links(links),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
    } => FaultDescription::of_links("cut", &[Class::Partition, Class::OneWayPartition]);

    Isolate "isolate" "cuts one node off from the others in both directions" {
        "target" target: Target = Target::Any => Node(target),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
        "clients" clients: bool = false => Flag(clients, CLIENTS),
        "keeps" keeps: u32 = 0 => Count(keeps, 0..=MAX_NODES - 1, "the number of peers that stay connected"),
    } => FaultDescription::of(Network, &[Class::Partition, Class::IsolatePrimary]);

    OneWay "one-way" "cuts one node off in one direction only" {
        "target" target: Target = Target::Any => Node(target),
        "direction" direction: Direction = Direction::Any =>
            Word(direction, "the direction to cut: with `in`, the node can send but not receive"),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
        "clients" clients: bool = false => Flag(clients, CLIENTS),
    } => FaultDescription::of_links("isolate", &[Class::OneWayPartition, Class::IsolatePrimary]);

    Impair "impair" "degrades some links by `loss`, `latency` or `bandwidth`" {
        "target" links: Impaired = Impaired::Around { target: Target::Any, side: Side::Both, clients: false } =>
            Field::Impaired(links),
        "loss" by: Impairment = Impairment { loss_ppm: 0, latency: NO_TIME, bandwidth: None } => Field::Impairment(by),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
    } => FaultDescription::of(Network, &[Class::ImpairedLink, Class::Loss, Class::Bandwidth, Class::Overflow]);

    Clog "clog" "holds back one node's messages and delivers them when the fault ends" {
        "target" target: Target = Target::Any => Node(target),
        "side" side: Side = Side::Both => Word(side, SIDE),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
        "clients" clients: bool = false => Flag(clients, CLIENTS),
    } => FaultDescription::of_links("hold-around", &[Class::Clog, Class::Reorder]);

    ClogLink "clog-link" "clogs one direction of a random link" {
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
    } => FaultDescription::of_links("hold", &[Class::Clog, Class::Reorder]);

    SwizzleClog "swizzle-clog" "clogs random nodes one by one, then unclogs them in a shuffled order" {
        "for" lasts: DurationRange = NO_TIME =>
            Length(lasts, "the time from the last clogging to the first unclogging (required)"),
        "gap" gap: DurationRange = millis(10, 200) => Gap(gap, "the time from one clogging or unclogging to the next"),
    } => FaultDescription {
        is_only_timed: true,
        ..FaultDescription::of_links("hold-around", &[Class::Clog, Class::Reorder])
    };

    Hold "hold" "holds chosen messages of one node and delivers them later" {
        "target" target: Target = Target::Any => Node(target),
        "side" side: Side = Side::Out => Word(side, SIDE),
        "message" message: Option<&'static str> = None => Message(message),
        "skip" skip: u32 = 0 => Count(skip, 0..=1_000_000, "the number of matching messages to let through first"),
        "count" count: u32 = 1 => Count(count, 1..=1_000_000, "the most messages to hold"),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
        "reversed" reversed: bool = false => Flag(reversed, "whether the held messages are delivered in reverse order"),
    } => FaultDescription {
        waits: true,
        ..FaultDescription::of_links("hold-some", &[Class::Hold, Class::Reorder])
    };

    ReplayOld "replay-old" "delivers earlier messages again" {
        "messages" messages: u32 = 5 => Count(messages, 1..=1_000, "the number of messages each time"),
    } => FaultDescription {
        waits: true,
        why_pointless: "no message had been sent",
        ..FaultDescription::of_links("replay", &[Class::Replay])
    };

    Crash "crash" "kills one node, which later restarts from its disk" {
        "target" target: Target = Target::Any => Nodes(target),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
        "max_down" max_down: Option<u32> = None => MaxDown(max_down, DownLimit::Half),
    } => FaultDescription {
        is_only_timed: false,
        ..FaultDescription::of_outage(&[Class::Crash])
    };

    Stop "stop" "signals a process of a system file, and later starts it again; its machine stays up" {
        "target" target: Signalling = Signalling::new(Target::Any, StopSignal::Term) => Field::Signalling(target),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
        "max_down" max_down: Option<u32> = None => MaxStopped(max_down),
    } => FaultDescription {
        hazard: Some(Hazard::Restart),
        why_pointless: "its process was stopped already, or its node was paused or down",
        without_processes: Some("kind = \"crash\", which stops a whole node"),
        ..FaultDescription::of(Process, &[Class::Crash])
    };

    Pause "pause" "suspends one node while its clock keeps running" {
        "target" target: Target = Target::Any => Nodes(target),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
    } => FaultDescription {
        why_pointless: PAUSED_OR_DOWN,
        state: Some(NodeState::Paused),
        ..FaultDescription::of(Process, &[Class::Pause])
    };

    HoldThread "hold-thread"
        "holds the thread that has reached a situation of a system file, while the other threads run" {
        "target" target: Target = Target::Observed => Thread(target),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, "how long the thread is held"),
    } => FaultDescription {
        is_only_timed: true,
        why_pointless: PAUSED_OR_DOWN,
        without_processes: Some("kind = \"pause\", which suspends a whole node"),
        ..FaultDescription::of(Process, &[Class::Pause])
    };

    Call "call" "strikes a call of a system file's process: a change of a file, a read, or a request" {
        "from" from: Option<&'static str> = None =>
            Selector(from, "the process or the test that makes the call, or \"client\"", "\"api\""),
        "to" to: Option<&'static str> = None => Selector(to, "the process to which a request goes", "\"db\""),
        "path" path: Option<&'static str> = None =>
            Selector(path, "a part of the path of a file, in which * stands for any text", "\"*.wal\""),
        "match" text: Option<&'static str> = None => Selector(
            text,
            "a part of a request, in which * stands for any text, or the operation on a file",
            "\"POST /orders\"",
        ),
        "do" effect: Option<CallEffect> = None => Field::Effect(effect),
        "for" lasts: DurationRange = NO_TIME =>
            Durations(lasts, "the length of a hold, a delay or an outage; with 0, one is drawn that suits the effect"),
    } => FaultDescription {
        is_only_timed: true,
        waits: true,
        without_processes: Some("kind = \"crash-at-disk\" or \"hold\", which wait for a disk operation or a message"),
        ..FaultDescription::of(Process, &[Class::Call])
    };

    RollingRestart "rolling-restart"
        "crashes and restarts each node in turn; the processes of a system file get their stop signals instead" {
        "target" rolled: Rolled = Rolled::Nodes => Field::Rolled(rolled),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, EACH_DOWN),
        "gap" gap: DurationRange = millis(200, 1_000) => Gap(gap, RESTART_GAP),
        "max_down" max_down: Option<u32> = None => MaxDown(max_down, DownLimit::One),
    } => FaultDescription {
        sort: Some("crash"),
        ..FaultDescription::of_outage(&[Class::Crash])
    };

    PowerLoss "power-loss" "crashes all nodes at the same instant" {
        "for" lasts: DurationRange = NO_TIME =>
            Length(lasts, "the time until the restart, drawn for each node (required)"),
    } => FaultDescription {
        sort: Some("crash"),
        ..FaultDescription::of_outage(&[Class::Crash])
    };

    CrashAtDisk "crash-at-disk" "crashes one node just before or during one of its next disk operations" {
        "target" target: Target = Target::Any => Nodes(target),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, "the time until the restart (required)"),
        "within" within: u32 = 20 =>
            Count(within, 1..=100_000, "the crash hits one of this many upcoming disk operations"),
        "middle" middle_ppm: u32 = WHOLE / 2 =>
            Probability(middle_ppm, "the probability of crashing during the operation rather than before it"),
        "max_down" max_down: Option<u32> = None => MaxDown(max_down, DownLimit::Half),
    } => FaultDescription {
        sort: Some("crash"),
        waits: true,
        ..FaultDescription::of_outage(&[Class::DiskCrash, Class::CutWrite])
    };

    CrashLoop "crash-loop" "crashes one node, and again soon after each restart" {
        "target" target: Target = Target::Any => Nodes(target),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, "how long the node is down each time (required)"),
        "up" up: DurationRange = millis(0, 100) => Durations(up, "how long the node is up between crashes"),
        "times" times: u32 = 5 => Count(times, 2..=1_000, "the number of crashes in a row"),
        "max_down" max_down: Option<u32> = None => MaxDown(max_down, DownLimit::Half),
    } => FaultDescription::of_outage(&[Class::CrashLoop]);

    Wipe "wipe" "takes down a node within `budget.damage` and erases its disk" {
        "for" lasts: DurationRange = NO_TIME => Length(lasts, "the time until the disk is replaced (required)"),
        "identity" identity: Identity = Identity::New => Word(
            identity,
            "`new`: the operator replaces the node with a spare; `old`: it returns but never votes again",
        ),
        "target" victims: Target = Target::Any => Victims(victims),
        "max_down" max_down: Option<u32> = None => MaxDown(max_down, DownLimit::Half),
    } => FaultDescription {
        hazard: Some(Hazard::Wipe),
        waits: true,
        ..FaultDescription::of_outage(&[Class::Wipe])
    };

    Upgrade "upgrade"
        "restarts each node in turn with some settings flipped, or with a process's `upgrade`; the next one rolls \
         back" {
        "target" rolled: Rolled = Rolled::Nodes => Field::Rolled(rolled),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, EACH_DOWN),
        "gap" gap: DurationRange = millis(200, 1_000) => Gap(gap, RESTART_GAP),
        "flips" flips: Flips = Flips::ALL => Field::Flips(flips),
        "max_down" max_down: Option<u32> = None => MaxDown(max_down, DownLimit::One),
    } => FaultDescription::of_outage(&[Class::Upgrade]);

    DiskError "disk-error" "makes every sync of one node fail with an I/O error" {
        "target" target: Target = Target::Any => Nodes(target),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
    } => FaultDescription::of(Disk, &[Class::SyncError]);

    DiskFull "disk-full" "makes one node's disk run out of space" {
        "target" target: Target = Target::Any => Nodes(target),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
    } => FaultDescription::of(Disk, &[Class::DiskFull]);

    DiskStall "disk-stall" "keeps one node's syncs from completing until the fault ends" {
        "target" target: Target = Target::Any => Nodes(target),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
    } => FaultDescription {
        state: Some(NodeState::Stalled),
        ..FaultDescription::of(Disk, &[Class::DiskStall])
    };

    DiskLie "disk-lie" "makes syncs report success while the data stays volatile, on a node within `budget.damage`" {
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
        "target" victims: Target = Target::Any => Victims(victims),
        "file" file: Option<FileId> = None =>
            File(file, "the only file whose syncs lie; 0 is the main file", "all files"),
        "region" region: Option<FileRegion> = None => Region(
            region,
            "only syncs of a write into these bytes lie, such as \"0B..4KiB\" or \"90%..100%\" of the file",
        ),
    } => FaultDescription {
        hazard: Some(Hazard::Lie),
        ..FaultDescription::of(Disk, &[Class::LyingSync])
    };

    DiskRot "disk-rot" "corrupts durable data on a node within `budget.damage`" {
        "how" form: RotForm = RotForm::Any => Word(
            form,
            "`bits` flips up to eight bits; `tail` does so near the end of the file; `sector` makes a sector \
             unreadable",
        ),
        "target" victims: Target = Target::Any => Victims(victims),
        "file" file: Option<FileId> = None => File(file, "the file to hit; 0 is the main file", "any one"),
        "region" region: Option<FileRegion> = None =>
            Region(region, "the bytes to hit, such as \"0B..4KiB\" or \"90%..100%\" of the file"),
    } => FaultDescription {
        hazard: Some(Hazard::Rot),
        ..FaultDescription::of(Disk, &[Class::BitRot, Class::UnreadableSector])
    };

    DiskMisdirect "disk-misdirect" "makes a write land on other durable data, on a node within `budget.damage`" {
        "target" victims: Target = Target::Any => Victims(victims),
    } => FaultDescription {
        hazard: Some(Hazard::Misdirect),
        ..FaultDescription::of(Disk, &[Class::MisdirectedWrite])
    };

    ClockStep "clock-step" "makes one node's clock jump" {
        "by" by: OffsetRange = OffsetRange { min_ns: 0, max_ns: 0 } => Step(by),
        "target" target: Target = Target::Any => Nodes(target),
    } => FaultDescription {
        hazard: Some(Hazard::ClockJump),
        ..FaultDescription::of(Clock, &[Class::ClockStep])
    };

    ClockDrift "clock-drift" "makes one node's clock run fast or slow" {
        "target" target: Target = Target::Any => Nodes(target),
        "drift" drift_max_ppm: u32 = 0 => Drift(drift_max_ppm),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
    } => FaultDescription::of(Clock, &[Class::ClockDrift]);

    ClockFreeze "clock-freeze" "stops one node's clock" {
        "target" target: Target = Target::Any => Nodes(target),
        "for" lasts: DurationRange = NO_TIME => Length(lasts, FOR),
        "then" then: Thaw = Thaw::Any =>
            Word(then, "how the clock resumes: `leap` catches up, `on` continues from where it stopped"),
    } => FaultDescription {
        hazard: Some(Hazard::ClockStop),
        why_pointless: "its clock was already frozen",
        state: Some(NodeState::Frozen),
        ..FaultDescription::of(Clock, &[Class::ClockFreeze, Class::ClockLeap])
    };
}

impl FaultKind {
    /// Returns whether `class` may count the effects of the fault, with these values of its keys.
    pub(crate) fn may_cause(&self, class: Class) -> bool {
        match (self, class) {
            (Self::Impair { by, .. }, Class::Loss) => by.loss_ppm > 0,
            (Self::Impair { by, .. }, Class::Bandwidth | Class::Overflow) => by.bandwidth.is_some(),
            (Self::ClockFreeze { then, .. }, Class::ClockLeap) => *then != Thaw::On,
            _ => self.describe().classes.contains(&class),
        }
    }
}

/// Which way a `one-way` fault cuts its node off.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    /// `in`: the node can send but not receive.
    In,
    /// `out`: the node can receive but not send.
    Out,
    /// `any`: either direction, drawn for each injection.
    Any,
}

impl Worded for Direction {
    const WORDS: &'static [(&'static str, Self)] = &[("any", Self::Any), ("in", Self::In), ("out", Self::Out)];
}

/// The identity with which a wiped node returns.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Identity {
    /// `new`: the operator removes the wiped node and adds a spare in its place. The old identity never returns.
    New,
    /// `old`: the node keeps its identity and knows that its disk is new. It receives the log but never votes again.
    Old,
}

impl Worded for Identity {
    const WORDS: &'static [(&'static str, Self)] = &[("new", Self::New), ("old", Self::Old)];
}

/// The form of corruption that `disk-rot` causes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RotForm {
    /// `any`: `bits` or `sector`, drawn for each injection.
    Any,
    /// `bits`: up to eight bits flip.
    Bits,
    /// `sector`: a 512-byte sector becomes unreadable.
    Sector,
    /// `tail`: like `bits`, but as near the end of the file as `disk.rot_age` allows.
    Tail,
}

impl Worded for RotForm {
    const WORDS: &'static [(&'static str, Self)] = &[
        ("any", Self::Any),
        ("bits", Self::Bits),
        ("sector", Self::Sector),
        ("tail", Self::Tail),
    ];
}

/// How a frozen clock resumes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Thaw {
    /// `any`: either way, drawn for each injection.
    Any,
    /// `leap`: jumps to the time it would show had it not frozen.
    Leap,
    /// `on`: continues from where it stopped.
    On,
}

impl Worded for Thaw {
    const WORDS: &'static [(&'static str, Self)] = &[("any", Self::Any), ("leap", Self::Leap), ("on", Self::On)];
}
