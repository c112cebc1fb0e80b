//! The command of an `[[effect]]`, which is started for each observation and prints one identifier on each line.
//!
//! An empty list would make all effects seem missing. So the output counts only if nothing suggests a failure.

use crate::doubts::describe_mistake;
use crate::file::ObserverCommand;
use crate::machine::Machine;
use crate::{protocols, secrets};
use serde_json::{Value, json};
use squall_base::plain;
use squall_hosting::endings::{Cause, Crash, JobEnd, describe_exit, is_missing_program};
use squall_hosting::hosted::MachineContext;
use squall_hosting::workload::effects::has_identifier;
use squall_linux::{End, JobId};

/// Above those of all tests.
pub(crate) const JOB: JobId = JobId::MAX;
const NAME: &str = "observer";
const OUTPUT_BYTES_MAX: usize = 8 << 20;
const SHOWN_BYTES_MAX: usize = 300;

/// One start of the command.
pub(crate) struct Observation {
    observer: &'static ObserverCommand,
    pub sequence: u64,
    lines: Vec<String>,
    bytes: usize,
    /// Whether one of its processes has crashed. A pipeline may exit with 0 all the same.
    has_crashed: bool,
}

impl Observation {
    pub(crate) fn start(observer: &'static ObserverCommand, sequence: u64, machine: &mut Machine) -> Self {
        let has_input = false;
        let command = observer.command.fill(&machine.setup.names_on(machine.me), has_input);
        machine.start(JOB, NAME, command, None);
        machine.capture_output(JOB);
        Self {
            observer,
            sequence,
            lines: Vec::new(),
            bytes: 0,
            has_crashed: false,
        }
    }

    /// Kills a command that the workload no longer waits for.
    pub(crate) fn abandon(self, machine: &mut Machine, context: &mut dyn MachineContext) {
        let remedy = "have it print the identifiers and exit, or raise `workload.timeout`";
        self.fail("has not ended within `workload.timeout`", remedy, machine);
        machine.kill(JOB, context);
    }

    pub(crate) fn take_line(&mut self, line: &str) {
        self.bytes += line.len();
        if self.bytes <= OUTPUT_BYTES_MAX && !line.trim().is_empty() {
            self.lines.push(line.trim().to_owned());
        }
    }

    pub(crate) fn take_crash(&mut self, crash: &Crash) {
        self.has_crashed |= !matches!(crash.cause, Cause::EndedByParent(_));
    }

    /// Returns the body of the reply.
    pub(crate) fn end(self, ended: &JobEnd, machine: &Machine) -> Value {
        let last_line = ended.output_tail.lines().last();
        let output = last_line.map_or(String::new(), |line| format!(" after printing `{}`", show(line)));
        let remedy = "correct the command, which runs on the machine of a client. SQUALL_PRINT=all shows its errors";
        if ended.end != End::Exited(0) {
            let what = format!("has {}{output}", describe_exit(&ended.end));
            return self.fail(&what, remedy, machine);
        }
        if let Some(line) = ended.output.lines().find(|line| is_missing_program(line)) {
            return self.fail(&format!("has not found a program: `{}`", show(line)), remedy, machine);
        }
        if self.has_crashed {
            return self.fail(&format!("has had a crash{output}"), remedy, machine);
        }
        if self.bytes > OUTPUT_BYTES_MAX {
            return self.fail("has printed more than 8 MiB", "have it print less", machine);
        }
        // Tools such as `redis-cli` print a server's error to their standard output, and exit with 0.
        let is_prose = |line: &&String| line.contains(char::is_whitespace) && !has_identifier(line);
        if let Some(line) = self.lines.iter().find(is_prose) {
            let what = format!("has printed `{}`, which is no identifier", show(line));
            return self.fail(&what, "have it print only the identifiers, one on each line", machine);
        }
        machine.setup.record().doubts.note_result(&self.observer.key);
        json!({ "type": "observe_ok", "value": self.lines })
    }

    fn fail(&self, what: &str, remedy: &str, machine: &Machine) -> Value {
        let key = &self.observer.key;
        let place = machine.setup.file.name_place(key);
        let mistake = describe_mistake(&place, &format!("this observer has never worked: it {what}"), remedy);
        machine.setup.record().doubts.note_doubt(key, mistake);
        protocols::describe_unknown(&format!("the observer {what}"))
    }
}

fn show(line: &str) -> String {
    plain::shorten(&secrets::mask(line), SHOWN_BYTES_MAX)
}
