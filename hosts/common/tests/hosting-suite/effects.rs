//! The workload `effects`: its script is driven against an imagined service, and the history is judged.

use serde_json::{Value, json};
use simulator::internal::supervisor::{Restart, Shutdown};
use simulator::{ClientId, Duration, NodeId, Time};
use squall_engine::prelude::SettingValue::{Flag, Word};
use squall_engine::scenario::{self, KnownNames, Scenario};
use squall_hosting::workload::effects::{Effect, EffectKeys};
use squall_hosting::workload::settings::{DUPLICATES, FOR_CLIENTS, WORKLOAD};
use squall_hosting::workload::{DURABLE, Settings, SettingsError, Workload, to_answer, to_body};
use squall_run::operation::{Operation, Reply};
use squall_run::system::own_workload::{Aftermath, Loss, OperationRecord, OwnScript, OwnWorkload};
use squall_run::verdict::{Failure, FailureKind};
use squall_scenario::parameters::Parameters;

const SECOND: u64 = 1_000_000_000;
const FAULTS_END: Time = Time(10 * SECOND);
/// An identifier of the fault phase, and the first that is made after it.
const EARLY: &str = "sq00n00001x";
const LATE: &str = "sq00n10001x";
const OK: u64 = 0;
const REFUSED: u64 = 11;
const UNKNOWN: u64 = 13;

fn load(workload: &'static str) -> Scenario {
    let known = KnownNames {
        settings: &FOR_CLIENTS,
        has_files: true,
        ..KnownNames::new("servers")
    };
    let text =
        "schema = 'squall-scenario/1'\nname = 'calm'\ncluster.nodes = 1\nworkload.clients = 1\ntime.chaos = '10s'";
    let mut scenario = scenario::parse("calm", text, &[], &known).unwrap();
    scenario.set(&WORKLOAD, Word(workload));
    scenario
}

fn name(name: &str) -> EffectKeys<'_> {
    EffectKeys {
        name,
        ..EffectKeys::default()
    }
}

/// The only client of a run. Each of its operations takes a millisecond.
struct Client {
    workload: Workload,
    script: Box<dyn OwnScript>,
    records: Vec<OperationRecord>,
    now: Time,
    aftermath: Aftermath,
    restarting_until: Time,
}

impl Client {
    fn new() -> Self {
        Self::with(&load("effects"), &[name("shipped")])
    }

    fn with(scenario: &Scenario, effects: &[EffectKeys<'_>]) -> Self {
        let effects = Vec::from_iter(effects.iter().map(|keys| Effect::read(*keys).unwrap())).leak();
        let workload = Workload::new(Settings::read_with_effects(scenario, effects).unwrap(), scenario);
        Self {
            script: workload.script(ClientId(0), &Parameters::new(scenario, 0)),
            workload,
            records: Vec::new(),
            now: Time::ZERO,
            aftermath: Aftermath {
                faults_end: FAULTS_END,
                calm_from: FAULTS_END,
                has_faults: false,
            },
            restarting_until: Time::ZERO,
        }
    }

    fn exchange(&mut self, operation: Operation, response: Value) -> Result<(), String> {
        self.script.note_invoked(&operation);
        let reply = self.script.read_reply(&operation, to_answer(response).reply)?;
        let call = self.now;
        self.now = call + Duration::from_millis(1);
        let event = 2 * self.records.len() as u64;
        self.records.push(OperationRecord {
            process: 0,
            call,
            event,
            operation,
            returned: (reply != Reply::Unknown).then_some((self.now, reply)),
            end: Some(event + 1),
            command: (0, event),
            applied: None,
        });
        Ok(())
    }

    /// Sends [`EARLY`] in the fault phase, and again for as long as the script asks. The last of `codes` repeats.
    fn ask(mut self, codes: &[u64]) -> Self {
        let value = json!({ "type": "do", "id": EARLY }).to_string().into();
        let mut next = Some(Operation::Append { key: 0, value });
        while let Some(operation) = next.filter(|_| self.now < FAULTS_END) {
            let code = codes[self.records.len().min(codes.len() - 1)];
            self.exchange(operation, answer(code)).unwrap();
            next = self.script.find_repeat().map(|(operation, pause)| {
                self.now += pause;
                operation
            });
        }
        self
    }

    /// Makes the last operations. [`EARLY`] now gets `code`, and `observe` is given the second and the effect.
    fn finish(&mut self, code: u64, observe: impl Fn(u64, &str) -> Value) -> Result<Option<Failure>, String> {
        self.now = self.now.max(FAULTS_END);
        self.script.note_aftermath(self.aftermath);
        loop {
            assert!(self.now.0 < 200 * SECOND, "the run does not end");
            self.script.note_restarting(self.now < self.restarting_until);
            let due = self.script.find_due(FAULTS_END, self.now);
            if due > self.now {
                self.now = due;
                continue;
            }
            let Some((operation, _)) = self.script.draw_last() else {
                break;
            };
            let request = to_body(&operation).unwrap();
            let response = match request["effect"].as_str() {
                Some(effect) => observe(self.now.0 / SECOND, effect),
                None if request["id"] == EARLY => answer(code),
                None => answer(OK),
            };
            self.exchange(operation, response)?;
        }
        assert_eq!(self.script.count_left(), 0);
        Ok(judge(&self.workload, &self.records))
    }

    /// Returns the signature of a run in which [`EARLY`] is seen as often as `times` says for each second.
    fn watch(&mut self, code: u64, times: impl Fn(u64) -> usize) -> String {
        let failure = self.finish(code, |second, _| list(times(second))).unwrap();
        failure.map_or_else(|| "pass".to_owned(), |failure| failure.signature)
    }
}

fn judge(workload: &Workload, records: &[OperationRecord]) -> Option<Failure> {
    let records = Vec::from_iter(records);
    workload.judge(&records, &workload.record(&records))
}

fn answer(code: u64) -> Value {
    match code {
        OK => json!({ "type": "do_ok" }),
        _ => json!({ "type": "error", "code": code, "text": "it is down" }),
    }
}

fn list(times: usize) -> Value {
    json!({ "type": "observe_ok", "value": ([vec![EARLY; times], vec![LATE]].concat()) })
}

#[test]
fn each_outcome_has_its_own_counts() {
    let [missing, duplicated, unexpected] =
        ["missing", "duplicated", "unexpected"].map(|it| format!("effect/shipped/{it}"));
    let pass = "pass".to_owned();
    for (codes, verdicts) in [
        (&[OK][..], [&missing, &pass, &duplicated]),
        (&[UNKNOWN, REFUSED, OK], [&missing, &pass, &duplicated]),
        (&[REFUSED], [&pass, &unexpected, &unexpected]),
        (&[UNKNOWN], [&pass, &pass, &duplicated]),
        // The first attempt may have taken effect, however many are refused after it.
        (&[UNKNOWN, REFUSED], [&pass, &pass, &duplicated]),
    ] {
        for (times, verdict) in verdicts.into_iter().enumerate() {
            let found = Client::new().ask(codes).watch(codes[codes.len() - 1], |_| times);
            assert_eq!(&found, verdict, "{codes:?}, {times} times");
        }
    }
}

#[test]
fn only_an_unknown_request_is_repeated_and_one_that_was_put_off_is_taken_up_again() {
    assert_eq!(Client::new().ask(&[OK]).records.len(), 1);
    assert_eq!(Client::new().ask(&[REFUSED]).records.len(), 1);
    assert_eq!(Client::new().ask(&[UNKNOWN, UNKNOWN, OK]).records.len(), 3);
    let mut client = Client::new().ask(&[UNKNOWN, REFUSED]);
    assert!(client.now < FAULTS_END);
    assert_eq!(client.watch(OK, |_| 0), "effect/shipped/missing");
}

#[test]
fn an_effect_may_come_until_its_time_is_up_and_so_may_a_duplicate() {
    let watch = |times: fn(u64) -> usize| Client::new().ask(&[OK]).watch(OK, times);
    assert_eq!(watch(|second| usize::from(second >= 40)), "pass");
    assert_eq!(watch(|second| usize::from(second >= 41)), "effect/shipped/missing");
    assert_eq!(
        watch(|second| 1 + usize::from(second >= 40)),
        "effect/shipped/duplicated"
    );
    assert_eq!(
        watch(|second| 1 + usize::from(second < 11)),
        "effect/shipped/duplicated"
    );
}

#[test]
fn an_effect_that_was_seen_must_stay_even_if_its_request_is_unknown() {
    let failure = Client::new()
        .ask(&[UNKNOWN])
        .finish(UNKNOWN, |second, _| list(usize::from(second < 20)));
    let failure = failure.unwrap().unwrap();
    assert_eq!(failure.signature, "effect/shipped/missing");
    assert!(failure.message.contains("has shown must stay"), "{}", failure.message);
    // A replica that lags may lack it for a while.
    assert_eq!(
        Client::new().ask(&[OK]).watch(OK, |second| usize::from(second != 11)),
        "pass"
    );
}

#[test]
fn the_time_does_not_run_while_a_fault_can_delay_the_effect() {
    let late = |second: u64| usize::from(second >= 50);
    let changes: [fn(&mut Client); 3] = [
        |client| client.restarting_until = Time(20 * SECOND),
        |client| client.aftermath.calm_from = Time(20 * SECOND),
        |client| client.aftermath.has_faults = true,
    ];
    for change in changes {
        for (times, verdict) in [
            (&late as &dyn Fn(u64) -> usize, "pass"),
            (&|_| 0, "effect/shipped/missing"),
        ] {
            let mut client = Client::new().ask(&[OK]);
            change(&mut client);
            assert_eq!(client.watch(OK, times), verdict);
        }
    }
}

#[test]
fn an_observer_without_a_final_answer_gives_no_verdict() {
    for (answers_until, times) in [(0, 1), (30, 0), (30, 1)] {
        let observe = |second, _: &str| {
            if second < answers_until {
                list(times)
            } else {
                answer(UNKNOWN)
            }
        };
        let failure = Client::new().ask(&[OK]).finish(OK, observe).unwrap().unwrap();
        assert_eq!(failure.kind, FailureKind::Inconclusive);
        assert_eq!(failure.signature, "effect/shipped/unobserved");
        assert!(failure.details.contains("it is down"));
    }
    let observe = |second, _: &str| if second < 50 { answer(UNKNOWN) } else { list(1) };
    assert_eq!(Client::new().ask(&[OK]).finish(OK, observe), Ok(None));
}

#[test]
fn a_text_counts_for_the_one_identifier_in_it() {
    let finish = |texts: Value| Client::new().finish(OK, |_, _| json!({ "type": "observe_ok", "value": texts }));
    assert_eq!(finish(json!([format!("order:{LATE}|paid")])), Ok(None));
    for stranger in ["ghost", "sq07n00001x", ""] {
        let failure = finish(json!([LATE, stranger])).unwrap().unwrap();
        assert_eq!(failure.signature, "effect/shipped/unexpected");
        assert!(failure.message.contains("Nobody has asked"));
    }
    assert!(
        finish(json!([format!("{LATE} {LATE}")]))
            .unwrap_err()
            .contains("several identifiers")
    );
    assert!(finish(json!([7])).unwrap_err().contains("a list of texts"));
    assert!(
        Client::new()
            .finish(OK, |_, _| json!({ "type": "observe_ok" }))
            .is_err()
    );
}

#[test]
fn a_history_without_a_confirmed_request_is_no_pass() {
    let mut client = Client::new();
    client
        .finish(OK, |_, _| json!({ "type": "observe_ok", "value": [] }))
        .unwrap();
    client.records[0].returned = None;
    let failure = judge(&client.workload, &client.records).unwrap();
    assert_eq!(failure.kind, FailureKind::Inconclusive);
}

#[test]
fn a_known_duplicate_does_not_hide_another_effect() {
    let mut scenario = load("effects");
    scenario.expect.known_failures = vec!["effect/charged".to_owned()];
    let mut client = Client::with(&scenario, &[name("charged"), name("shipped")]).ask(&[OK]);
    let failure = client.finish(OK, |_, effect| list(if effect == "charged" { 2 } else { 0 }));
    let failure = failure.unwrap().unwrap();
    assert_eq!(failure.signature, "effect/charged/duplicated");
    assert_eq!(failure.others[0].signature, "effect/shipped/missing");
}

fn excuse(workload: &Workload, records: &[OperationRecord], at: Time) -> String {
    let failure = judge(workload, records).unwrap();
    let restart = Restart {
        at,
        node: NodeId(0),
        shutdown: Shutdown::Kill,
        is_of_child: false,
    };
    match workload.excuse(&failure, records, &[restart], &|records| judge(workload, records)) {
        None => failure.signature,
        Some(Loss::Allowed) => "allowed".to_owned(),
        Some(Loss::Unclaimed(other) | Loss::Unexplained(other)) => other.signature,
    }
}

#[test]
fn a_restart_beyond_the_claim_excuses_only_the_loss_of_an_earlier_request() {
    let nothing = json!({ "type": "observe_ok", "value": [] });
    for (durable, seen, verdict) in [
        (Some(false), list(0), "allowed"),
        (None, list(0), "durable/unstated"),
        (Some(true), list(0), "effect/shipped/missing"),
        (Some(false), list(2), "effect/shipped/duplicated"),
        (Some(false), nothing, "effect/shipped/missing"),
    ] {
        let mut scenario = load("effects");
        if let Some(durable) = durable {
            scenario.set(&DURABLE, Flag(durable));
        }
        let mut client = Client::with(&scenario, &[name("shipped")]).ask(&[OK]);
        client.finish(OK, |_, _| seen.clone()).unwrap();
        assert_eq!(excuse(&client.workload, &client.records, Time(SECOND)), verdict);
    }
}

#[test]
fn an_unknown_outcome_allows_whatever_a_success_or_a_refusal_does() {
    let at_least_once = EffectKeys {
        ok: Some("1.."),
        ..name("mailed")
    };
    for codes in [[OK], [UNKNOWN]] {
        let mut client = Client::with(&load("effects"), &[at_least_once]).ask(&codes);
        assert_eq!(client.watch(codes[0], |_| 3), "pass");
    }
}

#[test]
fn among_several_processes_a_restart_excuses_no_later_request_and_a_lossless_node_none() {
    let mut scenario = load("effects");
    scenario.set(&DURABLE, Flag(false));
    let mut client = Client::with(&scenario, &[name("shipped")]);
    client.now = Time(2 * SECOND);
    let mut client = client.ask(&[OK]);
    client.finish(OK, |_, _| list(0)).unwrap();
    let workload = client.workload.for_several_processes();
    let missing = "effect/shipped/missing";
    assert_eq!(excuse(&workload, &client.records, Time(SECOND)), missing);
    assert_eq!(excuse(&workload, &client.records, Time(3 * SECOND)), "allowed");
    let workload = workload.with_lossless_nodes(vec![NodeId(0)]);
    assert_eq!(excuse(&workload, &client.records, Time(3 * SECOND)), missing);
}

/// Returns the signature of a run in which [`EARLY`] stays unknown, and has the effects that `has` says.
fn watch_unknown(effects: &[EffectKeys<'_>], has: impl Fn(u64, &str) -> bool) -> String {
    let mut client = Client::with(&load("effects"), effects).ask(&[UNKNOWN]);
    let failure = client.finish(UNKNOWN, |second, effect| match effect {
        "refunded" => json!({ "type": "observe_ok", "value": vec![EARLY; has(second, effect).into()] }),
        _ => list(has(second, effect).into()),
    });
    failure.unwrap().map_or_else(|| "pass".to_owned(), |it| it.signature)
}

#[test]
fn an_unknown_request_that_has_one_effect_must_have_the_others() {
    let effects = [name("shipped"), name("charged")];
    assert_eq!(watch_unknown(&effects, |_, _| false), "pass");
    assert_eq!(watch_unknown(&effects, |_, _| true), "pass");
    assert_eq!(
        watch_unknown(&effects, |_, it| it == "charged"),
        "effect/shipped/missing"
    );
    let optional = EffectKeys {
        unknown: Some("0..1"),
        ..name("shipped")
    };
    assert_eq!(
        watch_unknown(&[optional, name("charged")], |_, it| it == "charged"),
        "pass"
    );
}

#[test]
fn a_success_that_shows_late_has_the_settled_effects_observed_again() {
    let slow = EffectKeys {
        within: Some("90s"),
        ..name("charged")
    };
    let effects = [name("shipped"), slow];
    assert_eq!(watch_unknown(&effects, |second, _| second > 70), "pass");
    let half_done = watch_unknown(&effects, |second, it| second > 70 && it == "charged");
    assert_eq!(half_done, "effect/shipped/missing");
}

#[test]
fn a_saga_may_refund_a_charge_unless_it_has_shipped() {
    let charged = EffectKeys {
        refused: Some("0..1"),
        ..name("charged")
    };
    let refunded = EffectKeys {
        name: "refunded",
        ok: Some("0"),
        ..charged
    };
    let effects = [charged, refunded, name("shipped")];
    assert_eq!(watch_unknown(&effects, |_, it| it != "shipped"), "pass");
    assert_eq!(watch_unknown(&effects, |_, _| true), "effect/refunded/unexpected");
}

#[test]
fn a_mistake_in_an_effect_names_its_key() {
    let find_key = |keys| Effect::read(keys).unwrap_err().key;
    for text in ["", "a/b", "a b"] {
        assert_eq!(find_key(name(text)), "name");
    }
    for text in ["", "..", "..1", "-1", "2..1", "once", "1.5", "0..=1", "99999999999"] {
        assert_eq!(
            find_key(EffectKeys {
                refused: Some(text),
                ..name("a")
            }),
            "refused",
            "{text}"
        );
    }
    for text in ["30", "-1s", "2h"] {
        assert_eq!(
            find_key(EffectKeys {
                within: Some(text),
                ..name("a")
            }),
            "within"
        );
    }
    assert_eq!(Settings::read(&load("effects")).unwrap_err(), SettingsError::NoEffects);
    let effects = vec![Effect::read(name("a")).unwrap()].leak();
    let stray = Settings::read_with_effects(&load("g-set"), effects);
    assert_eq!(stray.unwrap_err(), SettingsError::StrayEffects("g-set"));
}

#[test]
fn a_set_without_duplicates_holds_an_element_at_most_as_often_as_it_was_added() {
    let mut scenario = load("g-set");
    scenario.set(&DUPLICATES, Flag(false));
    scenario.set(&DURABLE, Flag(false));
    let workload = Workload::new(Settings::read(&scenario).unwrap(), &scenario);
    let record = |second: u64, request: Value, response: Option<Value>| OperationRecord {
        process: 0,
        call: Time(second * SECOND),
        event: 2 * second,
        operation: Operation::Append {
            key: 0,
            value: request.to_string().into(),
        },
        returned: response.map(|response| (Time(second * SECOND + 1), to_answer(response).reply)),
        end: Some(2 * second + 1),
        command: (0, second),
        applied: None,
    };
    let add = json!({ "type": "add", "element": 7 });
    let mut records = vec![
        record(1, add.clone(), None),
        record(2, add, Some(json!({ "type": "add_ok" }))),
        record(
            20,
            json!({ "type": "read" }),
            Some(json!({ "type": "read_ok", "value": [7, 7] })),
        ),
    ];
    assert_eq!(judge(&workload, &records), None);
    records.remove(0);
    // No restart explains it.
    assert_eq!(excuse(&workload, &records, Time(5 * SECOND)), "g-set/duplicated");
}
