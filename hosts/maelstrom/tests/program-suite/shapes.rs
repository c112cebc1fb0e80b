//! Correct programs of unusual shape pass, and a pass is earned.

use crate::lab::{Lab, Ran, exit};
use crate::lockstep::write_node;

const INCONCLUSIVE: i32 = 98;

/// `lin-kv` on the service of that name. It needs three nodes, and its errors have a spare `value`.
const SLOPPY_STORE: &str = r#"
init) case $line in *'"n2"'*) has_peers=true ;; *) has_peers=false ;; esac ;;
read | write | cas)
    field src; client=${value#\"c}; field msg_id; body="\"type\":\"$type\",\"msg_id\":$((value * 100 + ${client%\"}))"
    for name in key value from to; do
        case $line in *\"$name\":*) field $name; body="$body,\"$name\":$value" ;; esac
    done
    if $has_peers; then send '"lin-kv"' "$body"; fi ;;
read_ok | write_ok | cas_ok | error)
    field in_reply_to; client=$((value % 100)); body="\"type\":\"$type\",\"in_reply_to\":$((value / 100))"
    case $type in
    error) field code; body="$body,\"code\":$value,\"value\":0" ;;
    read_ok) field value; body="$body,\"value\":$value,\"code\":0" ;;
    esac
    send "\"c$client\"" "$body""#;

/// `g-counter` in memory. Each node tells the others its own sum every twenty seconds.
const SLOW_COUNTER: &str = r#"
boot) n0=0 n1=0 n2=0 n3=0 n4=0 wake_at=21000000000 ;;
init) field node_id; me=${value#\"}; me=${me%\"}; all=$line ;;
wake)
    wake_at=$((wake_at + 20000000000))
    for peer in n0 n1 n2 n3 n4; do
        case $all in *$peer*) send "\"$peer\"" "\"type\":\"tell\",\"of\":${me#n},\"sum\":$(($me))" ;; esac
    done ;;
tell) field of; peer=n$value; field sum; : $(($peer = value > $peer ? value : $peer)) ;;
add | read)
    if [ $type = add ]; then field delta; : $(($me += value)); fi
    field src; client=$value; field msg_id
    send "$client" "\"type\":\"${type}_ok\",\"in_reply_to\":$value,\"value\":$((n0 + n1 + n2 + n3 + n4))""#;

/// `kafka` with one key on one node. One poll in `EVERY` gets a message, and the others come back empty.
const LAZY_LOG: &str = r#"
boot) length=0 polls=0 ;;
send | poll | commit_offsets | list_committed_offsets)
    field src; client=$value; field msg_id; body="\"type\":\"${type}_ok\",\"in_reply_to\":$value"
    if [ $type = send ]; then field msg; : $((at$length = value)); body="$body,\"offset\":$length"; : $((length += 1)); fi
    if [ $type = poll ] && field 0 && [ $(((polls += 1) % EVERY)) = 0 ] && [ $value -lt $length ]; then
        body="$body,\"msgs\":{\"0\":[[$value,$((at$value))]]}"
    fi
    send "$client" "$body""#;

fn sweep(lab: &Lab, options: &str) -> Ran {
    lab.squall(&format!(
        "sweep --program 'sh node.sh' --shrink off --verify-determinism off --format human {options}"
    ))
}

fn pass_default_runs(seeds: u64) {
    for (node, options) in [
        (SLOPPY_STORE, "lin-kv"),
        (SLOW_COUNTER, "g-counter --set system.converge=25s"),
    ] {
        let ran = sweep(&write_node(node), &format!("--seeds 0..{seeds} --workload {options}"));
        ran.exits(0).says("of 4 scenarios").says("not tested");
    }
}

#[test]
fn correct_systems_of_unusual_shape_pass_their_default_scenarios() {
    pass_default_runs(3);
}

#[test]
#[ignore = "takes minutes; `make shapes` runs it"]
fn correct_systems_of_unusual_shape_pass_a_thousand_runs() {
    pass_default_runs(250);
}

#[test]
fn a_failure_without_faults_names_the_size_and_blames_no_fault() {
    let lab = write_node(SLOPPY_STORE);
    let ran = lab.run_program("--program 'sh node.sh' --workload lin-kv");
    ran.exits(exit::LIVENESS).says("with 1 node and no fault");
    let story = lab.squall("explain trace.jsonl");
    assert!(
        story.text.contains("How it happened") && !story.text.contains("faults end"),
        "{}",
        story.text
    );
}

#[test]
fn only_a_program_that_says_it_is_durable_is_restarted() {
    let options = "--seeds 0..2 --workload g-counter --set system.converge=25s --set system.durable=true";
    sweep(&write_node(SLOW_COUNTER), options)
        .exits(exit::SAFETY)
        .says("swarm g-counter/wrong-final-read");
}

#[test]
fn a_kind_of_request_that_never_succeeds_is_no_pass_of_a_sweep_or_of_its_merged_shards() {
    let refuse = r#"cas) field src; client=$value; field msg_id; send "$client" '"type":"error","code":10,"in_reply_to":'$value"#;
    let lab = write_node(&format!("{refuse} ;; {SLOPPY_STORE}"));
    let options = "calm --seeds 0..2 --workload lin-kv";
    sweep(&lab, options)
        .exits(INCONCLUSIVE)
        .says("no `cas` succeeded")
        .says("system.cas=false");
    sweep(&lab, &format!("{options} --set system.cas=false")).exits(0);
    for shard in 1..=2 {
        sweep(&lab, &format!("{options} --shard {shard}/2 --out part-{shard}"))
            .exits(0)
            .says("in this shard");
    }
    lab.squall("merge part-1 part-2")
        .exits(INCONCLUSIVE)
        .says("not-exercised/cas");
}

#[test]
fn the_last_polls_go_on_until_they_have_caught_up_but_not_for_ever() {
    let options = "--program 'sh node.sh' --workload kafka --set workload.keys=1";
    write_node(&LAZY_LOG.replace("EVERY", "3"))
        .run_program(options)
        .passes();
    let never = write_node(&LAZY_LOG.replace("EVERY", "100000"));
    never.run_program(options).fails(exit::SAFETY, "kafka/unseen");
}

#[test]
fn a_set_that_takes_zero_for_nothing_is_found() {
    let node = r#"boot) list= ;;
        add | read) if [ $type = add ] && field element && [ $value != LOST ]; then list=$list,$value; fi
        field src; client=$value; field msg_id
        send "$client" "\"type\":\"${type}_ok\",\"in_reply_to\":$value,\"value\":[${list#,}]""#;
    let options = "calm --seeds 0..6 --workload g-set --set cluster.nodes=1 --set time.chaos=1s";
    sweep(&write_node(&node.replace("LOST", "none")), options).exits(0);
    sweep(&write_node(&node.replace("LOST", "0")), options)
        .exits(exit::SAFETY)
        .says("g-set/lost");
}

#[test]
fn a_log_that_takes_zero_for_nothing_is_found() {
    let options = "--program 'sh node.sh' --workload kafka --set workload.keys=1 --set workload.edge_values=20%";
    let correct = LAZY_LOG.replace("EVERY", "1");
    write_node(&correct).run_program(options).passes();
    let wrong = correct.replace("at$length = value", "at$length = value ? value : 7");
    write_node(&wrong).run_program(options).exits(exit::SAFETY);
}

#[test]
fn a_program_that_is_too_slow_to_converge_is_told_of_the_setting() {
    sweep(&write_node(SLOW_COUNTER), "calm --seeds 0..1 --workload g-counter")
        .exits(exit::SAFETY)
        .says("`system.converge`");
}

#[test]
fn a_log_without_committed_offsets_passes_once_it_says_so() {
    let refuse = r#"*_offsets) field src; client=$value; field msg_id; send "$client" '"type":"error","code":10,"in_reply_to":'$value"#;
    let lab = write_node(&format!("{refuse} ;; {}", LAZY_LOG.replace("EVERY", "1")));
    let options = "calm --seeds 0..2 --workload kafka --set workload.keys=1 --set cluster.nodes=1";
    sweep(&lab, options).exits(INCONCLUSIVE).says("system.commits=false");
    sweep(&lab, &format!("{options} --set system.commits=false")).exits(0);
}
