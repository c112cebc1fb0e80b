use super::*;
use proptest::prelude::*;
use quick_junit::{Report, TestCaseStatus};

fn suite() -> Suite {
    let failure = Failure {
        details: "  line one ```\n  100% of \u{1b}[31mit\u{1b}[0m".to_owned(),
        ..Failure::new(
            FailureKind::Safety,
            "linearizable",
            "kv",
            "no <order> & none | at all".to_owned(),
        )
    };
    let failed = CaseFailure {
        failure,
        seed: Some("0x0000000000000007".to_owned()),
        replay: Some("squall run './a,b:c.toml' --seed 0x0000000000000007".to_owned()),
        artefacts: None,
        story: None,
    };
    let case = |scenario: &str, failed| Case {
        scenario: scenario.to_owned(),
        file: Some("a,b:c.toml".to_owned()),
        extent: "5 runs".to_owned(),
        failed,
        ..Case::default()
    };
    Suite {
        name: "squall sweep".into(),
        verdict: "FAIL 1 of 10 runs failed".to_owned(),
        account: String::new(),
        of: "scenario",
        code: squall_search::code::Code::here(None),
        cases: vec![case("calm", None), case("storm", Some(failed))],
    }
}

#[test]
fn junit_is_read_back_with_seed_and_replay_line() {
    let xml = suite().junit();
    let report = Report::deserialize_from_str(&xml).unwrap_or_else(|error| panic!("{error}\n{xml}"));
    let suite = &report.test_suites[0];
    assert_eq!((suite.tests, suite.failures, suite.errors), (2, 1, 0));
    let failed = &suite.test_cases[1];
    assert_eq!(
        (failed.name.as_str(), failed.classname.as_ref().unwrap().as_str()),
        ("linearizable/kv", "storm")
    );
    let properties: Vec<_> = failed
        .properties
        .iter()
        .map(|one| (one.name.as_str(), one.value.as_str()))
        .collect();
    let replay = "squall run './a,b:c.toml' --seed 0x0000000000000007";
    assert_eq!(properties, [("seed", "0x0000000000000007"), ("replay", replay)]);
    let TestCaseStatus::NonSuccess { message, .. } = &failed.status else {
        panic!("{failed:?}");
    };
    assert_eq!(message.as_ref().unwrap().as_str(), "no <order> & none | at all");
    assert!(failed.system_out.as_ref().unwrap().as_str().contains(replay));
}

/// Draws what a program may print, as Squall decodes it. Most pieces mean something in XML, or are forbidden there.
fn any_output() -> impl Strategy<Value = String> {
    let special = vec![
        "\u{fffe}",
        "\u{ffff}",
        "\0",
        "\u{b}",
        "\u{1b}[",
        "\u{85}",
        "\r\n",
        "]]>",
        "<![CDATA[",
        "<!--",
        "&#1;",
        "\"'",
    ];
    let piece = prop_oneof![
        prop::sample::select(special).prop_map(|text| text.as_bytes().to_vec()),
        prop::collection::vec(any::<u8>(), 0..6),
        any::<char>().prop_map(|c| c.to_string().into_bytes()),
    ];
    prop::collection::vec(piece, 0..8).prop_map(|pieces| String::from_utf8_lossy(&pieces.concat()).into_owned())
}

proptest! {
    #[test]
    fn junit_is_well_formed_whatever_its_texts_are(text in any_output()) {
        let mut suite = suite_of(1, &text);
        suite.name = text.clone().into();
        suite.verdict.clone_from(&text);
        suite.cases.push(Case { extent: text.clone(), ..Case::default() });
        for case in &mut suite.cases {
            case.scenario.clone_from(&text);
        }
        let failed = suite.cases[0].failed.as_mut().unwrap();
        failed.failure.signature.clone_from(&text);
        for field in [&mut failed.seed, &mut failed.replay, &mut failed.artefacts] {
            *field = Some(text.clone());
        }
        let xml = suite.junit();
        let parsed = roxmltree::Document::parse(&xml);
        prop_assert!(parsed.is_ok(), "{:?}\n{xml}", parsed.err());
    }

    #[test]
    fn an_escaped_text_fits_into_an_element_and_an_attribute(text in any_output()) {
        let svg = format!("<text class=\"{0}\">{0}</text>", crate::html::escape(&text));
        prop_assert!(roxmltree::Document::parse(&svg).is_ok(), "{svg}");
    }
}

#[test]
fn an_annotation_is_one_line_whose_parts_can_be_told_apart() {
    let text = suite().annotations();
    let lines: Vec<&str> = text.lines().collect();
    assert_eq!(lines.len(), 2, "{text}");
    let (properties, message) = lines[0].strip_prefix("::error ").unwrap().split_once("::").unwrap();
    assert_eq!(properties, "file=a%2Cb%3Ac.toml,title=storm%3A linearizable/kv");
    assert!(
        message.contains("%0Aseed: 0x0000000000000007%0Areplay: squall run './a,b:c.toml'"),
        "{message}"
    );
    assert!(
        message.contains("100%25 of it") && !message.contains('\u{1b}'),
        "{message}"
    );
    assert!(lines[1].starts_with("::notice title=squall sweep::FAIL 1 of 10 runs failed%0Acode: "));
}

#[test]
fn a_summary_in_markdown_keeps_its_table_and_its_fences() {
    let text = suite().markdown();
    assert!(
        text.contains("| linearizable/kv | storm | `0x0000000000000007` | 5 runs |"),
        "{text}"
    );
    assert_eq!(
        text.matches("````").count(),
        2,
        "a longer fence than the text has: {text}"
    );
    assert!(text.contains("1 scenario passed."), "{text}");
    assert_eq!(cell("a|b\n<c>"), "a\\|b \\<c\\>");
}

/// Returns a suite of `count` failures, whose messages and details are `text`.
fn suite_of(count: usize, text: &str) -> Suite {
    let case = |number| {
        let mut case = suite().cases.remove(1);
        let failed = case.failed.as_mut().unwrap();
        failed.failure.signature = format!("rule/{number}");
        (failed.failure.message, failed.failure.details) = (text.to_owned(), text.to_owned());
        failed.replay = Some(format!("squall run storm --seed {number}"));
        case
    };
    Suite {
        cases: (0..count).map(case).collect(),
        ..suite()
    }
}

#[test]
fn an_annotation_fits_and_keeps_its_replay_line() {
    for piece in ["x", "%\n", "😀", "\u{7}"] {
        let text = suite_of(1, &piece.repeat(9_000)).annotations();
        let message = text.lines().next().unwrap().splitn(3, "::").last().unwrap();
        assert!(message.len() <= 4_096, "{}", message.len());
        assert!(message.contains("%0Areplay: squall run storm --seed 0%0A"), "{message}");
    }
}

#[test]
fn the_errors_that_github_does_not_show_are_named_in_a_warning() {
    assert!(!suite_of(10, "m").annotations().contains("::warning"));
    let text = suite_of(12, "m").annotations();
    let warning = text.lines().find(|line| line.starts_with("::warning")).unwrap();
    assert!(warning.ends_with(":%0Arule/10%0Arule/11"), "{warning}");
}

#[test]
fn a_summary_fits_and_says_what_it_leaves_out() {
    let text = suite_of(40, &"é".repeat(20_000)).markdown();
    assert!(text.len() <= 1 << 20 && !text.contains(LEFT_OUT), "{}", text.len());
    assert_eq!(text.matches("\nreplay: squall run").count(), 40);
    let many = suite_of(40, &"`x".repeat(2_000));
    for bytes in [0, 200, 1_000, 5_000, 50_000] {
        let text = many.markdown_within(bytes);
        assert!(text.len() <= bytes && (bytes == 0 || text.contains(LEFT_OUT)), "{text}");
        assert_eq!(text.matches("<details>").count() * 2, text.matches("\n```").count());
    }
}
