//! The files that a command writes about a program: they spare its source, and show its words as text.

use crate::guest::Guest;
use crate::lab::{Lab, exit};
use crate::lockstep::write_node;

#[test]
fn an_output_keeps_the_program_that_it_replaces() {
    let cases = [
        ("sh node.sh", "node.sh"),
        ("sh script --config=peers", "script"),
        ("sh script --config=peers", "peers"),
        ("sh -c 'exec sh script'", "script"),
        // Only this file's ending gives it away.
        ("sh outer", "node.sh"),
    ];
    for (program, input) in cases {
        let lab = write_node("none) ");
        lab.write("script", lab.read("node.sh"));
        lab.write("outer", ". ./node.sh");
        lab.write("peers", "n0");
        let before = lab.read(input);
        let options = format!("--program \"{program}\" --workload echo --history {input}");
        lab.run_program(&options).passes().says("the original is kept");
        assert_eq!(lab.read(&format!("{input}.orig")), before, "{program}");
    }
}

#[test]
fn an_output_keeps_the_module_that_it_replaces() {
    let lab = Lab::new();
    let module = Guest::new().echo().build();
    lab.write("module", &module);
    let options = "--program module --workload echo --seeds 0..1 --isolate --out out --junit module";
    lab.squall(&format!("sweep short.toml {options}")).exits(0);
    assert!(std::fs::read(lab.path("module.orig")).unwrap() == module);
}

#[test]
fn a_failures_summary_shows_the_programs_words_as_text() {
    let lab = write_node(r#"echo) send '"squall"' '"type":"fail","text":"no Option<Entry>\n```\n<img src=x>"'"#);
    let options = "--program 'sh node.sh' --workload echo --seeds 0..1 --shrink off --out out";
    lab.squall(&format!("sweep short.toml {options}")).exits(exit::SAFETY);
    let folder = lab.path("out/failures").read_dir().unwrap().next().unwrap().unwrap();
    let summary = std::fs::read_to_string(folder.path().join("summary.md")).unwrap();
    let (prose, _) = summary.split_once("```sh").unwrap();
    assert!(prose.contains(r"Option\<Entry\>"), "{summary}");
    assert!(!prose.replace(r"\<", "").contains('<'), "{summary}");
    assert!(summary.contains("\n````text\n"), "{summary}");
}
