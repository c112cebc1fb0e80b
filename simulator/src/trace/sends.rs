//! Remembers the fields of recent `send` lines, so that the line of a message's arrival need not serialize it again.

/// The number of sends that are kept. A send is forgotten when a later one has the same number modulo this.
const KEPT: usize = 1024;
/// Longer fields are not kept, which bounds the memory.
const BYTES_MAX: usize = 1024;

#[derive(Debug, Default)]
pub(super) struct RecentSends {
    /// The number of each send, or 0, and its fields as JSON.
    sends: Vec<(u64, String)>,
}

impl RecentSends {
    pub fn remember(&mut self, seq: u64, fields: &str) {
        if fields.len() > BYTES_MAX {
            return;
        }
        self.sends.resize(KEPT, (0, String::new()));
        let (number, text) = &mut self.sends[place_of(seq)];
        *number = seq;
        fields.clone_into(text);
    }

    pub fn find(&self, seq: u64) -> Option<&str> {
        let (number, text) = self.sends.get(place_of(seq))?;
        (*number == seq).then_some(text)
    }

    pub fn forget(&mut self, seq: u64) {
        if self.find(seq).is_some() {
            self.sends[place_of(seq)].0 = 0;
        }
    }
}

fn place_of(seq: u64) -> usize {
    (seq % KEPT as u64) as usize
}
