// What the adapter calls in noraft 0.7, on top of 0.3.0.

impl Log {
    pub fn append_suffix(&mut self, suffix: &LogEntries) {
        if self.entries.contains(suffix.prev_position()) {
            self.entries.append(suffix);
        }
    }
}
