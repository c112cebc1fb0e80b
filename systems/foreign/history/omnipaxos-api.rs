// What the adapter calls in omnipaxos 0.2.4, on top of 0.2.0.

impl<T: Entry, B: Storage<T>> OmniPaxos<T, B> {
    pub fn get_current_leader(&self) -> Option<(NodeId, bool)> {
        let accepts = self.seq_paxos.state.1 == crate::sequence_paxos::Phase::Accept;
        self.leader().map(|leader| (leader, accepts))
    }

    pub fn get_promise(&self) -> Ballot {
        self.seq_paxos.internal_storage.get_promise()
    }

    pub fn get_accepted_idx(&self) -> usize {
        self.seq_paxos.internal_storage.get_accepted_idx()
    }

    pub fn take_outgoing_messages(&mut self, messages: &mut Vec<Message<T>>) {
        messages.extend(self.outgoing_messages());
    }

    /// This release cannot be told to campaign.
    pub fn try_become_leader(&mut self) {}
}
