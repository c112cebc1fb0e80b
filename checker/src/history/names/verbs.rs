//! The words that languages and client libraries have for our operations, and for the types of events.

use checker_core::internal::formats::{Naming, separate_words};

use crate::history::ReadOptions;

/// What a driver records between its operations.
pub(super) const IDLE: [&str; 7] = ["ping", "noop", "sleep", "connect", "reconnect", "partition", "heal"];

/// The additions that answer with the total before them.
pub(super) const FETCHING: [&str; 3] = ["fetchadd", "getandincrement", "getandadd"];

/// The compare-and-sets that expect no value.
pub(super) const IF_ABSENT: [&str; 3] = ["setnx", "putifabsent", "setifabsent"];

/// Returns `word` in lower case, with only its letters.
pub(super) fn squeeze(word: &str) -> String {
    word.chars()
        .filter(char::is_ascii_alphabetic)
        .map(|letter| letter.to_ascii_lowercase())
        .collect()
}

/// Returns the verb of the operation `name`, without the nouns around it: `get` for `KV.GetObject`.
pub(super) fn strip(name: &str) -> String {
    const NOUNS: [&str; 20] = [
        "kv", "db", "op", "map", "cache", "key", "value", "item", "object", "row", "doc", "message", "job", "register",
        "counter", "queue", "lock", "async", "nowait", "data",
    ];
    let words = separate_words(name.rsplit(['.', '/', ':']).next().unwrap_or(name));
    let verb: String = words.split(' ').filter(|word| !NOUNS.contains(word)).collect();
    if matches!(&*verb, "" | "try" | "un" | "get" | "read" | "write") && words.contains("lock") || verb.is_empty() {
        squeeze(&words)
    } else {
        verb
    }
}

/// Returns whether `word` names an operation in any company.
pub(super) fn is_verb(word: &str) -> bool {
    let options = ReadOptions::default();
    !word.contains(' ')
        && (find(word, &["add".to_owned()]).is_some() || Naming::new(None, &options).function(&strip(word)).is_ok())
}

/// Returns our name for the operation `word`. `company` has the file's other operations and fields, on which the
/// meaning of some words depends.
pub(super) fn find(word: &str, company: &[String]) -> Option<&'static str> {
    let has = |words: &str| words.split(',').any(|word| company.iter().any(|own| own == word));
    let is_queue = has("field queue,take,poll,dequeue,enqueue,offer,shift");
    let is_store = has("put,set,write,store,save,update,upsert");
    Some(match &*strip(word) {
        "add" if has("remove") && has("takes") => "enqueue",
        "remove" if has("add,offer") && has("takes") => "dequeue",
        "value" | "count" | "total" if has("add,inc,incr,increment,bump") => "read",
        "list" | "scan" | "snapshot" | "elements" if has("add,insert,append") && !is_store => "read",
        "exists" | "lookup" | "find" if has("add,insert") && !is_store && !has("get") => "contains",
        "put" | "push" | "add" if is_queue && !has("pop,get") || has("field queue") => "enqueue",
        "get" | "pop" if has("field queue") => "dequeue",
        "fetch" | "lookup" | "find" | "query" if is_store => "read",
        "remove" | "erase" if is_store => "delete",
        "insert" | "put" if has("contains,has,member,exists,includes") && !has("get") => "add",
        "insert" if has("remove,read,members") && !has("get,popmin,update") && !is_store => "add",
        "delete" | "erase" | "del" if has("add,insert") && !is_store && !has("get,select") => "remove",
        "send" | "poll" if has("lists") => return None,
        // A list of Redis is a queue only if its two ends are used for one thing each.
        "rpush" if !has("lpush,rpop,brpop") => "enqueue",
        "lpush" if !has("rpush,lpop,blpop") => "enqueue",
        "load" | "select" | "rd" | "hget" | "smembers" | "members" | "readall" | "balances" => "read",
        "store" | "update" | "upsert" | "save" | "wr" | "hset" => "write",
        "hdel" | "unset" | "rm" => "delete",
        "compareandset" | "compareandswap" | "compareexchange" | "cmpxchg" => "cas",
        word if IF_ABSENT.contains(&word) => "cas",
        "incrementandget" | "addandget" | "incrby" | "bump" => "increment",
        word if FETCHING.contains(&word) => "increment",
        "decrementandget" | "decrby" | "sub" | "subtract" => "decrement",
        "sadd" => "add",
        "srem" | "discard" => "remove",
        "sismember" | "ismember" | "includes" | "has" | "member" => "contains",
        "enq" | "pushback" | "offer" | "send" | "produce" | "publish" => "enqueue",
        "deq" | "shift" | "popfront" | "popleft" | "poll" | "take" | "recv" | "receive" | "consume" | "lpop"
        | "rpop" | "blpop" | "brpop" => "dequeue",
        "transaction" | "tx" => "txn",
        "trylock" | "tryacquire" => "acquire",
        _ => return None,
    })
}

/// The type of an event that may or may not have had an effect, which is left to the readings.
pub(super) const ERROR: &str = "an error";

/// Returns Jepsen's name for the type `word`, or [`ERROR`].
pub(super) fn find_type(word: &str) -> Option<&'static str> {
    Some(match &*squeeze(word) {
        "invoke" | "inv" | "invocation" | "call" | "start" | "begin" | "request" | "req" | "send" | "sent"
        | "enter" | "started" | "invoked" => "invoke",
        "ok" | "return" | "ret" | "end" | "finish" | "complete" | "done" | "response" | "resp" | "res" | "reply"
        | "success" | "recv" | "exit" | "completed" | "finished" | "returned" => "ok",
        "fail" => "fail",
        "info" | "timeout" | "unknown" => "info",
        "error" | "err" | "exception" | "failed" | "failure" | "refused" | "rejected" | "aborted" => ERROR,
        _ => return None,
    })
}
