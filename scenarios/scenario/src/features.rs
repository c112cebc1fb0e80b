//! Features: the ways in which a run's cluster, operator and clients differ from the plainest run.
//!
//! A feature's name is a subject and a level, such as `pre_vote off` or `max_inflight lowered`. The features of
//! settings follow from the system's declarations, so a new setting needs no code here. Settings of single nodes, and
//! those that an upgrade flips in the middle of a run, are not features.

use crate::parameters::Parameters;
use crate::spec::fault::FaultKind;
use crate::spec::known::KnownNames;
use crate::spec::log;
use crate::spec::scenario::Scenario;
use crate::spec::sections::{Order, OrderMix, PermanentLoss};
use crate::spec::setting::{Setting, SettingValue};

/// The size from which a value counts as large, in bytes.
const LARGE: u64 = 512;

/// Something that a run has or lacks from its start to the end of its faults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Feature {
    /// A setting is not at its default. The word says how it differs.
    Setting(&'static Setting, &'static str),
    /// The cluster starts with one voter.
    OneNode,
    /// It starts with an even number of voters.
    EvenNodes,
    /// It starts with five or seven voters.
    ManyNodes,
    /// An operator asks for learners.
    Learners,
    /// An operator replaces several voters at once.
    Swaps,
    /// An operator adds and removes single voters.
    SingleChanges,
    /// An operator transfers leadership.
    Transfers,
    /// An operator makes nodes campaign.
    Campaigns,
    /// Clients do not follow redirects.
    StickyClients,
    /// Clients may pause for two election timeouts or longer.
    LightLoad,
    /// At least four in five operations are reads, so clients seldom get stuck in a write to a deposed leader.
    MostlyReads,
    /// Clients write values of 512 bytes or more.
    LargeValues,
    /// Clients use a data type other than strings.
    Objects,
    /// Some nodes may never return.
    LastingLoss,
}

/// The features that are not settings, with their names.
const FIXED: [(Feature, &str); 14] = [
    (Feature::OneNode, "nodes one"),
    (Feature::EvenNodes, "nodes even"),
    (Feature::ManyNodes, "nodes many"),
    (Feature::Learners, "learners ordered"),
    (Feature::Swaps, "swaps ordered"),
    (Feature::SingleChanges, "single_changes ordered"),
    (Feature::Transfers, "transfers ordered"),
    (Feature::Campaigns, "campaigns ordered"),
    (Feature::StickyClients, "clients sticky"),
    (Feature::LightLoad, "load light"),
    (Feature::MostlyReads, "mix reads"),
    (Feature::LargeValues, "values large"),
    (Feature::Objects, "values objects"),
    (Feature::LastingLoss, "minority lost"),
];

impl Feature {
    /// Returns the features that a swarm can draw for a system.
    pub fn all(known: &KnownNames) -> Vec<Self> {
        let mut all = Vec::new();
        for setting in known.settings {
            for feature in values(setting)
                .iter()
                .filter_map(|value| Self::of_setting(setting, *value))
            {
                if !all.contains(&feature) {
                    all.push(feature);
                }
            }
        }
        let fixed = FIXED.iter().map(|(feature, _)| *feature);
        all.extend(fixed.filter(|feature| feature.is_supported(known)));
        all
    }

    /// Returns the features of one run of a scenario whose lists and swarm have been drawn.
    #[inline]
    pub fn of_run(scenario: &Scenario, draw: &Parameters) -> Vec<Self> {
        let settings = scenario
            .known
            .settings
            .iter()
            .zip(scenario.settings.each(&scenario.known));
        let settings = settings.filter_map(|(setting, (_, _, value))| Self::of_setting(setting, value));
        let fixed = FIXED.iter().map(|(feature, _)| *feature);
        settings
            .chain(fixed.filter(|feature| feature.is_in(scenario, draw)))
            .collect()
    }

    /// Returns the feature that a setting's value stands for, or `None` for its default.
    #[inline]
    pub(crate) fn of_setting(setting: &'static Setting, value: SettingValue) -> Option<Self> {
        let level = match (value, setting.default()) {
            (value, default) if value == default || setting.is_fixed() => return None,
            (SettingValue::Flag(false) | SettingValue::Off, _) => "off",
            (SettingValue::Word(word), _) => word,
            (SettingValue::Number(value), SettingValue::Number(default)) if value < default => "lowered",
            (SettingValue::Number(_), SettingValue::Number(_)) => "raised",
            (SettingValue::Flag(true) | SettingValue::Number(_), _) => "on",
        };
        Some(Self::Setting(setting, level))
    }

    /// Returns the subject and the level, separated by a space.
    pub fn name(self) -> String {
        if let Self::Setting(setting, level) = self {
            return [setting.name, level].join(" ");
        }
        let named = FIXED.iter().find(|(feature, _)| *feature == self);
        named.expect("every other feature is listed").1.to_owned()
    }

    /// A system is taken to obey an operator's command if it can reach the situation that follows from it.
    fn is_supported(self, known: &KnownNames) -> bool {
        let reaches = |situation| known.situations.contains(&situation);
        match self {
            Self::Learners => reaches("learner-promoted"),
            Self::Swaps | Self::SingleChanges => reaches("joint-configuration"),
            Self::Transfers | Self::Campaigns => reaches("transfer-started"),
            Self::LargeValues | Self::MostlyReads => known.models.iter().any(|model| model.stores_strings()),
            Self::Objects => known.models.iter().any(|model| !model.stores_strings()),
            _ => true,
        }
    }

    #[inline]
    fn is_in(self, scenario: &Scenario, draw: &Parameters) -> bool {
        let ordered = |weight: fn(OrderMix) -> u32, is_it: fn(&Order) -> bool| {
            scenario.operator.is_some_and(|operator| weight(operator.mix) > 0)
                || scenario.orders.iter().any(|scripted| is_it(&scripted.order))
        };
        match self {
            Self::Setting(setting, _) => Self::of_setting(setting, scenario.setting(setting)) == Some(self),
            Self::OneNode => draw.nodes == 1,
            Self::EvenNodes => draw.nodes.is_multiple_of(2),
            Self::ManyNodes => matches!(draw.nodes, 5 | 7),
            Self::Learners => ordered(
                |mix| mix.change,
                |order| match order {
                    Order::Members { learners, .. } => !learners.is_empty(),
                    order => matches!(order, Order::AddLearner(_)),
                },
            ),
            Self::Swaps => ordered(|mix| mix.replace, |order| matches!(order, Order::Members { .. })),
            Self::SingleChanges => ordered(
                |mix| mix.single,
                |order| matches!(order, Order::Add(_) | Order::Remove(_)),
            ),
            Self::Transfers => ordered(|mix| mix.transfer, |order| matches!(order, Order::Transfer(_))),
            Self::Campaigns => ordered(|mix| mix.campaign, |order| matches!(order, Order::Campaign(_))),
            Self::StickyClients => draw.sticky,
            Self::LightLoad => scenario.workload.think.max_ns >= 2 * scenario.cluster.election.max_ns,
            Self::MostlyReads => {
                let mix = scenario.workload.mix;
                scenario.workload.model.stores_strings() && mix.read * 5 >= mix.total() * 4
            }
            Self::LargeValues => scenario.workload.model.stores_strings() && draw.value_bytes >= LARGE,
            Self::Objects => !scenario.workload.model.stores_strings(),
            Self::LastingLoss => scenario.recovery.lasting != PermanentLoss::None,
        }
    }
}

/// The drift bounds for leases, in parts per million. One is realistic, and the other is so large that a lease that
/// ignored it would outlive an election.
pub(crate) const LEASE_PPM: [u32; 2] = [20_000, 200_000];

/// Returns the values that a swarm may give a setting. The lease and the codec declare none, because a swarm that is
/// not pairwise draws them by rules of its own.
pub(crate) fn values(setting: &Setting) -> &'static [SettingValue] {
    const LEASES: &[SettingValue] = &[
        SettingValue::Number(LEASE_PPM[0] as u64),
        SettingValue::Number(LEASE_PPM[1] as u64),
    ];
    match *setting {
        log::LEASE => LEASES,
        log::CODEC => &[SettingValue::Word("plain"), SettingValue::Word("lz4")],
        _ => setting.drawn_values(),
    }
}

/// Returns why a feature cannot or must not meet another feature, a fault class or a situation. `None` means that no
/// reason is known, not that the two can meet.
pub fn exclusion(feature: &str, other: &str) -> Option<&'static str> {
    let subjects = feature.split_once(' ').zip(other.split_once(' '));
    if subjects.is_some_and(|((one, _), (other, _))| one == other) {
        return Some("a run has one or the other");
    }
    match (feature, other) {
        ("lease on", "check_quorum off")
        | (
            "check_quorum off",
            "lease on"
            | "lease-held"
            | "lease-dropped"
            | "lease-half-spent"
            | "lease-held-across-pause"
            | "lease-ran-out-in-pause",
        ) => Some("a scenario with a lease must have check-quorum"),
        ("lease on", class) if breaks_clocks(class) => Some("a lease assumes a bound on clock drift"),
        ("mix reads", "values objects") | ("values objects", "mix reads") => {
            Some("`workload.mix` applies only to strings")
        }
        ("nodes one", "bit-rot" | "unreadable-sector" | "lying-sync" | "misdirected-write" | "wipe") => {
            Some("one voter has no minority that may lose data")
        }
        _ => None,
    }
}

/// Returns whether a class counts the effects of a fault that breaks any bound on the drift of clocks.
fn breaks_clocks(class: &str) -> bool {
    let kinds = FaultKind::ALL.iter().filter(|kind| kind.breaks_clocks());
    kinds
        .flat_map(|kind| kind.describe().classes)
        .any(|it| it.name() == class)
}

/// The features and swarm classes that change the membership.
pub(crate) const CHANGES: [&str; 6] = [
    "membership",
    "joint",
    "past-members",
    "learners ordered",
    "swaps ordered",
    "single_changes ordered",
];

/// Returns why three of `names` must not meet, although any two of them may (Raft thesis, section 4.2.3).
pub fn triple_exclusion(names: &[&str]) -> Option<&'static str> {
    let has = |name| names.contains(&name);
    let disrupts = has("pre_vote off") && has("check_quorum off") && CHANGES.into_iter().any(has);
    disrupts.then_some("a node that missed its removal could disrupt the cluster forever")
}
