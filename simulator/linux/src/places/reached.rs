//! The functions that a run has reached, and the draw of a place among them.
//!
//! Each function begins with a breakpoint, which its first call removes. All places of one kind are equally likely,
//! however often they run. That favours the rare ones, whose races no test has met yet.

use super::code::{CodeFile, Place};
use crate::kernel::Kernel;
use crate::thread::ThreadId;
use simulator::Stream;
use squall_places::PlaceKind;
use std::collections::BTreeSet;

/// How many times the stack of each thread is searched for functions.
const SEARCHES_MAX: u32 = 256;
/// A kind stands here as often as it is drawn among eight times.
const KINDS: [PlaceKind; 8] = [
    PlaceKind::Atomic,
    PlaceKind::Atomic,
    PlaceKind::Atomic,
    PlaceKind::Atomic,
    PlaceKind::Update,
    PlaceKind::Update,
    PlaceKind::Access,
    PlaceKind::Access,
];

/// What has been reached of one file.
#[derive(Clone, Default)]
pub(super) struct Reached {
    functions: BTreeSet<usize>,
    /// Those of them whose places are not listed yet. A replay draws nothing, and so decodes nothing.
    undecoded: Vec<usize>,
    /// The offsets of the places, by their kind.
    places: [Vec<u64>; 3],
}

impl CodeFile {
    /// Notes that the function with this offset has run.
    pub(super) fn reach(&mut self, offset: u64) {
        if let Some(function) = self.executable.find_function(offset)
            && !self.is_runtime
            && !self.executable.functions()[function].is_runtime
            && self.reached.functions.insert(function)
        {
            self.reached.undecoded.push(function);
        }
    }

    pub(super) fn list_unreached_entries(&self) -> Vec<u64> {
        if self.is_runtime {
            return Vec::new();
        }
        let functions = self.executable.functions().iter().enumerate();
        let unreached = functions.filter(|(index, it)| !it.is_runtime && !self.reached.functions.contains(index));
        unreached.map(|(_, function)| function.offset).collect()
    }

    /// Returns whether a thread can be held at an offset. One from a capsule may be anything.
    pub(super) fn has_place(&self, offset: u64) -> bool {
        let function = self.executable.find_function(offset);
        function.is_some_and(|index| self.executable.list_places(index).iter().any(|it| it.offset == offset))
    }

    fn decode_reached(&mut self) {
        for function in std::mem::take(&mut self.reached.undecoded) {
            for place in self.executable.list_places(function) {
                self.reached.places[place.kind as usize].push(place.offset);
            }
        }
    }
}

impl Kernel {
    /// Notes the functions on the stack of a thread. A main loop is entered only once, and mostly during the boot.
    pub(super) fn reach_callers(&mut self, id: ThreadId) {
        let searches = &mut self.threads.get(id).stack_searches;
        if *searches >= SEARCHES_MAX {
            return;
        }
        *searches += 1;
        let frames: Vec<Place> = self.list_frames(id).collect();
        for place in frames {
            self.places.files[place.file].reach(place.offset);
        }
    }

    /// Draws a place that a running process has.
    pub(super) fn draw_place(&mut self, stream: &mut Stream) -> Option<Place> {
        self.places.files.iter_mut().for_each(CodeFile::decode_reached);
        let kind = *stream.pick(&KINDS)?;
        let mut kinds = [kind, PlaceKind::Update, PlaceKind::Access].into_iter();
        kinds.find_map(|kind| self.draw_place_of_kind(kind, stream))
    }

    fn draw_place_of_kind(&self, kind: PlaceKind, stream: &mut Stream) -> Option<Place> {
        let mut candidates = Vec::new();
        let mut total = 0;
        for (index, file) in self.places.files.iter().enumerate() {
            let offsets = &file.reached.places[kind as usize];
            let mut spaces = self.processes.list().map(|process| process.space.code.borrow());
            if !offsets.is_empty() && spaces.any(|code| code.has_file(index)) {
                // By the square root, a small program is not lost beside a large library, nor the other way round.
                total += (offsets.len() as u64).isqrt();
                candidates.push((total, index, offsets));
            }
        }
        let drawn = stream.below(total.max(1));
        let (_, file, offsets) = candidates.into_iter().find(|(end, ..)| drawn < *end)?;
        Some(Place {
            file,
            offset: *stream.pick(offsets)?,
        })
    }
}
