//! Uses allocator counts to check how much memory the explanation and the page of a long trace take.

use simulator::trace::format::Reader;
use squall_engine::run::{RunOptions, run};
use squall_engine::scenario;
use squall_story::chronicle::{Chronicle, ChronicleBuilder};
use squall_story::explain::{LINES, Question};
use squall_story::view::SIZE_MAX;

/// Returns the trace of a storm that lasts for `chaos`, as a file has it.
fn record(chaos: &str) -> String {
    let settings = [
        ("cluster.nodes", "5"),
        ("workload.operations", "20000"),
        ("time.chaos", chaos),
    ];
    let settings = settings.map(|(key, value)| (key.to_owned(), value.to_owned()));
    let storm = raft_kv::find("storm").unwrap();
    let scenario = scenario::parse(storm.name, storm.text, &settings, &raft_kv::known()).unwrap();
    let options = RunOptions {
        trace: true,
        ..RunOptions::default()
    };
    let report = run(&scenario, 1, options);
    let lines = report.trace.iter().map(|event| event.fields.line().unwrap());
    let header = serde_json::to_string(&report.trace_header("storm")).unwrap();
    let footer = serde_json::to_string(&report.trace_footer()).unwrap();
    let lines: Vec<&str> = [&*header].into_iter().chain(lines).chain([&*footer]).collect();
    lines.join("\n")
}

fn read(text: &str) -> Chronicle {
    let mut reader = Reader::new(text.as_bytes()).unwrap().abbreviating();
    let mut builder = ChronicleBuilder::default();
    while let Some(event) = reader.next_event().unwrap() {
        builder.push(&event);
    }
    let (header, footer) = reader.ends();
    builder.finish(header, footer)
}

#[test]
fn each_further_event_takes_a_fraction_of_its_line() {
    let traces = ["15s", "60s"].map(record);
    let events = traces.each_ref().map(|text| read(text).footer.events);
    assert!(events[1] > events[0] + 25_000, "{events:?} events say little");
    // The difference leaves out what any trace takes: the page's scripts, the compressor and the unpacked blocks.
    let measure_per_event = |tool: &dyn Fn(&Chronicle)| {
        let peak = |text: &String| allocation_counter::measure(|| tool(&read(text))).bytes_max;
        let [short, long] = traces.each_ref().map(peak);
        (long - short) / (events[1] - events[0])
    };
    let question = Question { at: None, last: 6 };
    let explained = measure_per_event(&|chronicle| _ = chronicle.explain_within(question, LINES).unwrap());
    let viewed = measure_per_event(&|chronicle| _ = chronicle.render_page(SIZE_MAX));
    assert!(
        explained < 95 && viewed < 160,
        "bytes per event: {explained} to explain, {viewed} to view"
    );
}
