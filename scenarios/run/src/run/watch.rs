//! Feeds each step to the checkers and turns violations into failures.

use super::allowance::Allowance;
use super::judgement::Judgement;
use super::node_report::NodeReport;
use super::prepare::is_listed;
use super::{Checked, DigestMark, LINEARIZABLE, MUST_NOT_HAPPEN, Run};
use crate::panics;
use crate::situations::Connectivity;
use crate::system::hooks::HostHooks;
use crate::system::own_workload::OwnWorkload;
use crate::system::{Broken, Inspector, Moment, NodeStatus, PlantedBug, Runnable};
use crate::verdict::{Failure, FailureKind};
use crate::workloads::WorldOf;
use crate::workloads::client::Client;
use crate::workloads::history::{self, ClientHistory};
use checker::properties::{At, Observation, Violation};
use simulator::internal::pulse::Stage;
use simulator::internal::trace::events::{StatusChanged, Verdict, Violated};
use simulator::{ClientId, Digest, NodeId, Step, StepKind, Time};
use std::hint::cold_path;
use std::num::NonZeroU64;

/// The property that compares the states of nodes.
const SAME_STATE: &str = "state-determinism";
/// The boot observation for a node that reports nothing itself.
const UP: Observation<'static> = Observation::Booted {
    term: 0,
    voted_for: None,
    snapshot: 0,
    entries: &[],
};

impl<S: Runnable> Run<'_, S> {
    /// Runs all checks after a step.
    pub(super) fn check_step(&mut self, step: &Step) -> Checked {
        self.begin_checks()?;
        self.feed_checkers(step)?;
        self.own_properties_hold(Some(step))?;
        // A gated bug is a planted one that waits for the run to reach certain situations.
        if let Some(bug) = self.gated {
            self.plant_if_due(bug);
        }
        self.nothing_forbidden(step)?;
        if self.catch_up.is_some() {
            self.hold_to_catching_up(step)?;
        }
        self.check_progress(step)?;
        self.system.host_hooks().show_world(&mut self.world)
    }

    /// Enables a gated bug on all nodes that are up, once its situations have been reached.
    #[cold]
    fn plant_if_due(&mut self, bug: &PlantedBug) {
        if self.watcher.is_waiting() {
            return;
        }
        for node in self.world.nodes() {
            if let Some(process) = self.world.process_mut(node) {
                self.system.inspector().plant(process, bug);
            }
        }
    }

    /// Checks the system's custom properties after a step, or at the end of the run if `step` is `None`.
    #[inline(always)]
    fn own_properties_hold(&mut self, step: Option<&Step>) -> Checked {
        if self.own_properties.is_empty() {
            return Ok(());
        }
        let moment = Moment::new(&self.world, step);
        for (name, property) in &mut self.own_properties {
            let judged = match step {
                Some(_) => property.judge(&moment),
                None => property.at_rest(&moment),
            };
            if let Err(broken) = judged {
                let last = step.map_or_else(|| self.world.last_event(), |step| step.seq);
                self.witnesses = broken.evidence.witnesses.clone();
                return Err(own_failure(name, *broken, last, moment.now()));
            }
        }
        Ok(())
    }

    /// Checks that no situation in `[expect] never` has been reached.
    #[inline(always)]
    fn nothing_forbidden(&self, step: &Step) -> Checked {
        let Some((situation, node)) = self.watcher.broken() else {
            return Ok(());
        };
        cold_path();
        let message = format!(
            "`{}` was reached ({}), which `[expect] never` rules out",
            situation.name(),
            situation.about()
        );
        Err(Box::new(Failure {
            event: Some(step.seq),
            time: Some(step.time.0),
            node,
            nodes: node.into_iter().collect(),
            ..Failure::new(FailureKind::Safety, MUST_NOT_HAPPEN, situation.name(), message)
        }))
    }

    /// Shows a step to the built-in checks: of the clients' history, of the run's limits, and of the replicated log
    /// (`properties`). Also shows it to `watcher`, which detects situations such as a split vote.
    fn feed_checkers(&mut self, step: &Step) -> Checked {
        if let Some(probe) = &mut self.probe {
            cold_path();
            (probe.0)(&self.world, step);
        }
        self.watcher.at(step.time.0);
        // A mark is a sample of the digest, taken at regular intervals to find where two runs diverge.
        if let Some(every) = self.mark_every {
            self.mark_if_due(every, step);
        }
        if matches!(
            step.kind,
            StepKind::Cut { .. } | StepKind::Mended { .. } | StepKind::Healed
        ) {
            self.watcher.links(links::<S>(&self.world));
        }
        if let StepKind::Response { client, .. } | StepKind::ClientTimer { client } = step.kind {
            self.check_reply(client, step)?;
            let workload = &self.scenario.workload;
            if workload.is_chained || workload.is_aimed() {
                self.share_results(client);
            }
            // A sweep checks the history only at the end of a run.
            if self.online.is_some() {
                cold_path();
                self.feed_online_check(client);
                self.recheck_suspect_history(step)?;
            }
        }
        self.within_limits(step)?;
        let Some(node) = step.node else { return Ok(()) };
        let at = At {
            event: step.seq,
            time: step.time.0,
        };
        if matches!(
            step.kind,
            StepKind::Crashed | StepKind::Restarted | StepKind::SyncFailed { .. } | StepKind::DiskFaulted
        ) {
            self.watch_disk(node);
        }
        match step.kind {
            StepKind::Crashed => {
                cold_path();
                // A crash implies that the node loses its status, so no trace event is needed.
                self.statuses[node.index()] = None;
                self.watcher.observe(node.0.into(), &Observation::Crashed);
                self.watcher.event_over();
                let verdict = self.properties.observe(at, node.0.into(), &Observation::Crashed);
                return verdict.or_else(|violation| self.violated(&violation));
            }
            StepKind::Restarted => {
                self.report_disk_damage(at, node)?;
                self.restarted(node);
            }
            // With this setting, a node is told that its disk was wiped only until its first successful sync.
            StepKind::Synced { .. } if self.scenario.disk.is_wipe_said_once => self.world.forget_wipe(node),
            // Fails if the node's timer fires over and over while hardly any time passes.
            StepKind::Timer => self.spins[node.index()].count(step)?,
            StepKind::Request { from } => {
                if let Some(arrivals) = self.arrivals.get_mut(usize::from(from.0)) {
                    cold_path();
                    arrivals.push(step.seq);
                }
            }
            StepKind::Paused => self.watcher.paused(node.index()),
            StepKind::Resumed => self.watcher.resumed(node.index()),
            _ => {}
        }
        let verdict = self.observe(at, node);
        self.watcher.event_over();
        verdict
    }

    /// Stops a run that exceeds its limit of events, time or memory.
    #[inline(always)]
    fn within_limits(&mut self, step: &Step) -> Checked {
        let timing = &self.scenario.time;
        let steps = self.world.steps();
        // The allowance is the caller's limit on events and faults together. The other two limits are the scenario's.
        let is_spent = |allowance: &mut Allowance| {
            cold_path();
            allowance.charge(self.world.applied());
            allowance.is_spent(steps)
        };
        let (place, message) = if self.allowance.as_mut().is_some_and(is_spent) {
            ("events", format!("the run stopped after {steps} events, as requested"))
        } else if steps > timing.max_events.into() {
            (
                "events",
                format!(
                    "the run stopped after {steps} events: `time.max_events` was exceeded; raise it, or lower the load"
                ),
            )
        } else if step.time.0 > timing.max_time_ns {
            let longest = simulator::Duration(timing.max_time_ns);
            (
                "time",
                format!("the run stopped after {longest} of simulated time: `time.max_time` was exceeded"),
            )
        } else {
            return self.check_memory();
        };
        cold_path();
        Err(Box::new(Failure::new(FailureKind::Inconclusive, "run", place, message)))
    }

    /// Informs the situation watcher of a restart, for systems that do not report their own boots.
    fn restarted(&mut self, node: NodeId) {
        if !self.observes {
            self.watcher.observe(node.0.into(), &UP);
        }
    }

    /// Shows all clients the new results of one, so that their next operations can build on them.
    #[inline(never)]
    fn share_results(&mut self, from: ClientId) {
        while let Some(record) = self.world.client_mut(from).client_mut().and_then(Client::take_news) {
            for id in self.world.clients() {
                if let Some(client) = self.world.client_mut(id).client_mut() {
                    client.learn(&record);
                }
            }
            if let Some(aim) = &mut self.aim {
                aim.note_end(&record);
            }
        }
        self.schedule_calls();
    }

    /// Feeds a client's new invocations and responses to the online check.
    #[inline(never)]
    fn feed_online_check(&mut self, client: ClientId) {
        if let (Some(online), Some(kv)) = (&mut self.online, self.world.client(client).client()) {
            // With thousands of operations of unknown outcome this takes seconds, and no user's code is stuck.
            self.world.pulse().enter(Stage::Concluding);
            online.look(client.0, kv);
            self.world.pulse().enter(Stage::Checking);
        }
    }

    /// Runs the full linearizability check if the cheap online check has failed. That one first assumes that operations
    /// take effect in the order of the log, so its failure is only a suspicion.
    #[inline(never)]
    fn recheck_suspect_history(&mut self, step: &Step) -> Checked {
        let Some(online) = self.online.take_if(|online| online.is_broken()) else {
            return Ok(());
        };
        cold_path();
        let seen = self.collect_history();
        let judgement = Judgement::of(self.scenario.workload.model, &seen);
        match judgement.failure() {
            // Another order explains the replies, so go on without that assumption.
            None => self.online = online.without_order(),
            // The run goes on, and its whole history is checked at the end, where another kind of finding may show.
            Some(failure) if failure.is_known(self.scenario) => {}
            Some(failure) if failure.kind == FailureKind::Safety => {
                judgement.tell(&mut self.world);
                let event = failure.event.or(Some(step.seq));
                let time = failure.time.or(Some(step.time.0));
                return Err(Box::new(Failure { event, time, ..failure }));
            }
            // The check was inconclusive. Retry at the end of the run.
            Some(_) => {}
        }
        Ok(())
    }

    #[cold]
    fn mark_if_due(&mut self, every: NonZeroU64, step: &Step) {
        if self.world.steps() / every <= self.marks.len() as u64 {
            return;
        }
        let Digest([first, second, ..]) = self.world.digest();
        self.marks.push(DigestMark {
            seq: step.seq,
            digest: u16::from_be_bytes([first, second]),
        });
    }

    /// Informs the properties, before they check a boot, if the node's disk violated its guarantees since the previous
    /// boot.
    #[cold]
    fn report_disk_damage(&mut self, at: At, node: NodeId) -> Checked {
        let broken = self.world.broken_promises(node);
        let before = std::mem::replace(&mut self.broken_promises[node.index()], broken);
        if broken == before {
            return Ok(());
        }
        let verdict = self.properties.observe(at, node.0.into(), &Observation::Damaged);
        verdict.or_else(|violation| self.violated(&violation))
    }

    /// Has a node report what it did in the event `at`, checks that against the log's properties, and traces its
    /// status and state. A node that is down has nothing to report.
    #[inline(always)]
    fn observe(&mut self, at: At, node: NodeId) -> Checked {
        let clock = *self.world.clock(node);
        let Some(process) = self.world.process_mut(node) else {
            return Ok(());
        };
        let mut report = NodeReport {
            at,
            node: node.0.into(),
            clock: &clock,
            properties: &mut self.properties,
            watcher: &mut self.watcher,
            effects: &mut self.effects,
            online: self.online.as_mut(),
        };
        let verdict = self.system.inspector().observe(process, &mut report);
        let status = self.system.inspector().status(process);
        // Trace the status first, so that it precedes any verdict.
        self.trace_status(at, node, status);
        if self.world.keeps_remarks() {
            self.show_state(node);
        }
        let properties = &mut self.properties;
        let verdict = verdict.and_then(|()| properties.event_over());
        verdict.or_else(|violation| self.violated(&violation))
    }

    /// Adds the changes of a node's state to the trace.
    #[cold]
    fn show_state(&mut self, node: NodeId) {
        let (system, world) = (self.system, &mut self.world);
        // An untraced run does not call `inspect`, so a panic in it must not end a traced one.
        if let Err(failure) = panics::caught(|| world.show_state(node, |process| system.inspector().inspect(process))) {
            world.show_state(node, |_| format!("(not shown: {})", failure.message));
        }
    }

    /// Traces a node's status if it has changed.
    #[inline(always)]
    fn trace_status(&mut self, at: At, node: NodeId, status: Option<NodeStatus>) {
        let is_same = match (&self.statuses[node.index()], &status) {
            // The word is nearly always the same constant, whose bytes then need no comparison.
            (Some(old), Some(new)) if std::ptr::eq(old.word, new.word) => {
                old.epoch == new.epoch && old.is_primary == new.is_primary
            }
            (old, new) => old == new,
        };
        if is_same {
            return;
        }
        cold_path();
        self.statuses[node.index()] = status;
        if status.is_some_and(|status| status.is_primary == Some(true)) {
            self.watcher.note_primary(node);
        }
        let change = || StatusChanged {
            word: status.map(|status| status.word.to_owned()),
            epoch: status.map_or(0, |status| status.epoch),
            primary: status.is_some_and(|status| status.is_primary == Some(true)),
        };
        self.world.tell(Some(node.into()), Some(at.event), change);
    }

    #[cold]
    fn violated(&self, violation: &Violation) -> Checked {
        let operations = violation.commands.iter().filter_map(|command| self.call_of(*command));
        let mut failure = Failure {
            operations: operations.collect(),
            ..Failure::from(violation)
        };
        if violation.property == SAME_STATE {
            failure.message += &self.difference(&violation.nodes).unwrap_or_default();
        }
        Err(Box::new(failure))
    }

    /// Describes how two nodes' states differ. Returns `None` if they have not applied the same entries.
    fn difference(&self, nodes: &[u32]) -> Option<String> {
        const SHOWN_MAX: usize = 3;
        let &[one, other] = nodes else { return None };
        let one_process = self.world.process(NodeId(u16::try_from(one).ok()?))?;
        let other_process = self.world.process(NodeId(u16::try_from(other).ok()?))?;
        if self.system.inspector().progress(one_process).applied
            != self.system.inspector().progress(other_process).applied
        {
            return None;
        }
        let one_state = self.system.inspector().state(one_process);
        let other_state = self.system.inspector().state(other_process);
        let differing: Vec<&String> = checker::internal::sort::distinct(one_state.keys().chain(other_state.keys()))
            .into_iter()
            .filter(|name| one_state.get(*name) != other_state.get(*name))
            .collect();
        let mut shown = Vec::new();
        for &name in differing.iter().take(SHOWN_MAX) {
            let one_value = one_state.get(name).map_or("nothing", String::as_str);
            let other_value = other_state.get(name).map_or("nothing", String::as_str);
            shown.push(format!("{name} is {one_value} on n{one} and {other_value} on n{other}"));
        }
        let more = match differing.len().saturating_sub(SHOWN_MAX) {
            0 => String::new(),
            more => format!(", and {more} more"),
        };
        (!shown.is_empty()).then(|| format!(" They differ: {}{more}.", shown.join("; ")))
    }

    /// Returns the event number of a session command's invocation.
    fn call_of(&self, command: (u32, u64)) -> Option<u64> {
        let client = ClientId(u16::try_from(command.0).ok()?);
        let client = self.world.clients().find(|other| *other == client)?;
        let mut recorded = self.world.client(client).client()?.history();
        recorded.find(|one| one.command == command).map(|one| one.event)
    }

    /// Records the failure in the trace, with the offending event and the nodes involved if a specific event caused it.
    pub(super) fn tell(&mut self, failure: &Failure) {
        let Some(event) = failure.event else {
            self.world.tell(None, None, || Verdict {
                property: failure.property.clone(),
                message: failure.message.clone(),
                details: failure.details.clone(),
            });
            return;
        };
        let node = failure.node.and_then(|node| u16::try_from(node).ok()).map(NodeId);
        // Witnesses are earlier events that a custom property named as evidence. They do not apply if a graver failure
        // has replaced that property's.
        let is_custom = self.own_properties.iter().any(|(name, _)| *name == failure.property);
        self.world.tell(node.map(Into::into), Some(event), || Violated {
            property: failure.property.clone(),
            rule: failure.rule().to_owned(),
            message: failure.message.clone(),
            event,
            at: failure.time.unwrap_or_default(),
            nodes: failure.nodes.iter().map(|node| u64::from(*node)).collect(),
            entries: failure.entries.clone(),
            operations: failure.operations.clone(),
            witnesses: if is_custom { self.witnesses.clone() } else { Vec::new() },
        });
    }

    pub(super) fn observe_all(&mut self) -> Checked {
        let at = At {
            event: self.world.last_event(),
            time: self.world.now().0,
        };
        self.world.nodes().try_for_each(|node| self.observe(at, node))
    }

    /// Makes the checks of all properties that need a cluster which has recovered.
    pub(super) fn at_rest(&mut self) -> Checked {
        let at = At {
            event: self.world.last_event(),
            time: self.world.now().0,
        };
        let verdict = self.properties.at_rest(at);
        verdict.or_else(|violation| self.violated(&violation))?;
        self.own_properties_hold(None)
    }

    /// Returns the failure to report, given the one that `ended` the run, if any, and the clients' history `seen`.
    ///
    /// Three kinds of failure are minor and give way to a real violation: an inconclusive end, a known failure, and a
    /// failed conformance check, which only shows that the system's behaviour has changed.
    pub(super) fn find_gravest(&mut self, ended: Option<Box<Failure>>, seen: &ClientHistory) -> Option<Box<Failure>> {
        let scenario = self.scenario;
        let is_minor = |failure: &Failure| {
            failure.is_conformance() || failure.kind == FailureKind::Inconclusive || failure.is_known(scenario)
        };
        // The log's properties may have kept a violation back, to let the run show what harm it does.
        if let Some(deferred) = self.properties.deferred()
            && ended.as_deref().is_none_or(is_minor)
        {
            return self.violated(deferred).err();
        }
        // What the clients saw before a limit or a known failure stopped the run is real. After any other inconclusive
        // end, such as a call that cannot be simulated, it may be the simulation's doing.
        let is_cut_short = ended
            .as_deref()
            .is_some_and(|it| it.is_at_limit() || it.is_known(scenario));
        if !is_cut_short && ended.as_deref().is_some_and(|failure| !failure.is_conformance()) {
            return ended;
        }
        // A workload that the system brings along judges its own history, unless a built-in model describes it.
        if let Some(own) = self.own_workload.clone().filter(|own| !own.follows_model()) {
            let is_left_out = own.carries_commands() && !is_listed(self.scenario, LINEARIZABLE);
            if is_left_out || is_cut_short && own.needs_whole_run() {
                return ended;
            }
            let judged = self.judge_own(&*own, seen);
            return match judged.map(|failure| self.choose_finding(&*own, failure)) {
                Some(judged) if is_cut_short && is_minor(&judged) => ended,
                judged => judged.or(ended),
            };
        }
        if !is_listed(self.scenario, LINEARIZABLE) {
            return ended;
        }
        if let Some(failure) = self.find_refusal_with_effect() {
            return Some(failure);
        }
        let judgement = Judgement::of(self.scenario.workload.model, seen);
        let mut judged = judgement.failure();
        if let Some(failure) = &mut judged {
            failure.prefer_unknown(scenario);
        }
        // The minor failure stands if the history shows nothing worse.
        if ended.is_some() && judged.as_ref().is_none_or(is_minor) {
            return ended;
        }
        judgement.tell(&mut self.world);
        judged.map(|failure| self.mention_refusals(failure))
    }

    /// Returns the first finding of a system's own workload that is not known, or else the first.
    fn choose_finding(&self, own: &dyn OwnWorkload, mut failure: Box<Failure>) -> Box<Failure> {
        // Only the first finding has had its refusals explained so far.
        for other in &mut failure.others {
            self.explain_refusals(own, other);
        }
        failure.prefer_unknown(self.scenario);
        failure
    }

    /// Returns a failure if a receiver accepted a corrupt frame as valid.
    pub(super) fn undetected_damage(&self) -> Option<Box<Failure>> {
        let count = self.world.exposure().undetected();
        (count > 0).then(|| {
            let message = format!("{count} damaged frames were decoded as if they were intact");
            Box::new(Failure::new(FailureKind::Safety, "wire", "undetected-damage", message))
        })
    }

    /// Builds the combined history of all clients, including the operations still in flight. If no built-in model
    /// describes the system's own workload, that workload builds it.
    pub(super) fn collect_history(&self) -> ClientHistory {
        self.begin_long_work();
        if let Some(own) = self.own_workload.as_deref().filter(|own| !own.follows_model()) {
            return self.record_own(own);
        }
        let clients = self
            .world
            .clients()
            .filter_map(|client| self.world.client(client).client());
        let in_flight: Vec<_> = clients.clone().filter_map(Client::in_flight).collect();
        history::history(
            clients.flat_map(Client::recorded).chain(&in_flight).collect(),
            &self.effects,
            self.draw.clients,
        )
    }
}

/// Converts a violation of a custom property that was noticed at this event and time, unless it names earlier ones.
#[cold]
fn own_failure(property: &str, broken: Broken, noticed_in: u64, noticed_at: Time) -> Box<Failure> {
    let nodes: Vec<u32> = broken.nodes.iter().map(|node| node.0.into()).collect();
    let (event, time) = broken.occurred.unwrap_or((noticed_in, noticed_at));
    Box::new(Failure {
        event: Some(event),
        time: Some(time.0),
        node: nodes.first().copied(),
        nodes,
        details: broken.evidence.details,
        line: broken.evidence.line,
        ..Failure::new(broken.kind, property, broken.rule, broken.message)
    })
}

/// Returns the current connectivity between nodes.
#[cold]
pub(super) fn links<S: Runnable>(world: &WorldOf<S>) -> Connectivity {
    let node = |index: usize| NodeId(index as u16);
    Connectivity::new(world.nodes().count(), |from, to| world.is_cut(node(from), node(to)))
}
