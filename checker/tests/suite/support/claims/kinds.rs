//! The sentences that a refusal may have, each with the check of its claims.

use checker::history::{Atom, Op, Operation, OperationId, Output, OwnedValue, Value};

use super::{Claims, brings, oracle};

/// A sentence pattern, with `{}` for a value or a time, and the function that verifies it.
pub type Kind = (&'static str, fn(&Claims<'_>, &[&str]) -> bool);

/// All known sentence patterns.
pub const KINDS: &[Kind] = &[
    (
        "§ found {}, which nobody had written by {}, unless that was the initial state: --initial {}.",
        |it, parts| it.tells_found(parts) && it.bringers().is_empty() && it.may_begin_so(parts[2]),
    ),
    ("§ found {}, which nobody had written by {}.", |it, parts| {
        it.tells_found(parts) && it.bringers().is_empty()
    }),
    ("§ took {}, which nobody had put in by {}.", |it, parts| {
        it.tells_found(parts) && it.bringers().is_empty()
    }),
    (
        "§ began after § had returned, which began after § had returned; {} was never written again.",
        |it, parts| {
            let is_again = |other: &Operation| {
                it.precedes(&it.stuck(), other)
                    && other.output != Some(Output::Done(false))
                    && brings(other) == it.found()
            };
            is_overwritten(it, parts) && !it.ever().iter().any(is_again)
        },
    ),
    (
        "§ began after § had returned, which began after § had returned; {} was not written again by {}.",
        is_overwritten,
    ),
    (
        "§ began after § had returned; {} is the initial value (a stale read).",
        |it, parts| {
            let between = it.spoken(1);
            it.tells_found(parts)
                && it.is_right_from(oracle::initial(it.model))
                && it.precedes(&between, &it.stuck())
                && changes_or_sees_another(it, &between)
                && it.bringers().is_empty()
        },
    ),
    (
        "§ began after § had returned, and nothing else was written in between, so it should have found {}.",
        |it, parts| {
            let writer = it.spoken(1);
            let Op::Cas { from, .. } = it.stuck().op else {
                return false;
            };
            // Another value that the register may have held since then.
            let may_be_another = |(_, other): &(OperationId, Operation)| {
                !matches!(other.op, Op::Read { .. })
                    && other.output != Some(Output::Done(false))
                    && brings(other) != Some(from)
                    && !it.precedes(other, &writer)
            };
            it.is_about_stuck()
                && it.stuck().output == Some(Output::Done(false))
                && writer.output != Some(Output::Done(false))
                && it.history.value(from).to_string() == parts[0]
                && matches!(writer.op, Op::Write { value, .. } | Op::Cas { to: value, .. } if value == from)
                && it.precedes(&writer, &it.stuck())
                && !it.others.iter().any(may_be_another)
        },
    ),
    (
        "§ lacks the text of §, which had returned before it began; nothing was written over it since.",
        |it, _| {
            let lost = it.spoken(1);
            let (Op::Append { value, .. }, Some(found)) = (lost.op, it.found()) else {
                return false;
            };
            let (Value::Text(added), Value::Text(read)) = (it.history.value(value), it.history.value(found)) else {
                return false;
            };
            let overwrites = |(_, other): &(OperationId, Operation)| {
                matches!(other.op, Op::Write { .. } | Op::Cas { .. })
                    && other.output != Some(Output::Done(false))
                    && !it.precedes(other, &lost)
            };
            it.is_about_stuck()
                && !read.contains(added)
                && it.precedes(&lost, &it.stuck())
                && !it.others.iter().any(overwrites)
        },
    ),
    (
        "§ found nothing, though § had returned before it began, and nobody had taken that element.",
        |it, _| {
            let inside = it.spoken(1);
            let element = brings(&inside);
            it.is_about_stuck()
                && it.found() == Some(Atom::Null)
                && it.precedes(&inside, &it.stuck())
                && element.is_some_and(|element| !it.may_be_taken(element))
        },
    ),
    (
        "§ took {}, which had been put in only {}, and § had taken it already.",
        |it, parts| {
            let takers = it.others.iter().filter(|(_, other)| {
                Claims::is_take(other) && other.output.is_some() && other.output == it.stuck().output
            });
            let times = it.bringers().len();
            it.tells_found(&parts[..1])
                && parts[1]
                    == if times == 1 {
                        "once".to_owned()
                    } else {
                        format!("{times} times")
                    }
                && it.spoken(1).output == it.stuck().output
                && takers.count() >= times
        },
    ),
    (
        "§ took {} out of turn: § had returned before § began, and nobody had taken that element by {}.",
        |it, parts| {
            let (first, own) = (it.spoken(1), it.spoken(2));
            it.tells_found(parts)
                && matches!(it.stuck().op, Op::Dequeue { .. })
                && it.bringers().len() == 1
                && brings(&own) == it.found()
                && it.precedes(&first, &own)
                && brings(&first).is_some_and(|element| !it.may_be_taken(element))
        },
    ),
    (
        "§ took {} from under another: § began after § had returned, and nobody had taken that element by {}.",
        |it, parts| {
            let (above, own) = (it.spoken(1), it.spoken(2));
            it.tells_found(parts)
                && matches!(it.stuck().op, Op::Pop { .. })
                && it.bringers().len() == 1
                && brings(&own) == it.found()
                && it.precedes(&own, &above)
                && it.precedes(&above, &it.stuck())
                && brings(&above).is_some_and(|element| !it.may_be_taken(element))
        },
    ),
    (
        "§ took {}, though {} is less: § had returned before it began, and nobody had taken that element by {}.",
        |it, parts| {
            let less = it.spoken(1);
            let (Some(Atom::Integer(taken)), Some(Atom::Integer(least))) = (it.found(), brings(&less)) else {
                return false;
            };
            it.tells_found(&[parts[0], parts[2]])
                && matches!(it.stuck().op, Op::PopMin { .. })
                && least.to_string() == parts[1]
                && least < taken
                && it.precedes(&less, &it.stuck())
                && !it.may_be_taken(Atom::Integer(least))
        },
    ),
    (
        "§ lacks the item of §, which had returned before it began.",
        |it, _| {
            let missing = it.spoken(1);
            let Op::Append { value, .. } = missing.op else {
                return false;
            };
            it.is_about_stuck() && it.precedes(&missing, &it.stuck()) && !it.list(&it.stuck()).contains(&value)
        },
    ),
    ("§ has {}, which nobody had appended by {}.", |it, parts| {
        let item = it
            .list(&it.stuck())
            .into_iter()
            .find(|&item| it.history.value(item).to_string() == parts[0]);
        let appends = |item: Atom| {
            it.others
                .iter()
                .any(|(_, other)| matches!(other.op, Op::Append { value, .. } if value == item))
        };
        it.is_about_stuck() && parts[1] == it.end() && item.is_some_and(|item| !appends(item))
    }),
    (
        "§ and § disagree about the item at position {}, and items never move.",
        |it, parts| {
            let known = it
                .others
                .iter()
                .find(|(id, _)| *id == it.spoken[1])
                .map(|(_, other)| *other);
            let place: usize = parts[0].parse().expect("a position");
            let (one, other) = (
                it.list(&it.stuck()),
                known.map_or_else(Vec::new, |known| it.list(&known)),
            );
            it.is_about_stuck()
                && one
                    .get(place)
                    .zip(other.get(place))
                    .is_some_and(|(one, other)| one != other)
        },
    ),
    (
        "§ cannot be right: the total is {}, it was {}, and no transfer changes it.",
        |it, parts| {
            let sum = |value: OwnedValue| -> i64 {
                let OwnedValue::List(accounts) = value else {
                    panic!("a bank is a list of accounts")
                };
                let balance = |account: OwnedValue| match account {
                    OwnedValue::List(parts) => match parts[..] {
                        [_, OwnedValue::Integer(balance)] => balance,
                        _ => panic!("an account has a name and a balance"),
                    },
                    _ => panic!("an account is a pair"),
                };
                accounts.into_iter().map(balance).sum()
            };
            let read = it.found().map(|found| sum(it.history.value(found).into()));
            let was = sum(oracle::initial(it.model).expect("a bank begins with something"));
            let is_held = it
                .others
                .iter()
                .any(|(_, other)| matches!(other.op, Op::Reserve { .. }));
            it.is_about_stuck()
                && read.map(|read| read.to_string()).as_deref() == Some(parts[0])
                && was.to_string() == parts[1]
                && (read > Some(was) || read < Some(was) && !is_held)
        },
    ),
    (
        "§ cannot be right: client {} acquired it {}, and nobody has released it since.",
        |it, parts| {
            let acquired = |one: &Operation| {
                let is_granted = matches!(one.output, Some(Output::Done(true) | Output::Value(Atom::Integer(_))));
                is_granted && matches!(one.op, Op::Acquire { .. })
            };
            let stuck = it.stuck();
            let others = || it.others.iter().map(|(_, other)| other);
            let may_free = |one: &Operation, holder: &Operation| {
                let frees = matches!(one.op, Op::Release { .. }) && one.output != Some(Output::Done(false));
                frees && !(it.precedes(one, holder) && it.precedes(one, &stuck))
            };
            let is_holder = |holder: &&Operation| {
                holder.client.to_string() == parts[0]
                    && it.history.clock().interval(holder.call, holder.returned) == parts[1]
                    && acquired(holder)
                    && !others().any(|one| may_free(one, holder))
            };
            it.is_about_stuck() && acquired(&stuck) && others().any(|holder| is_holder(&holder))
        },
    ),
    (
        "§ cannot be right: client {} got the same identifier {}.",
        |it, parts| {
            let stuck = it.stuck();
            it.is_about_stuck()
                && it.others.iter().any(|(_, other)| {
                    other.client.to_string() == parts[0]
                        && it.history.clock().interval(other.call, other.returned) == parts[1]
                        && other.output == stuck.output
                })
        },
    ),
    (
        "§ began after § had returned, which began after § had returned; {} was written again only by failed writes, such as that of client {} {} (an \
         aborted read).",
        |it, parts| {
            let (between, writer) = (it.spoken(1), it.spoken(2));
            let is_named = |failed: &Operation| {
                failed.client.to_string() == parts[1]
                    && it.history.clock().interval(failed.call, failed.returned) == parts[2]
                    && !it.precedes(failed, &between)
                    && brings(failed).is_some_and(|value| it.history.value(value).to_string() == parts[0])
            };
            it.tells_found(&parts[..1])
                && it.precedes(&between, &it.stuck())
                && it.precedes(&writer, &between)
                && changes_or_sees_another(it, &between)
                && it.bringers().iter().all(|bringer| it.precedes(bringer, &between))
                && it.history.import().failed.iter().any(is_named)
        },
    ),
    ("§ cannot be right: nobody had added {}.", |it, parts| {
        it.shows_element(parts[0], true) && it.changes(parts[0], true).is_empty()
    }),
    (
        "§ cannot be right: {} was removed before it began, after all that had added it.",
        |it, parts| {
            let (adds, removes) = (it.changes(parts[0], true), it.changes(parts[0], false));
            it.shows_element(parts[0], true) && !adds.is_empty() && it.one_is_last(&removes, &adds)
        },
    ),
    (
        "§ cannot be right: {} was added before it began, and nobody had removed it.",
        |it, parts| {
            let (adds, removes) = (it.changes(parts[0], true), it.changes(parts[0], false));
            it.shows_element(parts[0], false) && removes.is_empty() && it.one_is_last(&adds, &removes)
        },
    ),
    (
        "§ cannot be right: {} was added before it began, after all that had removed it.",
        |it, parts| {
            let (adds, removes) = (it.changes(parts[0], true), it.changes(parts[0], false));
            it.shows_element(parts[0], false) && !removes.is_empty() && it.one_is_last(&adds, &removes)
        },
    ),
    (
        "§ cannot be right: it shows account {}, and there is none.",
        |it, parts| it.is_about_stuck() && it.times_shown(parts[0]) > 0 && !it.is_account(parts[0]),
    ),
    (
        "§ cannot be right: it shows {} for account {}, which is not a balance.",
        |it, parts| {
            let is_it =
                |(account, balance): &(String, OwnedValue)| *account == parts[1] && balance.to_string() == parts[0];
            let shown = it.balances_shown();
            it.is_about_stuck()
                && it.is_account(parts[1])
                && shown
                    .iter()
                    .any(|one| is_it(one) && !matches!(one.1, OwnedValue::Integer(_)))
        },
    ),
    (
        "§ cannot be right: it shows account {} more than once.",
        |it, parts| it.is_about_stuck() && it.times_shown(parts[0]) > 1,
    ),
    ("§ cannot be right: it does not show account {}.", |it, parts| {
        it.is_about_stuck() && it.times_shown(parts[0]) == 0 && it.is_account(parts[0])
    }),
    ("§ cannot be right: {}.", |it, parts| {
        let stuck = it.stuck();
        let read: Vec<OwnedValue> = match it.found().map(|found| it.history.value(found).into()) {
            Some(OwnedValue::List(items)) => items,
            _ => Vec::new(),
        };
        let is = |op: Op<Atom>, element: &OwnedValue, adds: bool| match op {
            Op::Add { value, .. } => adds && *element == it.history.value(value).into(),
            Op::Remove { value, .. } => !adds && *element == it.history.value(value).into(),
            _ => false,
        };
        let others = || it.others.iter().map(|(_, other)| other);
        let so = |element: &OwnedValue, how: &str| {
            let adds = || others().filter(|other| is(other.op, element, true));
            let mut removes = others().filter(|other| is(other.op, element, false));
            match how {
                "lost" | "missing from a stale read" | "missing" => {
                    !read.contains(element)
                        && (how == "missing" || it.has_fate(element, how == "lost"))
                        && adds().any(|other| it.precedes(other, &stuck))
                        && removes.next().is_none()
                }
                "there" => read.contains(element) && adds().next().is_none(),
                "listed more than once" => read.iter().filter(|other| *other == element).count() > 1,
                _ => {
                    read.contains(element)
                        && removes
                            .any(|remove| it.precedes(remove, &stuck) && adds().all(|other| it.precedes(other, remove)))
                }
            }
        };
        // `5, 6 and 2 more are lost: …; 7 is there, …`
        it.is_about_stuck()
            && parts[0].split("; ").all(|part| {
                let how = [
                    "lost",
                    "missing from a stale read",
                    "missing",
                    "there",
                    "back",
                    "listed more than once",
                ]
                .into_iter()
                .find(|how| part.contains(&format!(" is {how}")) || part.contains(&format!(" are {how}")));
                let named = part
                    .split(" is ")
                    .next()
                    .unwrap_or(part)
                    .split(" are ")
                    .next()
                    .unwrap_or(part);
                let named = named.split(" and ").next().unwrap_or(named).split(", ");
                how.is_some_and(|how| {
                    named
                        .into_iter()
                        .all(|element| so(&element.parse().expect("a value"), how))
                })
            })
    }),
    (
        "§ has {} from an operation that failed: client {} {} and was told that it failed {}; nobody else had supplied {} by {} (an \
         aborted read).",
        |it, parts| {
            let (value, client, interval, end) = (parts[0], parts[1], parts[3], parts[5]);
            let shows = |operation: &Operation| {
                brings(operation).is_some_and(|it_brings| it.history.value(it_brings).to_string() == value)
            };
            let refused = |(_, other): &&(OperationId, Operation)| other.output == Some(Output::Done(false));
            let is_named = |other: &Operation| {
                other.client.to_string() == client
                    && it.history.clock().interval(other.call, other.returned) == interval
                    && shows(other)
            };
            let in_history = it.others.iter().filter(refused).map(|(_, other)| other);
            it.is_about_stuck()
                && end == it.end()
                && parts[4] == value
                && in_history.chain(&it.history.import().failed).any(is_named)
                && !it.others.iter().any(|one| !refused(&one) && shows(&one.1))
        },
    ),
    (
        "No order of the operations begun by time {} makes the answer of § true{}. Nothing could have made it true, whichever of the other operations \
         happened, unless that was the initial state: --initial {}.",
        |it, parts| it.is_plain(parts) && it.refusal.core.len() == 1 && it.may_begin_so(parts[2]),
    ),
    (
        "No order of the operations begun by time {} makes the answer of § true{}. Nothing could have made it true, whichever of the other operations \
         happened.",
        |it, parts| it.is_plain(parts) && it.refusal.core.len() == 1,
    ),
    (
        "No order of the operations begun by time {} makes the answer of § true{}. The {} operations of the core contradict each other, whichever of \
         the others happened.",
        |it, parts| it.is_plain(parts) && it.refusal.core.len().to_string() == parts[2],
    ),
    (
        "No order of the operations begun by time {} explains the answers known by then, as the method \"{}\" proves; which few operations contradict \
         each other could not be shown within the budget.",
        |it, parts| {
            parts[0] == it.end()
                && it.refusal.said_by.is_some_and(|method| method.name() == parts[1])
                && it.refusal.core.is_empty()
        },
    ),
];

impl Claims<'_> {
    /// Checks that the named states are those of the nearest orders. The laws check that such orders exist.
    fn is_plain(&self, parts: &[&str]) -> bool {
        let held = match &self.refusal.states[..] {
            [] => String::new(),
            [only] => format!("; the nearest orders leave the key holding {only}"),
            [first @ .., last] => format!(
                "; the nearest orders leave the key holding {} or {last}",
                first.join(", ")
            ),
        };
        self.is_about_stuck() && parts[0] == self.end() && parts[1] == held
    }
}

/// Returns whether the second operation of the sentence replaced the observed value, after all that had written it.
fn is_overwritten(it: &Claims<'_>, parts: &[&str]) -> bool {
    let (between, writer) = (it.spoken(1), it.spoken(2));
    let bringers = it.bringers();
    it.tells_found(parts)
        && it.precedes(&between, &it.stuck())
        && it.precedes(&writer, &between)
        && changes_or_sees_another(it, &between)
        && bringers
            .iter()
            .any(|bringer| bringer.call == writer.call && bringer.op == writer.op)
        && bringers.iter().all(|bringer| it.precedes(bringer, &between))
}

/// Returns whether `between` shows a value different from the observed one.
fn changes_or_sees_another(it: &Claims<'_>, between: &Operation) -> bool {
    let Some(found) = it.found() else {
        return false;
    };
    match (between.op, between.output) {
        (Op::Write { value, .. }, _)
        | (Op::Cas { to: value, .. }, Some(Output::Done(true)))
        | (Op::Read { .. }, Some(Output::Value(value))) => !it.same(value, found),
        _ => false,
    }
}
