//! The other readings of an imported history: with what its file had and the importer set aside, or on other times.

use super::{Atom, History, Op, Operation, OperationId, Output, OwnedValue, Value};

impl History {
    /// Returns whether this history's times are event positions for which nanosecond timestamps are also known.
    pub fn has_event_times(&self) -> bool {
        let times = &self.import.times;
        !times.is_empty() && times.is_sorted_by_key(|(_, time)| *time)
    }

    /// Moves the invocation of `id` earlier by up to `by`, measured in event timestamps if known and in history time
    /// otherwise.
    #[doc(hidden)]
    pub fn call_earlier(&mut self, id: OperationId, by: u64, has_event_times: bool) {
        let call = &mut self.records[id.index()].call;
        let times = &self.import.times;
        let at = times.partition_point(|(place, _)| place < call);
        *call = match times.get(at).filter(|_| has_event_times) {
            // Operations that returned before the new time still precede this one.
            Some((_, time)) => {
                let since = times.partition_point(|(_, other)| *other < time.saturating_sub(by));
                times[since].0.min(*call)
            }
            None => call.saturating_sub(by),
        };
    }

    /// Returns a copy in which register reads return `[version, value]` wherever the source file recorded a version.
    /// Reads of nil that have a version are restored.
    #[must_use]
    pub fn with_versions(&self) -> History {
        let mut import = self.import.clone();
        let reads = std::mem::take(&mut import.read_versions);
        // The operations get other IDs.
        import.final_reads = Vec::new();
        #[cfg(feature = "formats")]
        std::mem::take(&mut import.evidence);
        import.versions -= reads.len();
        import.nil_reads -= reads.iter().filter(|read| read.nil.is_some()).count();
        let mut history = History {
            // The failed operations in `import` refer to these values.
            values: self.values.clone(),
            disturbances: self.disturbances.clone(),
            import,
            clock: self.clock,
            ..History::new()
        };
        let mut reads = reads.into_iter().peekable();
        let mut operations = self.operations().enumerate().peekable();
        loop {
            let next = operations.peek().map_or(self.len(), |(place, _)| *place);
            let nil = reads.next_if(|read| read.place == next && read.nil.is_some());
            let (operation, version) = match nil {
                Some(read) => (read.nil.expect("it has one"), Some(read.version)),
                None => {
                    let Some((_, operation)) = operations.next() else { break };
                    (
                        operation,
                        reads.next_if(|read| read.place == next).map(|read| read.version),
                    )
                }
            };
            let id = history.invoke(
                operation.client,
                operation.call,
                operation.op.map(|atom| self.value(atom)),
            );
            let Some((returned, output)) = operation.returned.zip(operation.output) else {
                continue;
            };
            let output = output.map(|atom| self.value(atom));
            match version {
                Some(version) => {
                    let value = match output {
                        Output::Value(value) => value.into(),
                        Output::Ok | Output::Done(_) => OwnedValue::Null,
                    };
                    let read = OwnedValue::List(vec![OwnedValue::Integer(version), value]);
                    history.complete(id, returned, Output::Value(read.as_value()));
                }
                None => history.complete(id, returned, output),
            }
        }
        history
    }

    /// Returns the history that the versions of its puts claim, if they have any.
    #[cfg(feature = "formats")]
    pub fn with_versions_as_conditions(&self) -> Option<History> {
        let mut history = History::new();
        for operation in &self.import.evidence.versioned {
            let op = operation.op.map(|atom| self.value(atom));
            let id = history.invoke(operation.client, operation.call, op);
            if let Some((returned, output)) = operation.returned.zip(operation.output) {
                history.complete(id, returned, output.map(|atom| self.value(atom)));
            }
        }
        (!history.is_empty()).then_some(history)
    }

    /// Restores the reads of nil dropped from a Jepsen file, appending them as reads of null. Knossos lets nil match
    /// any value, but many tests use it to record an absent key.
    pub fn keep_nil_reads(&mut self) {
        self.import.nil_reads = 0;
        self.import.read_versions.retain(|read| read.nil.is_none());
        for read in std::mem::take(&mut self.import.nil) {
            let key = OwnedValue::from(self.value(read.op.key()));
            let id = self.invoke(read.client, read.call, Op::Read { key: key.as_value() });
            self.complete(id, read.returned.unwrap_or(read.call), Output::Value(Value::Null));
        }
    }

    /// Returns the history in the order of its events' times, if the file's order was kept although they differ from it
    /// a little. A verdict that holds for only one of the two rests on that choice.
    pub fn in_order_of_times(&self) -> Option<History> {
        let by_time = &self.import.by_time;
        let mut history = (!by_time.is_empty()).then(|| self.clone())?;
        history.retime(&|position| by_time[position as usize].into());
        (history.import.by_time, history.import.times) = (Vec::new(), Vec::new());
        Some(history)
    }

    /// Returns a copy for the models of registers, in which a delete writes null, or reads null if it found nothing.
    /// Returns `None` if there is no delete.
    pub fn with_deletes_as_writes(&self) -> Option<History> {
        let mut deletes = self
            .ids()
            .filter(|&id| matches!(self.operation(id).op, Op::Delete { .. }))
            .peekable();
        let mut history = deletes.peek().map(|_| self.clone())?;
        for id in deletes {
            let delete = self.operation(id);
            let (key, value) = (delete.op.key(), Atom::Null);
            let (op, output) = match delete.output {
                Some(Output::Done(false)) => (Op::Read { key }, Output::Value(value)),
                _ => (Op::Write { key, value }, Output::Ok),
            };
            history.replace_op(id, op);
            if let Some(returned) = delete.returned {
                history.end(id, returned, output);
            }
        }
        for failed in &mut history.import.failed {
            if let Op::Delete { key } = failed.op {
                failed.op = Op::Write { key, value: Atom::Null };
            }
        }
        Some(history)
    }

    /// Returns whether reads were invoked, but none is left that has a result: all failed, never returned, or were
    /// dropped as reads of nil. Then no order is contradicted, and passing a check means little.
    pub fn has_lost_all_reads(&self) -> bool {
        let is_read = |operation: &Operation| match operation.op {
            Op::Read { .. }
            | Op::Contains { .. }
            | Op::Fetch { .. }
            | Op::Dequeue { .. }
            | Op::Pop { .. }
            | Op::PopMin { .. } => true,
            Op::Txn { value, .. } => {
                let name = |access| {
                    if let Value::List(parts) = access {
                        parts.get(0)
                    } else {
                        None
                    }
                };
                let is_read = |access| matches!(name(access), Some(Value::Text("r" | "poll")));
                matches!(self.value(value), Value::List(accesses) if accesses.iter().any(is_read))
            }
            _ => false,
        };
        let is_aborted =
            |read: &Operation| matches!((read.op, read.output), (Op::Txn { .. }, Some(Output::Done(false))));
        let mut reads = self.operations().filter(is_read).peekable();
        let had_reads = reads.peek().is_some() || self.import.nil_reads > 0 || self.import.failed.iter().any(is_read);
        had_reads && reads.all(|read| read.output.is_none() || is_aborted(&read))
    }

    /// Maps every time of the history through `map`, which must keep each operation's call before its return.
    pub fn retime(&mut self, map: &dyn Fn(u64) -> u64) {
        for record in &mut self.records {
            record.set_times(map(record.call), map(record.returned().unwrap_or(record.call)));
        }
        let import = &mut self.import;
        let versioned = import.read_versions.iter_mut().filter_map(|read| read.nil.as_mut());
        for operation in import.failed.iter_mut().chain(&mut import.nil).chain(versioned) {
            (operation.call, operation.returned) = (map(operation.call), operation.returned.map(map));
        }
        for disturbance in &mut self.disturbances {
            disturbance.from = map(disturbance.from);
            disturbance.until = disturbance.until.map(|until| map(until).max(disturbance.from));
        }
        crate::sort::by_key(&mut self.disturbances, |disturbance| disturbance.from);
    }

    /// Replaces the request of `id`, and forgets its outcome.
    pub(super) fn replace_op(&mut self, id: OperationId, op: Op<Atom>) {
        let (client, call) = (self.records[id.index()].client, self.call(id));
        self.records[id.index()] = self.record(client, call, op);
    }
}
