//! Renders a suite as JUnit XML.
//!
//! The crate `quick-junit` would do that, but with its libraries of dates and UUIDs it is 3 % of a new crate's first
//! build. The tests read this output with it.

use crate::ci::{Case, CaseFailure, LIKE_ANOTHER, OUT_OF_TIME, Remark, Suite};
use quick_xml::Writer;
use quick_xml::events::{BytesDecl, BytesText, Event};
use squall_base::plain;
use squall_base::text::style::strip_str;
use squall_run::verdict::FailureKind;
use std::io;
use std::time::Duration;

type Xml = Writer<Vec<u8>>;

const SKIPPED: &str = "skipped";
const FAILURE: &str = "failure";
const ERROR: &str = "error";

impl Suite {
    /// Renders the suite as JUnit XML.
    pub fn junit(&self) -> String {
        let mut xml = Writer::new_with_indent(Vec::new(), ' ', 4);
        write_report(&mut xml, self).expect("a vector takes all bytes");
        // The writer escapes markup, but lets control characters pass. One pass over all leaves out no field.
        crate::html::spell_out_forbidden(&String::from_utf8_lossy(&xml.into_inner())) + "\n"
    }
}

fn write_report(xml: &mut Xml, suite: &Suite) -> io::Result<()> {
    let tests = suite.cases.len().to_string();
    let [skipped, failures, errors] = [SKIPPED, FAILURE, ERROR].map(|element| {
        let cases = suite.cases.iter().filter(|case| find_element(case) == Some(element));
        cases.count().to_string()
    });
    let totals = [
        ("name", &*suite.name),
        ("tests", &tests),
        ("skipped", &skipped),
        ("failures", &failures),
        ("errors", &errors),
    ];
    let times = suite.cases.iter().filter_map(|case| case.time);
    let time = times.reduce(Duration::saturating_add).map(format_seconds);

    xml.write_event(Event::Decl(BytesDecl::new("1.0", Some("UTF-8"), None)))?;
    let report = xml.create_element("testsuites").with_attributes(totals);
    report.write_inner_content(|xml| {
        let element = xml.create_element("testsuite").with_attributes(totals);
        let element = element.with_attributes(time.as_deref().map(|time| ("time", time)));
        element.write_inner_content(|xml| write_content(xml, suite))?;
        Ok(())
    })?;
    Ok(())
}

fn write_content(xml: &mut Xml, suite: &Suite) -> io::Result<()> {
    write_properties(xml, &[("code", &suite.code.to_string())])?;
    for case in &suite.cases {
        write_case(xml, case)?;
    }
    write_output(xml, &format!("{}\n", plain::block(&suite.verdict)))
}

/// Returns the element that says how a case has ended. A pass has none.
fn find_element(case: &Case) -> Option<&'static str> {
    match (&case.failed, case.remark) {
        (None, None) => None,
        (None, Some(Remark::NotRun | Remark::OutOfTime)) => Some(SKIPPED),
        (None, Some(Remark::FailedLikeAnother)) => Some(FAILURE),
        (Some(failed), _) => Some(match failed.failure.kind {
            FailureKind::Inconclusive | FailureKind::Harness | FailureKind::Panic => ERROR,
            FailureKind::Safety | FailureKind::Liveness | FailureKind::NonDeterminism => FAILURE,
        }),
    }
}

fn write_case(xml: &mut Xml, case: &Case) -> io::Result<()> {
    let name = case.failed.as_ref().map_or(&case.extent, |it| &it.failure.signature);
    let time = case.time.map(format_seconds);
    let element = xml
        .create_element("testcase")
        .with_attribute(("name", &*plain::line(name)))
        .with_attribute(("classname", &*plain::line(&case.scenario)))
        .with_attributes(time.as_deref().map(|time| ("time", time)));
    match (find_element(case), &case.failed) {
        (None, _) => element.write_empty()?,
        (Some(ending), Some(failed)) => element.write_inner_content(|xml| write_failure(xml, ending, failed))?,
        (Some(ending), None) => element.write_inner_content(|xml| {
            let message = match case.remark {
                Some(Remark::FailedLikeAnother) => Some(("message", LIKE_ANOTHER)),
                Some(Remark::OutOfTime) => Some(("message", OUT_OF_TIME)),
                Some(Remark::NotRun) | None => None,
            };
            xml.create_element(ending).with_attributes(message).write_empty()?;
            Ok(())
        })?,
    };
    Ok(())
}

fn write_failure(xml: &mut Xml, element: &str, failed: &CaseFailure) -> io::Result<()> {
    let failure = &failed.failure;
    let named = [
        ("seed", failed.seed.as_deref()),
        ("replay", failed.replay.as_deref()),
        ("artefacts", failed.artefacts.as_deref()),
        ("conformance", failure.is_conformance().then_some("true")),
    ];
    let given = named.into_iter().filter_map(|(name, value)| Some((name, value?)));
    write_properties(xml, &Vec::from_iter(given))?;
    xml.create_element(element)
        .with_attribute(("message", &*plain::block(&strip_colours(&failure.message))))
        .with_attribute(("type", &*plain::line(&failure.signature)))
        .write_text_content(BytesText::new(&strip_colours(&failed.text_with_story())))?;
    write_output(xml, &failed.text())
}

fn write_properties(xml: &mut Xml, properties: &[(&str, &str)]) -> io::Result<()> {
    if properties.is_empty() {
        return Ok(());
    }
    xml.create_element("properties").write_inner_content(|xml| {
        for (name, value) in properties {
            let attributes = [("name", *name), ("value", &plain::line(value))];
            xml.create_element("property")
                .with_attributes(attributes)
                .write_empty()?;
        }
        Ok(())
    })?;
    Ok(())
}

fn write_output(xml: &mut Xml, text: &str) -> io::Result<()> {
    let element = xml.create_element("system-out");
    element.write_text_content(BytesText::new(&strip_colours(text)))?;
    Ok(())
}

fn strip_colours(text: &str) -> String {
    strip_str(text).to_string()
}

fn format_seconds(time: Duration) -> String {
    format!("{}.{:03}", time.as_secs(), time.subsec_millis())
}
