//! The machine of a client, with what carries out its requests. That of the first client also runs the tests.

use crate::basis::has_fault_struck;
use crate::driven::{self, Driven};
use crate::file::Command;
use crate::machine::{Machine, Notice, Start};
use crate::observer;
use crate::setup::Setup;
use crate::test_programs::{Stage, Tests};
use simulator::{ClientId, Duration, Endpoint, LocalTime, Time};
use squall_fs::Volume;
use squall_hosting::hosted::MachineContext;
use squall_linux::{Reading, SharedDisk};
use squall_net::packet::{Body, Packet, Signal};
use squall_net::sockets::LinkCopies;
use squall_run::verdict::Failure;
use std::io;
use std::rc::Rc;

/// The servers get this long to see the connections of the last test close.
const AFTER_LAST_TEST: Duration = Duration::from_millis(500);

pub(crate) struct ClientMachine {
    pub machine: Machine,
    pub driven: Option<Driven>,
    pub tests: Tests,
    /// Until when the run goes on after the last test.
    pub lingers_until: Option<Time>,
}

/// A client's clock shows the true time.
fn read_clock(now: Time) -> Reading {
    Reading {
        local: LocalTime(now.0),
        stepped: 0,
    }
}

/// Returns whether a packet shows that a program on a node has a socket where a client has sent to.
fn is_of_server(packet: &Packet) -> bool {
    match &packet.body {
        Body::Tcp { signal, .. } => matches!(signal, Signal::Accept | Signal::Data(_)),
        Body::Udp { .. } => true,
        Body::Unreachable { .. } => false,
    }
}

impl ClientMachine {
    pub(crate) fn boot(setup: &Rc<Setup>, id: ClientId, seed: u64, now: Time) -> Result<Self, Box<Failure>> {
        let file = setup.file;
        let start = Start {
            me: id.into(),
            boots: 1,
            reading: read_clock(now),
            seed,
            version: 0,
            volume: Volume::default(),
            is_new: true,
        };
        let commands: Vec<&Command> = file.list_commands_of_clients().collect();
        Ok(Self {
            machine: Machine::boot(setup, start, &commands)?,
            lingers_until: None,
            driven: file.client.as_ref().map(Driven::new),
            tests: Tests::new(if id.0 == 0 { &file.tests } else { &[] }, driven::JOB + 1),
        })
    }

    /// See [`Machine::copy`].
    pub(crate) fn copy(&mut self, setup: &Rc<Setup>, shared: &SharedDisk, links: &mut LinkCopies) -> io::Result<Self> {
        Ok(Self {
            machine: self.machine.copy(setup, &Volume::default(), shared, links)?,
            driven: self.driven.as_ref().map(Driven::copy),
            tests: self.tests.clone(),
            lingers_until: None,
        })
    }

    pub(crate) fn find_deadline(&self) -> Option<Time> {
        let of_machine = self.machine.find_deadline(None).map(|local| Time(local.0));
        let of_driven = self.driven.as_ref().and_then(|it| it.find_deadline(&self.machine));
        [of_machine, of_driven, self.tests.find_deadline(), self.lingers_until]
            .into_iter()
            .flatten()
            .min()
    }

    /// Runs its jobs for one event, with those that become due in it.
    pub(crate) fn advance(
        &mut self,
        mut packet: Option<(Endpoint, Packet)>,
        stage: Stage,
        context: &mut dyn MachineContext,
    ) {
        if let Some(driven) = &mut self.driven {
            let own = packet.take_if(|(_, packet)| driven.owns(packet));
            if own.as_ref().is_some_and(|(_, packet)| is_of_server(packet)) {
                self.machine.setup.record().coverage.is_client_in_contact |= driven.is_calling();
            }
            driven.advance(own, &self.machine, context);
        }
        if packet.as_ref().is_some_and(|(_, packet)| is_of_server(packet)) {
            self.note_contact();
        }
        self.lingers_until.take_if(|until| Some(*until) <= context.true_time());
        let was_testing = self.tests.find_unfinished().is_some();
        self.start_due(stage, context);
        loop {
            let sent_before = self.machine.sent;
            let notices = self.machine.advance(packet.take(), context);
            if self.machine.sent > sent_before && context.exposure().is_some_and(has_fault_struck) {
                self.machine
                    .setup
                    .record()
                    .coverage
                    .tests_strained
                    .extend(self.tests.list_running());
            }
            for notice in notices {
                match (notice, &mut self.driven) {
                    (Notice::Reply(line), Some(driven)) => driven.take_reply(&self.machine, &line, context),
                    (Notice::Crashed(driven::JOB, crash), Some(driven)) => driven.take_crash(&self.machine, &crash),
                    (Notice::Captured(line), Some(driven)) => driven.take_observed(&line),
                    (Notice::Crashed(observer::JOB, crash), Some(driven)) => driven.take_crash_of_observer(&crash),
                    (Notice::Ended(observer::JOB, ended), Some(driven)) => {
                        driven.take_end_of_observer(&self.machine, &ended);
                    }
                    (Notice::Crashed(job, crash), _) => self.tests.take_crash(&self.machine, job, &crash, context),
                    (Notice::Ended(driven::JOB, ended), Some(driven)) => {
                        driven.take_end(&self.machine, &ended, context);
                    }
                    (Notice::Ended(job, ended), _) => self.tests.take_end(&self.machine, job, &ended, stage, context),
                    (Notice::Reply(_) | Notice::Captured(_), None) => unreachable!("only a driven client replies"),
                }
            }
            if self.machine.setup.record().halt.is_some() || !self.start_due(stage, context) {
                break;
            }
        }
        if let Stage::Run { now, .. } = stage
            && was_testing
            && self.tests.find_unfinished().is_none()
        {
            self.lingers_until = Some(now + self.machine.setup.find_time_to_watch(now, AFTER_LAST_TEST));
        }
    }

    fn note_contact(&self) {
        let coverage = &mut self.machine.setup.record().coverage;
        coverage.is_client_in_contact |= self.machine.is_running(driven::JOB);
        coverage.tests_in_contact.extend(self.tests.list_running());
    }

    /// Returns whether any job has got something to do.
    fn start_due(&mut self, stage: Stage, context: &mut dyn MachineContext) -> bool {
        // After faults in the first boot, a request may come before there is anything that could serve it.
        let is_set_up = self.machine.setup.record().is_set_up;
        let has_request = match (&mut self.driven, stage) {
            (Some(driven), Stage::Run { now, .. }) if is_set_up => driven.hand_over(&mut self.machine, now, context),
            _ => false,
        };
        self.tests.start_due(&mut self.machine, stage, context) || has_request
    }
}
