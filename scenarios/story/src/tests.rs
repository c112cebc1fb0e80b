//! Traces for the unit tests and for `tests/suite`: those of real runs, and written ones with events that runs rarely
//! have.

use serde_json::Value;
use simulator::internal::trace::format::{self, Trace};
use squall_engine::run::{RunOptions, RunReport, run};
use squall_engine::scenario;
use squall_engine::system::PlantedBug;

/// The trace of a run of a built-in scenario with three nodes.
pub(crate) fn traced(name: &str, seed: u64, bug: Option<&'static PlantedBug>) -> (Trace, RunReport) {
    let report = run_of(name, seed, bug, true);
    let trace = Trace {
        header: report.trace_header(name),
        events: report.trace.clone(),
        footer: report.trace_footer(),
    };
    (trace, report)
}

/// Performs that run. Without a trace it is cheaper.
pub(crate) fn run_of(name: &str, seed: u64, bug: Option<&'static PlantedBug>, trace: bool) -> RunReport {
    let builtin = raft_kv::find(name).expect("a built-in scenario");
    // The tests rely on particular runs, so these do not follow the defaults.
    let mut settings = vec![
        ("cluster.nodes", "3"),
        ("system.core_options", "false"),
        ("system.flow_control", "false"),
    ];
    if name == "leader-isolation" {
        settings.extend([("workload.think", "2ms..30ms"), ("fault.0.every", "1500ms..3s")]);
    }
    let settings: Vec<_> = settings
        .iter()
        .map(|&(key, value)| (key.into(), value.into()))
        .collect();
    let scenario = scenario::parse(builtin.name, builtin.text, &settings, &raft_kv::known()).expect("it is valid");
    let options = RunOptions {
        bug,
        trace,
        ..RunOptions::default()
    };
    run(&scenario, seed, options)
}

/// Builds a trace from these event lines, with `verdict` in its footer.
pub(crate) fn written<S: AsRef<str>>(lines: &[S], verdict: &str) -> Trace {
    let header = r#"{"schema":"squall-trace/2","tool":"t","scenario":"s","seed":"0x1","nodes":2,"clients":2,"clock":"ns","rng":"r"}"#;
    let footer = format!(
        r#"{{"verdict":{},"digest":"00","events":{},"end":100,"counts":{{}}}}"#,
        Value::from(verdict),
        lines.len()
    );
    let lines: String = lines.iter().map(|line| format!("{}\n", line.as_ref())).collect();
    let text = format!("{header}\n{lines}{footer}\n");
    format::read(text.as_bytes()).unwrap_or_else(|error| panic!("{error}"))
}

/// A node that shows its state, logs, names an event like one of ours, crashes and starts again.
pub(crate) const REMARKED: [&str; 6] = [
    r#"{"seq":1,"t":0,"node":0,"kind":"boot","squall:state":{"fresh":true,"whole":{"log":[],"view":0}}}"#,
    r#"{"seq":2,"t":5,"node":0,"kind":"timer","squall:state":{"changes":[{"path":["view"],"before":0,"after":1}]},"squall:log":[{"level":"warn","target":"vr","text":"late"}]}"#,
    r#"{"seq":3,"t":5,"node":0,"kind":"own:crash","cause":2,"type":7}"#,
    r#"{"seq":4,"t":6,"node":0,"kind":"timer","squall:state":{"changes":[{"path":["log","0"],"after":4}]}}"#,
    r#"{"seq":5,"t":7,"node":0,"kind":"crash"}"#,
    r#"{"seq":6,"t":8,"node":0,"kind":"restart","cause":5,"squall:state":{"fresh":true,"whole":{"view":1}}}"#,
];
