//! The methods of `System` that are alike for all libraries. A macro writes their signatures; `provided` has the rest.

use super::provided;
use crate::logbook::Members;
use crate::operation::Operation;
use crate::system::{Assumptions, Cluster, Survivors};
use simulator::{NodeId, Process};
use std::collections::BTreeSet;

/// Writes methods of [`System`](crate::system::System), inside its `impl`. Name what you want, and write the rest.
///
/// | name | methods | they say |
/// |---|---|---|
/// | `service(…)` | `models`, `request`, `answer` | The nodes serve every workload through [`Request`](super::Request) and [`Response`](super::Response), and those operator commands that are listed, of `members`, `transfer` and `campaign`. |
/// | `inspect(FIELD)` | `inspect` | Stories and the page show the store of the [`Service`](super::Service) at the path `FIELD` in the process. |
/// | `logbook(FIELD)` | the next three rows | `FIELD` is the path from the process to its [`Logbook`](crate::logbook::Logbook). |
/// | `observe(FIELD)` | `observe`, `situations` | The logbook reports to the checkers, and any built-in situation may occur. |
/// | `status(FIELD)` | `status` | The role and term are the logbook's. Recovery needs a node for which `Process::is_primary` holds. |
/// | `convergence(FIELD)` | `obstacle`, `progress` | Recovery needs every member to apply what the leader has committed. |
/// | `members(FIELD)` | `can_do_without` | The voters change, and the logbook holds the configurations: see [`can_lose`]. |
/// | `properties(…)` | `log_properties` | [`logbook::PROPERTIES`](crate::logbook::PROPERTIES) hold, and those that are listed, but none after `; except`. |
/// | `decided` | `properties` | The process is `AsRef<Decided>`, and [`decided-agrees`](crate::decided) holds. |
/// | `assumptions` | `assumptions` | [The usual ones](Assumptions::usual) hold. While a setting `reads` is `"lease"`, clocks must run alike too. |
/// | `peers` | `assumptions`, `scenarios` | The library also needs two nodes: see [`assume_peers`] and [`scenarios_with_peers`]. |
/// | `bugs(…)` | `bugs` | The listed [mistakes](super::Mistake) are planted, or all if none is listed, and after a `;` your own bugs. `= "NAME"` gives a mistake a second name. |
///
/// ```text
/// impl System for MyRaft {
///     type Process = Server;
///
///     squall::kit::defaults! {
///         service(members, campaign),
///         logbook(log.book),
///         members(log.book),
///         properties("one-durable-vote"; except "commit-own-term"),
///         assumptions,
///         bugs(SentBeforeSync, AnsweredBeforeCommit; Mutant::PLANTED),
///     }
///
///     // `name` and `boot` remain.
/// }
/// ```
#[macro_export]
macro_rules! __kit_defaults {
    ($($name:ident $(($($argument:tt)*))?),+ $(,)?) => {
        $($crate::kit::defaults! { @ $name $($($argument)*)? })+
    };
    (@ service $($command:ident),*) => {
        fn models(&self) -> &'static [$crate::scenario::Model] {
            $crate::scenario::Model::EVERY
        }
        fn request(
            &self,
            operation: $crate::operation::Operation,
            attempt: $crate::system::Attempt,
        ) -> ::core::option::Option<$crate::kit::Request> {
            let is_served = !operation.is_order() $(|| $crate::kit::provided::$command(&operation))*;
            is_served.then(|| $crate::kit::Request::new(operation, attempt))
        }
        fn answer(&self, response: $crate::kit::Response) -> $crate::system::Answer {
            let $crate::kit::Response { sequence, reply, applied, .. } = response;
            $crate::system::Answer { sequence, reply, applied: ::core::option::Option::Some(applied) }
        }
    };
    (@ inspect $($field:tt).+) => {
        fn inspect(&self, node: &Self::Process) -> impl $crate::kit::provided::Serialize {
            &node.$($field).+.state().store
        }
    };
    (@ logbook $($field:tt).+) => {
        $crate::kit::defaults! { observe($($field).+), status($($field).+), convergence($($field).+) }
    };
    (@ observe $($field:tt).+) => {
        fn observe<T: $crate::system::Reporter>(
            &self,
            node: &mut Self::Process,
            tell: &mut T,
        ) -> ::core::result::Result<(), T::Stop> {
            node.$($field).+.tell(tell)
        }
        fn situations(&self) -> ::std::vec::Vec<$crate::situations::Situation> {
            $crate::situations::Situation::ALL.to_vec()
        }
    };
    (@ status $($field:tt).+) => {
        fn status(&self, node: &Self::Process) -> ::core::option::Option<$crate::system::NodeStatus> {
            ::core::option::Option::Some($crate::kit::provided::status(node, &node.$($field).+))
        }
    };
    (@ convergence $($field:tt).+) => {
        fn obstacle(
            &self,
            all: &$crate::system::Survivors<'_, Self::Process>,
        ) -> ::core::option::Option<$crate::system::Obstacle> {
            $crate::kit::provided::find_obstacle(all, |node| &node.$($field).+)
        }
        fn progress(&self, node: &Self::Process) -> $crate::system::NodeProgress {
            node.$($field).+.progress()
        }
    };
    (@ members $($field:tt).+) => {
        fn can_do_without(
            &self,
            lost: &::std::collections::BTreeSet<$crate::simulator::NodeId>,
            all: &$crate::system::Survivors<'_, Self::Process>,
            commands: (&::std::collections::BTreeSet<::std::vec::Vec<u16>>, &[$crate::operation::Operation]),
        ) -> bool {
            let held = |node: &Self::Process| node.$($field).+.configurations().values().cloned().collect();
            $crate::kit::can_lose(lost, all, commands, held)
        }
    };
    (@ properties $($more:literal),* $(; except $($fewer:literal),+)?) => {
        fn log_properties(&self) -> ::std::vec::Vec<&'static str> {
            $crate::kit::provided::list_properties(&[$($more),*], &[$($($fewer),+)?])
        }
    };
    (@ decided) => {
        fn properties(&self) -> ::std::vec::Vec<$crate::system::OwnProperty<Self::Process>> {
            use $crate::decided::DecidedAgrees;
            vec![$crate::system::OwnProperty::new::<DecidedAgrees>(DecidedAgrees::NAME, DecidedAgrees::ABOUT)]
        }
    };
    (@ assumptions) => {
        fn assumptions(&self, cluster: &$crate::system::Cluster<'_>) -> $crate::system::Assumptions {
            $crate::kit::provided::assume(cluster)
        }
    };
    (@ peers) => {
        fn assumptions(&self, cluster: &$crate::system::Cluster<'_>) -> $crate::system::Assumptions {
            $crate::kit::assume_peers(cluster)
        }
        fn scenarios(&self) -> ::std::vec::Vec<(&'static str, &'static str)> {
            $crate::kit::scenarios_with_peers()
        }
    };
    (@ bugs $($mistake:ident $(= $name:literal)?),* $(; $own:expr)?) => {
        fn bugs(&self) -> &'static [$crate::system::PlantedBug] {
            let listed = [$(($crate::kit::Mistake::$mistake, None $(.or(Some($name)))?)),*];
            let mistakes = $crate::kit::provided::list_mistakes(&listed, &self.log_properties());
            [&mistakes[..] $(, $own)?].concat().leak()
        }
    };
}

/// Returns the kit's assumptions for a library that needs at least two nodes.
pub fn assume_peers(cluster: &Cluster<'_>) -> Assumptions {
    let assumption = "there are at least two nodes";
    let remedy = "set `cluster.nodes` to 2 or more";
    provided::assume(cluster).require(cluster.founders() >= 2, "cluster.nodes", assumption, remedy)
}

/// Returns the [generic scenarios](crate::scenario::FOR_ANY_SYSTEM) without their clusters of one node.
pub fn scenarios_with_peers() -> Vec<(&'static str, &'static str)> {
    let with_peers = |text: &str| &*text.replace("nodes = [1, ", "nodes = [").leak();
    let generic = squall_scenario::scenario::FOR_ANY_SYSTEM.iter();
    generic.map(|(name, text)| (*name, with_peers(text))).collect()
}

/// Returns whether a cluster whose voters change can go on if the nodes in `lost` never come back. This implements
/// [`System::can_do_without`](crate::system::System::can_do_without), whose arguments it takes.
///
/// A majority must remain of every set of voters that may yet be in force: those of the configurations that `held`
/// finds in a running node, and those that the simulated operator has `asked` for. The answer is no if one of the
/// `scripted` commands, which the scenario issues at fixed times, changes the members.
pub fn can_lose<P: Process>(
    lost: &BTreeSet<NodeId>,
    all: &Survivors<'_, P>,
    (asked, scripted): (&BTreeSet<Vec<u16>>, &[Operation]),
    held: impl Fn(&P) -> Vec<Members>,
) -> bool {
    let mut voter_sets: Vec<Vec<u16>> = asked.iter().cloned().collect();
    // Where one node founds the cluster, only that node knows of it until the first entry is replicated. So a node
    // that stays must know some configuration.
    let mut survivor_knows_voters = false;
    for (node, process) in all.up() {
        for members in held(process) {
            for voters in [members.voters, members.outgoing] {
                // `outgoing` is empty unless the configuration is joint.
                if !voters.is_empty() {
                    survivor_knows_voters |= !lost.contains(&node);
                    voter_sets.push(voters.into_iter().map(|voter| voter as u16).collect());
                }
            }
        }
    }
    survivor_knows_voters
        && !scripted.iter().any(Operation::changes_members)
        && voter_sets
            .iter()
            .all(|voters| 2 * lost.iter().filter(|node| voters.contains(&node.0)).count() < voters.len())
}
