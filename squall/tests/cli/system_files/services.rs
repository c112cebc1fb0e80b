//! Services as the unit: `replicas`, `hosts`, faults by name, rollouts, and the counts of each service.

use super::Lab;
use super::processes::TEST;
use serde_json::Value;

/// Returns a process that prints its name and its number, and takes 300 ms to get ready.
fn service(name: &str, keys: &str) -> String {
    format!(
        "[[process]]\nname = '{name}'\nready = 'is up'\n{keys}\n\
         command = 'bash -c \"sleep 0.3; echo {name} {{number}} on {{node}} is up; exec sleep 999\"'\n"
    )
}

fn open_shop() -> Lab {
    let services = [("pay-db", 1), ("api", 2), ("worker", 2)];
    let services = services.map(|(name, replicas)| service(name, &format!("replicas = {replicas}")));
    Lab::new(&(services.concat() + TEST))
}

impl Lab {
    /// Runs a scenario with one fault, whose keys are given, and traces it into `t.jsonl`.
    pub(super) fn run_fault(&self, chaos: &str, fault: &str) -> crate::Called {
        let head = format!("schema = 'squall-scenario/1'\nname = 'own'\ntime.chaos = '{chaos}'");
        self.write("own.toml", &format!("{head}\nfault = [{{ {fault} }}]\n"));
        self.squall("run own.toml --seed 0 --trace t.jsonl --capsule c.json")
    }

    /// Returns the lines of the latest run that have a text, in their order.
    pub(super) fn list_lines(&self, part: &str) -> Vec<String> {
        let trace = self.read("t.jsonl");
        let texts = trace.split('"').filter(|text| text.contains(part));
        texts.map(str::to_owned).collect()
    }
}

#[test]
fn replicas_follow_the_shared_nodes_and_are_numbered_from_1() {
    let text = service("api", "replicas = 2") + &service("db", "") + &service("worker", "replicas = 1");
    let lab = Lab::new(&format!("cluster.nodes = 2\n{text}{TEST}"));
    lab.squall("run calm --seed 0 --trace t.jsonl")
        .assert_ends(0, &["5 nodes"]);
    let mut lines = lab.list_lines(" is up");
    lines.sort();
    let expected = [
        "api 1 on n2",
        "api 2 on n3",
        "db 1 on n0",
        "db 2 on n1",
        "worker 1 on n4",
    ];
    assert_eq!(lines, expected.map(|line| format!("{line} is up")));
}

#[test]
fn a_host_name_resolves_to_each_replica_once() {
    let test = "[[test]]\nname = 'names'\nphase = 'end'\n\
                command = '''sh -c 'test $(getent ahostsv4 API.pay.example | grep -c STREAM) = 2' '''\n";
    let api = service(
        "api",
        "replicas = 2\nhosts = ['api.pay.example.', 'Api.Pay.Example', 'api']",
    );
    Lab::new(&format!("{api}{test}")).run_calm().assert_ends(0, &["PASS"]);
}

#[test]
fn mistakes_in_the_keys_of_a_service_have_their_place_and_a_remedy() {
    let lab = Lab::new("");
    for (keys, said) in [
        ("replicas = 2\nnodes = ['n0']", "both say where"),
        ("replicas = 0", "one number from 1"),
        ("hosts = ['https://pay.example']", "no address, scheme, port"),
        ("hosts = ['10.0.0.1']", "cannot be a host name"),
        ("hosts = ['n1']", "the name of a machine"),
        ("stop_signal = 'SIGNAP'", "no signal of Linux"),
        ("stop_grace = '30'", "with its unit"),
        ("stop_grace_period = '30s'", "did you mean `stop_grace`"),
        ("health = 'no-such-check'", "no program"),
        ("upgrade = { image = 'gone.tar' }", "gone.tar"),
    ] {
        lab.describe(&(service("api", keys) + TEST));
        let line = format!("system.toml:{}:", 5 + keys.lines().count());
        lab.run_calm().assert_ends(3, &[&line, said]);
    }
    lab.describe(&format!("cluster.nodes = 2\n{}", service("api", "replicas = 2")));
    lab.run_calm()
        .assert_ends(3, &["system.toml:3:", "`replicas` adds the nodes"]);
    lab.describe(&service("api.pay.example", ""));
    lab.run_calm().assert_ends(3, &["add hosts = [\"api.pay.example\"]"]);
}

#[test]
fn faults_take_the_name_of_a_process_and_reports_count_them_by_service() {
    let lab = open_shop();
    for (keys, counted) in [
        ("kind = 'isolate', target = 'api'", "api: isolate 3"),
        (
            "kind = 'impair', target = 'worker', loss = '50%'",
            "worker: impair-around 3",
        ),
        ("kind = 'crash', target = 'pay-db'", "pay-db: crash 3"),
        ("kind = 'pause', target = 'api worker'", "api: pause 6 worker: pause 6"),
        ("kind = 'disk-stall', target = 'api'", "api: disk-stall 3"),
        ("kind = 'clock-freeze', target = 'api'", "api: clock-freeze 3"),
        ("kind = 'stop', target = 'api', signal = 'USR1'", "api: sigusr1 3"),
        ("kind = 'cut-links', links = ['pay-db-api']", "api: cut 6 pay-db: cut 6"),
    ] {
        let called = lab.run_fault("3500ms", &format!("{keys}, every = '1s', for = '100ms', fires = 'off'"));
        called.assert_ends(0, &[&format!("services {counted} warning")]);
        lab.squall("replay c.json").assert_ends(0, &[counted]);
    }
    lab.run_fault("2s", "kind = 'crash', target = 'workr', at = '1s', for = '1s'")
        .assert_ends(3, &["own.toml:4:", "worker"]);

    let swept = lab.squall("sweep kills --seeds 0..1 --format json").json();
    let names: Vec<&Value> = swept["services"]
        .as_array()
        .unwrap()
        .iter()
        .map(|it| &it["name"])
        .collect();
    assert_eq!(names, ["api", "pay-db", "worker"]);
}

#[test]
fn deploys_roll_one_service_at_a_time_and_one_replica_after_the_other() {
    let lab = open_shop();
    lab.squall("run deploys --seed 1 --trace t.jsonl").assert_ends(0, &[]);
    let restarts = lab.list_lines(" is up").split_off(5);
    assert!(restarts.len() > 4, "{restarts:?}");
    for pair in restarts.windows(2) {
        let first_of = |name| pair[0].starts_with(&format!("{name} 1"));
        let second_of = |name| pair[1].starts_with(&format!("{name} 2"));
        assert!(
            ["api", "worker"].iter().all(|it| first_of(it) == second_of(it)),
            "{restarts:?}"
        );
    }

    // The second replica waits until the first is ready, although its turn has come.
    let fault = "kind = 'rolling-restart', target = 'api', at = '100ms', for = '10ms', gap = '0s'";
    lab.run_fault("2s", fault)
        .assert_ends(0, &["services api: sigterm 2 warning"]);
    let trace = lab.read("t.jsonl");
    assert!(trace.rfind("api 1 on n1 is up") < trace.rfind("squall:stop"));
}
