//! A client's session expires once it was unused for more than its lifetime, and no sooner (thesis, section 6.3).
//!
//! That a command takes effect once even so is the property `exactly-once`.

use super::super::limits;
use super::turn::reach;
use super::{Applied, Verdict};
use raft_core::Index;
use squall_run::operation::Reply;
use squall_run::situations::Sometimes;
use std::cell::RefCell;
use std::collections::BTreeMap;

#[derive(Clone, Debug)]
pub struct Sessions {
    lifetime: Option<u64>,
    /// The last entry that used each session, since the state machine was restored.
    used: BTreeMap<u32, Index>,
}

impl Sessions {
    pub fn new(lifetime: Option<u64>) -> Self {
        Self {
            lifetime,
            used: BTreeMap::new(),
        }
    }

    /// Records that a snapshot has replaced the state machine.
    pub fn forget(&mut self) {
        self.used.clear();
    }

    pub fn check(
        &mut self,
        index: Index,
        session: u32,
        applied: &Applied,
        reached: &RefCell<Vec<Sometimes>>,
    ) -> Verdict {
        let Some(lifetime) = self.lifetime else { return Ok(()) };
        if let Some(age) = self.used.get(&session).map(|used| index.saturating_sub(*used)) {
            let has_expired = !applied.had_session;
            require!(
                has_expired == (age > lifetime),
                "session-lifetime",
                "{} session {session} at entry {index}, {age} entries after its last use; sessions last {lifetime}",
                if has_expired { "has expired" } else { "still has" }
            );
            if has_expired {
                reach(reached, limits::SESSION_EXPIRED);
            }
        }
        if applied.reply == Some(Reply::Expired) {
            reach(reached, limits::RETRY_AFTER_EXPIRY);
        } else {
            self.used.insert(session, index);
        }
        Ok(())
    }
}
