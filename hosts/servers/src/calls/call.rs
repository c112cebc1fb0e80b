//! One call: who makes it, what it is named, and which effects suit it.

use crate::file::{File, Process};
use crate::identifiers::generalize_path;
use crate::packets::requests::Request;
use simulator::Endpoint;
use simulator::internal::call::CallEffect;
use squall_hosting::workload::Durability;
use squall_linux::{FileOperation, JobId};
use squall_net::sockets::EPHEMERAL;
use squall_scenario::scenario::Scenario;

/// A running job, as one side of a call.
#[derive(Clone, Copy)]
pub(crate) struct Party {
    pub at: Endpoint,
    pub job: JobId,
    pub name: &'static str,
    /// `None` for a client or a test.
    pub process: Option<&'static Process>,
    pub stage: Stage,
    /// Whether its machine has a fixture, and so keeps its power.
    pub is_beside_fixture: bool,
}

/// Where a job stands in its life.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stage {
    Starting,
    Serving,
    Stopping,
}

/// The other side of a request.
#[derive(Clone, Copy)]
pub(super) struct Callee {
    pub name: &'static str,
    /// `None` for a client or a test, and for a port that the kernel has chosen.
    pub process: Option<&'static Process>,
    /// Whether it is on the caller's machine, with no network in between.
    pub is_local: bool,
    /// The port of the connection's listener.
    pub port: u16,
}

pub(super) struct Call<'a> {
    pub caller: Party,
    pub action: Action<'a>,
}

pub(super) enum Action<'a> {
    File {
        operation: FileOperation<'a>,
        path: &'a str,
        /// Whether the file was created or truncated just before.
        is_first_write: bool,
    },
    Connect(Callee),
    Send {
        callee: Callee,
        bytes: &'a [u8],
        /// `None` if the bytes cannot be decoded.
        request: Option<&'a Request>,
        turn: Turn,
    },
}

/// The place of some bytes in their connection.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Turn {
    /// The end that has connected sends its first bytes.
    Opening,
    /// That end sends further ones.
    Request,
    /// The other end sends without having been asked, as to a subscriber or a replica.
    Unasked,
}

/// The names that a call takes if the table has no room for its own.
pub(super) struct CoarseNames {
    /// Shared by the calls with the same operation or verb.
    pub of_group: String,
    /// Shared by all calls of a process on files, or to one callee.
    pub of_rest: String,
}

/// A set of effects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Effects(u32);

impl Effects {
    pub(super) fn has(self, effect: CallEffect) -> bool {
        self.0 >> effect as u32 & 1 == 1
    }

    pub(super) fn add(&mut self, effect: CallEffect) {
        self.0 |= 1 << effect as u32;
    }

    pub(super) fn list(self) -> impl Iterator<Item = CallEffect> {
        CallEffect::ALL.into_iter().filter(move |effect| self.has(*effect))
    }
}

/// What a system file says that its servers survive.
#[derive(Clone, Copy)]
pub(super) struct Claims {
    kills: bool,
    power_cuts: bool,
    /// Whether all code under test is in the client and the tests, as that of a library is.
    is_library: bool,
}

impl Claims {
    pub(super) fn of(file: &File, scenario: &Scenario) -> Self {
        let durability = Durability::of(scenario);
        Self {
            kills: file.may_be_killed(durability),
            power_cuts: durability == Durability::PowerCut,
            is_library: file.processes.iter().all(|process| process.is_dependency),
        }
    }
}

pub(super) fn name_operation(operation: FileOperation<'_>) -> &'static str {
    match operation {
        FileOperation::Open => "open",
        FileOperation::Read => "read",
        FileOperation::Create => "create",
        FileOperation::Write { .. } => "write",
        FileOperation::Truncate => "truncate",
        FileOperation::Allocate => "allocate",
        FileOperation::Sync => "sync",
        FileOperation::Rename { .. } => "rename",
        FileOperation::Link => "link",
        FileOperation::Remove => "remove",
        FileOperation::MakeDirectory => "mkdir",
    }
}

fn is_under_test(process: Option<&Process>) -> bool {
    process.is_some_and(|process| !process.is_dependency)
}

fn is_dependency(process: Option<&Process>) -> bool {
    process.is_some_and(|process| process.is_dependency)
}

impl Call<'_> {
    pub(super) fn callee(&self) -> Option<Callee> {
        match self.action {
            Action::File { .. } => None,
            Action::Connect(callee) | Action::Send { callee, .. } => Some(callee),
        }
    }

    pub(super) fn is_change(&self) -> bool {
        matches!(self.action, Action::File { operation, .. } if !matches!(operation, FileOperation::Open | FileOperation::Read))
    }

    /// Says what is sent, without the names of the two sides.
    pub(super) fn describe_message(&self) -> &str {
        match self.action {
            Action::Send {
                request: Some(request), ..
            } => &request.name,
            Action::Send {
                turn: Turn::Opening, ..
            } => "(first bytes)",
            Action::Send {
                turn: Turn::Request, ..
            } => "(bytes)",
            Action::Send {
                turn: Turn::Unasked, ..
            } => "(unasked bytes)",
            Action::Connect(_) | Action::File { .. } => "(connect)",
        }
    }

    /// Returns its own name. Every call needs that, so it is joined without `format!`, which is far slower.
    pub(super) fn name(&self) -> String {
        match self.action {
            Action::File {
                operation,
                path,
                is_first_write,
            } => self.name_on_file(operation, path, is_first_write),
            Action::Send {
                callee,
                request: Some(request),
                ..
            } => self.name_between(callee, &request.name),
            Action::Send { callee, turn, .. } => self.name_by_port(callee, turn == Turn::Unasked),
            Action::Connect(callee) => self.name_by_port(callee, false),
        }
    }

    pub(super) fn name_coarsely(&self) -> CoarseNames {
        let shared = match self.action {
            Action::Send {
                callee,
                request: Some(request),
                ..
            } => {
                return CoarseNames {
                    of_group: self.name_between(callee, &format!("{} (others)", request.verb())),
                    of_rest: self.name_between(callee, "(other requests)"),
                };
            }
            // A process has few operations, and each has its own effects.
            Action::File { operation, .. } => {
                format!("{}: {} (other files)", self.caller.name, name_operation(operation))
            }
            Action::Send { callee, .. } | Action::Connect(callee) => self.name_between(callee, self.describe_message()),
        };
        CoarseNames {
            of_group: shared.clone(),
            of_rest: shared,
        }
    }

    fn name_on_file(&self, operation: FileOperation<'_>, path: &str, is_first_write: bool) -> String {
        let mut name = [
            self.caller.name,
            ": ",
            name_operation(operation),
            " ",
            &generalize_path(path),
        ]
        .concat();
        if let FileOperation::Rename { to } = operation {
            name += " to ";
            name += &generalize_path(to.rsplit('/').next().unwrap_or(to));
        }
        if is_first_write {
            name += " (first)";
        }
        name
    }

    fn name_between(&self, callee: Callee, message: &str) -> String {
        [self.caller.name, " → ", callee.name, ": ", message].concat()
    }

    /// Names what cannot be decoded. Only the port then tells the callee's services apart.
    fn name_by_port(&self, callee: Callee, is_from_listener: bool) -> String {
        let message = self.describe_message();
        if EPHEMERAL.contains(&callee.port) {
            return self.name_between(callee, message);
        }
        let port = callee.port.to_string();
        if is_from_listener {
            [self.caller.name, ":", &port, " → ", callee.name, ": ", message].concat()
        } else {
            [self.caller.name, " → ", callee.name, ":", &port, ": ", message].concat()
        }
    }

    /// Returns whether an effect means anything for this call.
    pub(super) fn can_get(&self, effect: CallEffect) -> bool {
        use CallEffect as E;
        use FileOperation as F;
        if self.caller.process.is_some_and(|it| it.is_fixture) && crate::fixtures::harms_caller(effect) {
            return false;
        }
        match self.action {
            Action::File { operation, .. } => match effect {
                E::Hold | E::IoError => true,
                E::Kill | E::Delay => self.is_change(),
                E::PowerCut => self.is_change() && !self.caller.is_beside_fixture,
                E::NoSpace => self.is_change() && !matches!(operation, F::Truncate | F::Sync | F::Remove),
                E::ShortWrite => matches!(operation, F::Write { short_len: Some(_), .. }),
                E::TooManyFiles => matches!(operation, F::Open | F::Create),
                _ => false,
            },
            Action::Connect(_) => effect == E::LoseRequest,
            Action::Send {
                callee, request, turn, ..
            } => match effect {
                E::LoseRequest => true,
                E::Kill | E::Hold => self.caller.process.is_some(),
                _ if turn == Turn::Unasked => false,
                E::LoseReply | E::LateReply => true,
                E::KillAfterReply => self.caller.process.is_some(),
                E::KillCallee | E::KillCalleeAfterReply => callee.process.is_some_and(|it| !it.is_fixture),
                E::TooManyRequests | E::Unavailable | E::InternalError | E::GatewayTimeout => {
                    request.is_some_and(|request| request.is_http)
                }
                _ => false,
            },
        }
    }

    /// Returns the effects that the trials give this call: those that a real machine or peer can have, that keep to
    /// the claims, and that test the user's own code.
    pub(super) fn list_fair_effects(&self, claims: Claims) -> Effects {
        let mut fair = Effects::default();
        for effect in CallEffect::ALL {
            if self.can_get(effect) && self.is_fair(effect, claims) {
                fair.add(effect);
            }
        }
        fair
    }

    fn is_fair(&self, effect: CallEffect, claims: Claims) -> bool {
        use CallEffect as E;
        let caller = self.caller.process;
        let callee = self.callee().and_then(|callee| callee.process);
        match effect {
            E::Hold | E::Delay => is_under_test(caller),
            E::PowerCut => is_under_test(caller) && claims.power_cuts,
            // A correct server may exit at an error of its disk, which is as harsh as a kill.
            E::Kill | E::KillAfterReply | E::IoError | E::NoSpace | E::ShortWrite | E::TooManyFiles => {
                is_under_test(caller) && claims.kills
            }
            E::KillCallee | E::KillCalleeAfterReply => is_under_test(callee) && claims.kills,
            // Nothing is lost between two processes of one machine, but a dependency may do anything to its callers.
            E::LoseRequest | E::LoseReply | E::LateReply => match self.callee() {
                _ if is_dependency(caller) && is_dependency(callee) => false,
                Some(Callee { is_local: true, .. }) => is_dependency(caller) || is_dependency(callee),
                _ => true,
            },
            E::TooManyRequests | E::Unavailable | E::InternalError | E::GatewayTimeout => {
                is_dependency(callee) && (is_under_test(caller) || claims.is_library && caller.is_none())
            }
        }
    }
}

/// Returns whether an effect needs the callee to reply.
pub(super) fn needs_reply(effect: CallEffect) -> bool {
    use CallEffect as E;
    matches!(
        effect,
        E::LoseReply
            | E::LateReply
            | E::KillAfterReply
            | E::KillCalleeAfterReply
            | E::InternalError
            | E::GatewayTimeout
    )
}
