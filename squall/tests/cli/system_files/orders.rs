//! The example `orders`, which is converted from a Compose project.

use super::Lab;
use super::compose::parse;
use super::compose_keys::call_compose;
use crate::run_printed;
use serde_json::{Value, json};

const EXAMPLE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../examples/servers/orders");
const CHEAPLY: &str = "-j1 --verify-determinism off --shrink off";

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
fn slowly_its_json_is_what_compose_makes_of_its_yaml() {
    let lab = copy_example();
    let made = call_compose(&lab, "compose.yaml", &["--no-path-resolution"]).unwrap();
    let [made, stored] = [made, lab.read("compose.json")].map(|it| serde_json::from_str::<Value>(&it).unwrap());
    assert_eq!(made, stored);
}

#[test]
#[ignore = "needs what orders/system.toml names"]
fn a_short_sweep_passes() {
    let lab = copy_example_with_images();
    let swept = lab.squall_unsaved(&format!("sweep kills deploys --seeds 0..1 {CHEAPLY}"));
    swept.assert_ends(0, &["PASS 2 runs", "observe"]);
}

#[test]
#[ignore = "needs what orders/system.toml names"]
fn slowly_the_default_sweep_finds_each_mistake() {
    let lab = copy_example_with_images();
    for (mistake, signature) in [
        ("early-ack", "effect/shipped/missing"),
        ("fresh-key", "effect/charged/duplicated"),
    ] {
        let swept = lab.squall_unsaved(&format!("sweep {CHEAPLY} --set system.choices=mistake={mistake}"));
        swept.assert_ends(100, &[signature]);
    }
}
