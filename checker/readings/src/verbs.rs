//! Tells which of our operations or types of events a word stands for, in the company that it has in its file.

use checker_core::internal::formats::{Naming, Words, separate_words, words};

use checker_core::history::ReadOptions;

/// The fields that say where a record of a log is.
const POSITIONS: &str = "field offset,field lsn,field position,field pos";

/// The reads that have a field `from`.
const READS_FROM: &str = "expecting read,expecting readfrom,expecting fetch,expecting consume";

/// Returns whether `company` has one of the `facts` that a rule asks for, which have commas between them.
fn has_any(company: &[String], facts: &str) -> bool {
    company.iter().any(|own| facts.split(',').any(|fact| fact == own))
}

fn has_verb(company: &[String], verbs: Words) -> bool {
    company.iter().any(|own| verbs.contains(own))
}

/// Returns the one of [`words::SUBJECTS`] that the operation `name` is about.
pub(crate) fn find_subject(name: &str) -> Option<&'static str> {
    separate_words(name).split(' ').find_map(|word| {
        words::SUBJECTS
            .iter()
            .find(|&noun| word == noun || word.strip_suffix('s') == Some(noun))
    })
}

/// Returns the model that the user has chosen, or the only one that has some operation of the file.
fn find_model(company: &[String]) -> Option<&str> {
    let has = |words| has_any(company, words);
    // Our priority queue orders the values themselves.
    if has("field priority,field prio,field score") {
        return None;
    }
    match company.iter().find_map(|own| own.strip_prefix("model ")) {
        Some("bank-overdraft") => Some("bank"),
        Some(model) => Some(model),
        // Beside `pop_min`, a plain `pop` takes something else.
        None if (has_verb(company, words::POP_MIN) || has("peekmin") || has_verb(company, words::POP_MAX))
            && !has("pop,poll,take,get,dequeue,deq,extract") =>
        {
            Some("priority-queue")
        }
        None if has(POSITIONS) && has("fetch,read,readall,readat,readfrom") && !has("add,poll,consume") => {
            Some("event-log")
        }
        None if has(READS_FROM) && has("append,produce,publish") && has("any lists") => Some("event-log"),
        None if has("transfer") && !has("pay,move") => Some("bank"),
        None => None,
    }
}

/// Returns what puts and takes are called, if each keeps to one end of a list: a stack's if that is the same end.
fn find_ends(company: &[String]) -> Option<[&'static str; 2]> {
    match [words::PUTS, words::TAKES].map(|ends| ends.map(|words| has_verb(company, words))) {
        [[true, true], _] | [_, [true, true]] => None,
        // A plain verb beside these may use the other end.
        [[true, _], _] | [_, [_, true]]
            if has_any(company, "push,add,offer,put,append,enqueue,pop,poll,take,dequeue") =>
        {
            None
        }
        [puts, takes] if puts == takes => Some(["push", "pop"]),
        [[false, true], [false, false]] if has_any(company, "lrange,read,readall") => Some(["append", "dequeue"]),
        _ => Some(["enqueue", "dequeue"]),
    }
}

/// Returns `word` in lower case, with only its letters.
pub(crate) fn squeeze(word: &str) -> String {
    word.chars()
        .filter(char::is_ascii_alphabetic)
        .map(|letter| letter.to_ascii_lowercase())
        .collect()
}

/// Returns the verb of the operation `name`, without the nouns around it: `get` for `KV.GetObject`.
pub(crate) fn strip(name: &str) -> String {
    let words = separate_words(name.rsplit(['.', '/', ':']).next().unwrap_or(name));
    // To add one is no plain `add`, to update a balance may be to add to it, and `get_lease` is no read.
    if words::VERB_PHRASES.contains(&words)
        || words.starts_with("get ") && find_subject(name).is_some_and(|noun| words::PENDING_SUBJECTS.contains(noun))
    {
        return squeeze(&words);
    }
    let verb: String = words
        .split(' ')
        .filter(|word| !words::VERB_FILLERS.contains(word) && find_subject(word).is_none())
        .collect();
    if words::LOCK_PREFIXES.contains(&verb) && words.contains("lock") || verb.is_empty() {
        squeeze(&words)
    } else {
        verb
    }
}

/// Returns whether `word` names an operation in any company.
pub(crate) fn is_verb(word: &str) -> bool {
    let options = ReadOptions::default();
    !word.contains(' ')
        && (find(word, &["add".to_owned()]).is_some() || Naming::new(None, &options).function(&strip(word)).is_ok())
}

/// Returns our name for the operation `word`. `company` has the file's other operations and fields, on which the
/// meaning of some words depends.
pub(crate) fn find(word: &str, company: &[String]) -> Option<&'static str> {
    let has = |words| has_any(company, words);
    let verb = strip(word);
    let model = find_model(company);
    if let Some((_, ours, words)) = words::IN_MODEL
        .iter()
        .find(|(own, _, words)| Some(*own) == model && words.contains(&verb))
    {
        // Of two such verbs one does something else, as a `get` beside a `pop` may only look.
        let has_rival = company
            .iter()
            .any(|own| *own != verb && (words.contains(own) || *own == squeeze(ours)));
        if !has_rival {
            return Some(ours);
        }
    }
    if let Some(index) = [words::PUTS, words::TAKES]
        .iter()
        .position(|ends| ends.iter().any(|words| words.contains(&verb)))
    {
        return Some(find_ends(company)?[index]);
    }
    // Where the elements are never listed, what is inserted and got is the value of a key.
    let inserts_values = has("insert")
        && has("get,select,bare lookup,bare find,bare fetch")
        && !has("any lists,contains")
        && !has_verb(company, words::POP_MIN);
    let is_queue = has("field queue,take,poll,dequeue,enqueue,offer,shift");
    let has_writes = has("put,set,write,store,save,update,upsert,upload");
    // If nothing else can create a value, a `replace` does not ask for one.
    let only_replaces = has("replace") && !has_writes && !has("insert,add,create,putifabsent,expecting replace");
    let is_store = has_writes || inserts_values || only_replaces;
    Some(match &*verb {
        verb if words::POP_MIN.contains(verb) => "pop-min",
        // A reading turns the order round.
        verb if words::POP_MAX.contains(verb)
            && !has_verb(company, words::POP_MIN)
            && !has("peekmin,findmin,pop,poll,take,dequeue") =>
        {
            "pop-min"
        }
        // An event has no role for `from`, so there the readings apply it.
        "read" | "readfrom" | "fetch" | "consume"
            if model == Some("event-log") && company.contains(&format!("expecting {verb}")) =>
        {
            if has("of events") {
                "read"
            } else {
                "fetch"
            }
        }
        // A peek is imported as a removal with a mark. In a list with two ends, it may look at the other one.
        "peekmin" | "findmin" if !has_verb(company, words::POP_MIN) && model != Some("priority-queue") => return None,
        verb if words::PEEKS.contains(verb) && !has_verb(company, words::TAKES[1]) && !has("append") => {
            if has_verb(company, words::POP_MIN) || has_verb(company, words::POP_MAX) || model == Some("priority-queue")
            {
                "pop-min"
            } else if has("pop") && !has("field queue") {
                "pop"
            } else {
                "dequeue"
            }
        }
        verb if words::FINAL_READS.contains(verb) => "read",
        verb if words::SWAPPING.contains(verb) && company.contains(&format!("replacing {verb}")) => "write",
        // The readings give these their position, and their limit.
        "readat" | "readfrom" if has(POSITIONS) => "read",
        "fetch"
            if has(POSITIONS)
                && !has("field from")
                && (!has("any lists") || has("of events,field limit,field max,field maxrecords")) =>
        {
            "read"
        }
        "replace" if only_replaces => "write",
        // Beside a plain write, an insert needs the key to be absent.
        "insert" if inserts_values && !has_writes => "write",
        verb if words::GENERATE_VERBS.contains(verb) => "generate",
        "lrange" if !has("field stop,field limit,field count,field range") => "read",
        "append" if has("popleft") && !has("pop,appendleft") => "enqueue",
        "append" if has("pop") && !has("push,popleft,appendleft") => "push",
        "add" if has("bare remove") => "enqueue",
        "remove" if has("add,offer") && has("bare remove") => "dequeue",
        "value" | "count" | "total" | "getcount" | "gettotal" if has("add,inc,incr,increment,bump") => "read",
        "list" | "scan" | "snapshot" | "elements" if has("add,insert,append") && !is_store => "read",
        "exists" | "lookup" | "find" if has("add,insert") && !is_store && !has("get") => "contains",
        "put" | "push" | "add" if is_queue && !has("pop,get") || has("field queue") => "enqueue",
        "get" | "pop" if has("field queue") => "dequeue",
        "fetch" | "lookup" | "find" | "query" | "retrieve" | "download" | "getifpresent" if is_store => "read",
        "remove" | "erase" if is_store => "delete",
        "insert" | "put" if has("contains,has,member,exists,includes") && !has("get") => "add",
        // What is read as a number is no set, and `add` would make a counter of it.
        "insert" if has("remove,read,members") && !has("get,popmin,update,numeric read") && !is_store => "add",
        "delete" | "erase" | "del" if has("add,insert") && !is_store && !has("get,select") => "remove",
        "send" | "poll" if has("lists") => return None,
        verb if words::READ_VERBS.contains(verb) => "read",
        verb if words::WRITE_VERBS.contains(verb) => "write",
        verb if words::DELETE_VERBS.contains(verb) => "delete",
        verb if words::CAS_VERBS.contains(verb) => "cas",
        verb if words::CONDITIONAL.contains(verb) && company.contains(&format!("expecting {verb}")) => "cas",
        word if words::IF_ABSENT.contains(word) => "cas",
        verb if words::INCREMENT_VERBS.contains(verb) => "increment",
        word if words::FETCHING.contains(word) => "increment",
        verb if words::DECREMENT_VERBS.contains(verb) => "decrement",
        verb if words::ADD_VERBS.contains(verb) => "add",
        verb if words::REMOVE_VERBS.contains(verb) => "remove",
        verb if words::CONTAINS_VERBS.contains(verb) => "contains",
        verb if words::ENQUEUE_VERBS.contains(verb) => "enqueue",
        verb if words::DEQUEUE_VERBS.contains(verb) => "dequeue",
        verb if words::TXN_VERBS.contains(verb) => "txn",
        verb if words::ACQUIRE_VERBS.contains(verb) => "acquire",
        "getlock" | "obtain" if has("release,unlock") && !has("acquire,lock,trylock") => "acquire",
        _ => return None,
    })
}

/// The type of an event that may or may not have had an effect, which is left to the readings.
pub(crate) const ERROR: &str = "an error";

/// Returns Jepsen's name for the type `word`, or [`ERROR`].
pub(crate) fn find_type(word: &str) -> Option<&'static str> {
    // A log's message may be "request started".
    let word = match word.split_once([' ', '_', '.']) {
        Some((first, rest)) if words::TYPE_PREFIXES.contains(first) => rest,
        _ => word,
    };
    Some(match &*squeeze(word) {
        word if words::INVOKE_TYPES.contains(word) => "invoke",
        word if words::OK_TYPES.contains(word) => "ok",
        "fail" => "fail",
        word if words::INFO_TYPES.contains(word) => "info",
        word if words::ERROR_TYPES.contains(word) => ERROR,
        _ => return None,
    })
}
