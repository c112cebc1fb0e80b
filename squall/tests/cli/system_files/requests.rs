//! The requests in the stories of running servers, and the commands that a story and its page print.

use super::{CLIENT, Lab, SERVER};
use crate::{Called, run_printed};

/// A web service that takes an order, and notes it in Redis, which keeps nothing on its disk.
const SHOP: &str = r#"
cluster.nodes = 2
system.durable = true
[[process]]
name = "redis"
nodes = ["n0"]
command = "redis-server --protected-mode no --save ''"
[[process]]
name = "web"
nodes = ["n1"]
command = "/usr/bin/python3 web.py"
files."web.py" = '''
import http.server, redis
class Shop(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        name = self.rfile.read(int(self.headers["Content-Length"]))
        try:
            count = redis.Redis("redis").hincrby("orders", name)
        except redis.RedisError:
            return self.send_error(503)
        self.send_response(201)
        self.end_headers()
        self.wfile.write(b"count=%d" % count)
http.server.HTTPServer(("", 8000), Shop).serve_forever()
'''
[[test]]
name = "twice"
phase = "faults"
command = "/usr/bin/python3 test.py"
files."test.py" = '''
import sys, time, urllib.request
def order(name):
    while True:
        try:
            return urllib.request.urlopen("http://web:8000/orders", name).read()
        except OSError:
            time.sleep(0.5)
order(b"cheese-7")
for number in range(40):
    order(b"other-%d" % number)
    time.sleep(0.05)
sys.exit(0 if order(b"cheese-7") == b"count=2" else "cheese-7 was forgotten")
'''
"#;

/// Runs a line in a shell, in the folder of the lab.
fn paste(lab: &Lab, line: &str) -> Called {
    run_printed(&format!("cd \"{}\" && {line}", lab.0.display()))
}

fn find_command(story: &str) -> &str {
    let line = story.lines().find(|line| line.contains(" explain "));
    line.unwrap_or_else(|| panic!("{story}"))
}

fn find_replay(page: &str) -> String {
    let (_, head) = page.split_once("id=\"head\">").unwrap();
    let head: serde_json::Value = serde_json::from_str(head.split_once("</script>").unwrap().0).unwrap();
    head["replay"].as_str().unwrap().to_owned()
}

#[test]
#[ignore = "needs redis-server and python3-redis"]
fn a_story_has_the_requests_to_a_web_service_and_its_commands_to_redis() {
    let lab = Lab::new(SHOP);
    let stop = "[[fault]]\nkind = 'stop'\ntarget = 'redis'\nsignal = 'KILL'\nat = '1s'\nfor = '2s'\n";
    lab.write(
        "kill.toml",
        &format!("schema = 'squall-scenario/1'\nname = 'kill'\n{stop}"),
    );
    lab.squall("run kill.toml --seed 0 --trace trace.jsonl")
        .assert_ends(100, &[]);
    let parts = [
        "`POST /orders cheese-7`",
        "`201 Created count=1`",
        "web (n1) sends redis (n0) `HINCRBY orders cheese-7 1`, and gets `1`",
        "redis (n0) its process redis gets SIGKILL",
        "its connection to port 6379 of redis (n0) is refused",
        "tests (c0) the test twice has exited with code 1",
    ];
    lab.call("explain trace.jsonl").assert_ends(0, &parts);
    // The advice for a longer story never leads back to the same one.
    lab.call("explain trace.jsonl --lines 20")
        .assert_ends(0, &["--lines 300"]);
    let longest = lab.call("explain trace.jsonl --lines 10000");
    longest.assert_ends(0, &["(left out: "]);
    assert!(!longest.out.contains("--lines"), "{}", longest.out);
}

#[test]
fn each_command_of_a_story_and_of_its_page_works_when_it_is_pasted() {
    let lab = Lab::new(&format!("{CLIENT}{}", SERVER.replace("sync", "nosync")));
    let crash = "[[fault]]\nkind = 'crash'\ntarget = 'any'\nat = '1s'\nfor = '1s'\n";
    let head = "schema = 'squall-scenario/1'\nname = 'crash'\ntime.chaos = '3s'\nworkload.operations = 4\n";
    lab.write("crash.toml", &format!("{head}{crash}"));
    lab.squall("sweep crash.toml --seeds 0..1 -j1 --shrink first")
        .assert_ends(100, &[]);
    // The files of a failure are made from its capsule.
    let story = lab.read("out/failures/g-set--lost/explained.txt");
    paste(&lab, find_command(&story)).assert_ends(0, &["store (n0)", "and misses `add"]);
    let page = lab.read("out/failures/g-set--lost/view.html");
    paste(&lab, &find_replay(&page)).assert_ends(0, &["REPRODUCED"]);
    // These are made from the trace of a seed.
    lab.squall("run crash.toml --seed 0 --trace trace.jsonl")
        .assert_ends(100, &[]);
    let story = lab.call("explain trace.jsonl --lines 1").out;
    paste(&lab, find_command(&story)).assert_ends(0, &["How it happened"]);
    let page = lab.call("view trace.jsonl -o -").out;
    paste(&lab, &find_replay(&page)).assert_ends(100, &["g-set/lost"]);
}
