//! Tests that `squall check` reads records in the shapes that loggers, serde and SQL shells give them.

use super::imports::assert_ends;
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
        "",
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
    assert_ends(&check(text, "--assume identifiers=rising"), 100, "not linearizable");
    assert_ends(&check(text, "--model unique-ids"), 0, "linearizable");
    assert_ends(&check(&text.replace("30", "45"), ""), 0, "linearizable");
}
