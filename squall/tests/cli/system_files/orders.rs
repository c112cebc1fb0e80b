//! The example `orders`, which is converted from a Compose project.

use super::Lab;
use super::compose::parse;
use super::compose_keys::call_compose;
use crate::{Called, run_printed};
use serde_json::{Value, json};

const EXAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/servers/orders");

/// Returns a lab with a copy of the example, without its images.
fn copy_example() -> Lab {
    let lab = Lab::new("");
    let files = "app compose.json compose.yaml nginx.conf schema.sql system.toml";
    run_printed(&format!("cd '{EXAMPLE}' && cp -R {files} \"{}\"", lab.0.display())).assert_ends(0, &[]);
    lab
}

fn copy_example_with_images() -> Lab {
    let lab = copy_example();
    run_printed(&format!("'{EXAMPLE}/make-images' \"{}\"", lab.0.display())).assert_ends(0, &[]);
    lab
}

fn sweep(lab: &Lab, mistake: &str, options: &str) -> Called {
    let line = format!("sweep {options} --verify-determinism off --shrink off --set system.choices=mistake={mistake}");
    lab.squall_unsaved(&line.replace("  ", " "))
}

#[test]
fn its_processes_are_those_of_its_compose_file() {
    let lab = copy_example();
    lab.call("new server orders --from compose.json").assert_ends(0, &[]);
    let text = lab.read("orders/system.toml");
    assert_eq!(text.matches("TODO").count(), 1, "{text}");
    // The example's system file lies in the project itself.
    let converted = parse(&text.replace("{here}/..", "{here}"));
    let mut example = parse(&lab.read("system.toml").replace("\"{mistake}\"", "\"none\""));
    // Compose cannot say these.
    for process in example["process"].as_array_mut().unwrap() {
        let keys = process.as_object_mut().unwrap();
        keys.retain(|key, _| !["dependency", "fixture", "drains"].contains(&&**key));
    }
    assert_eq!(example["process"], converted["process"]);
    assert_eq!(example["test"], converted["test"]);
    assert_eq!(example["process"][0]["replicas"], json!(2));
}

#[test]
#[ignore = "needs docker-compose 5.5"]
fn its_json_is_what_compose_makes_of_its_yaml() {
    let lab = copy_example();
    let made = call_compose(&lab, "compose.yaml", &["--no-path-resolution"]).unwrap();
    let [made, stored] = [made, lab.read("compose.json")].map(|it| serde_json::from_str::<Value>(&it).unwrap());
    assert_eq!(made, stored);
}

#[test]
#[ignore = "needs what orders/system.toml names"]
fn a_short_sweep_finds_both_mistakes_and_passes_without_them() {
    let lab = copy_example_with_images();
    let short = "calls --seeds 0..2 -j1";
    sweep(&lab, "early-ack", short).assert_ends(100, &["effect/shipped/missing"]);
    sweep(&lab, "fresh-key", short).assert_ends(100, &["effect/charged/duplicated"]);
    sweep(&lab, "none", short).assert_ends(0, &["PASS"]);
}
