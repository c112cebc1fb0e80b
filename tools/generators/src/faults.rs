//! Generates `docs/reference/faults.md`: what each fault class counts, what triggers it, and what a swarm draws from.
//!
//! ```sh
//! cargo run -p squall-generators -- faults > docs/reference/faults.md
//! ```

use simulator::FaultClass;
use squall_scenario::knobs::knobs;
use squall_scenario::swarm::CLASSES;
use std::fmt::Write;

/// Renders the whole file.
pub fn file() -> String {
    let mut text = "# Faults\n\n\
        The classes of faults, as `squall list faults` prints them. A fault is counted only when it has an effect.\n\
        In brackets are the keys of a `[[fault]]`, or a setting's kind of value, with their defaults.\n\
        `squall list settings` describes each in full.\n\n\
        A sweep is inconclusive if a class that its scenario names in `[expect] fired` never fires. The scenario\n\
        `swarm` names all but `call`, which only a system file has. This page is generated from the code.\n\n\
        | class | what is counted | what sets it off |\n|---|---|---|\n"
        .to_owned();
    let schema = squall_scenario::scenario::keys(&raft_kv::known());
    for class in FaultClass::ALL {
        let knobs = knobs(class, &schema).replace('|', "\\|");
        let _ = writeln!(text, "| `{}` | {} | {knobs} |", class.name(), class.about());
    }
    text += "\n## What a swarm draws from\n\n\
        Each seed of a scenario with `[swarm]` has each of these classes on or off, and draws its intensity.\n\
        It leaves out those that the system has no use for, or does not claim to survive.\n\n\
        | class | what it does |\n|---|---|\n";
    for class in CLASSES {
        let _ = writeln!(text, "| `{}` | {} |", class.name, class.about);
    }
    text
}
