//! A client answers with an error that means "certainly failed", although the operation has taken effect.

use super::{Lab, SERVER};

const BLAME: [&str; 2] = ["which was answered with error 11", "The client may be wrong"];

/// Runs one client that keeps the state itself. `cases` are the branches of a `case` over the request, and set `body`.
fn run(workload: &str, cases: &str) -> crate::Called {
    let client = format!(
        r#"#!/bin/sh
field() {{ value=${{line#*\"$1\":}}; value=${{value%%[,\}}]*}}; }}
sure='"type":"error","code":11'
# One add in five is confirmed, so that the client still gets through its last operations.
mostly_refuse() {{ tries=$((tries + 1)); body=$sure; [ $((tries % 5)) = 0 ] && body='"type":"add_ok"'; }}
while read -r line; do
    case $line in {cases} esac
    field msg_id
    echo "{{\"body\":{{\"in_reply_to\":$value,$body}}}}"
done
"#
    );
    let system = format!("system.workload = '{workload}'\nworkload.clients = 1\nworkload.keys = 1\n");
    Lab::new(&format!(
        "{system}{SERVER}[client]\ncommand = './client'\nfiles.client = '''{client}'''\n"
    ))
    .run_calm()
}

#[test]
fn an_element_of_a_refused_add_is_not_said_to_come_from_nobody() {
    let cases = r#"*'"add"'*) field element; all=${all:+$all,}$value; mostly_refuse;;
        *) body='"type":"read_ok","value":['$all']';;"#;
    let called = run("g-set", cases);
    called.assert_ends(100, &["g-set/unexpected", "but its add was answered with error 11."]);
    called.assert_ends(100, &BLAME);
}

#[test]
fn the_client_is_not_doubted_for_an_element_that_nobody_added() {
    let called = run(
        "g-set",
        r#"*'"add"'*) field element; mostly_refuse && all=$all,$value;;
        *) body='"type":"read_ok","value":[-7'$all']';;"#,
    );
    called.assert_ends(100, &["nobody added it"]);
    assert!(!called.out.contains("may be wrong"), "{called:?}");
}

#[test]
fn a_total_that_refused_adds_explain_casts_doubt_on_the_client() {
    let cases = r#"*'"add"'*) field delta; sum=$((sum + value)); mostly_refuse;;
        *) body='"type":"read_ok","value":'$((sum));;"#;
    run("g-counter", cases).assert_ends(100, &BLAME);
}

#[test]
fn a_total_that_no_add_explains_casts_none() {
    let called = run(
        "g-counter",
        r#"*'"add"'*) mostly_refuse;; *) body='"type":"read_ok","value":-7';;"#,
    );
    called.assert_ends(100, &["g-counter/"]);
    assert!(!called.out.contains("may be wrong"), "{called:?}");
}

#[test]
fn a_read_of_a_refused_write_casts_doubt_on_the_client() {
    // Only the first write is refused, so that the client still gets through its last operations.
    let cases = r#"*'"write"'*) field value; body=${held:+'"type":"write_ok"'}; body=${body:-$sure}
        held=${held:-$value};;
        *'"cas"'*) body='"type":"error","code":14';;
        *) body='"type":"read_ok","value":'${held:-null};;"#;
    run("lin-kv", cases).assert_ends(100, &BLAME);
}

#[test]
fn a_transaction_that_reads_a_refused_one_casts_doubt_on_the_client() {
    // It refuses the first transaction that appends, and from then on shows that element in each read.
    let cases = r#"*) txn=${line#*\"txn\":}; txn=${txn%%]]*}]]
        if [ -z "$held" ] && [ "${txn#*append}" != "$txn" ]; then
            held=${txn#*append\",*,}; held=${held%%]*}; body=$sure
        else body='"type":"txn_ok","txn":'$(echo "$txn" | sed "s/null/[$held]/g"); fi;;"#;
    run("txn-list-append", cases).assert_ends(100, &BLAME);
}
