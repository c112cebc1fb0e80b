//! Finds the strike for a call, and records it for the run's plan.

use super::call::{Call, Claims};
use super::trials::{Candidate, Health, Scope, Trials};
use super::{Calls, Occasion, Surroundings, UNUSUAL, WANTED, pattern};
use simulator::internal::call::{CallEffect, CallFaults, CallPattern, StandingOrder, Strike};
use simulator::{Duration, FaultAction, NodeId, PlannedFault, Stream, Time};
use squall_scenario::scenario::Scenario;

const MILLISECOND: u64 = 1_000_000;

/// An effect for the latest occurrence of a call.
#[derive(Clone, Copy)]
pub(super) struct Choice {
    /// The call's row in the table.
    pub row: usize,
    pub effect: CallEffect,
    pub lasts: Duration,
}

impl Calls {
    /// Returns the strike for a call that has just been counted in `row`, if it gets one.
    pub(super) fn choose(&mut self, call: &Call<'_>, row: usize, occasion: &mut Occasion<'_>) -> Option<Choice> {
        let now = occasion.now;
        let run = occasion.run;
        let node = call.caller.at.node();
        // No fault begins once a majority is healed.
        let end = run.scenario.majority_healed_ns().unwrap_or(run.scenario.time.chaos_ns);
        let time_left = end.checked_sub(now.0)?;
        let (faults, _) = occasion.context.call_faults();
        // Most runs strike no call, and need not mask the name of each.
        if faults.waiting.is_empty() && faults.orders.is_empty() {
            return None;
        }
        let name = crate::secrets::mask(&self.table[row].name).into_owned();
        let (effect, lasts) = match take_planned(faults, &name, node, now) {
            // A capsule may have been edited, or the call may differ after a rebuild.
            Some(strike) => call.can_get(strike.effect).then_some((strike.effect, strike.lasts))?,
            None => {
                let (standing, effect) = self.follow_orders(&mut faults.orders, call, row, now, run)?;
                standing.has_struck = true;
                let stream = &mut Stream::new(standing.order.seed, "call-lengths", faults.struck.len() as u64);
                let lasts = standing.order.lasts.filter(|_| effect.has_length());
                (
                    effect,
                    lasts.unwrap_or_else(|| draw_length(effect, run.scenario, run.file.nodes, stream)),
                )
            }
        };
        let occurrence = self.table[row].find_latest(node);
        let strike = Strike {
            call: name,
            node,
            skip: occurrence.skip,
            effect,
            lasts,
            waited: now.since(occurrence.since),
        };
        let outcome = format!("{}: {}", strike.call, effect.name());
        faults.struck.push(PlannedFault {
            at: occurrence.since,
            action: FaultAction::Call(Box::new(strike)),
        });
        occasion.context.digest_outcome(&outcome);
        // Nothing else would end a hold or a delay when the faults end.
        let lasts = Duration(lasts.0.min(time_left));
        Some(Choice { row, effect, lasts })
    }

    /// Returns the first of the scenario's orders that wants to strike a call, with its effect.
    fn follow_orders<'o>(
        &mut self,
        orders: &'o mut [StandingOrder],
        call: &Call<'_>,
        row: usize,
        now: Time,
        run: Surroundings<'_>,
    ) -> Option<(&'o mut StandingOrder, CallEffect)> {
        let is_scripted = |it: &StandingOrder| {
            let effect = it.order.effect.filter(|_| it.since <= now && !it.has_struck);
            effect.is_some_and(|effect| call.can_get(effect)) && pattern::is_for(&it.order.pattern, call)
        };
        if let Some(first) = orders.iter().position(is_scripted) {
            // A fault that repeats may have fired several times since the last such call. It still strikes only one.
            let (order, since) = (orders[first].order.clone(), ..=now);
            for other in orders.iter_mut().filter(|it| since.contains(&it.since)) {
                other.has_struck |= other.order.fault == order.fault;
            }
            return Some((&mut orders[first], order.effect?));
        }
        let is_of_trials = |it: &&mut StandingOrder| {
            let pattern = &it.order.pattern;
            let is_selected = || find_scope(pattern) != Scope::Chosen || pattern::is_for(pattern, call);
            it.order.effect.is_none() && it.since <= now && is_selected()
        };
        let standing = orders.iter_mut().find(is_of_trials)?;
        let trials = self.trials.get_or_insert_with(|| {
            let scope = find_scope(&standing.order.pattern);
            Trials::new(standing.order.seed, scope, standing.since, run.scenario, run.file)
        });
        let health = Health::of(call.caller, run, self.served_at);
        let candidate = Candidate {
            index: row,
            row: &self.table[row],
            fair: call.list_fair_effects(Claims::of(run.file, run.scenario)),
            is_on_file: call.callee().is_none(),
        };
        let effect = trials.choose(candidate, health, now)?;
        Some((standing, effect))
    }
}

fn find_scope(pattern: &CallPattern) -> Scope {
    match pattern {
        CallPattern {
            from: None,
            to: None,
            path: None,
            text,
        } => match text.as_deref() {
            None => Scope::All,
            Some(UNUSUAL) => Scope::Unusual,
            Some(WANTED) => Scope::Wanted,
            Some(_) => Scope::Chosen,
        },
        _ => Scope::Chosen,
    }
}

/// Counts a call for the strikes of the plan that wait for it, and takes the first whose turn has come.
fn take_planned(faults: &mut CallFaults, name: &str, node: Option<NodeId>, now: Time) -> Option<Strike> {
    let mut due = None;
    for (index, (since, strike)) in faults.waiting.iter_mut().enumerate() {
        if *since > now || strike.node != node || strike.call != name {
            continue;
        } else if strike.skip > 0 {
            strike.skip -= 1;
        } else {
            due = due.or(Some(index));
        }
    }
    Some(faults.waiting.remove(due?).1)
}

fn draw_length(effect: CallEffect, scenario: &Scenario, nodes: u16, stream: &mut Stream) -> Duration {
    let election = scenario.cluster.election;
    let timeout = scenario.workload.timeout_ns.max(election.max_ns) / MILLISECOND;
    let (least, most) = match effect {
        // Other requests must come by, and a leader must keep its place.
        CallEffect::Hold => (50, (election.min_ns / MILLISECOND).clamp(50, 400)),
        // Libraries often wait for five or ten seconds.
        CallEffect::LateReply if stream.below(8) == 0 => (5_100, 11_000),
        CallEffect::Delay | CallEffect::LateReply => (timeout * 11 / 10, timeout * 3 / 2),
        // The others go on without a node that stays away for this long.
        _ if effect.kills() && nodes > 1 && stream.below(4) == 0 => (timeout, timeout * 3 / 2),
        _ if effect.kills() => (10, 100),
        _ => (0, 0),
    };
    Duration(stream.range(least, most) * MILLISECOND)
}
