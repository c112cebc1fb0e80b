//! Says what the values of an operation's two events mean: the key, the arguments and the answer.

use super::event::{Event, Type};
use super::{Drain, Importer, Pending, kafka};
use crate::formats::accesses::{
    Accesses, fill_in, is_read, is_same_access, is_unordered, pair, read_transfer, stepped,
};
use crate::formats::edn::Form;
use crate::formats::error::Place;
use crate::formats::evidence::Sign;
use crate::formats::options::Keys;
use crate::formats::records::naming::Function;
use crate::formats::records::problem::Problem;
use crate::formats::records::role::Role;
use crate::formats::text::form::{is_zero, word};
use crate::formats::text::grammar::parse_flag;
use crate::formats::text::tone::Tone;
use crate::import::ReadVersion;
use crate::op::{ARGUMENTS_MAX, Op, Output};
use crate::operation::OperationId;
use crate::value::Atom;

fn wrong(what: impl Into<String>) -> Problem {
    Problem::in_field(Role::Value, what)
}

fn count(sign: &mut Option<(Place, usize)>, event: &Event<'_>) {
    sign.get_or_insert((event.record.place, 0)).1 += 1;
}

impl Importer<'_> {
    /// Splits an event's `:value` into its key and value, and drops any version.
    pub(super) fn split_key<'f>(&self, event: &Event<'f>) -> Result<(&'f Form<'f>, &'f Form<'f>), Problem> {
        let (key, value) = self.split_key_only(event)?;
        let versioned = pair(value).filter(|_| self.layout.has_versions);
        Ok((key, versioned.map_or(value, |(_, value)| value)))
    }

    fn split_key_only<'f>(&self, event: &Event<'f>) -> Result<(&'f Form<'f>, &'f Form<'f>), Problem> {
        let own = event.record.field(Role::Key).unwrap_or(&Form::Nil);
        if !self.layout.has_keys {
            return Ok((own, event.value));
        }
        let name = event.name.and_then(|name| self.builder.naming.function(name).ok());
        let name = name.map(|function| function.info().name);
        match event.value {
            Form::Sequence(parts) if *own != Form::Nil && parts.len() == 2 && parts[0] != *own => Err(wrong(
                "this event has one key as `:key` and another in its value; join them into one, or give `--keys none` \
                 or `--ignore-field key`",
            )
            .offering("--keys none")
            .offering("--ignore-field key")),
            Form::Sequence(parts) if parts.len() == 2 => Ok((&parts[0], &parts[1])),
            // A compare-and-set as [key from to].
            Form::Sequence(parts) if parts.len() == 3 && matches!(name, Some("cas" | "transition")) => {
                Ok((&parts[0], event.value))
            }
            // Some tests report the result of a read without its key.
            value if event.kind != Type::Invoke && (event.kind != Type::Ok || name == Some("read")) => Ok((own, value)),
            _ => Err(wrong(
                "the keys of this file are in its values, so `:value` is a vector [key value]; `--keys none` takes \
                 values as they stand",
            )
            .offering("--keys none")),
        }
    }

    /// Returns the request that an event states.
    pub(super) fn read_request(&mut self, function: Function, event: &Event<'_>) -> Result<Op<Atom>, Problem> {
        let (key, value) = self.split_key(event)?;
        let (builder, info) = (&mut self.builder, function.info());
        let key = builder.intern(key).map_err(|problem| problem.at(Role::Key))?;
        let mut arguments = [Atom::Null; ARGUMENTS_MAX];
        let argument = match (info.arguments, value) {
            ([], _) => Ok(Atom::Null),
            ([_, _], Form::Sequence(parts)) if parts.len() == 2 || parts.len() == 3 && self.layout.has_keys => {
                arguments[1] = builder.intern(&parts[parts.len() - 1])?;
                builder.intern(&parts[parts.len() - 2])
            }
            ([_, _], _) => Err(wrong("the `:value` of this `:f` is a vector [from to]")),
            _ if info.name == "txn" => {
                let accesses = self.read_accesses(function, event, value)?;
                self.builder.intern_list(&accesses.asked)
            }
            _ if info.name == "transfer" => read_transfer(builder, value),
            _ => match function {
                Function::Step(steps) => stepped(steps, value),
                _ => builder.intern(value),
            },
        };
        arguments[0] = argument.map_err(|problem| problem.at(Role::Value))?;
        self.signs.has_appends |= info.name == "append";
        Ok(Op::of(function.row(), key, arguments))
    }

    fn read_accesses(&mut self, function: Function, event: &Event<'_>, value: &Form<'_>) -> Result<Accesses, Problem> {
        let accesses = match function {
            Function::Kafka(name) => kafka::read(&mut self.builder, name, event)?,
            _ => Accesses::read(&mut self.builder, event.name, value)?,
        };
        self.signs.has_appends |= accesses.appends;
        Ok(accesses)
    }

    /// Returns the value of an invocation that takes none. It is harmless if the completion shows it to be the answer,
    /// as in a history that Knossos has completed.
    pub(super) fn read_needless_value(
        &mut self,
        function: Function,
        event: &Event<'_>,
    ) -> Result<Option<Atom>, Problem> {
        let (_, value) = self.split_key(event)?;
        let is_harmless = is_zero(value) || event.kind != Type::Invoke || self.builder.options.keys == Keys::None;
        match function.info() {
            info if is_harmless || !info.arguments.is_empty() => Ok(None),
            info if info.answers_value => self.builder.intern(value).map(Some),
            info => Err(describe_needless(info.name)),
        }
    }

    /// Takes from a completion the key and the arguments that the invocation did not know. Returns whether the
    /// completion's value repeats the request.
    fn fill_in_request(&mut self, id: OperationId, function: Function, event: &Event<'_>) -> Result<bool, Problem> {
        let asked = self.builder.history.operation(id).op;
        // For these operations, the completion's value is the response rather than the arguments.
        let is_answered = matches!(asked, Op::Contains { .. } | Op::Release { .. } | Op::Guard { .. });
        let Ok(told) = self.read_request(function, event) else {
            return Ok(false);
        };
        if told == asked {
            return Ok(true);
        }
        let mut arguments = [Atom::Null; ARGUMENTS_MAX];
        for (argument, (known, told)) in arguments.iter_mut().zip(asked.arguments().zip(told.arguments())) {
            *argument = if is_answered {
                known
            } else {
                fill_in(&mut self.builder, known, told)?
            };
        }
        let key = if asked.key() == Atom::Null {
            told.key()
        } else {
            asked.key()
        };
        let filled = Op::of(asked.index(), key, arguments);
        self.builder.history.replace_op(id, filled);
        Ok(filled.arguments().eq(told.arguments()))
    }

    /// Imports what an `:info` knows about its request.
    pub(super) fn fill_in_unknown(
        &mut self,
        id: OperationId,
        pending: Pending,
        event: &Event<'_>,
    ) -> Result<(), Problem> {
        // A word is rather a reason, such as `:timed-out`.
        if word(event.value).is_none() && !matches!(pending.function, Function::Kafka(_)) {
            self.fill_in_request(id, pending.function, event)?;
        }
        Ok(())
    }

    /// Imports an `:ok`.
    pub(super) fn complete(&mut self, id: OperationId, pending: Pending, event: &Event<'_>) -> Result<(), Problem> {
        let (key, value) = self.split_key(event)?;
        let (key, own) = (self.builder.intern(key)?, self.builder.history.operation(id).op.key());
        if key != Atom::Null && own != Atom::Null && key != own {
            let history = &self.builder.history;
            return Err(wrong(format!(
                "this completes an operation on the key {} with the key {}; check the recorder, or give `--keys none` \
                 if these are no keys",
                history.value(own),
                history.value(key)
            ))
            .offering("--keys none"));
        }
        let version = match pair(self.split_key_only(event)?.1).filter(|_| self.layout.has_versions) {
            None | Some((Form::Nil, _)) => None,
            Some((version, _)) => {
                self.builder.history.import.versions += 1;
                if let Form::Integer(version) = version {
                    Some(*version)
                } else {
                    None
                }
            }
        };
        let output = if pending.function.info().name == "txn" {
            self.read_results(id, pending.function, event, value)?
        } else {
            self.read_answer(id, pending, event, value)?
        };
        let options = self.builder.options;
        // Outside Jepsen's syntax, it would be a guess that null means anything but null.
        let is_plain = options.is_complete && self.builder.history.import.evidence.has_foreign_events;
        let keeps_nil = options.keeps_nil_reads || (event.is_exact() || is_plain) && !options.drops_nil_reads;
        let (history, now) = (&mut self.builder.history, self.order.position());
        let mut operation = history.operation(id);
        let is_nil_read = matches!(operation.op, Op::Read { .. }) && *value == Form::Nil;
        let is_dropped = is_nil_read && !keeps_nil;
        (operation.returned, operation.output) = (Some(now), Some(output));
        if let Some(version) = version.filter(|_| matches!(operation.op, Op::Read { .. })) {
            history.import.read_versions.push(ReadVersion {
                place: id.index(),
                version,
                nil: is_dropped.then_some(operation),
            });
        }
        if is_nil_read {
            let evidence = &mut history.import.evidence;
            evidence.nil_read_line.get_or_insert(event.record.place.line);
            evidence.signs.extend(keeps_nil.then_some((id, Sign::NilRead)));
        }
        if is_dropped {
            self.keep[id.index()] = false;
            history.import.nil_reads += 1;
            history.import.nil.push(operation);
            return Ok(());
        }
        self.builder.complete(id, now, output);
        if operation.op.info().arguments.is_empty() {
            self.builder.keep_null_words(event.record, id)?;
        }
        Ok(())
    }

    /// Returns the answer of an operation that is no transaction.
    fn read_answer(
        &mut self,
        id: OperationId,
        pending: Pending,
        event: &Event<'_>,
        value: &Form<'_>,
    ) -> Result<Output<Atom>, Problem> {
        let info = pending.function.info();
        // What a read returns is data, whatever it says.
        let tone = if info.answers_ok || info.answers_done {
            Tone::of_value(value).0
        } else {
            Tone::Word
        };
        let agrees = matches!(tone, Tone::True | Tone::Success) || *value == Form::Nil;
        let refuses = tone == Tone::False;
        // An acknowledgement is not the argument that the invocation left open.
        let is_acknowledgement = agrees && *value != Form::Nil && info.answers_ok;
        let repeats =
            !is_acknowledgement && self.fill_in_request(id, pending.function, event)? && !info.arguments.is_empty();
        let op = self.builder.history.operation(id).op;
        if pending.needless.is_some() && pending.needless != self.builder.intern(value).ok() {
            return Err(describe_needless(info.name));
        }
        let acknowledged = if info.answers_ok {
            Output::Ok
        } else {
            Output::Done(true)
        };
        // Only the whole file shows whether these repeat their requests or answer them.
        let echo = match (op, value) {
            (Op::Add { .. } | Op::Append { .. }, Form::Integer(number)) => Some(Output::Value(Atom::Integer(*number))),
            (Op::Add { .. } | Op::Remove { .. } | Op::Delete { .. }, _) if !repeats && tone != Tone::Success => {
                parse_flag(value).map(Output::Done)
            }
            _ => None,
        };
        if let Some(echo) = echo.filter(|_| self.builder.options.weighs_readings) {
            self.builder.sign(id, Sign::Echo(echo));
            return Ok(acknowledged);
        }
        Ok(match op {
            // A lock without fencing tokens.
            Op::Acquire { .. } if agrees || refuses => Output::Done(!refuses),
            _ if info.answers_value && !info.answers_ok => {
                if is_unordered(value) {
                    self.signs.unordered_read.get_or_insert(event.record.place);
                }
                Output::Value(self.builder.intern(value).map_err(|problem| problem.at(Role::Value))?)
            }
            Op::Contains { .. } if !repeats || matches!(value, Form::Boolean(_)) => {
                Output::Done(parse_flag(value).ok_or_else(|| wrong("the answer of :contains is true or false"))?)
            }
            _ if repeats || agrees => acknowledged,
            _ if refuses && info.answers_done => Output::Done(false),
            // Some tests answer with the new value.
            Op::Cas { to, .. } | Op::Transition { to, .. } if self.builder.intern(value)? == to => Output::Done(true),
            _ if refuses || info.arguments.len() == 2 => {
                return Err(wrong(format!(
                    "this :{} is :ok, but its value is not its request, and may say that it failed; give an operation \
                     that had no effect the type :fail, and repeat the request otherwise",
                    info.name
                )));
            }
            _ => {
                count(&mut self.signs.unread_values, event);
                self.builder.keep("value", value, id)?;
                acknowledged
            }
        })
    }

    /// Returns the results of a transaction. As in Elle, the completion says what its accesses were.
    fn read_results(
        &mut self,
        id: OperationId,
        function: Function,
        event: &Event<'_>,
        value: &Form<'_>,
    ) -> Result<Output<Atom>, Problem> {
        let Op::Txn { key, value: invoked } = self.builder.history.operation(id).op else {
            unreachable!("it was invoked as a transaction")
        };
        let told = match value {
            Form::Nil if function == Function::txn() => Accesses::default(),
            _ => self.read_accesses(function, event, value)?,
        };
        if told.reads_unordered {
            self.signs.unordered_read.get_or_insert(event.record.place);
        }
        let (completed, history) = (self.builder.intern_list(&told.asked)?, &self.builder.history);
        if completed != invoked {
            let asked = history.items(invoked);
            let reads: Vec<Atom> = asked
                .iter()
                .copied()
                .filter(|&access| is_read(history, access))
                .collect();
            let is_same = |(&one, &other): (&Atom, &Atom)| is_same_access(history, one, other);
            let is_same = asked.len() == told.asked.len() && asked.iter().zip(&told.asked).all(is_same);
            let accesses = if is_same {
                fill_in(&mut self.builder, completed, invoked)?
            } else if told.asked == reads {
                // The completion lists only what was read.
                invoked
            } else if told.results.len() < reads.len() {
                return Err(wrong(
                    "this transaction completes with fewer reads than it invoked; record each result",
                ));
            } else {
                count(&mut self.signs.other_accesses, event);
                completed
            };
            self.builder.history.replace_op(id, Op::Txn { key, value: accesses });
        }
        self.builder.intern_list(&told.results).map(Output::Value)
    }

    /// Expands a completed drain into one dequeue per element, at any time during the drain, plus one that finds the
    /// queue empty.
    pub(super) fn end_drain(&mut self, client: u32, drain: &Drain, event: &Event<'_>) -> Result<(), Problem> {
        let is_exhausted = |value| word(value) == Some("exhausted");
        // `:exhausted` is the only value that may omit its key.
        let (key, value) = match event.value {
            value if is_exhausted(value) => (event.record.field(Role::Key).unwrap_or(&Form::Nil), value),
            _ => self.split_key(event)?,
        };
        let (taken, since) = match (event.kind, value) {
            (Type::Ok, _) if drain.has_dequeues || is_exhausted(value) => (&[][..], drain.since),
            (Type::Ok, Form::Sequence(taken) | Form::Set(taken)) => (&taken[..], drain.call),
            (Type::Ok, _) => {
                return Err(wrong(
                    "the `:value` of a :drain is a vector of what it took, or :exhausted",
                ));
            }
            (Type::Info, _) if !drain.has_dequeues => return Err(Problem::whole(UNKNOWN_DRAIN)),
            _ => return Ok(()),
        };
        let key = if drain.key == Atom::Null {
            self.builder.intern(key)?
        } else {
            drain.key
        };
        for element in taken.iter().chain([&Form::Nil]) {
            let element = self
                .builder
                .intern(element)
                .map_err(|problem| problem.at(Role::Value))?;
            let id = self.add(client, since, Op::Dequeue { key })?;
            self.builder.complete(id, self.order.position(), Output::Value(element));
        }
        Ok(())
    }
}

pub(super) const UNKNOWN_DRAIN: &str =
    "a :drain of unknown outcome may have taken anything, so the queue cannot be judged; end the history before it";

fn describe_needless(name: &str) -> Problem {
    wrong(format!(
        "this :{name} is invoked with a value, although it takes none; if that names its object, write it as `:key`, or \
         as [key nil]; `--keys none` ignores it"
    )).offering("--keys none")
}
