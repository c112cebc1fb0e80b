//! The machine that a node sees: its date, uptime, process ID, host name and cores, and the `id` of its input.

use crate::lab::{Lab, exit};
use crate::wrapped::{NODE, PYTHON, write_node};
use serde_json::Value;
use std::collections::BTreeSet;

/// Runs three nodes, and returns their log.
fn run(lab: &Lab, program: &str, options: &str) -> Vec<String> {
    let options = format!("--program '{program}' --workload echo --set cluster.nodes=3 {options}");
    lab.run_program(&options).passes();
    lab.read_log()
}

#[test]
fn each_node_has_its_own_name_and_the_cores_of_the_scenario() {
    let python = "import multiprocessing, platform, socket
names = socket.gethostname(), socket.getfqdn(), os.uname().nodename, platform.node(), os.environ['HOSTNAME']
assert socket.gethostbyaddr(socket.gethostbyname(names[0]))[0] == names[0]
cores = os.cpu_count(), multiprocessing.cpu_count(), os.sysconf('SC_NPROCESSORS_ONLN')
log(*set(names), *set(cores)); serve()";
    let javascript = "const os = require('os');
const seen = [os.hostname(), process.env.HOSTNAME, os.cpus().length, os.availableParallelism()];
new Set(seen).forEach((it) => console.error(it)); serve();";
    for (program, text) in [(PYTHON, python), (NODE, javascript)] {
        let mut log = run(&write_node(text), program, "--set system.cores=37");
        log.sort();
        assert_eq!(log, ["37", "37", "37", "n0", "n1", "n2"], "{program}");
    }
}

#[test]
fn each_life_has_its_own_process_id_on_a_machine_that_has_long_been_up() {
    let python = "assert time.monotonic() > 86400 and time.process_time() < 5; log(os.getpid()); serve()";
    let javascript = "require('assert')(require('os').uptime() > 86400 && process.uptime() < 5);
console.error(process.pid); serve();";
    for (program, text) in [(PYTHON, python), (NODE, javascript)] {
        let lab = write_node(text).with_fault(r#"kind = "crash", at = "100ms", target = "n0", for = "10ms""#);
        let log = run(&lab, program, "");
        assert_eq!(log.iter().collect::<BTreeSet<_>>().len(), 4, "{log:?}");
    }
}

#[test]
fn a_capsule_records_the_date() {
    // The first line would end the trial too, if that had another date.
    let lab = write_node("assert time.time() > 2e9\nserve(lambda: sys.exit(time.strftime('at %F %T')))");
    let options = format!("--program '{PYTHON}' --workload echo");
    lab.squall(&format!(
        "run short.toml --seed 1 --capsule it.json {options} --set system.date=2038-01-19T03:14:07Z"
    ))
    .exits(exit::PANIC);
    assert!(lab.read("it.json").contains(r#"date = \"2038-01-19T03:14:07Z\""#));
    lab.squall(&format!("replay it.json {options}"))
        .says("at 2038-01-19 03:14:07");
}

#[test]
fn a_wrong_date_is_refused() {
    let ran = Lab::new().run("--set system.date=2027-02-30");
    ran.exits(exit::USAGE).says("`system.date`").says("2027-03-01");
}

#[test]
fn every_built_in_scenario_begins_in_2027() {
    let lab = write_node("log(time.gmtime().tm_year); serve()");
    for scenario in ["calm --workload echo", "swarm --workload echo", "glomers-1"] {
        lab.squall(&format!(
            "run {scenario} --program '{PYTHON}' --seed 1 --trace trace.jsonl"
        ))
        .exits(0);
        assert_eq!(lab.read_log()[0], "2027", "{scenario}");
    }
}

#[test]
fn every_line_has_an_id_of_its_own() {
    // A node passes each request on to itself with the `id` that it had, and asks a service and its disk.
    let lab = write_node(
        "for line in sys.stdin:
    log(line.strip())
    m = json.loads(line)
    if m['src'].startswith('c'):
        handle(line)
        print(json.dumps(dict(m, src=m['dest'], body=dict(type='note', id='mine'))))
        for dest, kind in ('lin-tso', 'ts'), ('disk', 'list'):
            print(json.dumps(dict(src=m['dest'], dest=dest, body=dict(type=kind, msg_id=1))), flush=True)",
    );
    let log = run(&lab, PYTHON, "");
    let mut ids = BTreeSet::new();
    let mut kinds = BTreeSet::new();
    for line in &log {
        let message: Value = serde_json::from_str(line).unwrap();
        let is_note = message["body"]["id"] == "mine";
        assert_eq!(line.matches(r#""id""#).count(), 1 + usize::from(is_note), "{line}");
        assert!(ids.insert(message["id"].as_u64().unwrap()), "{line}");
        kinds.insert(message["body"]["type"].as_str().unwrap().to_owned());
    }
    assert_eq!(Vec::from_iter(kinds), ["echo", "init", "list_ok", "note", "ts_ok"]);
}
