//! Tests that `squall check` reads records in the shapes that loggers, serde and SQL shells give them.

use super::names::{assert_judged, assert_refused, check};

#[test]
fn a_request_may_be_a_variant_and_its_response_a_result() {
    assert_judged(
        r#"{@,"request":{"Set":{"key":"a","value":11}},"response":{"Ok":null}}
        {@,"request":{"Get":{"key":"a"}},"response":{"Ok":?}}"#,
        "",
    );
    assert_judged(
        r#"{@,"op":"store","value":11,"result":{"Ok":null}}
        {@,"op":"swap","value":13,"result":{"Ok":?}}"#,
        "",
    );
}

#[test]
fn an_atomic_may_list_its_arguments_and_answer_with_what_it_found() {
    for expected in ["11", "7"] {
        let text = r#"{@,"fn":"store","args":[11]}
            {@,"fn":"compareExchange","args":[OLD,13],"result":?}"#;
        assert_judged(&text.replace("OLD", expected), "");
    }
}

#[test]
fn one_of_our_names_may_mean_something_else() {
    assert_judged("@,call,value\n@,push,11\n@,pop,?", "");
    assert_judged(
        "process,thread,phase,msg,op,value
        9,1,start,op started,put,11
        9,2,start,op started,get,
        9,1,end,op finished,put,11
        9,2,end,op finished,get,?",
        "--initial null",
    );
}

#[test]
fn a_row_is_not_taken_for_the_header() {
    assert_judged(
        "timestamp,thread,phase,op,item
        1,T1,start,send,11
        2,T1,end,send,11
        3,T0,start,receive,
        4,T0,end,receive,?",
        "",
    );
}

#[test]
fn a_loggers_own_lines_are_left_out() {
    assert_judged(
        r#"{"level":"info","caller":"main.go:4","msg":"starting soak"}
        {@,"level":"info","caller":"main.go:9","op":"put","value":11}
        {@,"level":"info","caller":"main.go:9","op":"get","value":?}"#,
        "",
    );
}

#[test]
fn identifiers_that_nearly_always_rise_may_have_to() {
    let text = "@,op,result\n@,nextval,10\n@,nextval,20\n@,nextval,40\n@,nextval,30\n@,nextval,50";
    assert_refused(text, "", "--assume identifiers=rising");
    check(text, "--assume identifiers=rising").assert_ends(100, &["not linearizable"]);
    check(text, "--model unique-ids").assert_ends(0, &["linearizable"]);
    check(&text.replace("30", "45"), "").assert_ends(0, &["linearizable"]);
}

#[test]
fn a_cell_that_was_shortened_for_display_gets_no_verdict() {
    for cell in [
        "payload-payload-p…",
        "[Object]",
        "1.152921504606847e+18",
        "\"[ 1, 2, ... 1 more item ]\"",
    ] {
        let text = format!("@,op,value\n@,write,{cell}\n@,read,{cell}");
        assert_refused(&text, "", "cut short");
        check(&text, "--assume cells=literal").assert_ends(0, &["linearizable"]);
        assert_refused(&format!("{text}\n@,read,"), "", "cut short");
    }
    assert_refused(
        "client,op,value,call,return\n0,write,1,1.79867e+09,1.79867e+09\n1,read,,1.79867e+09,1.79867e+09",
        "",
        "rounded",
    );
}

#[test]
fn lists_are_read_as_python_and_postgres_print_them() {
    for (first, second, list) in [
        ("7", "11", "[np.int64(7), np.int64(?)]"),
        ("7", "11", "dict_keys([7, ?])"),
        (r"a\b", "v11", r"['a\\b', 'v?']"),
        ("a b", "c 11", r#"{""a b"",""c ?""}"#),
    ] {
        assert_judged(
            &format!("client,call,return,op,value\n1,1,2,append,{first}\n1,3,4,append,{second}\n1,5,6,read,\"{list}\""),
            "",
        );
    }
    assert_refused(
        "@,op,value\n@,append,7\n@,read,[Ticket(7)]",
        "",
        "--assume answers=printed",
    );
}

#[test]
fn an_empty_message_may_be_an_error_where_success_is_null() {
    let text = r#"{@,"op":"write","value":1,"error":null}
        {@,"op":"write","value":2,"error":""}
        {@,"op":"read","value":1,"error":null}"#;
    assert_refused(text, "", "--assume error=unknown");
    check(text, "--assume error=unknown").assert_ends(0, &["1 of unknown outcome"]);
    check(&text.replace("null", "\"\""), "").assert_ends(100, &["not linearizable"]);
}

#[test]
fn a_cell_of_a_box_may_hold_a_bar_but_not_wrap() {
    let text = "│ client │ op │ value │ call │ return │\n│ 1 │ put │ a|11 │ 1 │ 2 │\n│ 1 │ get │ a|? │ 3 │ 4 │";
    assert_judged(text, "");
    assert_refused(&format!("{text}\n│ │ │ more │ │ │"), "", "continues a cell");
}

#[test]
fn text_before_each_object_is_named() {
    assert_refused(r#"INFO:root:{@,"op":"write","value":1}"#, "", "text before its JSON");
}

#[test]
fn a_failure_does_not_rest_on_numbers_that_were_lost() {
    assert_refused(
        "@,op,value\n@,append,1.152921504606847e+18\n@,read,[1152921504606846977]",
        "",
        "rounded",
    );
    assert_refused(
        "@,op,value\n@,add,2\n@,add,3\n@,read,3\n@,add,6\n@,read,6",
        "",
        "amounts=unrecorded",
    );
}

#[test]
fn a_field_that_a_struct_never_sets_does_not_hide_the_one_that_it_uses() {
    assert_judged(
        "@,op,value,delta,amount,result\n@,incr,0,3,0,3\n@,incr,0,8,0,11\n@,get,0,0,0,?",
        "",
    );
    assert_judged(
        "@,op,value,old,new,from,to,result\n@,put,1,0,0,,,\n@,cas,0,1,11,,,true\n@,get,0,0,0,,,?",
        "",
    );
    assert_judged(
        r#"{@,"op":"read","value":0,"amount":0,"result":{"a":10,"b":10}}
        {@,"op":"transfer","value":0,"amount":1,"from":"a","to":"b","result":true}
        {@,"op":"read","value":0,"amount":0,"result":{"a":9,"b":?}}"#,
        "",
    );
}

#[test]
fn an_error_is_no_identifier() {
    assert_judged(
        "@,op,result,success\n@,nextId,12,true\n@,nextId,,false\n@,nextId,,false\n@,nextId,?,true",
        "",
    );
    assert_judged(
        "@,op,result\n@,nextId,12\n@,nextId,ERROR: timeout\n@,nextId,ERROR: timeout\n@,nextId,?",
        "",
    );
}

#[test]
fn the_flags_of_a_set_may_be_omitted_or_mean_no_error() {
    assert_refused(
        "@,op,value,ok\n@,add,1,true\n@,remove,1,true\n@,add,2,true\n@,remove,2,",
        "",
        "flags=omitted",
    );
    assert_refused(
        "@,op,value,ok,result\n@,add,1,true,\n@,add,1,true,\n@,remove,2,true,false",
        "",
        "acknowledgements=plain",
    );
}

#[test]
fn a_promise_that_was_rejected_for_a_timeout_may_have_had_an_effect() {
    let text = "@,op,from,to,value,status,result,reason
        @,set,,,1,fulfilled,,
        @,cas,1,2,,fulfilled,true,
        @,cas,7,8,,rejected,,aborted due to timeout
        @,set,,,11,rejected,,aborted due to timeout
        @,get,,,,fulfilled,?,";
    assert_judged(text, "--assume effects=literal");
    check(&text.replace('?', "11"), "").assert_ends(3, &["effects=none"]);
}

#[test]
fn a_reading_that_leaves_something_unchecked_gives_no_pass() {
    let text = "@,op,value\n@,append,7\n@,read,[7]\n@,read,[Ticket(7)]";
    check(text, "--assume answers=printed").assert_ends(98, &["only a part"]);
}

#[test]
fn a_value_that_only_resembles_a_notation_stays_itself() {
    for (old, new) in [
        ("np.sin(x)", "np.cos(x)"),
        ("Decimal(1)", "1"),
        ("array(1)", "1"),
        ("Object", "Array"),
        ("1.5e+3", "..."),
    ] {
        let writes = format!("@,op,value\n@,write,{old}\n@,write,{new}");
        check(&format!("{writes}\n@,read,{new}"), "").assert_ends(0, &["linearizable"]);
        check(&format!("{writes}\n@,read,{old}"), "").assert_ends(100, &["not linearizable"]);
    }
}
