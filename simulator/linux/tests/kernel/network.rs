//! Connections between two nodes. `ports.c` and `buffers.c` compare the same rules with Linux, on the loopback.

use crate::lab::{Run, compile};

fn run_on_two_nodes(case: &str) -> String {
    let folder = tempfile::tempdir().unwrap();
    let program = compile("network", folder.path(), &[]);
    let mut run = Run::new(&program, &[case]);
    run.nodes = 2;
    run.rules.timer_slack = 50_000;
    run.run().output
}

#[test]
fn peers_see_a_process_die_and_its_port_lingers_for_a_minute_in_each_state() {
    let seen = "idle: \"\"\nbusy: ECONNRESET\nqueued: ECONNRESET\nnew: ECONNREFUSED\nwith SO_REUSEADDR: 0\n";
    assert_eq!(
        run_on_two_nodes("peer_never_closes"),
        format!("{seen}without: after 60 s\n")
    );
    assert_eq!(
        run_on_two_nodes("peer_closes_late"),
        format!("{seen}without: after 70 s\n")
    );
}

#[test]
fn bytes_wait_at_a_closed_socket_until_its_peer_has_room() {
    assert_eq!(
        run_on_two_nodes("slow_reader"),
        "written: 1048576\nwaiting: 262144\nread: 1048576\n"
    );
}

#[test]
fn a_loopback_address_reaches_no_other_node() {
    assert_eq!(run_on_two_nodes("from_loopback"), "tcp: EINVAL\nudp: EINVAL\n");
}

#[test]
fn a_thread_that_catches_up_with_its_sleeps_reads_no_packet_before_its_arrival() {
    assert_eq!(run_on_two_nodes("reads_among_sleeps"), "0 early");
}
