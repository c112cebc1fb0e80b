//! The binary formats: the log file of `raft-kv`, and the wire frames of `raft-core`.

use super::{RELEASES, frozen};
use raft_core::wire::{Decoder, Frame, Limits};
use raft_core::{Body, Configuration, Content, Entry, EntryId, HardState, Message, NodeId, RequestStamp, Snapshot};
use raft_kv::internal::{Command, LogFile, Store};
use simulator::DiskImage;

const LAST: EntryId = EntryId { term: 3, index: 9 };

fn members() -> Configuration {
    let ids = |ids: &[u64]| ids.iter().copied().map(NodeId).collect();
    Configuration {
        voters: ids(&[0, 1, 3]),
        outgoing: ids(&[0, 1, 2]),
        learners: ids(&[4]),
        learners_next: ids(&[2]),
    }
}

/// The file has three records: entries 1 to 4, a snapshot up to 2, and entries 4 to 6 of the next term.
#[test]
fn a_stored_log_file_gives_back_its_log_and_its_store() {
    for release in RELEASES {
        let bytes = std::fs::read(frozen(release).join("raft-kv.log")).unwrap();
        let recovered = LogFile::recover(&DiskImage::new(&bytes));
        assert!(!recovered.torn && !recovered.damaged);
        let state = recovered.state;
        assert_eq!(
            (state.hard_state.term, state.hard_state.voted_for),
            (2, Some(NodeId(3)))
        );
        let ids: Vec<_> = state.entries.iter().map(|entry| (entry.index, entry.term)).collect();
        assert_eq!(ids, [(3, 1), (4, 2), (5, 2), (6, 2)]);
        assert_eq!(state.entries[3].content, Content::Configuration(Box::new(members())));
        let snapshot = state.snapshot.unwrap();
        assert_eq!(
            (snapshot.last, &snapshot.configuration),
            (EntryId { term: 1, index: 2 }, &members())
        );
        let mut store = Store::decode(&snapshot.data).unwrap();
        let mut values = vec![store.get(1).to_string()];
        for entry in &state.entries {
            if let Content::Command(bytes) = &entry.content {
                assert!(store.apply(&Command::decode(bytes).unwrap(), entry.index).had_session);
                values.push(store.get(1).to_string());
            }
        }
        assert_eq!(values, ["a", "ab", "c"]);
    }
}

fn entries() -> Vec<Entry> {
    let contents = [
        Content::Noop,
        Content::Command(vec![b'x'; 200].into()),
        Content::Configuration(Box::new(members())),
    ];
    let entry = |(index, content)| Entry {
        index,
        term: 4,
        content,
    };
    (10..).zip(contents).map(entry).collect()
}

/// Returns a body of each kind, with no field at its default.
#[rustfmt::skip]
fn bodies() -> [Body; 12] {
    let (last, stamp) = (LAST, RequestStamp { round: 5, session: 6 });
    let (configuration, chunk) = (Box::new(members()), vec![b'y'; 200].into());
    [
        Body::PreVote { last },
        Body::PreVoteReply { granted: true },
        Body::RequestVote { last, transfer: true },
        Body::VoteReply { granted: true },
        Body::AppendEntries { prev: last, entries: entries(), commit: 8, quiesce: true, stamp },
        Body::AppendAccepted { match_index: 12, amnesia: true, stamp },
        Body::AppendRejected { prev_index: 11, hint: last, lost: true, stamp },
        Body::InstallSnapshot { last, configuration, offset: 16, total: 400, chunk, stamp },
        Body::SnapshotProgress { last, received: 216, stamp },
        Body::TimeoutNow,
        Body::ReadIndex { read: 7 },
        Body::ReadIndexReply { read: 7, index: Some(8) },
    ]
}

#[test]
fn stored_frames_decode_to_what_was_sent() {
    let limits = Limits::default();
    for release in RELEASES {
        for compression in ["plain", "lz4", "zstd"] {
            let mut decoder = Decoder::new(limits);
            decoder.push(&std::fs::read(frozen(release).join(format!("wire/{compression}.frames"))).unwrap());
            let mut next = || -> Frame { decoder.next_frame().unwrap().unwrap() };
            for body in bodies() {
                let (from, to) = (NodeId(1), NodeId(2));
                assert_eq!(
                    next().decode(&limits),
                    Ok(Message {
                        from,
                        to,
                        term: 300,
                        body
                    })
                );
            }
            assert_eq!(next().decode(&limits), Ok(entries().remove(1)));
            let snapshot = Snapshot {
                last: LAST,
                configuration: members(),
                data: vec![b'y'; 200].into(),
            };
            assert_eq!(next().decode(&limits), Ok(snapshot));
            assert_eq!(
                next().decode(&limits),
                Ok(HardState {
                    term: 300,
                    voted_for: Some(NodeId(1))
                })
            );
            decoder.finish().unwrap();
        }
    }
}
