//! The words that languages and client libraries have for our operations, and for the types of events.

use checker_core::internal::formats::{Naming, separate_words};

use checker_core::history::ReadOptions;

/// What a driver records between its operations.
pub(crate) const IDLE: [&str; 7] = ["ping", "noop", "sleep", "connect", "reconnect", "partition", "heal"];

/// The additions that answer with the total before them.
pub(crate) const FETCHING: [&str; 3] = ["fetchadd", "getandincrement", "getandadd"];

/// The verbs that look at the element which would be removed next.
pub(crate) const PEEKS: [&str; 5] = ["peek", "top", "front", "peekmin", "findmin"];

/// The reads that are made after the system had time to converge.
pub(crate) const FINAL: [&str; 3] = ["finalread", "readfinal", "finalget"];

/// The writes that answer with the value before them.
pub(crate) const SWAPPING: [&str; 5] = ["swap", "getset", "getandset", "exchange", "xchg"];

/// The compare-and-sets that expect no value.
pub(crate) const IF_ABSENT: [&str; 4] = ["setnx", "putifabsent", "setifabsent", "insertifabsent"];

/// The nouns that say what kind of thing an operation is about, so that two of them may be two objects.
const SUBJECTS: &str = "state status balance account order user profile config secret file blob document record entry \
                        event msg element task lease permit";

/// Compare-and-sets, if they have an expected value. Without one they ask that the key exists, or compare a version.
const CONDITIONAL: &str = "replace,updateif,putif,setif,writeif,conditionalput,conditionalwrite,conditionalupdate,\
                           condput,cput,checkandset,checkandput,testandset,compareandput";

/// The fields that say where a record of a log is.
const POSITIONS: &str = "field offset,field lsn,field position,field pos";

const POP_MIN: &str = "popmin,extractmin,deletemin,delmin,removemin,pollmin,takemin,dequeuemin,heappop";
pub(crate) const POP_MAX: &str = "popmax,extractmax,deletemax,removemax,pollmax";

/// The reads that have a field `from`.
const READS_FROM: &str = "expecting read,expecting readfrom,expecting fetch,expecting consume";

/// For a model and one of its operations, the verbs that can mean nothing else there.
const IN_MODEL: [(&str, &str, &str); 18] = [
    ("queue", "enqueue", "push,put,add,insert,append,submit"),
    ("queue", "dequeue", "pop,get,pull,poll,take,recv,receive,consume"),
    ("stack", "push", "put,add,offer,insert,append"),
    ("stack", "pop", "take,poll,get"),
    ("priority-queue", "insert", "push,put,add,offer,enqueue,enq,heappush"),
    ("priority-queue", "pop-min", "pop,poll,take,get,dequeue,deq,extract"),
    ("event-log", "append", "produce,publish,send,emit,add,xadd"),
    ("append-list", "append", "push,rpush,pushback,add,publish"),
    ("set", "add", "insert"),
    ("set", "remove", "delete,del,erase"),
    ("unique-ids", "generate", "next,allocate,alloc,issue,mint,gen,getid"),
    ("semaphore", "acquire", "wait,down,take,checkout,borrow"),
    ("semaphore", "release", "post,signal,up,give,checkin,return"),
    ("lock", "guard", "validate,fence,fencedwrite"),
    ("orders", "transition", "advance,move,change"),
    ("bank", "read", "audit,snapshot,balance"),
    ("bank", "transfer", "pay,move,xfer"),
    ("counter", "read", "sum"),
];

/// The verbs that put at and take from one end of a list: the front, then the back.
const PUTS: [&str; 2] = [
    "lpush,pushfront,addfirst,offerfirst,appendleft,unshift",
    "rpush,pushback,addlast,offerlast",
];
const TAKES: [&str; 2] = [
    "lpop,blpop,popfront,popleft,pollfirst,removefirst,takefirst,shift",
    "rpop,brpop,popback,polllast,removelast,takelast",
];

pub(crate) fn is_among(verb: &str, words: &str) -> bool {
    words.split(',').any(|word| word == verb)
}

fn has_any(company: &[String], words: &str) -> bool {
    company.iter().any(|own| is_among(own, words))
}

/// Returns the one of [`SUBJECTS`] that the operation `name` is about.
pub(crate) fn find_subject(name: &str) -> Option<&'static str> {
    separate_words(name).split(' ').find_map(|word| {
        SUBJECTS
            .split(' ')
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
        None if (has(POP_MIN) || has("peekmin") || has(POP_MAX)) && !has("pop,poll,take,get,dequeue,deq,extract") => {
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
    match [PUTS, TAKES].map(|ends| ends.map(|words| has_any(company, words))) {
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
    const NOUNS: &str = "kv,db,op,map,cache,key,value,item,object,row,doc,message,job,register,counter,queue,lock,\
                         async,nowait,data,one,try,string,basic,pg,advisory";
    let words = separate_words(name.rsplit(['.', '/', ':']).next().unwrap_or(name));
    // To add one is no plain `add`, to update a balance may be to add to it, and `get_lease` is no read.
    if matches!(&*words, "add one" | "update balance")
        || words.starts_with("get ") && matches!(find_subject(name), Some("lease" | "permit" | "task" | "msg"))
    {
        return squeeze(&words);
    }
    let verb: String = words
        .split(' ')
        .filter(|word| !is_among(word, NOUNS) && find_subject(word).is_none())
        .collect();
    if matches!(&*verb, "" | "un" | "get" | "read" | "write") && words.contains("lock") || verb.is_empty() {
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
    if let Some((_, ours, words)) = IN_MODEL
        .iter()
        .find(|(own, _, words)| Some(*own) == model && is_among(&verb, words))
    {
        // Of two such verbs one does something else, as a `get` beside a `pop` may only look.
        let has_rival = company
            .iter()
            .any(|own| *own != verb && (is_among(own, words) || *own == squeeze(ours)));
        if !has_rival {
            return Some(ours);
        }
    }
    if let Some(index) = [PUTS, TAKES]
        .iter()
        .position(|ends| ends.iter().any(|words| is_among(&verb, words)))
    {
        return Some(find_ends(company)?[index]);
    }
    // Where the elements are never listed, what is inserted and got is the value of a key.
    let inserts_values = has("insert")
        && has("get,select,bare lookup,bare find,bare fetch")
        && !has("any lists,contains")
        && !has(POP_MIN);
    let is_queue = has("field queue,take,poll,dequeue,enqueue,offer,shift");
    let has_writes = has("put,set,write,store,save,update,upsert,upload");
    // If nothing else can create a value, a `replace` does not ask for one.
    let only_replaces = has("replace") && !has_writes && !has("insert,add,create,putifabsent,expecting replace");
    let is_store = has_writes || inserts_values || only_replaces;
    Some(match &*verb {
        verb if is_among(verb, POP_MIN) => "pop-min",
        // A reading turns the order round.
        verb if is_among(verb, POP_MAX) && !has(POP_MIN) && !has("peekmin,findmin,pop,poll,take,dequeue") => "pop-min",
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
        "peekmin" | "findmin" if !has(POP_MIN) && model != Some("priority-queue") => return None,
        verb if PEEKS.contains(&verb) && !has(TAKES[1]) && !has("append") => {
            if has(POP_MIN) || has(POP_MAX) || model == Some("priority-queue") {
                "pop-min"
            } else if has("pop") && !has("field queue") {
                "pop"
            } else {
                "dequeue"
            }
        }
        verb if FINAL.contains(&verb) => "read",
        verb if SWAPPING.contains(&verb) && company.contains(&format!("replacing {verb}")) => "write",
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
        "nextid" | "nextval" | "nextticket" | "issueid" | "newuuid" | "generateuuid" | "newid" | "genid"
        | "generateid" | "allocid" | "allocateid" | "getnextid" => "generate",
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
        "load" | "select" | "rd" | "hget" | "smembers" | "members" | "listmembers" | "readall" | "balances" => "read",
        "store" | "update" | "upsert" | "upload" | "save" | "wr" | "hset" => "write",
        "hdel" | "unset" | "rm" => "delete",
        "compareandset" | "compareandswap" | "compareexchange" | "cmpxchg" => "cas",
        verb if is_among(verb, CONDITIONAL) && company.contains(&format!("expecting {verb}")) => "cas",
        word if IF_ABSENT.contains(&word) => "cas",
        "incrementandget" | "addandget" | "incrby" | "hincrby" | "incrementby" | "bump" => "increment",
        word if FETCHING.contains(&word) => "increment",
        "decrementandget" | "decrby" | "decrementby" | "sub" | "subtract" => "decrement",
        "sadd" | "addmember" => "add",
        "srem" | "discard" | "removemember" => "remove",
        "sismember" | "ismember" | "includes" | "has" | "member" => "contains",
        "enq" | "offer" | "send" | "produce" | "publish" => "enqueue",
        "deq" | "poll" | "take" | "recv" | "receive" | "consume" => "dequeue",
        "transaction" | "tx" => "txn",
        "trylock" | "pgadvisorylock" | "pgtryadvisorylock" => "acquire",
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
        Some(("request" | "op" | "operation" | "call", rest)) => rest,
        _ => word,
    };
    Some(match &*squeeze(word) {
        "invoke" | "inv" | "invocation" | "call" | "start" | "begin" | "request" | "req" | "send" | "sent"
        | "enter" | "started" | "invoked" | "before" | "submit" | "issue" => "invoke",
        "ok" | "return" | "ret" | "end" | "finish" | "complete" | "done" | "response" | "resp" | "res" | "reply"
        | "success" | "recv" | "exit" | "completed" | "finished" | "returned" | "stop" | "after" | "ack" | "result"
        | "received" | "commit" | "committed" => "ok",
        "fail" => "fail",
        "info" | "timeout" | "unknown" => "info",
        "error" | "err" | "exception" | "failed" | "failure" | "refused" | "rejected" | "aborted" | "abort"
        | "rollback" | "rolledback" => ERROR,
        _ => return None,
    })
}
