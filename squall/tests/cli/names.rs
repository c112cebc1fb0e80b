//! Tests that `squall check` finds operations under a driver's own names and shapes, where the file settles them.

use super::stated::check_and_paste;
use super::{Called, file, test_name};

/// Checks `text` without its indentation. `@` stands for a client and times, each line's after those before.
pub(super) fn check(text: &str, options: &str) -> Called {
    let mut history = String::new();
    for (index, line) in text.lines().enumerate() {
        let frame = match index {
            _ if line.contains('{') => format!(r#""worker":{},"start":1{index}0,"end":1{index}5"#, index % 2),
            0 => "worker,start,end".to_owned(),
            _ => format!("{},1{index}0,1{index}5", index % 2),
        };
        history += &(line.trim().replace('@', &frame) + "\n");
    }
    let test = test_name();
    let path = file(&test, "history", history);
    check_and_paste(
        &["check", &path]
            .into_iter()
            .chain(options.split_whitespace())
            .collect::<Vec<_>>(),
    )
}

/// Asserts that `text` passes with 11 in place of `?`, and fails with 12.
pub(super) fn assert_judged(text: &str, options: &str) {
    check(&text.replace('?', "11"), options).assert_ends(0, &["operations"]);
    check(&text.replace('?', "12"), options).assert_ends(100, &["operations"]);
}

pub(super) fn assert_refused(text: &str, options: &str, words: &str) {
    check(text, options).assert_ends(3, &[words]);
}

#[test]
fn a_list_of_accesses_is_a_transaction() {
    assert_judged(
        r#"{@,"steps":[{"Kind":"UPDATE","id":"x","Val":12}],"result":"commit"}
        {@,"steps":[{"Kind":"UPDATE","id":"x","Val":11}],"result":"commit"}
        {@,"steps":[{"Kind":"SELECT","id":"x","Val":?}],"result":"commit"}"#,
        "",
    );
    assert_judged(
        r#"{@,"body":"[[\"W\",1,12],[\"W\",1,11]]"}
        {@,"body":"[[\"R\",1,?]]"}"#,
        "--consistency read-committed",
    );
    assert_judged(
        r#"{@,"ops":[{"Put":{"table":"a","key":1,"value":11}}]}
        {@,"ops":[{"Put":{"table":"b","key":1,"value":12}}]}
        {@,"ops":[{"Get":{"table":"a","key":1,"value":?}}]}"#,
        "",
    );
    assert_judged(
        r#"{"event":"begin","conn":1,"ops":[["put","x",11]]}
        {"event":"commit","conn":1,"ops":[["put","x",11]]}
        {"event":"begin","conn":1,"ops":[["put","x",12]]}
        {"event":"rollback","conn":1,"ops":[["put","x",12]]}
        {"event":"begin","conn":2,"ops":[["get","x",null]]}
        {"event":"commit","conn":2,"ops":[["get","x",?]]}"#,
        "--consistency serializable",
    );
    assert_refused(
        r#"{@,"ops":[{"op":"put","key":"x","value":1}]}
        {@,"ops":[{"op":"put","key":"x","value":2,"nx":true}]}
        {@,"ops":[{"op":"get","key":"x","value":1}]}"#,
        "",
        "a transaction is",
    );
}

#[test]
fn read_and_write_sets_are_a_transaction_if_they_have_values_in_a_clear_order() {
    assert_judged(
        r#"{@,"reads":{},"writes":{"x":12}}
        {@,"reads":{"x":12},"writes":{"x":11}}
        {@,"reads":{"x":?}}"#,
        "",
    );
    assert_refused(
        r#"{@,"reads":{},"writes":{"x":"a"}}
        {@,"reads":{"x":1},"writes":{}}"#,
        "",
        "missing",
    );
    assert_refused(
        r#"{@,"reads":{},"writes":{"x":1}}
        {@,"reads":{"x":2},"writes":{"x":2}}"#,
        "",
        "either may be first",
    );
}

#[test]
fn rows_with_one_id_and_the_same_times_are_a_transaction() {
    assert_judged(
        "xid,pid,step,op,key,value,txn_start,txn_end
        7,1,1,write,x,12,10,40
        7,1,2,write,x,11,10,40
        8,2,1,read,x,?,20,50",
        "--consistency read-committed",
    );
    assert_refused(
        "xid,pid,op,key,value,start,end,status
        7,1,write,x,1,10,40,ok
        7,1,write,x,2,10,40,skipped
        8,2,read,x,1,20,50,ok",
        "",
        "differ in `status`",
    );
    assert_refused(
        "xid,pid,op,key,value,start,end
        7,1,write,x,1,10,40
        7,1,write,y,1,10,40
        8,2,read,x,1,20,50
        7,1,write,x,2,10,40",
        "",
        "are apart",
    );
    assert_refused(
        "unit,op,key,value,start,end\n7,put,x,1,1,4\n7,put,x,2,1,4\n8,get,x,1,2,5",
        "",
        "`client` is missing",
    );
    assert_refused(
        "@,op,key,value\n@,BEGIN,,\n@,put,x,1\n@,COMMIT,,",
        "",
        "one record for each transaction",
    );
}

#[test]
fn only_a_level_with_sessions_needs_a_client() {
    assert_judged("op,value,start,end\nput,12,1,2\nput,11,3,4\nget,?,5,6", "");
    assert_judged(
        "pid,hand,op,value,start,end\n9,a,put,12,1,4\n9,b,get,12,2,5\n9,a,put,11,6,7\n9,b,get,?,8,9",
        "",
    );
    assert_refused(
        "op,value,start,end\nput,1,1,2\nget,1,3,4",
        "--consistency sequential",
        "`client` is missing",
    );
    assert_judged(
        "pid,fiber,op,value,start,end
        9,a,put,12,1,4
        9,b,get,12,2,5
        9,a,put,11,6,7
        9,a,get,?,8,9",
        "--consistency sequential",
    );
    assert_refused(
        "thread,conn,op,value,start,end
        1,1,put,1,1,2
        1,2,put,2,3,4
        2,2,get,1,5,6",
        "--consistency sequential",
        "`client` is missing",
    );
}

#[test]
fn the_other_operations_or_the_model_say_what_a_verb_means() {
    assert_judged("@,op,value\n@,push,12\n@,push,11\n@,push,13\n@,extract_min,?", "");
    assert_judged("@,op,value\n@,push,11\n@,push,12\n@,pop,?", "--model queue");
    assert_judged("@,op,value\n@,LPUSH,12\n@,LPUSH,11\n@,LPOP,?", "--model stack");
    assert_judged("@,op,value\n@,addLast,11\n@,addLast,12\n@,pollFirst,?", "");
    assert_judged("@,op,value\n@,RPUSH,11\n@,LRANGE,[?]\n@,RPUSH,12", "");
    assert_judged("@,op,value\n@,updateOne,12\n@,updateOne,11\n@,findOne,?", "");
    assert_judged("@,op,id\n@,next_id,12\n@,next_id,15\n@,next_id,?", "");
    assert_refused("@,op,value\n@,LPUSH,1\n@,RPUSH,2\n@,LPOP,1", "", "`LPUSH`");
    assert_refused(
        "@,op,value\n@,set_user,1\n@,set_order,2\n@,get_user,1",
        "",
        "`set_user`",
    );
    assert_refused("@,op,value\n@,SET,1\n@,GETDEL,1", "", "`GETDEL`");
    assert_refused("@,op,value\n@,write,1\n@,get_status,7\n@,read,1", "", "`get_status`");
    assert_refused("@,op,value\n@,addFirst,1\n@,addFirst,2\n@,poll,2", "", "`addFirst`");
    assert_refused(
        "@,op,value,side\n@,insert,1,\n@,pop,1,max\n@,pop,,max",
        "--model priority-queue",
        "does not fit",
    );
}

#[test]
fn rarer_operations_have_their_own_arguments_and_answers() {
    assert_judged(
        "@,op,value,offset,records\n@,produce,12,0,\n@,produce,11,1,\n@,fetch,,1,[?]",
        "",
    );
    for (state, code) in [("paid", 0), ("placed", 100)] {
        let text = format!("@,op,from_state,to_state,rows,state\n@,transition,placed,paid,1,\n@,GetState,,,,{state}");
        check(&text, r#"--initial "placed""#).assert_ends(code, &["model orders"]);
    }
    assert_judged(
        r#"{@,"op":"transfer","payer":"a","payee":"b","amt":1,"ok":true}
        {@,"op":"read_balances","sheet":{"a":?,"b":1}}"#,
        r#"--initial [["a",12],["b",0]]"#,
    );
    assert_judged("@,op,token,ok\n@,lock,11,true\n@,guard,?,true\n@,unlock,11,true", "");
    assert_judged(
        "@,op,arg,result\n@,putIfAbsent,11,\n@,putIfAbsent,12,11\n@,putIfAbsent,13,?",
        "",
    );
    assert_judged(
        "@,op,arg,result\n@,put,12,\n@,putIfAbsent,13,12\n@,put,11,12\n@,remove,,?",
        "",
    );
}

#[test]
fn records_are_found_as_loggers_and_shells_print_them() {
    assert_judged(
        r#"{"level":"INFO","fields":{@,"op":"set","value":12}}
        {"level":"INFO","fields":{@,"op":"set","value":11}}
        {"level":"INFO","fields":{@,"op":"get","value":?}}"#,
        "",
    );
    assert_judged(
        "{:worker 1 :action :put :val 11 :start 1 :end 2}
        {:worker 2 :action :get :val ? :start 3 :end 4}",
        "",
    );
    assert_judged(
        "-[ RECORD 1 ]--\npid | 1\nop | write\nvalue | 11\nstart | 1\nend | 2
        -[ RECORD 2 ]--\npid | 2\nop | read\nvalue | ?\nstart | 3\nend | 4",
        "",
    );
    assert_judged(
        "*** 1. row ***\npid: 1\nop: write\nvalue: 11\nstart: 1\nend: 2
        *** 2. row ***\npid: 2\nop: read\nvalue: ?\nstart: 3\nend: 4\n2 rows in set (0.00 sec)",
        "",
    );
    assert_judged(
        "pid,phase,op,value\n1,BEGIN,put,11\n1,END,put,-\n2,BEGIN,get,-\n2,END,get,?",
        "",
    );
}

#[test]
fn the_details_of_an_error_are_no_answer() {
    assert_judged(
        r#"{@,"op":"get","status":404}
        {@,"op":"put","value":11}
        {@,"op":"get","error":"no leader","code":"E17"}
        {@,"op":"get","output":?}"#,
        "",
    );
}

#[test]
fn a_field_is_no_answer_that_the_model_cannot_use() {
    assert_judged(
        "@,op,value,offset,result\n@,append,9,0,\n@,append,10,1,\n@,append,11,2,\n@,read,,,[9 10 ?]",
        "--model append-list",
    );
}

#[test]
fn the_arguments_show_what_a_verb_means() {
    check("@,op,value\n@,insert,1\n@,insert,2\n@,read,2", "").assert_ends(2, &["no model fits"]);
    for verb in ["replace", "update_if", "checkAndPut"] {
        assert_judged(
            &format!("@,op,expected,value,result\n@,put,,12,\n@,{verb},12,11,true\n@,get,,,?"),
            "",
        );
    }
    assert_refused(
        "@,op,expected,value,result\n@,put,,1,\n@,replace,1,2,true\n@,replace,,3,true",
        "",
        "`replace`",
    );
    assert_judged(
        "@,op,key,value,result\n@,insert,x,12,\n@,insert,x,11,\n@,lookup,x,,?",
        "",
    );
}

#[test]
fn a_write_may_have_an_option() {
    assert_judged("@,cmd,reply\n@,SET x 11 NX,OK\n@,SET x 12 NX,\n@,GET x,?", "");
    assert_judged("@,cmd,reply\n@,SET x 12 EX 900,OK\n@,SET x 11,OK\n@,GET x,?", "");
    assert_refused("@,cmd,reply\n@,SET x 1 GET,\n@,GET x,1", "", "more arguments");
}

#[test]
fn a_compare_and_set_may_answer_with_a_word_or_with_what_it_found() {
    let start = "@,op,value,from,to,result\n@,put,12,,,\n";
    assert_judged(
        &format!("{start}@,cas,,12,11,STORED\n@,cas,,12,13,EXISTS\n@,get,,,,?"),
        "",
    );
    assert_judged(&format!("{start}@,cas,,12,11,12\n@,cas,,7,13,?"), "");
    let bits = "@,op,value,from,to,result\n@,put,0,,,\n@,cas,,0,1,0\n@,get,,,,1";
    assert_refused(bits, "", "the value that it found");
    check(bits, "--field ok=result").assert_ends(100, &["operations"]);
}

#[test]
fn a_lock_may_answer_one_or_zero() {
    for (second, code) in [(0, 0), (1, 100)] {
        let text = format!("@,op,result\n@,GET_LOCK,1\n@,GET_LOCK,{second}\n@,RELEASE_LOCK,1");
        check(&text, "").assert_ends(code, &["model mutex"]);
    }
    assert_refused(
        "@,op,result\n@,lock,0\n@,lock,1\n@,unlock,0",
        "--model mutex",
        "does not fit",
    );
}

#[test]
fn the_key_may_be_named_after_its_object() {
    for name in ["pk", "order_id", "cacheKey"] {
        assert_judged(
            &format!("@,op,{name},value\n@,put,1,12\n@,put,1,11\n@,put,2,13\n@,get,1,?\n@,get,2,13"),
            "",
        );
    }
}

#[test]
fn a_user_may_be_the_session() {
    assert_judged(
        "user,op,key,value,start,end\nann,put,x,12,1,2\nbo,get,x,12,3,4\nann,put,x,11,5,6\nann,get,x,?,7,8",
        "--consistency sequential",
    );
}

#[test]
fn collections_have_their_own_words() {
    assert_judged("@,op,task_id\n@,enqueue,11\n@,enqueue,12\n@,dequeue,?", "");
    assert_judged(
        "@,op,value,result\n@,add,11,added\n@,add,?,exists\n@,contains,7,absent",
        "",
    );
}

#[test]
fn the_verbs_of_python_and_java_keep_their_meaning() {
    for text in [
        "@,op,value,result\n@,put_nowait,11,\n@,put_nowait,12,\n@,get_nowait,,?",
        "@,op,value,result\n@,append,11,\n@,append,12,\n@,popleft,,?",
        "@,op,value,result\n@,putIfAbsent,1,\n@,putIfAbsent,2,1\n@,put,11,1\n@,get,,?",
        "@,op,value,result\n@,sadd,12,1\n@,sadd,12,0\n@,sadd,?,1",
    ] {
        assert_judged(text, "");
    }
}

#[test]
fn the_value_of_a_step_may_be_its_total_or_have_its_sign() {
    for (text, option, code) in [
        (
            "@,op,value\n@,incr,1\n@,incr,2\n@,incr,2\n@,incr,3",
            "--assume amounts=totals",
            100,
        ),
        (
            "@,op,value\n@,incr,1\n@,incr,2\n@,incr,3\n@,get,3",
            "--assume amounts=totals",
            0,
        ),
        (
            "@,op,value\n@,incr,1\n@,decr,-1\n@,get,0",
            "--assume decrements=signed",
            0,
        ),
    ] {
        assert_refused(text, "", option);
        check(text, option).assert_ends(code, &["model counter"]);
    }
}

#[test]
fn a_doubt_is_weighed_after_the_word_for_no_value_is_settled() {
    let text = "@,op,value,zq\n@,get,-,0\n@,get,-,0\n@,put,v1,0\n@,get,v1,0\n@,put,v2,7\n@,get,-,7\n@,get,v1,0";
    assert_refused(text, "", "--unknown-if zq=7");
}
