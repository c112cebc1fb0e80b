//! The keys of `[workload]`.

use crate::keys::pass::{Keys, Pass};
use crate::keys::weights::{NameCache, Weight};
use crate::spec::known::KnownNames;
use crate::spec::limits::MAX_NODES;
use crate::spec::range::millis;
use crate::spec::scenario::Scenario;
use crate::spec::sections::{Mix, Model, Workload};
use crate::syntax::error::{ReadError, Result};
use crate::syntax::units::{KIB, MILLISECOND, MINUTE, SECOND, WHOLE};
use crate::syntax::words::meaning_of;

const REFUSALS: [(&str, bool); 2] = [("retried", false), ("final", true)];

pub(super) fn declare_workload(keys: &mut Keys<'_>, scenario: &mut Scenario) -> Result<()> {
    let workload = &mut scenario.workload;
    declare_model(keys, &mut workload.model, &scenario.known)?;
    let stores_strings = workload.model.stores_strings();
    keys.key("clients", "the number of clients")
        .count_choice(&mut workload.clients, 4, 1..=4 * MAX_NODES)?;
    keys.key("keys", "the number of keys that clients contend for")
        .count_choice(&mut workload.keys, 5, 1..=1_024)?;
    // The other models get the usual mix too, but their files may not have the key.
    if stores_strings || keys.pass != Pass::Write {
        declare_mix(keys, &mut workload.mix, workload.model)?;
    }
    keys.key("think", "a client's pause between two operations").durations(
        &mut workload.think,
        millis(10, 100),
        0..=MINUTE,
    )?;
    keys.key(
        "timeout",
        "how long a client waits before it records an outcome as unknown",
    )
    .duration(&mut workload.timeout_ns, SECOND, MILLISECOND..=10 * MINUTE)?;
    keys.key(
        "operations",
        "the most operations that each client starts in the fault phase",
    )
    .count_choice(&mut workload.operations, 500, 1..=100_000)?;
    keys.key(
        "value_bytes",
        "the size of a written value, in the models kv and register",
    )
    .written_if(stores_strings)
    .size_choice(&mut workload.value_bytes, 8, 1..=64 * KIB)?;
    keys.key(
        "sticky",
        "whether a client stays with its first node instead of following redirects",
    )
    .flag_choice(&mut workload.sticky, false)?;
    keys.key(
        "refusals",
        "whether a client retries a refused operation, or gives it up and demands that it has no effect",
    )
    .word(&mut workload.is_refusal_final, false, &REFUSALS)?;
    declare_unusual_requests(keys, workload)
}

fn declare_model(keys: &mut Keys<'_>, model: &mut Model, known: &KnownNames) -> Result<()> {
    let supported: Vec<&str> = known.models.iter().map(|model| model.name()).collect();
    let mut name = model.name();
    keys.key(
        "model",
        "the service that clients use, and the model that their history is checked against",
    )
    .one_of(&mut name, supported[0], &supported)?;
    let Some(section) = keys.reading() else { return Ok(()) };
    *model = meaning_of(&Model::ALL, name).expect("other names are refused");
    for key in ["mix", "value_bytes"] {
        if let Some(node) = section.get(key).filter(|_| !model.stores_strings()) {
            let what = format!(
                "`workload.{key}` applies only to the models kv and register, and the model here is {}",
                model.name()
            );
            let texts = known.models.iter().find(|model| model.stores_strings());
            let or = texts.map_or_else(String::new, |model| format!(", or write model = \"{}\"", model.name()));
            return Err(ReadError::unfit(node.mark, what, format!("remove `{key}`{or}")));
        }
    }
    Ok(())
}

fn declare_mix(keys: &mut Keys<'_>, mix: &mut Mix, model: Model) -> Result<()> {
    static NAMES: NameCache = NameCache::new();
    let is_register = model == Model::Register;
    let mut weights = [
        Weight {
            name: "read",
            about: "the weight of reads",
            field: &mut mix.read,
            usual: 4,
        },
        Weight {
            name: "write",
            about: "the weight of writes",
            field: &mut mix.write,
            usual: 3,
        },
        Weight {
            name: "cas",
            about: "the weight of compare-and-sets, in the model kv",
            field: &mut mix.cas,
            usual: if is_register { 0 } else { 2 },
        },
        Weight {
            name: "append",
            about: "the weight of appends, in the model kv",
            field: &mut mix.append,
            usual: if is_register { 0 } else { 1 },
        },
    ];
    let example = "mix = { read = 4, write = 3, cas = 2, append = 1 }";
    keys.mix(&mut weights, &NAMES, example)?;
    let Some(node) = keys.section.get("mix") else {
        return Ok(());
    };
    if is_register && mix.cas + mix.append > 0 {
        let what = "`workload.mix` asks for compare-and-sets or appends, and a register has only reads and writes";
        return Err(ReadError::unfit(
            node.mark,
            what,
            "leave `cas` and `append` out, or give them weight 0",
        ));
    }
    if mix.total() == 0 {
        let remedy = "give at least one kind of operation a weight, such as { read = 1, write = 1 }";
        return Err(ReadError::unfit(
            node.mark,
            "`workload.mix` leaves nothing to do",
            remedy,
        ));
    }
    Ok(())
}

fn declare_unusual_requests(keys: &mut Keys<'_>, workload: &mut Workload) -> Result<()> {
    keys.key(
        "late_requests",
        "the share of requests that stall, and may arrive after their retry and after later requests, \
         even over connections",
    )
    .ratio(&mut workload.late_requests_ppm, 0, 0..=WHOLE)?;
    keys.key(
        "edge_values",
        "the share of written values that are zero, empty or repeated, where the model allows that",
    )
    .ratio(&mut workload.edge_values_ppm, 0, 0..=WHOLE)?;
    keys.key(
        "chained",
        "in `kv` with `cas`, whether clients update a key by swapping the latest value that any of them has seen",
    )
    .flag(&mut workload.is_chained, false)?;
    keys.key(
        "aimed",
        "unless 0s, a leader gets extra requests within this time of being elected or cut off",
    )
    .duration(&mut workload.aimed_ns, 0, 0..=MINUTE)?;
    keys.key(
        "retry_pause",
        "the longest pause before a client retries without a redirect, from 20ms to a quarter of `timeout`",
    )
    .duration(&mut workload.retry_pause_ns, 0, 0..=MINUTE)
}
