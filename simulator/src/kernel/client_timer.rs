//! The timers of the clients.
//!
//! A client sets a timeout with each request, and nearly always replaces it with an earlier deadline when the answer
//! comes. That leaves a dead event in the queue. So a deadline that lies behind such an event is *deferred*: it gets
//! its ticket at once, but enters the queue only when that event leaves it, if it still stands then. The events that
//! are handled, and their order, are the same either way.

use super::Kernel;
use crate::event::Event;
use crate::id::ClientId;
use crate::process::Payload;
use crate::time::Time;
use crate::timer::{Fired, Timer};

#[derive(Clone, Debug, Default)]
pub(super) struct ClientTimer {
    timer: Timer,
    /// The trace number of the event that has set it.
    cause: u64,
    /// When the last of its events in the queue is due, live or dead.
    queued_until: Time,
    deferred: Option<Deferred>,
}

#[derive(Clone, Copy, Debug)]
struct Deferred {
    at: Time,
    ticket: u64,
    generation: u32,
}

impl<M: Payload, Q: Payload, R: Payload> Kernel<M, Q, R> {
    #[inline]
    pub fn set_client_timer(&mut self, client: ClientId, at: Option<Time>) {
        let state = &mut self.clients[client.index()].timer;
        state.cause = self.current;
        if let Some(generation) = state.timer.set(at.map(|at| at.0)) {
            self.schedule_client_timer(client, at.unwrap_or(Time::MAX), generation);
        }
    }

    #[inline(never)]
    fn schedule_client_timer(&mut self, client: ClientId, at: Time, generation: u32) {
        let state = &mut self.clients[client.index()].timer;
        state.deferred = None;
        // `Time::MAX` means never.
        if at == Time::MAX {
            return;
        }
        let at = at.max(self.now);
        // An event of this very instant may have left the queue already.
        if self.now < state.queued_until && state.queued_until <= at {
            let ticket = self.queue.take_ticket();
            state.deferred = Some(Deferred { at, ticket, generation });
        } else {
            state.queued_until = state.queued_until.max(at);
            self.schedule_with(at, || Event::ClientTimer { client, generation });
        }
    }

    /// Like [`Kernel::fire_timer`], for a client. The event must have left the queue.
    pub fn fire_client_timer(&mut self, client: ClientId, generation: u32) -> Option<u64> {
        let now = self.now;
        let state = &mut self.clients[client.index()].timer;
        if let Some(Deferred { at, ticket, generation }) = state.deferred.take_if(|_| state.queued_until <= now) {
            state.queued_until = at;
            (self.queue).push_with_ticket(at, ticket, Event::ClientTimer { client, generation });
        }
        match state.timer.fire(generation, now.0) {
            Fired::Nothing => None,
            Fired::Early { deadline, generation } => {
                self.schedule_client_timer(client, Time(deadline), generation);
                None
            }
            Fired::Due => Some(state.cause),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::WorldConfig;
    use crate::process::Never;
    use crate::trace::Recorder;
    use proptest::prelude::*;
    use std::collections::BTreeMap;

    fn create_kernel() -> Kernel<Never, Never, Never> {
        let config = WorldConfig::new(0);
        Kernel::new(&config, 1, 3, Recorder::new(config.trace, config.max_trace))
    }

    /// Returns the time, the ticket and the client of each timer that is due by `until`.
    fn run_until(kernel: &mut Kernel<Never, Never, Never>, until: u64) -> Vec<(u64, u64, u16)> {
        let mut fired = Vec::new();
        while let Some(due) = kernel.queue.pop_until(Time(until)) {
            kernel.now = due.time;
            let Event::ClientTimer { client, generation } = kernel.queue.take(due) else {
                unreachable!()
            };
            if kernel.fire_client_timer(client, generation).is_some() {
                fired.push((due.time.0, due.ticket, client.0));
            }
        }
        kernel.now = Time(until);
        fired
    }

    #[test]
    fn timeouts_that_answers_replace_do_not_pile_up() {
        let mut kernel = create_kernel();
        for now in 0..100 {
            kernel.set_client_timer(ClientId(0), Some(Time(now + 1_000)));
            kernel.set_client_timer(ClientId(0), Some(Time(now + 1)));
            assert_eq!(run_until(&mut kernel, now + 1).len(), 1);
        }
        assert_eq!(kernel.queue.len(), 1);
    }

    proptest! {
        #[test]
        fn timers_fire_with_the_tickets_of_a_queue_that_gets_every_event(
            scale in prop::sample::select(&[0, 18, 27][..]),
            steps in prop::collection::vec((0..3_u16, prop::option::weighted(0.9, 0..8_u64), 0..3_u64), 1..200),
        ) {
            let mut kernel = create_kernel();
            let mut timers = [Timer::default(); 3];
            let mut queue = BTreeMap::new();
            let mut tickets = 0_u64..;
            for (client, after, wait) in steps {
                let at = after.map(|after| kernel.now.0 + (after << scale));
                kernel.set_client_timer(ClientId(client), at.map(Time));
                if let Some(generation) = timers[usize::from(client)].set(at) {
                    queue.insert((at.unwrap(), tickets.next().unwrap()), (client, generation));
                }
                if wait == 0 {
                    continue;
                }
                let until = kernel.now.0 + ((wait - 1) << scale);
                let mut expected = Vec::new();
                while let Some(first) = queue.first_entry().filter(|first| first.key().0 <= until) {
                    let ((time, ticket), (client, generation)) = first.remove_entry();
                    match timers[usize::from(client)].fire(generation, time) {
                        Fired::Nothing => {}
                        Fired::Early { deadline, generation } => {
                            queue.insert((deadline, tickets.next().unwrap()), (client, generation));
                        }
                        Fired::Due => expected.push((time, ticket, client)),
                    }
                }
                prop_assert_eq!(run_until(&mut kernel, until), expected);
            }
        }
    }
}
