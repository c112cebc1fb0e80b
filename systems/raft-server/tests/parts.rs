//! The parts of the server that need no cluster. They are compiled in here, which is far cheaper than the whole crate.

#[path = "../src/directories.rs"]
mod directories;
#[path = "../src/places.rs"]
mod places;
#[path = "../src/disk/records.rs"]
mod records;
#[path = "../src/refusal.rs"]
mod refusal;

use places::Places;
use raft_core::NodeId;
use records::Records;
use refusal::UnknownAddress;
use tokio::sync::oneshot::Receiver;
use tokio::sync::oneshot::error::TryRecvError;

#[test]
fn a_record_with_any_bit_flipped_is_not_found() {
    let record = records::frame(b"body", 0).unwrap();
    assert_eq!(records::find(&record, 0), Some(&b"body"[..]));
    for bit in 0..8 * record.len() {
        let mut damaged = record.clone();
        damaged[bit / 8] ^= 1 << (bit % 8);
        assert_eq!(records::find(&damaged, 0), None, "bit {bit}");
    }
}

#[test]
fn a_record_within_a_value_does_not_pass_for_a_record() {
    let inner = records::frame(b"forged", 0).unwrap();
    let outer = records::frame(&inner, 0).unwrap();
    assert_eq!(records::find(&outer, records::HEADER_BYTES), None);
}

#[test]
fn a_torn_log_is_read_up_to_its_last_whole_record() {
    let mut log = records::encode(&"first", 0).unwrap();
    // No later write may share a sector with this one.
    assert_eq!(log.len(), 512);
    log.extend(records::encode(&"second", 512).unwrap());
    for len in 0..=log.len() {
        let bytes = &log[..len];
        assert_eq!(Records { bytes, offset: 0 }.count(), len / 512, "{len} bytes");
    }
}

fn is_pushed_out(connection: &mut Receiver<()>) -> bool {
    connection.try_recv() == Err(TryRecvError::Closed)
}

#[test]
fn a_new_client_takes_the_place_of_the_one_that_has_been_idle_for_longest() {
    let places = Places::new(2);
    let (first, mut first_end) = places.admit();
    let (_second, mut second_end) = places.admit();
    first.set_idle(true);
    let (third, _third_end) = places.admit();
    assert!(third.is_queued && third.become_client());
    assert!(is_pushed_out(&mut second_end) && !is_pushed_out(&mut first_end));
}

#[test]
fn clients_that_wait_for_answers_shut_out_a_client_but_no_peer() {
    let places = Places::new(1);
    let (client, mut client_end) = places.admit();
    client.set_idle(false);
    let (later, _later_end) = places.admit();
    assert!(!later.become_client());
    assert!(later.become_peer());
    assert!(!is_pushed_out(&mut client_end));
}

#[test]
fn a_client_tells_a_missing_address_from_other_refusals() {
    let of_release = "this node has no address of n4: start n4 with all addresses, and try again";
    assert_eq!(UnknownAddress::of(NodeId(4)).to_string(), of_release);
    let error = refusal::decode(of_release.to_owned());
    assert!(UnknownAddress::has_caused(&error));
    assert_eq!(error.to_string(), of_release);
    assert!(!UnknownAddress::has_caused(&refusal::decode(
        "name 1 to 64 voters".to_owned()
    )));
}

#[test]
fn the_name_of_each_nested_directory_is_synced() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().canonicalize().unwrap();
    let mut synced = Vec::new();
    directories::create_with(&root.join("a/b/c"), |parent| {
        synced.push(parent.to_owned());
        Ok(())
    })
    .unwrap();
    assert_eq!(synced[..3], [root.join("a/b"), root.join("a"), root.clone()]);
    assert!(directories::create_with(&root, |_| Err(std::io::Error::other("the disk fails"))).is_err());
    directories::create(&root.join("d/e")).unwrap();
    assert!(root.join("d/e").is_dir());
}
