//! The processes of one node, and their supervisor: it judges each exit, and restarts what may be restarted.

use crate::file::{Command, Process};
use crate::machine::{Machine, Notice, Port, Start};
use crate::record::KEEPS_RUNNING;
use crate::setup::Setup;
use simulator::{Endpoint, LocalTime, NodeId};
use squall_engine::prelude::Broken;
use squall_engine::verdict::{Failure, FailureKind};
use squall_files::Volume;
use squall_hosting::linux::{blame_gap, describe_exit, describe_panic, quote_last_words};
use squall_hosting::{RESTART_AFTER, is_recent};
use squall_linux::{End, JobEnd, JobId, Panic};
use squall_net::packet::Packet;
use squall_net::sockets::LinkCopies;
use std::io;
use std::rc::Rc;

/// The pause before a restart doubles this often, for a process that keeps exiting.
const DOUBLINGS_MAX: u32 = 3;

pub(crate) struct Servers {
    pub machine: Machine,
    node: NodeId,
    slots: Vec<Slot>,
}

/// One `[[process]]` on this node.
#[derive(Clone)]
pub(crate) struct Slot {
    /// Also its place in the file.
    pub job: JobId,
    pub process: &'static Process,
    restarts_at: Option<LocalTime>,
    exits: u32,
    /// How it has last ended, and what it printed then.
    pub last_end: Option<(String, String)>,
}

impl Servers {
    pub(crate) fn boot(setup: &Rc<Setup>, node: NodeId, start: Start) -> Result<Self, Box<Failure>> {
        let processes = setup.file.list_processes(node);
        let slots = processes.map(|(place, process)| Slot {
            job: place as JobId,
            process,
            restarts_at: None,
            exits: 0,
            last_end: None,
        });
        let slots: Vec<Slot> = slots.collect();
        let commands: Vec<&Command> = slots.iter().map(|slot| &slot.process.command).collect();
        let mut machine = Machine::boot(setup, start, &commands)?;
        for slot in &slots {
            slot.start(&mut machine);
        }
        Ok(Self { machine, node, slots })
    }

    /// See [`Machine::copy`].
    pub(crate) fn copy(&mut self, setup: &Rc<Setup>, volume: &Volume, links: &mut LinkCopies) -> io::Result<Self> {
        Ok(Self {
            machine: self.machine.copy(setup, volume, links)?,
            node: self.node,
            slots: self.slots.clone(),
        })
    }

    /// Returns the first process that is not ready.
    pub(crate) fn find_unready(&self) -> Option<&Slot> {
        self.slots.iter().find(|slot| !self.machine.is_ready(slot.job))
    }

    /// Returns the name and the last lines of each process.
    pub(crate) fn list_last_words(&self) -> impl Iterator<Item = (&str, String)> {
        self.slots
            .iter()
            .map(|slot| (slot.process.name.as_str(), self.find_last_words(slot)))
    }

    pub(crate) fn find_last_words(&self, slot: &Slot) -> String {
        match &slot.last_end {
            Some((_, words)) if !self.machine.is_running(slot.job) => words.clone(),
            _ => self.machine.kernel.job_tail(slot.job),
        }
    }

    pub(crate) fn find_deadline(&self) -> Option<LocalTime> {
        let restart = self.slots.iter().filter_map(|slot| slot.restarts_at).min();
        self.machine.find_deadline(restart)
    }

    pub(crate) fn advance(&mut self, packet: Option<(Endpoint, Packet)>, port: &mut dyn Port) {
        let now = self.machine.now(port);
        for slot in &mut self.slots {
            if slot.restarts_at.take_if(|at| *at <= now).is_some() {
                port.tell(
                    "process-restarts",
                    &format!("restarts its process {}", slot.process.name),
                );
                slot.start(&mut self.machine);
            }
        }
        let notices = self.machine.advance(packet, port);
        let follows_disk_error = is_recent(self.machine.kernel.disk_failed_at(), port.read_clock().local);
        for slot in &self.slots {
            // A runtime such as Tokio swallows the panic of a task, and its server goes on.
            if let Some((panic, last_words)) = self
                .machine
                .kernel
                .take_job_panic(slot.job)
                .filter(|_| !follows_disk_error)
            {
                let who = format!("{} on {}", slot.process.name, self.node);
                let failure = match self.machine.kernel.find_recent_gap() {
                    Some(gap) => blame_gap(gap, &who, "panicked", &last_words),
                    None => describe_own_panic(&panic, self.node, &last_words),
                };
                self.machine.setup.record().halt(failure);
            }
        }
        for notice in notices {
            if let Notice::Ended(job, ended) = notice {
                self.judge(job, &ended, follows_disk_error, port);
            }
        }
    }

    fn judge(&mut self, job: JobId, ended: &JobEnd, follows_disk_error: bool, port: &mut dyn Port) {
        let slot = self
            .slots
            .iter_mut()
            .find(|slot| slot.job == job)
            .expect("each job has one");
        let who = format!("{} on {}", slot.process.name, self.node);
        let how = describe_exit(&ended.end);
        port.tell("process-ends", &format!("its process {} has {how}", slot.process.name));
        slot.last_end = Some((how.clone(), ended.last_words.clone()));
        // A supervisor excuses an exit, but no panic and no signal.
        let is_fatal = matches!(ended.end, End::Killed(_));
        let is_excused =
            slot.process.is_supervised && !is_fatal && ended.panic.as_ref().is_none_or(|it| it.may_be_caught);
        let mut record = self.machine.setup.record();
        if follows_disk_error || is_excused {
            let pause = RESTART_AFTER.0 << slot.exits.min(DOUBLINGS_MAX);
            slot.restarts_at = Some(LocalTime(self.machine.now(port).0 + pause));
            slot.exits += 1;
        } else if let Some(gap) = &ended.gap {
            record.halt(blame_gap(gap, &who, "stopped", &ended.last_words));
        } else if let Some(panic) = &ended.panic {
            record.halt(describe_own_panic(panic, self.node, &ended.last_words));
        } else {
            let details = [quote_last_words(&ended.last_words), advise(ended)].join("\n");
            let message = format!("{who} has {how}");
            let broken = Broken::new(if is_fatal { "dies" } else { "stops" }, message).of(self.node);
            let broken = broken.reported_as(FailureKind::Safety, details.trim().to_owned());
            record.violate(KEEPS_RUNNING, broken);
        }
    }
}

impl Slot {
    fn start(&self, machine: &mut Machine) {
        let has_input = false;
        let command = self
            .process
            .command
            .fill(&machine.setup.names_on(machine.me), has_input);
        machine.start(self.job, &self.process.name, command, Some(self.process));
    }
}

fn describe_own_panic(panic: &Panic, node: NodeId, last_words: &str) -> Failure {
    Failure {
        node: Some(node.0.into()),
        details: quote_last_words(last_words),
        ..describe_panic(panic, &[])
    }
}

fn advise(ended: &JobEnd) -> String {
    match &ended.end {
        End::Killed(_) => String::new(),
        _ if ended.left_running.is_empty() => {
            "If it is meant to exit there, and would come up when it is started again, say so with `supervised = true`."
                .to_owned()
        }
        _ => format!(
            "It has left other processes behind, which end with it: {}. If it means to go into the background, have \
             it stay in the foreground.",
            ended.left_running.join(", ")
        ),
    }
}
