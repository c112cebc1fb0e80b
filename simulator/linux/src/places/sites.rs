//! Slow sites: a system call at one place of a program that returns late every time, for some seconds.
//!
//! A race may need two delays in a row at the same call, which independent draws hardly ever give.

use super::code::Place;
use crate::clock::KernelTime;
use crate::host::{Host, Injection, disturb};
use crate::kernel::Kernel;
use crate::syscall::table::name_call;
use crate::thread::ThreadId;
use simulator::Stream;
use simulator::internal::delays::{SlowSiteDecision, decide_slow_site};
use squall_base::text::span;
use std::collections::BTreeSet;
use std::time::Duration;

/// A site is drawn at every so many ticks, and stays slow for this long. So at most four are slow at once.
const TICKS_PER_DRAW: u64 = 20;
const SLOW_FOR: Duration = Duration::from_secs(2);
/// In microseconds.
const DELAY_MIN: u64 = 1_000;
const DELAY_MAX: u64 = 200_000;
const CALL_BITS: u32 = 9;

/// The number of a call, and above that a hash of the place from which the program's own code has led to it.
type Site = u64;

#[derive(Clone, Default)]
pub(super) struct Sites {
    seen: BTreeSet<Site>,
    /// Whether this boot has slow sites. A slow server makes few requests overlap, so some boots have only holds.
    is_wanted: Option<bool>,
    slow: Vec<SlowSite>,
}

#[derive(Clone, Copy)]
struct SlowSite {
    site: Site,
    delay: Duration,
    until: KernelTime,
    has_struck: bool,
}

impl Sites {
    pub(super) fn clear(&mut self) {
        self.slow.clear();
    }

    fn draw(&mut self, stream: &mut Stream) -> Option<u64> {
        if self.seen.is_empty() || !*self.is_wanted.get_or_insert_with(|| stream.below(2) == 0) {
            return None;
        }
        let site = self.seen.iter().nth(stream.below(self.seen.len() as u64) as usize)?;
        let longest = DELAY_MAX >> stream.below(7);
        let micros = stream.range(DELAY_MIN.max(longest / 2), longest);
        Some(SlowSiteDecision { site: *site, micros }.encode())
    }
}

impl Kernel {
    pub(super) fn draw_slow_site(&mut self, tick: u64, host: &mut dyn Host) {
        // At the first tick, no call has been seen.
        if tick % TICKS_PER_DRAW != TICKS_PER_DRAW / 2 {
            return;
        }
        let now = self.clock.now();
        let sites = &mut self.places.sites;
        sites.slow.retain(|slow| slow.until > now);
        if let Some(decision) = decide_slow_site(host.stream(), &mut |stream| sites.draw(stream)) {
            let SlowSiteDecision { site, micros } = SlowSiteDecision::decode(decision);
            sites.slow.push(SlowSite {
                site,
                delay: Duration::from_micros(DELAY_MAX.min(micros)),
                until: now + SLOW_FOR,
                has_struck: false,
            });
        }
    }

    /// Notes the site of a call that has had its effect. Returns when the call is to return, if that site is slow.
    pub(crate) fn pass_site(
        &mut self,
        id: ThreadId,
        call: i64,
        is_work: bool,
        host: &mut dyn Host,
    ) -> Option<KernelTime> {
        self.places.drawing.as_ref()?;
        let place = self.find_own_frame(id);
        let now = self.clock.now();
        if is_work {
            self.places.holds.note_work(id, now);
        }
        let site = self.identify_site(call, place);
        let sites = &mut self.places.sites;
        sites.seen.insert(site);
        let slow = sites.slow.iter_mut().find(|it| it.site == site && it.until > now)?;
        if !std::mem::replace(&mut slow.has_struck, true) {
            host.note_injection(Injection::SlowSite);
        }
        let delay = slow.delay;
        let nanoseconds = delay.as_nanos() as u64;
        disturb(host, "thread-late", Some(nanoseconds), &|| {
            let place = place.map(|it| format!(" in {}", self.describe_place(it)));
            let site = format!("`{}`{}", name_call(call), place.unwrap_or_default());
            let thread = self.threads.describe(id);
            format!("{thread} is held for {} after each {site}", span(nanoseconds.into()))
        });
        Some(now + delay)
    }

    fn identify_site(&self, call: i64, place: Option<Place>) -> Site {
        // With the hash of its file, a site of a capsule means nothing after a rebuild.
        let hash = place.map_or(0, |it| self.places.files[it.file].executable.identity() ^ it.offset);
        ((hash << CALL_BITS) | (call.cast_unsigned() % (1 << CALL_BITS))) % (1 << SlowSiteDecision::SITE_BITS)
    }
}
