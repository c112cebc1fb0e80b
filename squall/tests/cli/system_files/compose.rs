//! `squall new server --from`. The inputs have the form that `docker compose config --format json` prints.

use super::Lab;
use super::images::Root;
use serde_json::{Value, json};

/// Returns the text of the system file.
fn convert(lab: &Lab, services: &Value) -> String {
    lab.write(
        "compose.json",
        &json!({ "name": "shop", "services": services }).to_string(),
    );
    lab.call("new server made --from compose.json")
        .assert_ends(0, &["wrote made/system.toml"]);
    lab.read("made/system.toml")
}

fn parse(text: &str) -> Value {
    serde_json::to_value(text.parse::<toml::Table>().unwrap()).unwrap()
}

#[test]
fn a_converted_project_runs_without_an_edit() {
    let lab = Lab::new("");
    lab.write("init.sql", "mounted");
    let script = "[ \"$$1|$$ODD|$$(cat /init/a.sql)\" = \"it's #1; |\\\"$${0%sh}\\$$x\n\\\\|mounted\" ]";
    let services = json!({
        "db": { "image": "store:1", "restart": "always", "healthcheck": { "test": ["CMD", "probe", "localhost"] } },
        "migrate": {
            "image": "store:1", "entrypoint": ["sh", "-xc"], "command": [script, "sh", "it's #1; "],
            "environment": { "ODD": "\"$$x\n\\" },
            "volumes": [{ "type": "bind", "source": lab.0.join("init.sql"), "target": "/init/a.sql" }],
            "depends_on": { "db": { "condition": "service_healthy" } },
        },
        "web": {
            "build": { "context": "." }, "command": ["store", "serve", "sync"], "deploy": { "replicas": 2 },
            "depends_on": { "migrate": { "condition": "service_completed_successfully" } },
        },
    });
    lab.write(
        "compose.json",
        &json!({ "name": "shop", "services": services }).to_string(),
    );
    let saves = [
        "docker save -o made/store-1.tar store:1",
        "docker save -o made/shop-web.tar shop-web:latest",
    ];
    lab.call("new server made --from compose.json").assert_ends(0, &saves);
    let file = parse(&lab.read("made/system.toml"));
    assert_eq!(file["process"][0]["supervised"], true);
    assert_eq!(file["process"][1]["nodes"], json!(["n1", "n2"]));
    assert_eq!(file["process"][1]["after"], json!(["migrate"]));
    assert_eq!(file["test"][2]["after"], json!(["db-healthy"]));

    let root = Root::new(&lab);
    root.write("/bin/probe", "#!/bin/sh\n[ $1 = db ]\n");
    for name in ["made/store-1.tar", "made/shop-web.tar"] {
        root.save(&lab, name, &json!({}));
    }
    let called = lab.call("run calm --seed 0 --system made/system.toml");
    called.assert_ends(0, &["db-recovers 1 of 1"]);
}

#[test]
fn values_stay_text_and_add_no_key() {
    let lab = Lab::new("");
    let odd = "x\"\n[[test]]\r\u{1b}\u{7f}'''\"\"\"\\";
    let services = json!({ odd: {
        "image": "a", "environment": { odd: odd, "PORT": "010", "ON": "true", "UNSET": null, "BRACES": "{node}" },
        "user": odd, odd: 1, "container_name": odd.repeat(2), "depends_on": { odd.repeat(3): {} },
        "healthcheck": { "test": ["CMD-SHELL", odd] }, "secrets": [{ "source": odd }],
    } });
    let text = convert(&lab, &services);
    let file = parse(&text);
    assert_eq!(
        file["process"][0]["env"],
        json!({ odd: odd, "PORT": "010", "ON": "true", "BRACES": "{{}node}" })
    );
    assert_eq!(file["process"][0].as_object().unwrap().len(), 4, "{text}");
    assert_eq!(file.get("test"), None);
    for todo in [
        "TODO: the variable UNSET had no value",
        "TODO: `user:",
        "its health check",
    ] {
        assert!(text.contains(todo), "{text}");
    }
}

#[test]
fn a_program_gets_the_braces_of_its_compose_file() {
    let lab = Lab::new("");
    let braces = "{node} {here} {adress} {ip} {{}node} {{node}}";
    lab.write("mounted", braces);
    // Without its braces, no name can be replaced in what is expected.
    let script = "for got in \"$$1\" \"$$BRACES\" \"$$(cat /mounted)\"; do
        IFS='{}'; set -- $$got; IFS=.; [ \"$$*\" = '.node. .here. .adress. .ip. ...node. ..node.' ] || exit 1
    done; [ $$(pwd) = /{'node'} ]";
    let services = json!({
        "check": {
            "image": "store:1", "entrypoint": ["sh", "-xc", script, "sh", braces], "working_dir": "/{node}",
            "environment": { "BRACES": braces },
            "volumes": [{ "type": "bind", "source": lab.0.join("mounted"), "target": "/mounted" }],
        },
        "web": {
            "image": "store:1", "command": ["store", "serve", "sync"], "healthcheck": { "test": ["CMD", "probe", "localhost"] },
            "depends_on": { "check": { "condition": "service_completed_successfully" } },
        },
    });
    convert(&lab, &services);
    let root = Root::new(&lab);
    root.write("/bin/probe", "#!/bin/sh\n");
    root.save(&lab, "made/store-1.tar", &json!({}));
    let called = lab.call("run calm --seed 0 --system made/system.toml");
    called.assert_ends(0, &["check 1 of 1"]);
    assert!(!called.err.contains("nothing replaces"), "{}", called.err);
}

#[test]
fn a_process_gets_the_name_that_others_use() {
    let lab = Lab::new("");
    let services = json!({
        "a": { "image": "a", "container_name": "shop-db", "hostname": "other", "network_mode": "service:n1" },
        "n1": { "image": "a", "environment": { "URL": "pg://shop-db:5432/x", "ALSO": "other,n1" } },
    });
    let text = convert(&lab, &services);
    let file = parse(&text);
    assert_eq!(
        [&file["process"][0]["name"], &file["process"][1]["name"]],
        ["shop-db", "service-n1"]
    );
    assert_eq!(file["cluster"]["nodes"], 1);
    assert!(text.contains("other does not resolve. Replace it by shop-db"), "{text}");
    assert!(text.contains("n1 does not resolve. Replace it by service-n1"), "{text}");
}

#[test]
fn a_mounted_file_is_copied_only_from_the_project() {
    let lab = Lab::new("");
    let outside = lab.0.with_file_name("outside");
    std::fs::write(&outside, "private").unwrap();
    std::os::unix::fs::symlink(&outside, lab.0.join("link")).unwrap();
    lab.write(".env", "private");
    let sources = [outside, lab.0.join("link"), lab.0.join(".env"), lab.0.join("store")];
    let volumes = sources.map(|source| json!({ "type": "bind", "source": source, "target": "/file" }));
    let text = convert(&lab, &json!({ "a": { "image": "a", "volumes": volumes } }));
    assert_eq!(parse(&text)["process"][0].get("files"), None, "{text}");
    assert_eq!(
        text.matches("TODO: /").count() + text.matches("TODO:\n").count(),
        4,
        "{text}"
    );
}

#[test]
fn other_input_is_refused_and_nothing_is_overwritten() {
    let lab = Lab::new("");
    for (input, what) in [
        (
            "services:\n  db:\n    image: a\n",
            "docker compose config --format json",
        ),
        ("[]", "it has no `services`"),
        (r#"{"services": {"db": {}}}"#, "has neither `image` nor `build`"),
        (
            r#"{"services": {"db": {"image": "a", "command": {}}}}"#,
            "has an invalid `command`",
        ),
        (r#"{"services": {"db": {"image": "a; rm x"}}}"#, "cannot be the image"),
        (r#"{"services": {"db": {"image": "a", "scale": "x"}}}"#, "`replicas`"),
        (
            r#"{"services": {"db": {"image": "a", "scale": 65}}}"#,
            "more containers",
        ),
    ] {
        lab.write("compose.json", input);
        lab.call("new server made --from compose.json")
            .assert_ends(3, &["compose.json", what]);
        assert!(!lab.0.join("made").exists());
    }
    let text = convert(&lab, &json!({ "db": { "image": "a" } })) + "# mine\n";
    lab.write("made/system.toml", &text);
    lab.call("new server made --from compose.json")
        .assert_ends(3, &["exists already"]);
    assert_eq!(lab.read("made/system.toml"), text);
}
