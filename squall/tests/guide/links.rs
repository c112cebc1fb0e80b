//! Every relative link in the repository's Markdown points to an existing file and heading.

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// Collects the Markdown files under a directory, skipping build output and hidden entries.
fn markdown(folder: &Path, found: &mut Vec<PathBuf>) {
    for entry in fs::read_dir(folder).expect("a folder can be read") {
        let path = entry.expect("a folder can be read").path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if path.is_dir() && name != "target" && !name.starts_with('.') {
            markdown(&path, found);
        } else if path.extension().is_some_and(|extension| extension == "md") {
            found.push(path);
        }
    }
}

/// Lists the Markdown files under a directory of the repository.
pub(super) fn pages(folder: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    markdown(&super::root().join(folder), &mut found);
    found
}

/// Returns a page's heading anchors as code hosts form them: lower case, no punctuation, hyphens for spaces.
fn anchors(page: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    let mut heading: Option<String> = None;
    for event in Parser::new_ext(page, Options::ENABLE_TABLES) {
        match event {
            Event::Start(Tag::Heading { .. }) => heading = Some(String::new()),
            Event::Text(text) | Event::Code(text) => {
                if let Some(heading) = &mut heading {
                    heading.push_str(&text);
                }
            }
            Event::End(TagEnd::Heading(_)) => {
                let text = heading.take().unwrap_or_default().to_lowercase().replace(' ', "-");
                anchors.insert(
                    text.chars()
                        .filter(|c| c.is_alphanumeric() || "-_".contains(*c))
                        .collect(),
                );
            }
            _ => {}
        }
    }
    anchors
}

/// What is wrong with a link of a page, if anything.
fn broken(page: &Path, text: &str, link: &str) -> Option<&'static str> {
    if link.contains("://") || link.starts_with("mailto:") {
        return None;
    }
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = page.parent().expect("a file lies in a folder").join(file);
    if !file.is_empty() && !target.exists() {
        return Some("there is no such file");
    }
    let is_markdown = file.is_empty() || file.ends_with(".md");
    if anchor.is_empty() || !is_markdown {
        return None;
    }
    let linked = if file.is_empty() {
        anchors(text)
    } else {
        anchors(&fs::read_to_string(&target).expect("a page is text"))
    };
    (!linked.contains(anchor)).then_some("there is no such heading")
}

#[test]
fn every_relative_link_leads_somewhere() {
    let pages = pages("");
    let (mut links, mut wrong) = (0, Vec::new());
    for page in &pages {
        let text = fs::read_to_string(page).expect("a page is text");
        for event in Parser::new_ext(&text, Options::ENABLE_TABLES) {
            let Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) = event else {
                continue;
            };
            links += 1;
            if let Some(what) = broken(page, &text, &dest_url) {
                let page = page.strip_prefix(super::root()).expect("it was found there");
                wrong.push(format!("{}: {dest_url}: {what}", page.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(links > 100, "{links} links in {} pages", pages.len());
}

#[test]
fn every_page_can_be_reached_from_the_contents() {
    let book = super::root().join("docs");
    let summary = fs::read_to_string(book.join("SUMMARY.md")).expect("the book has a summary");
    for page in pages("docs") {
        let name = page.strip_prefix(&book).expect("it was found there").to_string_lossy();
        assert!(name == "SUMMARY.md" || summary.contains(&format!("({name})")), "{name}");
    }
}
