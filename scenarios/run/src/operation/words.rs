//! Operations and replies in English, for messages. An operation is an imperative, so that it can follow "to".

use super::objects::{
    BankCall, Call, CallResult, CounterCall, Datum, ListCall, LockCall, LogCall, OrderCall, OrderState,
    PriorityQueueCall, QueueCall, RegistersCall, RegistersStep, SetCall, StackCall,
};
use super::{Command, Key, Operation, Reply};
use std::fmt::{self, Display, Formatter};

/// The most characters of a value that a message shows. A value may have megabytes.
const SHOWN_MAX: usize = 32;
/// The most items of a list.
const ITEMS_MAX: usize = 32;

/// A text in quotes, with control characters escaped. A long one is cut, and followed by its length.
struct Quoted<'a>(&'a str);

impl Display for Quoted<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self.0.char_indices().nth(SHOWN_MAX) {
            None => write!(f, "\"{}\"", self.0.escape_debug()),
            Some((cut, _)) => write!(f, "\"{}…\" ({} bytes)", self.0[..cut].escape_debug(), self.0.len()),
        }
    }
}

impl Display for Operation {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read { key } => write!(f, "read k{key}"),
            Self::Write { key, value } => write!(f, "write {} to k{key}", Quoted(value)),
            Self::Cas { key, from, to } => write!(f, "set k{key} to {} if it is {}", Quoted(to), Quoted(from)),
            Self::Append { key, value } => write!(f, "append {} to k{key}", Quoted(value)),
            Self::Call { key, call } => f.write_str(&describe_call(*key, call)),
            Self::Own(command) => {
                let words = command.describe();
                match words.char_indices().nth(4 * SHOWN_MAX) {
                    None => f.write_str(&words),
                    Some((cut, _)) => write!(f, "{}… ({} bytes)", &words[..cut], words.len()),
                }
            }
            Self::Change { voters, learners } => write!(
                f,
                "change the members to {} with {}",
                describe_group("voter", voters),
                describe_group("learner", learners)
            ),
            Self::Join { node, learner: true } => write!(f, "make n{node} a learner"),
            Self::Join { node, learner: false } => write!(f, "make n{node} a voter"),
            Self::Leave { node } => write!(f, "remove n{node}"),
            Self::Transfer { to } => write!(f, "transfer the leadership to n{to}"),
            Self::Campaign => f.write_str("campaign"),
        }
    }
}

impl Display for Command {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "command {} of session {} ({})",
            self.sequence, self.session, self.operation
        )
    }
}

impl Display for Reply {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Self::Value { value } => Quoted(value).fmt(f),
            Self::Done => f.write_str("done"),
            Self::Swapped { swapped: true } => f.write_str("swapped"),
            Self::Swapped { swapped: false } => f.write_str("not swapped"),
            Self::Answer { answer } => match answer {
                CallResult::Ok => f.write_str("done"),
                CallResult::Done(true) => f.write_str("yes"),
                CallResult::Done(false) => f.write_str("no"),
                CallResult::Value(datum) => f.write_str(&describe_datum(datum)),
            },
            Self::NotLeader { leader: Some(leader) } => write!(f, "not the leader; try n{leader}"),
            Self::NotLeader { leader: None } => f.write_str("not the leader; try another node"),
            Self::Unknown => f.write_str("outcome unknown"),
            Self::Refused => f.write_str("refused"),
            Self::Expired => f.write_str("session expired"),
        }
    }
}

/// Returns a call as an imperative, such as `add 3 to k1`.
fn describe_call(key: Key, call: &Call) -> String {
    let state = |state: OrderState| state.name().unwrap_or("new");
    match call {
        Call::Counter(CounterCall::Add(number)) | Call::Set(SetCall::Add(number)) => format!("add {number} to k{key}"),
        Call::Counter(CounterCall::Read)
        | Call::Set(SetCall::Read)
        | Call::List(ListCall::Read)
        | Call::Bank(BankCall::Read)
        | Call::Order(OrderCall::Read) => format!("read k{key}"),
        Call::Set(SetCall::Remove(number)) => format!("remove {number} from k{key}"),
        Call::Set(SetCall::Contains(number)) => format!("look for {number} in k{key}"),
        Call::Queue(QueueCall::Enqueue(number)) => format!("enqueue {number} in k{key}"),
        Call::Queue(QueueCall::Dequeue) => format!("dequeue from k{key}"),
        Call::Stack(StackCall::Push(number)) => format!("push {number} onto k{key}"),
        Call::Stack(StackCall::Pop) => format!("pop from k{key}"),
        Call::PriorityQueue(PriorityQueueCall::Insert(number)) => format!("insert {number} into k{key}"),
        Call::PriorityQueue(PriorityQueueCall::PopMin) => format!("take the smallest element from k{key}"),
        Call::List(ListCall::Append(number)) | Call::Log(LogCall::Append(number)) => {
            format!("append {number} to k{key}")
        }
        Call::Log(LogCall::Fetch(offset)) => format!("fetch from offset {offset} of k{key}"),
        Call::Registers(RegistersCall::Txn(steps)) => {
            let steps = steps.iter().map(|step| match step {
                RegistersStep::Read(register) => format!("read register {register}"),
                RegistersStep::Write(register, value) => format!("write {value} to register {register}"),
            });
            format!("{} in one transaction on k{key}", join(steps.collect(), "do nothing"))
        }
        Call::Bank(BankCall::Transfer { from, to, amount }) => {
            format!("transfer {amount} from account {from} to account {to} of k{key}")
        }
        Call::Bank(BankCall::Reserve { saga, from, to, amount }) => {
            format!("reserve {amount} from account {from} for account {to} of k{key}, as saga {saga}")
        }
        Call::Bank(BankCall::Confirm(saga)) => format!("confirm saga {saga} of k{key}"),
        Call::Bank(BankCall::Cancel(saga)) => format!("cancel saga {saga} of k{key}"),
        Call::Lock(LockCall::Acquire) => format!("acquire k{key}"),
        Call::Lock(LockCall::Release(token)) => format!("release k{key} with token {token}"),
        Call::Lock(LockCall::Guard(token)) => format!("use the resource of k{key} with token {token}"),
        Call::Order(OrderCall::Transition(from, to)) => format!("move k{key} from {} to {}", state(*from), state(*to)),
    }
}

fn describe_datum(datum: &Datum) -> String {
    match datum {
        Datum::Nothing => "nothing".to_owned(),
        Datum::Number(number) => number.to_string(),
        Datum::Name(name) => Quoted(name).to_string(),
        Datum::List(items) if items.is_empty() => "an empty list".to_owned(),
        Datum::List(items) => {
            let mut parts: Vec<String> = items.iter().map(describe_datum).collect();
            // The last item stays, because it is the newest.
            if items.len() > ITEMS_MAX {
                parts[ITEMS_MAX - 1] = format!("… {} more", items.len() - ITEMS_MAX);
                parts.drain(ITEMS_MAX..items.len() - 1);
            }
            format!("[{}]", parts.join(", "))
        }
    }
}

/// Names the nodes that have a role, as in `the voter n1` or `no learners`.
fn describe_group(role: &str, nodes: &[u16]) -> String {
    let names: Vec<String> = nodes.iter().map(|node| format!("n{node}")).collect();
    let names = join(squall_base::ranges::ranged(&names), "");
    match nodes.len() {
        0 => format!("no {role}s"),
        1 => format!("the {role} {names}"),
        _ => format!("the {role}s {names}"),
    }
}

/// Lists `parts` as in a sentence, or returns `empty`.
fn join(mut parts: Vec<String>, empty: &str) -> String {
    match parts.pop() {
        None => empty.to_owned(),
        Some(last) if parts.is_empty() => last,
        Some(last) => format!("{} and {last}", parts.join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operations_are_imperatives_and_long_values_are_cut() {
        let change = Operation::Change {
            voters: vec![0, 3],
            learners: Vec::new(),
        };
        assert_eq!(
            change.to_string(),
            "change the members to the voters n0 and n3 with no learners"
        );
        let value = format!("\n{}", "é".repeat(99)).into();
        let expected = format!("write \"\\n{}…\" (199 bytes) to k4", "é".repeat(31));
        assert_eq!(Operation::Write { key: 4, value }.to_string(), expected);
    }

    #[test]
    fn a_long_list_loses_its_middle() {
        let words = describe_datum(&Datum::List((0..5_000).map(Datum::Number).collect()));
        assert!(words.ends_with(" 29, 30, … 4968 more, 4999]"), "{words}");
    }
}
