//! `squall new server --from`. The inputs have the form that `docker compose config --format json` prints.

use super::Lab;
use super::images::Root;
use crate::Called;
use serde_json::{Value, json};
use std::fs;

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

pub(super) fn parse(text: &str) -> Value {
    serde_json::to_value(text.parse::<toml::Table>().unwrap()).unwrap()
}

/// Converts services whose image is `store:1`, and saves that.
fn convert_with_image(lab: &Lab, project: &Value) -> String {
    lab.write("compose.json", &project.to_string());
    let saved = ["docker save -o made/store-1.tar store:1"];
    lab.call("new server made --from compose.json").assert_ends(0, &saved);
    let root = Root::new(lab);
    root.add_program("/bin/bash".as_ref(), "/bin/bash");
    root.add_program("/usr/bin/getent".as_ref(), "/bin/getent");
    root.save(lab, "made/store-1.tar", &json!({}));
    lab.read("made/system.toml")
}

fn run_calm(lab: &Lab) -> Called {
    lab.call("run calm --seed 0 --system made/system.toml")
}

/// Returns the entry point of a service that ends unless each line of a script succeeds, and then serves.
fn serve_after(script: &str) -> Value {
    json!([
        "bash",
        "-exc",
        format!("{script}; : >/checked; exec store serve sync").replace('$', "$$")
    ])
}

#[test]
fn a_converted_project_runs_without_an_edit() {
    let lab = Lab::new("");
    fs::create_dir(lab.0.join("conf")).unwrap();
    lab.write("conf/site", "mounted");
    lab.write("key", "of the real file");
    let shared = json!({ "type": "volume", "source": "shared.files", "target": "/shared" });
    let script = "[ \"$$1|$$ODD\" = \"it's #1; |\\\"\\$$x\n\\\\\" ] && echo filled >/shared/note";
    let services = json!({
        "db": {
            "image": "store:1", "restart": "always", "container_name": "shop_db", "stop_signal": "SIGINT",
            "stop_grace_period": "1m30s", "networks": { "default": { "aliases": ["db.example"] } },
            "entrypoint": serve_after("[ $$ = 1 ]"), "healthcheck": { "test": ["CMD-SHELL", "[ -e /checked ]"] },
        },
        "sidecar": {
            "image": "store:1", "network_mode": "service:db", "init": true, "depends_on": { "db": {} },
            "entrypoint": ["bash", "-exc", "[ $$$$ != 1 ]; [ $$HOSTNAME = n0 ]; sleep 999"],
        },
        "migrate": {
            "image": "store:1", "entrypoint": ["sh", "-xc"], "command": [script, "sh", "it's #1; "],
            "environment": { "ODD": "\"$$x\n\\" }, "volumes": [shared],
            "depends_on": { "db": { "condition": "service_healthy" } },
        },
        "web": {
            "image": "store:1", "deploy": { "replicas": 2 }, "expose": ["80"], "hostname": "web-a", "user": "store",
            "links": ["db:linked"], "tmpfs": ["/opt/scratch:size=1m", "/dev/shm"],
            "configs": [{ "source": "motto" }], "secrets": [{ "source": "key" }],
            "volumes": [
                shared, { "type": "bind", "source": lab.0.join("conf"), "target": "/etc/app" },
                { "type": "volume", "target": "/own" },
            ],
            "depends_on": { "migrate": { "condition": "service_completed_successfully" } },
            "entrypoint": serve_after(
                r#"[ "$(ls /etc/app) $(cat /etc/app/site) $(cat /shared/note)" = 'site mounted filled' ]
                [ "$(cat /motto) $(cat /run/secrets/key)" = 'words of the real file' ]
                [ "$(cat /proc/sys/kernel/hostname) $(id -un)" = 'web-a store' ]
                : >/opt/scratch/file; mkdir /own/once
                for name in db shop_db db.example linked web-a; do getent ahostsv4 $name; done"#
            ),
        },
    });
    let project = json!({
        "name": "shop", "services": services, "configs": { "motto": { "content": "words" } },
        "secrets": { "key": { "file": lab.0.join("key") } },
    });
    let text = convert_with_image(&lab, &project);
    assert_eq!(text.matches("TODO").count(), 1, "{text}");
    assert!(!text.contains("of the real file\""), "{text}");
    assert_eq!(parse(&text)["process"][0]["stop_grace"], "90s");
    run_calm(&lab).assert_ends(0, &["3 nodes", "migrate 1 of 1"]);
}

#[test]
fn the_lines_that_comments_suggest_work() {
    let lab = Lab::new("");
    let script = r#"[ "$(cat /etc/zone) ${UNSET-absent}" = 'copied ' ]; [ -f /run/secrets/token ]; [ -f /far ]"#;
    let services = json!({
        "quiet": { "image": "store:1", "entrypoint": ["sleep", "999"] },
        "web": {
            "image": "store:1", "expose": ["80"], "depends_on": { "quiet": {} }, "entrypoint": serve_after(script),
            "healthcheck": { "test": ["CMD", "ls", "/checked"] },
            "environment": { "UNSET": null }, "secrets": [{ "source": "token" }], "configs": [{ "source": "far" }],
            "volumes": [{ "type": "bind", "source": "/etc/passwd", "target": "/etc/zone" }],
        },
    });
    let project = json!({
        "services": services, "secrets": { "token": { "environment": "TOKEN" } },
        "configs": { "far": { "external": true } },
    });
    let text = convert_with_image(&lab, &project);
    assert_eq!(text.matches("\n#   ").count(), 5, "{text}");
    run_calm(&lab).assert_ends(3, &["quiet"]);
    lab.write("made/zone", "copied");
    lab.write("made/system.toml", &text.replace("\n#   ", "\n"));
    run_calm(&lab).assert_ends(0, &["PASS"]);
}

#[test]
fn the_advice_on_jobs_hooks_limits_and_foreign_hosts_works() {
    let lab = Lab::new("");
    let volumes = json!([{ "type": "volume", "source": "data", "target": "/shared" }]);
    let script = "[ -e /shared/step ]; getent ahostsv4 pay.example; [ $(umask) -eq 77 ]; [ $(ulimit -n) -eq 99 ]";
    let services = json!({
        "seed": { "image": "store:1", "entrypoint": ["sh", "-c", ":"], "depends_on": { "web": {} } },
        "web": {
            "image": "store:1", "entrypoint": serve_after(script), "expose": ["80"], "volumes": volumes,
            "extra_hosts": ["pay.example=192.0.2.1"], "pre_start": [{ "command": ["cp", "/bin/sh", "/shared/step"] }],
            "healthcheck": { "test": ["CMD", "ls", "/checked"] }, "umask": "0077", "ulimits": { "nofile": 99 },
        },
    });
    let mut text = convert_with_image(&lab, &json!({ "services": services }));
    run_calm(&lab).assert_ends(3, &["web"]);
    let image = "image = '{here}/store-1.tar'";
    let mock = format!("[[process]]\nname = 'pay'\n{image}\nreplicas = 1\nfixture = true\nhosts = ['pay.example']\n");
    let step = format!(
        "[[test]]\nname = 'step'\nphase = 'setup'\nafter = []\n{image}\ncommand = 'cp /bin/sh /shared/step'\n\
         volumes.'/shared' = 'data'\n"
    );
    let script = "files.'/limits' = \"#!/bin/sh\\numask 0077; ulimit -n 99; exec \\\"$@\\\"\"";
    // Each edit is what a comment says, whose words it quotes.
    let mut follow = |advice: &str, old: &str, new: &str| {
        assert!(
            text.replace("\n# ", " ").contains(advice) && text.contains(old),
            "{advice}\n{text}"
        );
        text = text.replacen(old, new, 1);
    };
    let seed = "[[process]]\nname = \"seed\"\nreplicas = 1";
    follow(
        "make it a [[test]] with phase",
        seed,
        "[[test]]\nname = 'seed'\nphase = 'setup'",
    );
    follow("remove `replicas` and `ready`", "ready = \"\"\n", "");
    follow("add a mock of it", "# TODO: say", &format!("{mock}# TODO: say"));
    follow(
        "Make each step a [[test]]",
        "# TODO: say",
        &format!("{step}# TODO: say"),
    );
    follow(
        "name it in this `after`",
        "name = \"web\"",
        "name = 'web'\nafter = ['step']",
    );
    follow(
        "let a script call `ulimit`",
        "command = \"bash",
        "command = \"/limits bash",
    );
    follow(
        "and then `exec` the program",
        "volumes.",
        &format!("{script}\nvolumes."),
    );
    lab.write("made/system.toml", &text);
    run_calm(&lab).assert_ends(0, &["seed 1 of 1", "step 1 of 1"]);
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
    let keys: Vec<&String> = file["process"][0].as_object().unwrap().keys().collect();
    assert_eq!(keys.len(), 6, "{text}");
    assert_eq!(file["process"][0]["user"], odd);
    assert_eq!(file.get("test"), None);
    assert!(text.contains("TODO: the variable UNSET had no value"), "{text}");
}

#[test]
fn a_program_gets_the_braces_of_its_compose_file() {
    let lab = Lab::new("");
    let braces = "{node} {here} {adress} {ip} {{}node} {{node}}";
    // Without its braces, no name can be replaced in what is expected.
    let script = "for got in \"$$1\" \"$$BRACES\" \"$$(cat /mounted)\"; do
        IFS='{}'; set -- $$got; IFS=.; [ \"$$*\" = '.node. .here. .adress. .ip. ...node. ..node.' ] || exit 1
    done; [ $$(pwd) = /{'node'} ]";
    let services = json!({
        "check": {
            "image": "store:1", "entrypoint": ["sh", "-xc", script, "sh", braces], "working_dir": "/{node}",
            "environment": { "BRACES": braces },
            "configs": [{ "source": "mounted" }],
        },
        "web": {
            "image": "store:1", "command": ["store", "serve", "sync"],
            "healthcheck": { "test": ["CMD", "sh", "-xc", "[ $${#0} = 6 ]", "{node}"] },
            "depends_on": { "check": { "condition": "service_completed_successfully" } },
        },
    });
    let configs = json!({ "mounted": { "content": braces } });
    convert_with_image(&lab, &json!({ "services": services, "configs": configs }));
    let called = run_calm(&lab);
    called.assert_ends(0, &["check 1 of 1"]);
    assert!(!called.err.contains("nothing replaces"), "{}", called.err);
}

#[test]
fn a_process_gets_each_name_that_leads_to_it() {
    let lab = Lab::new("");
    let networks = json!({ "net": { "ipv4_address": "192.0.2.7", "aliases": ["pool"] } });
    let services = json!({
        "a.b": { "image": "a", "networks": networks },
        "n1": { "image": "a", "hostname": "pool", "extra_hosts": ["fixed=192.0.2.7"], "command": ["shop-a.b-1:80"] },
    });
    let text = convert(&lab, &services);
    let file = parse(&text);
    assert_eq!(file["process"][0]["name"], "a-b");
    assert_eq!(
        file["process"][0]["hosts"],
        json!(["a.b", "pool", "fixed", "shop-a.b-1"])
    );
    assert_eq!(file["process"][1]["hosts"], json!(["pool"]));
    assert!(text.contains("pool also leads to a-b"), "{text}");
    assert!(
        text.contains("n1 cannot be its host name. Replace it by service-n1"),
        "{text}"
    );
}

#[test]
fn only_files_of_the_project_are_mounted() {
    let lab = Lab::new("");
    let outside = lab.0.with_file_name("outside");
    fs::write(&outside, "private").unwrap();
    std::os::unix::fs::symlink(&outside, lab.0.join("link")).unwrap();
    fs::create_dir(lab.0.join("empty")).unwrap();
    let sources = [
        outside.to_str().unwrap(),
        "link",
        "../outside",
        "new/../../outside",
        ".",
        "empty",
        "./new",
    ];
    let volumes: Vec<Value> = (0..)
        .zip(sources)
        .map(|(number, source)| json!({ "type": "bind", "source": source, "target": format!("/{number}") }))
        .collect();
    let text = convert(&lab, &json!({ "a": { "image": "a", "volumes": volumes } }));
    let mounted = json!({ "/4": "{here}/..", "/5": "empty", "/6": "new" });
    assert_eq!(parse(&text)["process"][0]["volumes"], mounted, "{text}");
    assert_eq!(text.matches("\n#   volumes.").count(), 4, "{text}");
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
            r#"{"services": {"db": {"image": "a", "stop_grace_period": "1m30"}}}"#,
            "`stop_grace_period`",
        ),
        (
            r#"{"services": {"db": {"image": "a", "healthcheck": {"test": ["probe"]}}}}"#,
            "`healthcheck`",
        ),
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
