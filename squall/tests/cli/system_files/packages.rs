//! The starter, the guide and the examples, which need packages of Debian. `make test-system-files` runs these.

use super::Lab;
use super::failures::lose_a_write;
use crate::{Called, run_printed, squall_unsaved};
use std::fs;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

fn sweep_example(name: &str, options: &[&str]) -> Called {
    let file = format!("{ROOT}/examples/servers/{name}.toml");
    squall_unsaved(&[&["sweep", "--system", &file], options].concat())
}

#[test]
#[ignore = "needs python3"]
fn the_starter_passes_and_loses_a_write_as_its_comment_says() {
    let lab = Lab::new("");
    lab.call("new server mine").assert_ends(0, &["mine/system.toml"]);
    let lab = Lab(lab.0.join("mine"));
    let sweep = "sweep crashes -j1 --verify-determinism off";
    lab.squall_unsaved(&format!("{sweep} --seeds 0..1"))
        .assert_ends(0, &["PASS"]);
    lab.squall_unsaved(&format!("{sweep} --set system.choices=sync=no"))
        .assert_ends(100, &[]);
}

#[test]
#[ignore = "needs python3"]
fn slowly_the_starter_passes_its_default_sweep() {
    let lab = Lab::new("");
    lab.call("new server mine").assert_ends(0, &["mine/system.toml"]);
    Lab(lab.0.join("mine"))
        .squall_unsaved("sweep")
        .assert_ends(0, &["PASS"]);
}

#[test]
#[ignore = "needs gdb"]
fn gdb_opens_a_core() {
    let lab = lose_a_write("--shrink off");
    let dumped = lab.squall("replay out/failures/g-set--lost --break-at 200 --dump dump");
    let gdb = dumped
        .out
        .lines()
        .chain(dumped.err.lines())
        .find(|line| line.contains("dump/n0/core"));
    let folder = lab.0.display();
    let opened = run_printed(&format!(
        "cd \"{folder}\"; {} -batch -ex 'info threads' -ex bt",
        gdb.unwrap()
    ));
    opened.assert_ends(0, &["LWP", "in serve ()", "in main ()"]);
}

#[test]
#[ignore = "needs redis-server and python3-redis"]
fn redis_does_what_the_guide_says() {
    let lab = Lab::new("");
    let read = |name: &str| fs::read_to_string(format!("{ROOT}/docs/guide/files/{name}")).unwrap();
    lab.write("redis_client.py", &read("redis_client.py"));
    let builtin = read("redis.toml");
    let (servers, _) = builtin.split_once("url = ").unwrap();
    let with_program = format!("{servers}command = '/usr/bin/python3 {{here}}/redis_client.py'");
    for file in [&builtin, &with_program] {
        lab.write("system.toml", file);
        let sweep = "sweep crashes -j1 --verify-determinism off --shrink off --set disk.safe_append=true";
        lab.squall_unsaved(sweep).assert_ends(100, &["g-set/lost"]);
        let mended = file.replace("--appendonly yes", "--appendonly yes --appendfsync always");
        lab.write("system.toml", &mended);
        lab.squall(&format!("{sweep} --seeds 0..1")).assert_ends(0, &["PASS"]);
    }
}

#[test]
#[ignore = "needs redis-server and python3-redis"]
fn slowly_the_default_sweep_of_sentinel_finds_a_lost_write() {
    sweep_example("sentinel", &["--shrink", "off"]).assert_ends(100, &["g-set/lost"]);
}

/// Builds a copy of an example with the command in its system file's comment. Its client and its test must then pass
/// under crashes.
fn build_and_sweep_example(name: &str) {
    let lab = Lab::new("");
    for entry in fs::read_dir(format!("{ROOT}/examples/servers/{name}")).unwrap() {
        let path = entry.unwrap().path();
        // The other entries are left from a build in the checkout.
        if path.extension().is_some_and(|extension| extension != "test") {
            fs::copy(&path, lab.0.join(path.file_name().unwrap())).unwrap();
        }
    }
    let file = lab.read("system.toml");
    let build = file.lines().find_map(|line| line.strip_prefix("#   ")).unwrap();
    // Go would otherwise ask Git about the checkout, which the tests hide from it.
    let build = format!("cd \"{}\"; export GOFLAGS=-buildvcs=false; {build}", lab.0.display());
    run_printed(&build).assert_ends(0, &[]);
    let swept = lab.squall_unsaved("sweep crashes --seeds 0..1 --verify-determinism off");
    swept.assert_ends(0, &["succeeded", "read ", "write ", "test durability 1 of 1"]);
}

#[test]
#[ignore = "needs what go/system.toml names"]
fn the_client_and_the_test_in_go_pass() {
    build_and_sweep_example("go");
}

#[test]
#[ignore = "needs what java/system.toml names"]
fn the_client_and_the_test_in_java_pass() {
    build_and_sweep_example("java");
}

#[test]
#[ignore = "needs what nats.toml names"]
fn slowly_the_default_sweep_of_nats_finds_a_lost_write() {
    // An earlier run may show that its late syncs leave replicas different, or that a server turns JetStream off for
    // good after one `ENOSPC`.
    let known = ["--set", "expect.known=['g-set/diverged', 'recovers/serve-not-served']"];
    sweep_example("nats", &known).assert_ends(100, &["g-set/lost"]);
}

#[test]
#[ignore = "needs what payments/system.toml names"]
fn the_default_sweep_of_the_payments_finds_their_mistake_and_the_mended_job_passes() {
    let cheaply = ["-j1", "--verify-determinism", "off", "--shrink", "off"];
    let found = sweep_example("payments/system", &cheaply);
    found.assert_ends(100, &["test/payments/exit", "test_each_payment_is_booked_once"]);
    let mended = [
        "kills",
        "deploys",
        "--seeds",
        "0..2",
        "--set",
        "system.choices=job=book_once",
    ];
    let passed = sweep_example("payments/system", &[&mended[..], &cheaply].concat());
    passed.assert_ends(0, &["test payments 4 of 4"]);
}

#[test]
#[ignore = "needs python3-pytest"]
fn pytest_imports_from_its_directory_and_leaves_no_real_file() {
    let test = "[[test]]\nname = 'unit'\nphase = 'end'\ndirectory = '{here}'\ncommand = '/usr/bin/python3 -m pytest'\n";
    let lab = Lab::new(&format!("{}{test}", super::SERVER));
    lab.write("shop.py", "PRICE = 3\n");
    lab.write(
        "test_shop.py",
        "import shop\ndef test_price():\n    assert shop.PRICE == 3\n",
    );
    lab.run_calm().assert_ends(0, &["test unit 1 of 1"]);
    assert!(!lab.0.join("__pycache__").exists() && !lab.0.join(".pytest_cache").exists());
}

#[test]
#[ignore = "needs etcd-server, python3-etcd3 and openssl"]
fn slowly_a_client_of_grpc_reaches_etcd_by_name_over_tls() {
    let lab = Lab::new(
        r#"[[process]]
name = "etcd"
command = """etcd --listen-client-urls https://0.0.0.0:2379 --advertise-client-urls https://n0:2379
  --cert-file cert --key-file key"""
ready = "ready to serve client requests"
[[test]]
name = "put"
phase = "end"
command = """/usr/bin/python3 -c 'import etcd3; etcd3.client("n0", ca_cert="cert", timeout=5).put("k", "v")'"""
"#,
    );
    let make = "openssl req -x509 -newkey rsa:2048 -nodes -keyout key -out cert -days 36500 -subj /CN=n0 \
                -addext subjectAltName=DNS:n0";
    run_printed(&format!("cd \"{}\"; {make}", lab.0.display())).assert_ends(0, &[]);
    let [cert, key] = ["cert", "key"].map(|name| format!("files.{name} = '''{}'''\n", lab.read(name)));
    let text = lab
        .read("system.toml")
        .replace("[[test]]", &format!("{cert}{key}[[test]]"));
    lab.write("system.toml", &(text + &cert));
    // The certificate is valid from today on.
    lab.squall("run calm --seed 0 --set system.date=2099-01-01")
        .assert_ends(0, &["test put 1 of 1"]);
}
