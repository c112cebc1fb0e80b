//! Lets the nodes of a run share the work on a command, which may be 128 KiB long.
//!
//! Every node hashes a command when it is appended, durable and applied, decodes it, copies its value into the store
//! and hashes that. After a restart it does so again. All of this depends only on the command's bytes, so it is done
//! once and kept here. A command is recognised by the address of its bytes, never by its index alone. So this saves
//! time and memory, and changes no result, even if two nodes have different commands at one index.

use super::protocol::Request;
use super::sound::sound;
use super::store::{Command, Written};
use std::cell::{OnceCell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use twox_hash::XxHash3_64;

/// The number of commands that are kept. Few runs have a longer log.
const KEPT: usize = 2048;
/// Up to this length, a command is hashed as fast as it is looked up.
const SHORT_BYTES_MAX: usize = 240;

/// Why a committed command can be decoded.
pub(super) const PROPOSED_HERE: &str = "what is committed was proposed by a node of this service";

/// A command, and what has been computed from it.
pub(super) struct SharedCommand {
    index: u64,
    /// While they are kept, no other command can have their address.
    bytes: Arc<[u8]>,
    digest: u64,
    decoded: OnceCell<Decoded>,
}

/// A command that some node has applied.
pub(super) struct Decoded {
    request: Request,
    pub(super) written: RefCell<Written>,
}

thread_local! {
    /// The latest commands, by their index modulo [`KEPT`].
    static COMMANDS: RefCell<Vec<Option<Rc<SharedCommand>>>> = const { RefCell::new(Vec::new()) };
}

impl SharedCommand {
    /// Returns what is known of the command in the entry at `index`, or `None` if it is too old to be kept.
    pub(super) fn of(index: u64, bytes: &Arc<[u8]>) -> Option<Rc<Self>> {
        Self::with(index, bytes, Rc::clone)
    }

    #[inline(always)]
    fn with<T>(index: u64, bytes: &Arc<[u8]>, read: impl FnOnce(&Rc<Self>) -> T) -> Option<T> {
        COMMANDS.with_borrow_mut(|commands| match commands.get(place_of(index)) {
            Some(Some(kept)) if Arc::ptr_eq(&kept.bytes, bytes) => Some(read(kept)),
            // A node that applies a long log again would replace every command before anyone has used it.
            Some(Some(kept)) if kept.index > index => None,
            _ => Some(read(Self::insert(commands, index, bytes))),
        })
    }

    #[inline(never)]
    fn insert<'a>(commands: &'a mut Vec<Option<Rc<Self>>>, index: u64, bytes: &Arc<[u8]>) -> &'a Rc<Self> {
        let place = place_of(index);
        if commands.len() <= place {
            commands.resize(place + 1, None);
        }
        commands[place].insert(Rc::new(Self {
            index,
            bytes: Arc::clone(bytes),
            digest: XxHash3_64::oneshot(bytes),
            decoded: OnceCell::new(),
        }))
    }

    /// Decodes the command, unless a node has done so before.
    pub(super) fn decode(&self) -> &Decoded {
        self.decoded.get_or_init(|| {
            let request = sound(Command::decode(&self.bytes), PROPOSED_HERE).into_request();
            Decoded {
                written: RefCell::new(Written::by(&request.operation)),
                request,
            }
        })
    }
}

impl Decoded {
    pub(super) fn command(&self) -> Command<'_> {
        Command::of(&self.request).expect("it was decoded from a command")
    }
}

fn place_of(index: u64) -> usize {
    index as usize % KEPT
}

/// Returns the hash of the command in the entry at `index`.
#[inline]
pub(super) fn hash(index: u64, bytes: &Arc<[u8]>) -> u64 {
    if bytes.len() <= SHORT_BYTES_MAX {
        return XxHash3_64::oneshot(bytes);
    }
    SharedCommand::with(index, bytes, |command| command.digest).unwrap_or_else(|| XxHash3_64::oneshot(bytes))
}

/// Returns the bytes of a command that a node has read from its disk, without a copy if the same are kept here.
pub(super) fn intern(index: u64, bytes: &[u8]) -> Arc<[u8]> {
    COMMANDS.with_borrow(|commands| match commands.get(place_of(index)) {
        Some(Some(kept)) if *kept.bytes == *bytes => Arc::clone(&kept.bytes),
        _ => bytes.into(),
    })
}

/// Frees the commands of earlier runs on this thread.
pub(super) fn forget() {
    COMMANDS.with_borrow_mut(Vec::clear);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::Store;
    use squall_run::operation::Operation;

    fn encode(sequence: u64, operation: Operation) -> Arc<[u8]> {
        let request = Request {
            session: 1,
            sequence,
            operation,
        };
        Command::of(&request).unwrap().encode()
    }

    fn write(value: &str) -> Arc<[u8]> {
        let value = value.into();
        encode(1, Operation::Write { key: 0, value })
    }

    fn apply(store: &mut Store, index: u64, bytes: &Arc<[u8]>) {
        let shared = SharedCommand::of(index, bytes).unwrap();
        let decoded = shared.decode();
        store.apply_shared(&decoded.command(), index, Some(&mut decoded.written.borrow_mut()));
    }

    #[test]
    fn another_command_at_the_same_index_has_its_own_hash_and_bytes() {
        for bytes in ["a", "b"].map(|letter| write(&letter.repeat(SHORT_BYTES_MAX))) {
            assert_eq!(intern(7, &bytes), bytes);
            assert_eq!([hash(7, &bytes), hash(7, &bytes)], [XxHash3_64::oneshot(&bytes); 2]);
            assert!(Arc::ptr_eq(&intern(7, &bytes), &bytes));
        }
    }

    #[test]
    fn an_old_command_does_not_displace_a_later_one() {
        let old = write(&"a".repeat(SHORT_BYTES_MAX));
        let later = write("b");
        assert!(SharedCommand::of(9 + KEPT as u64, &later).is_some());
        assert!(SharedCommand::of(9, &old).is_none());
        assert_eq!(hash(9, &old), XxHash3_64::oneshot(&old));
        assert!(Arc::ptr_eq(&intern(9 + KEPT as u64, &later), &later));
    }

    #[test]
    fn stores_share_a_value_only_while_they_agree() {
        let mut stores = [Store::new(None), Store::new(None), Store::new(None)];
        let same = write("a");
        for (store, bytes) in stores.iter_mut().zip([&same, &same, &write("b")]) {
            apply(store, 1, bytes);
        }
        assert!(Arc::ptr_eq(&stores[0].get(0), &stores[1].get(0)));
        let value = "+".into();
        let append = encode(2, Operation::Append { key: 0, value });
        for store in &mut stores {
            apply(store, 2, &append);
            assert_eq!(store.hash(), store.rehash());
        }
        assert!(Arc::ptr_eq(&stores[0].get(0), &stores[1].get(0)));
        assert_eq!([&*stores[1].get(0), &*stores[2].get(0)], ["a+", "b+"]);
    }
}
