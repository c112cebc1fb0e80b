//! Writes a valid scenario file from a number. The schema says which keys there are, `rules` what to write for each,
//! and the reader what is valid: a part that it refuses is drawn again.

use super::rules::{self, Value};
use simulator::Stream;
use squall::scenario::{KnownNames, Scenario, parse};
use squall::system::Info;
use squall_scenario::scenario::{Cue, Form, SCHEMA, SchemaKey, keys};
use std::collections::BTreeSet;

/// How often a fault or a command is drawn before it is left out.
const ATTEMPTS: usize = 8;
/// The sections that every file has, even if empty.
const SECTIONS: [&str; 10] = [
    "system", "cluster", "time", "network", "disk", "budget", "clock", "workload", "recovery", "expect",
];
const COMMANDS: [&str; 6] = ["add", "add_learner", "remove", "members", "transfer", "campaign"];

/// A generated file.
#[derive(Clone, Debug)]
pub struct Generated {
    /// The number that determines the file.
    pub number: u64,
    /// The text of the file.
    pub text: String,
    /// What the reader made of it.
    pub scenario: Scenario,
    /// The schema's paths of the keys that it sets.
    pub keys: BTreeSet<String>,
}

/// Generates files for one system.
#[derive(Clone, Debug)]
pub struct Generator {
    known: KnownNames,
    keys: Vec<SchemaKey>,
}

impl Generator {
    /// Creates a generator for the keys that this system's scenarios have.
    pub fn new(system: &Info) -> Self {
        Self {
            known: system.known,
            keys: keys(&system.known),
        }
    }

    /// Returns the paths of all keys of the schema.
    pub fn list_keys(&self) -> impl Iterator<Item = &str> {
        self.keys.iter().map(|key| key.path.as_str())
    }

    /// Returns the file with this number.
    ///
    /// # Panics
    /// Panics if the schema has a key for which `rules` has no rule.
    pub fn generate(&self, number: u64) -> Generated {
        let mut writer = Writer {
            generator: self,
            stream: Stream::new(number, "scenario", 0),
            nodes: 1,
            chaos_us: 1,
        };
        let mut file = loop {
            let Part { text, keys } = writer.write_head(number);
            if let Ok(scenario) = parse("generated", &text, &[], &self.known) {
                break Generated {
                    number,
                    text,
                    scenario,
                    keys,
                };
            }
        };
        let cluster = &file.scenario.cluster;
        writer.nodes = (cluster.nodes.smallest() + cluster.spares.smallest()).into();
        writer.chaos_us = file.scenario.time.chaos_ns / 1_000;
        // The random operator must come before the scripted commands.
        let parts: [(u64, u64, WritePart); 5] = [
            (25, 1, |writer| writer.write_section("[[operator]]", "operator.", &[])),
            (20, 3, |writer| writer.write_command()),
            (10, 2, |writer| writer.write_section("[[node]]", "node.N.", &[])),
            (15, 1, |writer| writer.write_section("[swarm]", "swarm.", &[])),
            (92, 4, |writer| writer.write_fault()),
        ];
        for (percent, most, write) in parts {
            let count = if writer.is(percent) {
                writer.stream.range(1, most)
            } else {
                0
            };
            for _ in 0..count {
                (0..ATTEMPTS).any(|_| self.append(&mut file, write(&mut writer)));
            }
        }
        file
    }

    /// Appends a part if the file stays valid, and returns whether it did.
    fn append(&self, file: &mut Generated, part: Part) -> bool {
        let text = format!("{}{}", file.text, part.text);
        let Ok(scenario) = parse("generated", &text, &[], &self.known) else {
            return false;
        };
        (file.text, file.scenario) = (text, scenario);
        file.keys.extend(part.keys);
        true
    }
}

/// Some sections of a file, and the keys that they set.
#[derive(Default)]
struct Part {
    text: String,
    keys: BTreeSet<String>,
}

type WritePart = fn(&mut Writer<'_>) -> Part;

struct Writer<'a> {
    generator: &'a Generator,
    stream: Stream,
    /// The number of nodes that every seed has.
    nodes: u64,
    chaos_us: u64,
}

impl Writer<'_> {
    fn is(&mut self, percent: u64) -> bool {
        self.stream.below(100) < percent
    }

    fn pick<'w>(&mut self, words: &[&'w str]) -> &'w str {
        self.stream.pick(words).copied().unwrap_or_default()
    }

    fn write_head(&mut self, number: u64) -> Part {
        let mut head = Part {
            text: format!("schema = \"{SCHEMA}\"\nname = \"generated-{number}\"\nabout = \"A generated file.\"\n"),
            keys: ["schema", "name", "about"].map(str::to_owned).into(),
        };
        for section in SECTIONS {
            let part = self.write_section(&format!("[{section}]"), &format!("{section}."), &[]);
            head.text += &part.text;
            head.keys.extend(part.keys);
        }
        head
    }

    fn write_command(&mut self) -> Part {
        let command = self.pick(&COMMANDS);
        let with: &[&str] = if command == "members" && self.is(50) {
            &["members", "learners"]
        } else {
            &[command]
        };
        self.write_section("[[operator]]", "operator.N.", with)
    }

    fn write_fault(&mut self) -> Part {
        let of_faults = self.generator.keys.iter().filter_map(SchemaKey::of_fault);
        let kinds: Vec<&str> = of_faults
            // Only a system file has processes to stop, threads to hold and calls to strike.
            .filter(|(kind, key)| *key == "kind" && !["stop", "hold-thread", "call"].contains(kind))
            .map(|(kind, _)| kind)
            .collect();
        let kind = self.pick(&kinds);
        let mut with = vec![self.pick(&["at", "at", "every", "every", "every", "when"])];
        if with == ["when"] {
            let optional = ["after", "probability", "limit", "around_observed"];
            with.extend(optional.into_iter().filter(|_| self.is(50)));
        }
        self.write_section("[[fault]]", &format!("fault.{kind}."), &with)
    }

    /// Writes the keys `with`, and each other key under `prefix` as often as its rule says.
    fn write_section(&mut self, header: &str, prefix: &str, with: &[&str]) -> Part {
        let mut part = Part {
            text: format!("\n{header}\n"),
            ..Part::default()
        };
        let has_mix = self.is(30);
        for key in &self.generator.keys {
            let Some(name) = key.path.strip_prefix(prefix).filter(|name| !name.starts_with("N.")) else {
                continue;
            };
            let (percent, value) = rules::find(key).unwrap_or_else(|| panic!("no rule covers the key `{}`", key.path));
            // Only a fault with `until` may have these.
            let refines_until =
                matches!(name, "linger" | "until_on_target") && part.text.contains("\nuntil = ") && self.is(50);
            if !with.contains(&name) && !refines_until && (!self.is(percent) || name.starts_with("mix.") && !has_mix) {
                continue;
            }
            let mut written = self.write_value(key, value);
            if key.is_choice && self.is(5) {
                written = format!("[{written}, {}]", self.write_value(key, value));
            }
            part.text += &format!("{name} = {written}\n");
            part.keys.insert(key.path.clone());
        }
        part
    }

    fn write_value(&mut self, key: &SchemaKey, value: Value) -> String {
        let known = self.generator.known;
        let quote = |text: &str| format!("\"{text}\"");
        match value {
            Value::OfSchema => match &key.form {
                Form::Flag | Form::FlagOr(_) => self.is(50).to_string(),
                Form::WordOr(..) if self.is(20) => self.write_value(key, Value::Groups),
                Form::Word(words) | Form::WordOr(words, _) => quote(self.pick(words)),
                form => panic!(
                    "the key `{}` takes {}, and needs a rule of its own",
                    key.path,
                    form.described()
                ),
            },
            Value::OneOf(values) => self.pick(values).to_owned(),
            Value::Word(words) => quote(self.pick(words)),
            Value::Rarely(usual, rare) => {
                let value = if self.is(6) { rare } else { usual };
                self.write_value(key, *value)
            }
            Value::Count(least, most) => self.draw_octaves(least, most).to_string(),
            Value::Amount(least, most, unit) => format!("\"{}{unit}\"", self.draw_octaves(least, most)),
            Value::Span(least_us, most_us) => {
                let low = self.draw_octaves(least_us, most_us);
                let width = if self.is(60) {
                    self.draw_octaves(low / 8, 2 * low)
                } else {
                    0
                };
                format!("\"{low}us..{}us\"", low + width)
            }
            Value::Election => {
                let low = self.draw_octaves(30, 1_500);
                format!("\"{low}ms..{}ms\"", low + self.draw_octaves(low / 5, 2 * low))
            }
            Value::Step(most_us) => {
                let reach = self.draw_octaves(1_000, most_us);
                quote(
                    &self
                        .pick(&["-Rus..Rus", "-Rus..Rus", "-Rus", "Rus"])
                        .replace('R', &reach.to_string()),
                )
            }
            // The coarse times make events coincide, and a few come after the fault phase.
            Value::Moment if self.is(40) => format!("\"{}ms\"", self.stream.range(0, self.chaos_us / 250_000) * 250),
            Value::Moment => format!("\"{}us\"", self.stream.below(self.chaos_us)),
            Value::Node => format!("\"n{}\"", self.stream.below(self.nodes)),
            Value::Target if self.is(35) => self.write_value(key, Value::Node),
            Value::Target if self.nodes > 1 && self.is(5) => {
                format!("\"n0 n{}\"", self.stream.range(1, self.nodes - 1))
            }
            Value::Target => quote(self.pick(&["leader", "leader", "backup", "any", "observed"])),
            Value::Nodes => {
                let names: Vec<String> = (0..self.nodes).map(|node| format!("n{node}")).collect();
                self.write_some(&names, 50)
            }
            Value::Groups => {
                let first = self.stream.range(1, self.nodes.max(2) - 1);
                let name = |node| format!("{}n{node}", if node == first { "| " } else { "" });
                quote(&(0..self.nodes).map(name).collect::<Vec<_>>().join(" "))
            }
            Value::Links => {
                let from = self.stream.below(self.nodes);
                let others = (0..self.nodes).filter(|to| *to != from);
                let links: Vec<String> = others
                    .map(|to| format!("n{from}{}n{to}", self.pick(&["-", ">"])))
                    .collect();
                self.write_some(&links, 50)
            }
            Value::Kind => quote(key.of_fault().map_or("", |(kind, _)| kind)),
            Value::System => quote(known.system),
            Value::Situation if self.is(30) => quote(self.pick(&Cue::list(&known).map(Cue::name).collect::<Vec<_>>())),
            // The first situations are the common ones.
            Value::Situation if self.is(60) => quote(self.pick(&known.situations[..known.situations.len().min(14)])),
            Value::Situation => quote(self.pick(known.situations)),
            Value::Situations => format!("[{}]", quote(self.pick(known.situations))),
            Value::Properties => self.write_some(known.properties, 90),
            Value::FaultClasses => self.write_some(known.fault_classes, 3),
            Value::SwarmClasses(percent) => self.write_some(known.swarm_classes, percent),
            Value::Some(names) => self.write_some(names, 50),
        }
    }

    /// Writes a list with about `percent` of the names, and at least one.
    fn write_some(&mut self, names: &[impl AsRef<str>], percent: u64) -> String {
        let sure = self.stream.below(names.len().max(1) as u64) as usize;
        let chosen = names
            .iter()
            .enumerate()
            .filter(|(place, _)| self.is(percent) || *place == sure);
        format!("{:?}", chosen.map(|(_, name)| name.as_ref()).collect::<Vec<_>>())
    }

    /// Draws a roughly log-uniform number. A lower bound of zero is drawn as often as an octave.
    fn draw_octaves(&mut self, least: u64, most: u64) -> u64 {
        let base = least.max(1);
        let octaves = u64::from((most / base).max(1).ilog2()) + 1;
        let octave = self.stream.below(octaves + u64::from(least == 0));
        if octave == octaves {
            return 0;
        }
        self.stream.range(base << octave, (base << octave) * 2 - 1).min(most)
    }
}
