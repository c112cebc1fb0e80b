//! Serializes a [`Scenario`] to TOML with explicit values, so that the text does not depend on defaults.

mod fault;

use super::alternatives::Alternatives;
use super::links;
use super::quantity::{DURATION, Family, RATIO, SIZE, format, format_range};
use super::rate::Expected;
use super::read::{CLIENT_LINKS, DAMAGES, MODELS, PERMANENT_LOSSES, VERDICTS};
use super::spec::{Choice, DurationRange, Operator, Order, Scenario, ScriptedOrder, Timing};
use super::strictness::{REFUSALS, WIPE_NOTICES};
use super::{OFF, SCHEMA, derived, setting};
use fault::write_fault;
use std::fmt::{Display, Write};

impl Scenario {
    /// Returns TOML that [`parse`](super::parse) reads back as an equal scenario. Comments from the original file are
    /// lost, and defaults are spelled out unless they fit only some values of a list.
    pub fn to_toml(&self) -> String {
        let mut text = self.write_every_key();
        let has_lists = self.alternatives.iter().any(|list| !list.is_system_setting());
        if has_lists && derived::fit(&self.name, &mut text, &[], &self.known).is_err() && !self.has_late_events() {
            // Only a later value of a list comes after the fault phase.
            text = text.replacen("\n[time]\n", "\n[time]\nallow_late = true\n", 1);
            // Any other error is that of a scenario built by hand, and is reported by whoever reads the text.
            let _ = derived::fit(&self.name, &mut text, &[], &self.known);
        }
        text
    }

    pub(super) fn write_every_key(&self) -> String {
        let mut out = Writer::new(&self.alternatives);
        out.text("schema", SCHEMA);
        out.text("name", &self.name);
        out.text("about", &self.about);
        out.section("[system]");
        out.text(setting::NAME, self.known.system);
        self.write_settings(&mut out, false);
        self.write_world(&mut out);
        self.write_workload(&mut out);
        let has_numbered_lists = self
            .alternatives
            .iter()
            .any(|list| list.path.starts_with("operator.0."));
        let header = if self.orders.is_empty() && !has_numbered_lists {
            "[operator]"
        } else {
            "[[operator]]"
        };
        if let Some(operator) = &self.operator {
            write_operator(&mut out, header, operator);
        }
        self.orders.iter().for_each(|order| write_order(&mut out, order));
        for (index, fault) in self.faults.iter().enumerate() {
            write_fault(&mut out, fault, self.extras(index));
        }
        out.section("[recovery]");
        out.text("lasting", word(&PERMANENT_LOSSES, &self.recovery.lasting));
        out.raw("elect", self.recovery.elect);
        out.raw("converge", self.recovery.converge);
        out.raw("serve", self.recovery.serve);
        out.raw("durable", self.recovery.durable);
        if let Some(swarm) = &self.swarm {
            out.section("[swarm]");
            if self.swarm_edition() > 1 {
                out.raw("edition", self.swarm_edition());
            }
            out.ratio("share", swarm.share_ppm);
            if self.settings.turnover_ppm > 0 {
                out.ratio("turnover", self.settings.turnover_ppm);
            }
            if let Some(classes) = &swarm.classes {
                out.texts("classes", classes);
            }
            if swarm.pairwise {
                out.raw("pairwise", true);
                out.texts("favour", &swarm.favour);
            }
            if self.settings.is_swarm_unbounded {
                out.raw("beyond_assumptions", true);
            }
        }
        out.section("[expect]");
        out.texts("properties", &self.expect.properties);
        if let Some(fired) = &self.expect.fired {
            out.expected("fired", fired);
        }
        out.expected("reach", &self.expect.reach);
        if !self.expect.never.is_empty() {
            out.texts("never", &self.expect.never);
            out.duration("never_from", self.expect.never_from_ns);
        }
        out.text("verdict", word(&VERDICTS, &self.expect.verdict));
        out.raw("online", self.expect.online);
        if self.strictness().is_growth_bounded || out.has_list("bounded") {
            out.raw("bounded", self.strictness().is_growth_bounded);
        }
        if self.strictness().is_steady || out.has_list("steady") {
            out.raw("steady", self.strictness().is_steady);
        }
        if self.is_generic() {
            out.raw("generic", true);
        }
        out.text
    }

    fn write_apart(&self, out: &mut Writer<'_>) {
        for apart in &self.apart {
            out.section("[[node]]");
            let names: Vec<String> = apart.nodes.iter().map(|node| format!("n{node}")).collect();
            out.texts("nodes", &names);
            for (at, value) in &apart.values {
                let setting = &self.known.settings[*at];
                out.raw(setting.name, setting.written(*value));
            }
        }
    }

    fn write_settings(&self, out: &mut Writer<'_>, in_cluster: bool) {
        for (_, setting, value) in self.settings.each(&self.known) {
            let has_list = || self.alternatives.iter().any(|list| list.path.ends_with(setting.name));
            if setting.is_in_cluster() == in_cluster && (!setting.is_implied(value) || has_list()) {
                out.raw(setting.name, setting.written(value));
            }
        }
    }

    fn write_world(&self, out: &mut Writer<'_>) {
        let Self {
            cluster,
            time,
            network,
            disk,
            clock,
            ..
        } = self;
        out.section("[cluster]");
        out.choice("nodes", &cluster.nodes, u32::to_string);
        out.choice("spares", &cluster.spares, u32::to_string);
        out.durations("election", cluster.election);
        out.duration("heartbeat", cluster.heartbeat_ns);
        out.durations("apply", cluster.apply);
        self.write_settings(out, true);
        self.write_apart(out);
        out.section("[time]");
        out.duration("chaos", time.chaos_ns);
        out.duration("settle", time.settle_ns);
        if time.max_events != Timing::MAX_EVENTS {
            out.raw("max_events", time.max_events);
        }
        if time.max_time_ns != Timing::MAX_TIME_NS {
            out.duration("max_time", time.max_time_ns);
        }
        if self.has_late_events() {
            out.raw("allow_late", true);
        }
        out.section("[network]");
        out.durations("latency", network.latency);
        out.ratio("tail", network.tail_ppm);
        out.duration("tail_max", network.tail_max_ns);
        out.ratio("loss", network.loss_ppm);
        out.ratio("duplicate", network.duplicate_ppm);
        out.duration("duplicate_delay", network.duplicate_delay_ns);
        out.ratio("reorder", network.reorder_ppm);
        out.duration("reorder_delay", network.reorder_delay_ns);
        out.durations("client_latency", network.client_latency);
        out.text("clients", word(&CLIENT_LINKS, &network.client_connections));
        links::write(out, &network.links);
        if self.strictness().infers_leader || out.has_list("infer_leader") {
            out.raw("infer_leader", self.strictness().infers_leader);
        }
        out.section("[disk]");
        out.durations("sync", disk.sync);
        out.ratio("slow", disk.slow_ppm);
        out.duration("slow_max", disk.slow_max_ns);
        out.ratio("lost", disk.lost_ppm);
        out.ratio("torn", disk.torn_ppm);
        out.ratio("reorder", disk.reorder_ppm);
        out.ratio("error", disk.error_ppm);
        out.duration("rot_age", disk.rot_age_ns);
        out.raw("distrust", disk.distrust);
        if self.strictness().is_wipe_said_once || out.has_list("wipe_notice") {
            out.text("wipe_notice", word(&WIPE_NOTICES, &self.strictness().is_wipe_said_once));
        }
        super::disk_model::write_model(out, self.disk_model());
        out.section("[budget]");
        out.text("damage", word(&DAMAGES, &self.budget.damage));
        out.section("[clock]");
        out.duration("offset", clock.offset_max_ns);
        out.ratio("drift", clock.drift_max_ppm);
    }

    fn write_workload(&self, out: &mut Writer<'_>) {
        let workload = &self.workload;
        out.section("[workload]");
        out.text("model", word(&MODELS, &workload.model));
        out.choice("clients", &workload.clients, u32::to_string);
        out.choice("keys", &workload.keys, u32::to_string);
        let texts = workload.model.stores_strings();
        let mix = workload.mix;
        if texts {
            let weights = [
                ("read", mix.read),
                ("write", mix.write),
                ("cas", mix.cas),
                ("append", mix.append),
            ];
            out.weights("mix", &weights);
        }
        out.durations("think", workload.think);
        out.duration("timeout", workload.timeout_ns);
        out.choice("operations", &workload.operations, u32::to_string);
        if texts {
            out.choice("value_bytes", &workload.value_bytes, size);
        }
        out.choice("sticky", &workload.sticky, bool::to_string);
        if self.strictness().is_refusal_final || out.has_list("refusals") {
            out.text("refusals", word(&REFUSALS, &self.strictness().is_refusal_final));
        }
        for (key, ppm) in [
            ("late_requests", self.strictness().late_requests_ppm),
            ("edge_values", self.strictness().edge_values_ppm),
        ] {
            if ppm > 0 || out.has_list(key) {
                out.ratio(key, ppm);
            }
        }
    }
}

fn write_operator(out: &mut Writer<'_>, header: &str, operator: &Operator) {
    let mix = operator.mix;
    let weights = [
        ("change", mix.change),
        ("replace", mix.replace),
        ("transfer", mix.transfer),
        ("campaign", mix.campaign),
        ("single", mix.single),
    ];
    out.section(header);
    out.durations("every", operator.every);
    out.weights("mix", &weights);
    out.raw("min_voters", operator.min_voters);
    out.duration("timeout", operator.timeout_ns);
}

fn write_order(out: &mut Writer<'_>, scripted: &ScriptedOrder) {
    let name = |node: &u16| format!("n{node}");
    let names = |nodes: &[u16]| nodes.iter().map(name).collect::<Vec<_>>();
    out.section("[[operator]]");
    out.duration("at", scripted.at_ns);
    match &scripted.order {
        Order::Add(node) => out.text("add", &name(node)),
        Order::AddLearner(node) => out.text("add_learner", &name(node)),
        Order::Remove(node) => out.text("remove", &name(node)),
        Order::Transfer(node) => out.text("transfer", &name(node)),
        Order::Campaign(node) => out.text("campaign", &name(node)),
        Order::Members { voters, learners } => {
            out.texts("members", &names(voters));
            out.texts("learners", &names(learners));
        }
    }
    out.duration("timeout", scripted.timeout_ns);
}

pub(super) struct Writer<'a> {
    text: String,
    /// The path prefix of the current section, such as `network.` or `fault.0.`.
    prefix: String,
    /// The name of the most recent repeatable section, and its count so far.
    repeated: (String, usize),
    alternatives: &'a [Alternatives],
}

impl<'a> Writer<'a> {
    fn new(alternatives: &'a [Alternatives]) -> Self {
        Self {
            text: String::new(),
            prefix: String::new(),
            repeated: (String::new(), 0),
            alternatives,
        }
    }

    pub(super) fn section(&mut self, header: &str) {
        let name = header.trim_matches(['[', ']']);
        self.prefix = if header.starts_with("[[") {
            if self.repeated.0 != name {
                self.repeated = (name.to_owned(), 0);
            }
            self.repeated.1 += 1;
            format!("{name}.{}.", self.repeated.1 - 1)
        } else {
            format!("{name}.")
        };
        writeln!(self.text, "\n{header}").expect("writing to a string succeeds");
    }

    /// Writes a value, or its list of alternatives if it has one.
    pub(super) fn raw(&mut self, key: &str, value: impl Display) {
        let value = self.value(key, value);
        writeln!(self.text, "{key} = {value}").expect("writing to a string succeeds");
    }

    /// Formats the value, or the list of alternatives, of a key in the current section.
    fn value(&self, key: &str, value: impl Display) -> String {
        let is_it = |setting: &&Alternatives| setting.path.strip_prefix(&self.prefix) == Some(key);
        match self.alternatives.iter().find(is_it) {
            Some(setting) => format!("[{}]", setting.options.join(", ")),
            None => value.to_string(),
        }
    }

    /// Returns whether a key of the current section has a list. It must be written even if it starts with the default.
    pub(super) fn has_list(&self, key: &str) -> bool {
        let mut paths = self.alternatives.iter().map(|list| &list.path);
        paths.any(|path| path.strip_prefix(&self.prefix) == Some(key))
    }

    /// Writes a table of weights in one line.
    fn weights(&mut self, key: &str, weights: &[(&str, u32)]) {
        let weight =
            |(name, weight): &(&str, u32)| format!("{name} = {}", self.value(&format!("{key}.{name}"), weight));
        let weights: Vec<String> = weights.iter().map(weight).collect();
        self.raw(key, format!("{{ {} }}", weights.join(", ")));
    }

    pub(super) fn text(&mut self, key: &str, value: &str) {
        self.raw(key, quoted(value));
    }

    pub(super) fn texts(&mut self, key: &str, values: &[String]) {
        let values: Vec<String> = values.iter().map(|value| quoted(value)).collect();
        self.raw(key, format!("[{}]", values.join(", ")));
    }

    fn expected(&mut self, key: &str, all: &[Expected]) {
        let one = |expected: &Expected| match expected.rate {
            None => quoted(&expected.name),
            Some(rate) => format!("{{ name = {}, rate = \"{rate}\" }}", quoted(&expected.name)),
        };
        let all: Vec<String> = all.iter().map(one).collect();
        self.raw(key, format!("[{}]", all.join(", ")));
    }

    pub(super) fn duration(&mut self, key: &str, ns: u64) {
        self.text(key, &format(&DURATION, ns.into()));
    }

    pub(super) fn durations(&mut self, key: &str, range: DurationRange) {
        self.text(key, &format_range(&DURATION, range.min_ns.into(), range.max_ns.into()));
    }

    pub(super) fn ratio(&mut self, key: &str, ppm: u32) {
        self.text(key, &format(&RATIO, ppm.into()));
    }

    pub(super) fn size_or_off(&mut self, key: &str, bytes: Option<u64>) {
        self.raw(key, or_off(&SIZE, bytes));
    }

    pub(super) fn choice<T: Copy + Ord>(&mut self, key: &str, choice: &Choice<T>, format: impl Fn(&T) -> String) {
        let options: Vec<String> = choice.options().iter().map(format).collect();
        match &options[..] {
            [single] => self.raw(key, single),
            options => self.raw(key, format!("[{}]", options.join(", "))),
        }
    }
}

pub(super) fn quoted(text: &str) -> String {
    toml::Value::String(text.to_owned()).to_string()
}

fn size(bytes: &u64) -> String {
    quoted(&format(&SIZE, (*bytes).into()))
}

fn or_off<T: Into<i128>>(family: &'static Family, value: Option<T>) -> String {
    quoted(&value.map_or_else(|| OFF.to_owned(), |value| format(family, value.into())))
}

/// The word that stands for `meaning`.
pub(super) fn word<T: PartialEq>(words: &[(&'static str, T)], meaning: &T) -> &'static str {
    words
        .iter()
        .find(|(_, other)| other == meaning)
        .map(|(word, _)| *word)
        .expect("every meaning has its word")
}
