//! The end of a thread and of a process: what is released, and who is told.

use crate::abi::Siginfo;
use crate::host::{End, Host, disturb};
use crate::kernel::Kernel;
use crate::outcome::lose_control;
use crate::pid::Pid;
use crate::process::Zombie;
use crate::thread::{Resumption, State, ThreadId, Wait};

/// How a process ends.
#[derive(Clone, Copy)]
pub(crate) enum Exit {
    Code(i32),
    Signal(i32),
}

impl Kernel {
    /// Ends one thread. With the last, its process ends too.
    pub(crate) fn exit_thread(&mut self, id: ThreadId, code: i32, host: &mut dyn Host) -> Result<(), End> {
        let pid = self.threads[id].pid;
        let is_alone = self
            .threads
            .list_of(pid)
            .all(|(other, thread)| other == id || matches!(thread.schedule.state(), State::Zombie));
        if is_alone {
            return self.exit_process(pid, Exit::Code(code), host);
        }
        self.examine_abandoned_handler(id, host);
        // `pthread_join` waits on a futex, which must be woken while the thread's memory can still be written.
        self.release_futexes(id);
        if id == self.processes[pid].leader {
            // The ID of the first thread is that of the process, so the real thread must stay until all have ended.
            self.threads.make_zombie(id);
        } else {
            self.threads.remove(id).tracee.end_thread().map_err(lose_control)?;
        }
        self.hand_over_children(pid, id);
        // The thread may have been chosen for a signal, which another must take now.
        self.wake_for_signals(pid);
        Ok(())
    }

    /// Ends a process with all its threads. If it is the first, the node ends, and this returns why. If it leads a job,
    /// that job ends.
    pub(crate) fn exit_process(&mut self, pid: Pid, exit: Exit, host: &mut dyn Host) -> Result<(), End> {
        let exit = self.find_intended_exit(pid, exit);
        let end = match exit {
            // _exit(2): the parent gets only the low eight bits.
            Exit::Code(code) => End::Exited(code & 0xff),
            Exit::Signal(signal) => End::Killed(signal),
        };
        self.show_end(pid, &end);
        self.examine_end(pid, &end, host);
        match self.processes[pid].job {
            None if pid == self.processes.first => return Err(end),
            // In a container nobody passes the stop signal on, and the end of process 1 kills the others at once.
            Some(_) if self.is_shutting_down(pid) && !pid.is_in_container() => {
                self.exit_in_shutdown(pid, exit, end, host);
            }
            Some(job) if self.jobs[&job].leader == pid => {
                host.end_job(job, self.describe_process(pid), end);
                self.remove_job(job, host);
            }
            _ => self.remove_process(pid, exit, host),
        }
        Ok(())
    }

    pub(crate) fn remove_process(&mut self, pid: Pid, exit: Exit, host: &mut dyn Host) {
        self.show_end(pid, &End::Killed(libc::SIGKILL));
        host.note_removal(self.describe_process(pid));
        let threads: Vec<ThreadId> = self.threads.list_of(pid).map(|(id, _)| id).collect();
        for id in threads {
            self.release_futexes(id);
        }
        self.release_vfork_parent(pid);
        self.threads.kill_process(pid);
        self.timers.remove_all(pid);
        self.files.aio.remove_all(pid);
        // fcntl(2): classic locks end with their process. The other kinds end with their open file.
        if self.files.locks.release_process(pid, None) {
            self.threads.wake_for_files();
        }
        self.give_away_children(pid);
        let process = self.processes.remove(pid);
        // This is the encoding that the macros of wait(2) take apart.
        let status = match exit {
            Exit::Code(code) => (code & 0xff) << 8,
            Exit::Signal(signal) => signal,
        };
        // Programs end each other with other signals all the time.
        if let Exit::Signal(signal @ (libc::SIGABRT | libc::SIGSEGV | libc::SIGBUS | libc::SIGILL | libc::SIGFPE)) =
            exit
        {
            disturb(host, "child-dies", None, &|| {
                format!("its process \"{}\" is ended by signal {signal}", process.name())
            });
        }
        let zombie = Zombie {
            pid,
            family: process.family,
            status,
            user: process.credentials.user.real,
            cpu_time: process.cpu_time + process.children_cpu_time,
        };
        // The files are closed before the parent can learn that the process has ended.
        drop(process);
        self.release_files();
        self.hand_to_parent(zombie);
    }

    /// Lets the thread go on that has started this process by `vfork`, if one waits.
    pub(crate) fn release_vfork_parent(&mut self, pid: Pid) {
        if let Some(parent) = self.processes.get(pid).vfork_parent.take()
            && self.threads.has(parent)
        {
            self.threads
                .make_ready(parent, Resumption::Answer(Ok(pid.number.into())));
        }
    }

    fn find_living_thread(&self, pid: Pid) -> Option<ThreadId> {
        let mut threads = self.threads.list_of(pid);
        let (id, _) = threads.find(|(_, thread)| !matches!(thread.schedule.state(), State::Zombie))?;
        Some(id)
    }

    /// Gives the children of a thread that has ended to another thread of its process `pid`.
    pub(crate) fn hand_over_children(&mut self, pid: Pid, ended: ThreadId) {
        let heir = self.find_living_thread(pid);
        let mut signals = Vec::new();
        for child in self.processes.list_mut().filter(|it| it.parent_thread == Some(ended)) {
            child.parent_thread = heir;
            // prctl(2): for `PR_SET_PDEATHSIG`, the parent is the thread, and not its process.
            if child.death_signal != 0 {
                signals.push((child.pid, child.death_signal));
            }
        }
        for (child, signal) in signals {
            self.signal_process(child, Siginfo::new(signal, libc::SI_USER, pid.number));
        }
    }

    /// Gives the children of a process to its nearest ancestor that is a subreaper, or else to init.
    fn give_away_children(&mut self, pid: Pid) {
        let parent_of = |pid: Pid| self.processes.find(self.processes[pid].family.parent);
        let mut ancestors = std::iter::successors(parent_of(pid), |ancestor| parent_of(ancestor.pid));
        let init = if pid.leads_container() {
            Pid::INIT
        } else {
            pid.namespace.init()
        };
        let reaper = ancestors.find(|it| it.is_subreaper).map_or(init, |it| it.pid);
        let heir = self.find_living_thread(reaper);
        let mut signals = Vec::new();
        for child in self.processes.list_mut().filter(|it| it.family.parent == pid) {
            child.family.parent = reaper;
            child.parent_thread = heir;
            // Linux resets the signal, so that a reaper gets none that it does not expect.
            child.family.exit_signal = libc::SIGCHLD;
            if child.death_signal != 0 {
                signals.push((child.pid, child.death_signal));
            }
        }
        for (child, signal) in signals {
            self.signal_process(child, Siginfo::new(signal, libc::SI_USER, pid.number));
        }
        // Children that have ended already go to the reaper too, which is told of each.
        let zombies = &mut self.processes.zombies;
        let orphans: Vec<Zombie> = zombies.extract_if(.., |it| it.family.parent == pid).collect();
        for mut orphan in orphans {
            orphan.family.parent = reaper;
            self.hand_to_parent(orphan);
        }
    }

    fn hand_to_parent(&mut self, zombie: Zombie) {
        let parent = zombie.family.parent;
        // The node's init is no process here, and reaps its children at once.
        let Some(process) = self.processes.find(parent) else {
            return;
        };
        let info = Siginfo {
            signal: zombie.family.exit_signal,
            ..Siginfo::of_child(zombie.pid, zombie.user, zombie.status)
        };
        // wait(2): a parent that ignores `SIGCHLD`, or has set `SA_NOCLDWAIT`, gets no zombies.
        if process.actions.keeps_zombies() {
            self.processes.zombies.push(zombie);
        }
        self.tell_parent(parent, Some(info).filter(|info| info.signal != 0));
    }

    /// Has the threads of a process that wait for a child look again, and sends it the signal if there is one.
    pub(crate) fn tell_parent(&mut self, parent: Pid, signal: Option<Siginfo>) {
        self.threads
            .wake_all(|thread, wait| thread.pid == parent && matches!(wait, Wait::Child));
        if let Some(info) = signal {
            self.signal_process(parent, info);
        }
    }
}
