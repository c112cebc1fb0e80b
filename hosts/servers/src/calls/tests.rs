use super::call::{CoarseNames, Stage};
use super::table::{GROUP_NAMES_MAX, Row, Table};
use super::trials::{Candidate, Health, Scope, Shape, Trials};
use crate::file::tests::{SERVER, read_valid};
use crate::packets::requests::{Dialect, is_interim_reply, read_reply, read_request};
use crate::settings::KNOWN;
use simulator::Time;
use simulator::internal::call::CallEffect;
use squall_scenario::scenario;
use std::collections::BTreeSet;

const MILLISECOND: u64 = 1_000_000;

fn open_trials(seed: u64) -> Trials {
    let text = "schema = 'squall-scenario/1'\nname = 'calls'\ntime.chaos = '30s'\n";
    let scenario = scenario::parse("calls", text, &[], &KNOWN).unwrap();
    Trials::new(seed, Scope::All, Time::ZERO, &scenario, &read_valid(SERVER))
}

fn make_row(name: &str, effects: &[CallEffect]) -> Row {
    let mut row = Row::default();
    row.name = name.to_owned();
    row.is_answered = true;
    for effect in effects {
        row.fair.add(*effect);
    }
    row
}

fn offer(trials: &mut Trials, index: usize, row: &mut Row, stage: Stage, now: Time) -> Option<CallEffect> {
    row.made += 1;
    let health = Health {
        is_all_ready: stage != Stage::Starting,
        stage,
        is_other_down: false,
        served_at: now,
    };
    let call = Candidate {
        index,
        row,
        fair: row.fair,
        is_on_file: true,
    };
    trials.choose(call, health, now)
}

/// Returns the effects that the run of a seed gives a call which comes by at these milliseconds.
fn try_call(seed: u64, effects: &[CallEffect], times: impl Iterator<Item = u64>) -> Vec<CallEffect> {
    let mut trials = open_trials(seed);
    let mut row = make_row("api → psp: POST /charges", effects);
    let times = times.map(|time| Time(time * MILLISECOND));
    times
        .filter_map(|now| offer(&mut trials, 0, &mut row, Stage::Serving, now))
        .collect()
}

#[test]
fn a_round_of_seeds_gives_every_effect_to_a_call_that_a_run_makes_once() {
    let of_file = &CallEffect::ALL[..8];
    let of_http = [&[CallEffect::Kill, CallEffect::Hold], &CallEffect::ALL[8..]].concat();
    for effects in [of_file, &of_http] {
        for first in [0, 24, 240] {
            let seeds = first..first + 24;
            let tried: BTreeSet<_> = seeds.flat_map(|seed| try_call(seed, effects, 5_000..5_001)).collect();
            assert_eq!(tried, effects.iter().copied().collect(), "from the seed {first}");
        }
    }
}

#[test]
fn a_frequent_call_gets_all_effects_of_its_shape_in_one_run() {
    for seed in 0..6 {
        let struck: BTreeSet<_> = try_call(seed, &CallEffect::ALL, (0..29_000).step_by(50))
            .into_iter()
            .collect();
        let is_expected = |effect: &CallEffect| match Shape::of(seed) {
            Shape::Kills => *effect != CallEffect::PowerCut || seed > 0,
            Shape::Errors => !effect.kills() && (*effect != CallEffect::IoError || seed > 1),
            Shape::Patient => false,
        };
        assert_eq!(
            struck,
            CallEffect::ALL.into_iter().filter(is_expected).collect(),
            "{seed}"
        );
    }
}

/// Returns the pairs that the run of a seed tries on six calls of a shutdown. A kill or an error ends each shutdown.
fn try_shutdowns(seed: u64) -> BTreeSet<(usize, CallEffect)> {
    let mut trials = open_trials(seed);
    let mut rows: Vec<Row> = (0..6)
        .map(|step| make_row(&format!("db: write {step}"), &CallEffect::ALL[..8]))
        .collect();
    let mut tried = BTreeSet::new();
    for second in 8..29 {
        let now = Time(second * 1_000 * MILLISECOND);
        for (index, row) in rows.iter_mut().enumerate() {
            let Some(effect) = offer(&mut trials, index, row, Stage::Stopping, now) else {
                continue;
            };
            tried.insert((index, effect));
            if ![CallEffect::Hold, CallEffect::Delay].contains(&effect) {
                break;
            }
        }
        let mut start = make_row("db: open log", &[]);
        offer(&mut trials, 6, &mut start, Stage::Starting, now);
    }
    tried
}

#[test]
fn the_last_call_of_a_shutdown_gets_every_effect_although_the_earlier_ones_are_struck_too() {
    let patient = (0..24).filter(|seed| Shape::of(*seed) == Shape::Patient);
    let tried: BTreeSet<_> = patient.flat_map(try_shutdowns).collect();
    assert_eq!(tried.len(), 6 * 8, "{tried:?}");
}

#[test]
fn an_open_that_is_tried_again_at_once_fails_once_more() {
    let effects = [CallEffect::TooManyFiles];
    let mut runs = (0..24).map(|seed| try_call(seed, &effects, [5_000; 3].into_iter()));
    assert!(runs.any(|struck| struck == [CallEffect::TooManyFiles; 2]));
}

#[test]
fn no_call_is_struck_in_the_last_second_of_the_faults() {
    for seed in 0..24 {
        assert_eq!(try_call(seed, &CallEffect::ALL, 29_000..30_000), []);
    }
}

#[test]
fn the_names_beyond_the_bound_of_a_group_fold_into_one() {
    let mut table = Table::default();
    let mut add = |user: usize| {
        let index = table.find_or_add(format!("GET /users/{user}"), || CoarseNames {
            of_group: "GET (others)".to_owned(),
            of_rest: "(other requests)".to_owned(),
        });
        table[index].name.clone()
    };
    let names: BTreeSet<String> = (0..100).map(&mut add).collect();
    assert_eq!(names.len(), GROUP_NAMES_MAX + 1);
    assert_eq!([add(0), add(99)], ["GET /users/0", "GET (others)"]);
}

fn postgres(letter: u8, body: &[u8]) -> Vec<u8> {
    [&[letter][..], &(body.len() as u32 + 4).to_be_bytes(), body].concat()
}

#[test]
fn a_request_is_named_without_its_values() {
    let query = |text: &str| postgres(b'Q', format!("{text}\0").as_bytes());
    let mut dialect = Dialect::default();
    for (bytes, name) in [
        (b"add k 0 0 1\r\nx\r\n".to_vec(), Some("add")),
        (b"ff\r\na chunk".to_vec(), None),
        (
            b"POST /v1/orders/17?key=secret HTTP/1.1\r\n\r\n".to_vec(),
            Some("POST /v1/orders/#"),
        ),
        (
            b"*3\r\n$4\r\nhset\r\n$6\r\njob:42\r\n$1\r\nx\r\n".to_vec(),
            Some("HSET job:#"),
        ),
        (b"*3\r\n$3\r\nSET\r\n$5\r\nalice\r\n$1\r\nx\r\n".to_vec(), Some("SET")),
        (b"*2\r\n$4\r\nAUTH\r\n$7\r\npass:me\r\n".to_vec(), Some("AUTH")),
        (
            b"*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nINCR\r\n$3\r\na:b\r\n".to_vec(),
            Some("MULTI INCR a:b"),
        ),
        (query("commit"), Some("COMMIT")),
        (query("UPDATE \"orders\" SET note = 'from me'"), Some("UPDATE orders")),
        (query("select pg_advisory_lock(7)"), Some("SELECT pg_advisory_lock")),
        (
            postgres(b'P', b"s1\0INSERT INTO jobs VALUES ($1)\0\0\0"),
            Some("INSERT jobs"),
        ),
        (postgres(b'B', b"\0s1\0\0\0"), Some("INSERT jobs")),
        (b"ault\r\n$1\r\nx\r\n".to_vec(), None),
        (b"\x17\x03\x03\x00\x20 encrypted\n".to_vec(), None),
    ] {
        let request = read_request(&bytes, &mut dialect);
        assert_eq!(request.as_ref().map(|it| it.name.as_str()), name);
    }
}

#[test]
fn a_message_of_http_says_how_much_of_it_is_still_to_come() {
    let request = read_request(
        b"PUT /a HTTP/1.1\r\nContent-Length: 10\r\n\r\nabc",
        &mut Dialect::default(),
    );
    assert_eq!(request.unwrap().unsent, 7);
    let reply = read_reply(b"HTTP/1.0 402 Payment Required\r\ncontent-length: 2\r\n\r\n");
    assert_eq!((reply.kind.as_deref(), reply.unsent), (Some("402"), 2));
    assert_eq!(
        read_reply(b"-READONLY You can't write\r\n").kind.as_deref(),
        Some("READONLY")
    );
}

#[test]
fn only_a_continue_by_itself_is_an_interim_reply() {
    assert!(is_interim_reply(b"HTTP/1.1 100 Continue\r\n\r\n"));
    assert!(!is_interim_reply(b"HTTP/1.1 101 Switching Protocols\r\n\r\n"));
    assert!(!is_interim_reply(
        b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\n\r\n"
    ));
}
