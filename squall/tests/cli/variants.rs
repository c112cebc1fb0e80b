//! Tests that `squall check` judges in full what a field or a verb states in words, and asks about what it does not.

use super::names::{assert_judged, assert_refused, check};

/// Makes a table of `rows`, which are separated by white space and happen one after another.
fn table(rows: &str) -> String {
    let lines: Vec<_> = rows.split_whitespace().map(|row| format!("@,{row}")).collect();
    lines.join("\n")
}

fn assert_fails(rows: &str) {
    check(&table(rows), "").assert_ends(100, &["not linearizable"]);
}

#[test]
fn a_peek_must_find_the_next_element_and_leave_it() {
    for rows in [
        "op,value offer,11 offer,12 peek,? poll,11",
        "op,value offer,11 offer,12 peek,11 poll,?",
        "op,value push,10 push,11 top,? pop,11",
        "op,value push,12 push,11 peek_min,? pop_min,11",
        "op,value,peek send,11, send,12, receive,?,true receive,11,false",
    ] {
        assert_judged(&table(rows), "");
    }
}

#[test]
fn a_log_may_be_read_one_record_at_a_time() {
    for rows in [
        "op,value,offset append,12,0 append,11,1 append,13,2 read,?,1 read,,3",
        "op,value,offset append,11,1 append,12,2 read,?,1",
        "op,value,lsn append,12,40 append,11,80 append,13,96 append,14,128 read,?,80 read,,90",
        "op,value,partition,offset produce,11,0,0 produce,12,1,0 fetch,?,0,0",
    ] {
        assert_judged(&table(rows), "");
    }
    assert_fails("op,value,offset append,a,0 append,b,1 read,a,0 read,,1");
    assert_fails("op,value,offset append,a,1 append,b,0 read,a,1");
    assert_fails("op,value,offset produce,a,0 produce,b,0");
}

#[test]
fn a_read_past_the_end_of_a_log_keeps_its_offset_in_events() {
    assert_judged(
        "process,type,f,value,offset
        0,invoke,append,v11,
        0,ok,append,v11,0
        0,invoke,read,,1
        0,ok,read,,1
        0,invoke,append,v12,
        0,ok,append,v12,1
        0,invoke,read,,0
        0,ok,read,v?,0",
        "",
    );
}

#[test]
fn a_fetch_may_stop_at_its_limit() {
    let appends = "op,value,offset,limit read,[],0,1 read,[],0,5 append,11,0, append,12,1,";
    assert_judged(&table(&format!("{appends} read,[?],0,1")), "");
    assert_fails(&format!("{appends} read,[11],0,5"));
}

#[test]
fn what_a_file_leaves_open_is_asked() {
    for (rows, remedy) in [
        (
            "op,value,offset append,a,0 append,b,1 append,c,3 read,c,3",
            "offsets=rising",
        ),
        (
            "op,value,offset produce,a,0 produce,b,1 consume,a,0 consume,a,0",
            "offset=position",
        ),
        ("op,value push,5 push,1 push,3 pop,1 pop,3", "heap=least-first"),
        (
            "op,value,priority push,a,5 push,b,9 push,c,3 pop,b, pop,a,",
            "priority=greatest-first",
        ),
        ("op,value put,a put,TOMBSTONE get,", "tombstones=absent"),
    ] {
        assert_refused(&table(rows), "", remedy);
        check(&table(rows), &format!("--assume {remedy}")).assert_ends(0, &["operations"]);
    }
    assert_refused(&table(r#"op,value enqueue,1 enqueue,2 dequeue,"[1,2]""#), "", "wrapped");
}

#[test]
fn the_verb_says_which_priority_comes_first() {
    assert_judged(&table("op,value,priority push,12,7 push,11,3 push,13,5 pop_min,?,"), "");
    assert_judged(&table("op,value,priority push,12,3 push,11,7 push,13,5 pop_max,?,"), "");
    assert_judged(&table("op,value push,5 push,11 push,7 pop_max,?"), "");
}

#[test]
fn an_element_cannot_stand_in_for_another_of_its_priority() {
    let rows = "op,value,priority enqueue,11,1 enqueue,12,1 enqueue,13,2 dequeue,12, dequeue,?,";
    assert_judged(&table(rows), "--assume priority=least-first");
}

#[test]
fn a_delete_with_a_condition_gets_no_verdict() {
    for ok in ["true", "false"] {
        assert_refused(
            &table(&format!("op,value,expected,ok put,1,, get,1,, delete,,2,{ok}")),
            "",
            "`expected`",
        );
    }
}

#[test]
fn naming_the_argument_of_events_keeps_their_answers() {
    assert_judged(
        "process,type,f,member,value
        0,invoke,add,12,
        0,ok,add,12,
        0,invoke,contains,?,
        0,ok,contains,?,false",
        "--field value=member",
    );
}

#[test]
fn a_timeout_of_one_client_does_not_let_another_release_twice() {
    let rows = "op,ok,error lock,,timeout lock,true, lock,false, unlock,true, lock,false, unlock,true,";
    assert_refused(&table(rows), "", "releases=owned");
}

#[test]
fn a_tombstone_deletes() {
    assert_judged(
        &table("op,value,tombstone put,12,false put,0,true get,, put,11,false get,?,"),
        "",
    );
    assert_fails("op,value,tombstone put,12,false put,0,true get,12,");
}

#[test]
fn null_is_the_no_of_a_conditional_write() {
    assert_judged(&table("op,value,nx,result set,11,true,OK set,12,true, get,,,?"), "");
    assert_fails("op,value,nx,result set,11,true,OK set,12,true,OK get,,,12");
}

#[test]
fn a_fencing_token_must_rise() {
    assert_judged(
        &table("op,ok,fencing_token lock,true,? lock,false, unlock,true, lock,true,12"),
        "",
    );
    assert_judged(&table("op,value,output lock,,? lock,,0 unlock,?,true lock,,12"), "");
}

#[test]
fn a_no_beside_a_plain_ok_is_checked() {
    assert_judged(
        &table("op,expect,value,ok,matched put,,?,true, cas,12,13,true,false get,,?,true,"),
        "",
    );
}

#[test]
fn the_old_value_that_an_atomic_returns_is_checked() {
    assert_judged(&table("op,value,ret store,12, store,11, swap,13,?"), "");
    assert_judged(
        &table("op,expected,value,ret store,,12, compare_exchange,12,11,Ok(12) compare_exchange,5,6,Err(?)"),
        "",
    );
}

#[test]
fn a_word_may_mark_the_final_reads() {
    for rows in [
        "op,value,phase add,?,load read,0,load read,11,final read,11,final",
        "op,value add,? read,0 final_read,11 final_read,11",
    ] {
        assert_judged(&table(rows), "--consistency eventual");
    }
}

#[test]
fn a_level_without_real_time_needs_no_times() {
    let text = "client,op,value\n1,read,12\n1,read,11\n1,read,?\n2,write,12\n2,write,11";
    assert_judged(text, "--consistency sequential");
    assert_refused(text, "", "missing");
    let unordered = "client,seq,op,value\n1,2,read,5\n1,1,write,5";
    assert_refused(unordered, "--consistency sequential", "missing");
}

#[test]
fn a_zero_that_nobody_wrote_is_the_initial_value() {
    assert_judged(&table("op,value read,0 read,0 write,12 read,12 write,11 read,?"), "");
    assert_fails("op,value read,0 write,11 read,0");
}

#[test]
fn elements_may_be_keys_and_accounts_may_be_numbered() {
    assert_judged(&table("op,key,result add,11,true contains,5,false contains,?,true"), "");
    assert_judged(
        &table(r#"op,from,to,amount,result read,,,,"[10,10]" transfer,0,1,1,true read,,,,"[9,?]""#),
        "",
    );
}

#[test]
fn a_failed_write_of_zero_leaves_the_initial_value_open() {
    for failed in [":f :cas :value [2 0]", ":f :write :value 0"] {
        let text = format!(
            "{{:process 0 :type :invoke :f :cas :value [0 1]}}
            {{:process 0 :type :ok :f :cas :value [0 1]}}
            {{:process 0 :type :invoke {failed}}}
            {{:process 0 :type :fail {failed}}}"
        );
        assert_refused(&text, "", "--initial 0");
        check(&text, "--initial 0").assert_ends(0, &["linearizable"]);
    }
}

#[test]
fn a_log_whose_appends_state_no_offset_may_count_from_one() {
    let text = table("op,value,offset append,a, append,b, append,c, read,b,2 read,c,3");
    assert_refused(&text, "", "--assume offsets=from-one");
    check(&text, "--assume offsets=from-one").assert_ends(0, &["linearizable"]);
    assert_fails("op,value,offset append,a, append,b, append,c, read,c,1 read,b,2");
}

#[test]
fn inferred_balances_do_not_hide_a_transfer_that_was_lost_before_the_first_read() {
    let text = r#"{@,"op":"transfer","from":"a","to":"b","amount":7,"ok":true}
        {@,"op":"transfer","from":"b","to":"a","amount":2,"ok":true}
        {@,"op":"read","output":{"a":102,"b":98}}"#;
    assert_refused(text, "", "--assume initial=equal");
    check(text, "--assume initial=equal").assert_ends(100, &["not linearizable"]);
    check(text, "--assume initial=literal").assert_ends(0, &["linearizable"]);
    check(&text.replace("98", "50"), "").assert_ends(0, &["linearizable"]);
}
