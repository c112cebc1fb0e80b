//! Faults that wait for a call of a real program, such as a write to a file or a request. This is no stable interface.
//!
//! Only a host sees calls. So the world only keeps these faults, and none of them is an event: a run is the same
//! whether the host has chosen a strike by itself, or has found it here. A run plan has only the [strikes](Strike) that
//! have hit.

use crate::fault::{FaultAction, PlannedFault};
use crate::id::NodeId;
use crate::time::{Duration, Time};
use serde::{Deserialize, Serialize};
use std::fmt;

/// Defines each effect from its variant, its word in scenarios and reports, and a one-line description.
macro_rules! effects {
    ($($effect:ident $name:literal $about:literal;)+) => {
        /// What a fault does to a call.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        pub enum CallEffect {
            $(#[doc = concat!("`", $name, "`: ", $about, ".")] #[serde(rename = $name)] $effect,)+
        }

        impl CallEffect {
            /// All effects, in the order of the documentation.
            pub const ALL: [Self; [$($name),+].len()] = [$(Self::$effect),+];

            /// Returns the word for it in scenarios and reports.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$effect => $name,)+
                }
            }

            /// Returns a one-line description.
            pub const fn about(self) -> &'static str {
                match self {
                    $(Self::$effect => $about,)+
                }
            }
        }
    };
}

effects! {
    Kill "kill" "the caller is killed right after the call";
    PowerCut "power-cut" "the caller's machine loses its power right after a change of a file";
    Hold "hold" "the calling thread is held for a moment after the call, while the others run";
    Delay "delay" "a change of a file returns only after the usual timeouts";
    IoError "EIO" "a call on a file fails once with an I/O error, and damages nothing";
    NoSpace "ENOSPC" "a change of a file fails once for lack of space";
    ShortWrite "short-write" "a write takes only a part of its bytes";
    TooManyFiles "EMFILE" "an open fails once for lack of descriptors";
    LoseRequest "lose-request" "the connection is reset before the request arrives, or is refused";
    LoseReply "lose-reply" "the connection is reset in place of the reply";
    LateReply "late-reply" "the reply arrives after the usual timeouts";
    KillAfterReply "kill-after-reply" "the caller is killed once it has read the reply";
    KillCallee "kill-callee" "the callee is killed once it has read the request";
    KillCalleeAfterReply "kill-callee-after-reply" "the callee is killed once it has sent its reply";
    TooManyRequests "429" "an HTTP request is answered with 429, and is not delivered";
    Unavailable "503" "an HTTP request is answered with 503, and is not delivered";
    InternalError "500" "an HTTP request has its effect, and is answered with 500";
    GatewayTimeout "504" "an HTTP request has its effect, and is answered with 504";
}

impl CallEffect {
    /// Looks up an effect by its word.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|effect| effect.name() == name)
    }

    /// Returns whether it ends a process.
    pub const fn kills(self) -> bool {
        matches!(
            self,
            Self::Kill | Self::PowerCut | Self::KillAfterReply | Self::KillCallee | Self::KillCalleeAfterReply
        )
    }

    /// Returns whether it is the callee that it ends.
    pub const fn kills_callee(self) -> bool {
        matches!(self, Self::KillCallee | Self::KillCalleeAfterReply)
    }

    /// Returns whether it lasts for some time: a hold, a delay, or the outage after a kill.
    pub const fn has_length(self) -> bool {
        self.kills() || matches!(self, Self::Hold | Self::Delay | Self::LateReply)
    }
}

/// One effect on one call, which is known by its name. It hits the first such call from the time of the fault on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Strike {
    /// The name of the call, such as `api → db: COMMIT`.
    pub call: String,
    /// The caller's node, or `None` for a client or a test.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeId>,
    /// The number of such calls to let through first.
    #[serde(default)]
    pub skip: u32,
    /// What becomes of the call.
    #[serde(rename = "do")]
    pub effect: CallEffect,
    /// The length of a hold, a delay or an outage. Other effects have none.
    #[serde(default)]
    pub lasts: Duration,
    /// How long it waited for its call when it was recorded. This has no effect on a run, and is for the shrinker.
    #[serde(default)]
    pub waited: Duration,
}

impl fmt::Display for Strike {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "at `{}`", self.call)?;
        if let Some(node) = self.node {
            write!(f, " on {node}")?;
        }
        if self.skip > 0 {
            write!(f, ", after {} more", self.skip)?;
        }
        write!(f, ", {}", self.effect.about())
    }
}

/// The keys of the fault `call` that select calls. One that is missing selects all.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CallPattern {
    /// The name of the caller.
    pub from: Option<String>,
    /// The name of the callee.
    pub to: Option<String>,
    /// A part of a file's path.
    pub path: Option<String>,
    /// A part of a request, or the operation on a file.
    #[serde(rename = "match")]
    pub text: Option<String>,
}

/// The fault `call`, from which a host makes strikes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CallOrder {
    /// The position of its `[[fault]]` in the scenario.
    pub fault: usize,
    /// The calls that it is for.
    pub pattern: CallPattern,
    /// What becomes of the next of them. With `None`, each of them gets each effect in turn, until the faults end.
    #[serde(rename = "do")]
    pub effect: Option<CallEffect>,
    /// As [`Strike::lasts`]. With `None`, the host draws a length that suits the effect.
    pub lasts: Option<Duration>,
    /// The seed of the run, which decides those lengths and the order of the effects.
    pub seed: u64,
}

/// An order, with what has become of it.
#[derive(Clone, Debug)]
pub struct StandingOrder {
    /// From when it waits for a call.
    pub since: Time,
    /// What it asks for.
    pub order: CallOrder,
    /// Whether it has led to a strike.
    pub has_struck: bool,
}

/// The faults of a run that wait for calls, and those that have hit one.
#[derive(Clone, Debug, Default)]
pub struct CallFaults {
    /// The strikes of the plan that have not hit yet, each with the time from which it may.
    pub waiting: Vec<(Time, Strike)>,
    /// The orders of the scenario.
    pub orders: Vec<StandingOrder>,
    /// The strikes that have hit, as a plan would have them.
    pub struck: Vec<PlannedFault>,
}

impl CallFaults {
    /// Returns whether the `[[fault]]` at this position has led to a strike.
    pub fn has_struck(&self, fault: usize) -> bool {
        self.orders.iter().any(|it| it.order.fault == fault && it.has_struck)
    }

    /// Keeps an action if it is one of these, and returns whether it is.
    pub(crate) fn adopt(&mut self, since: Time, action: &FaultAction) -> bool {
        match action {
            FaultAction::Call(strike) => self.waiting.push((since, (**strike).clone())),
            FaultAction::AwaitCall(order) => self.orders.push(StandingOrder {
                since,
                order: (**order).clone(),
                has_struck: false,
            }),
            _ => return false,
        }
        true
    }
}
