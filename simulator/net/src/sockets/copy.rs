//! Copies the sockets of a machine, for a run that goes on in several ways.

use super::Sockets;
use crate::packet::{Body, Intake, Link};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::task::Waker;

/// The copies of the links of one run, by their IDs. The two ends of a connection share one.
#[derive(Debug, Default)]
pub struct LinkCopies(BTreeMap<u64, Arc<Link>>);

impl LinkCopies {
    /// Makes `link` refer to its copy.
    fn redirect(&mut self, link: &mut Arc<Link>) {
        let copy = self.0.entry(link.id).or_insert_with(|| {
            Arc::new(Link {
                id: link.id,
                addresses: link.addresses,
                intakes: link.intakes.each_ref().map(copy_intake),
                slots: link.slots.each_ref().map(|slot| slot.load(Relaxed).into()),
                is_accepted: link.is_accepted.load(Relaxed).into(),
                first_to_leave: link.first_to_leave.clone(),
            })
        });
        *link = Arc::clone(copy);
    }
}

fn copy_intake(intake: &Intake) -> Intake {
    Intake {
        received: intake.received.load(Relaxed).into(),
        consumed: intake.consumed.load(Relaxed).into(),
        capacity: intake.capacity.load(Relaxed).into(),
        is_awaited: intake.is_awaited.load(Relaxed).into(),
        is_closed: intake.is_closed.load(Relaxed).into(),
    }
}

impl Sockets {
    /// Returns a copy that shares only the counters of its `wiring` with the original. `find_waker` gives the waker
    /// that stands for one of the original's, or `None` if nobody waits any longer.
    #[must_use]
    pub fn copy(&self, links: &mut LinkCopies, find_waker: &dyn Fn(&Waker) -> Option<Waker>) -> Self {
        let mut copy = Self {
            wiring: self.wiring.clone(),
            listeners: self.listeners.clone(),
            mailboxes: self.mailboxes.clone(),
            connections: self.connections.clone(),
            touched: self.touched.clone(),
            outbox: self.outbox.clone(),
            timers: self.timers.clone(),
            lingering: self.lingering.clone(),
            ..*self
        };
        for backlog in copy.listeners.list_mut() {
            backlog.waiting.replace_each(find_waker);
        }
        for mailbox in copy.mailboxes.list_mut() {
            mailbox.waiting.replace_each(find_waker);
        }
        for connection in copy.connections.list_mut() {
            links.redirect(&mut connection.link);
            connection.readers.replace_each(find_waker);
            connection.writers.replace_each(find_waker);
        }
        for (_, body) in &mut copy.outbox {
            if let Body::Tcp { link, .. } = body {
                links.redirect(link);
            }
        }
        copy
    }
}
