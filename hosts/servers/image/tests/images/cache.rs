//! The cache stays sound, whoever else uses it.

use crate::lab::{Lab, layer, list};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

#[test]
fn an_image_is_unpacked_once_in_whatever_form_it_comes() {
    let lab = Lab::with(&[layer(&["a=1"])]);
    let identify = |image: squall_image::Image| {
        let facts = fs::metadata(format!("{}/a", image.tree.contents)).unwrap();
        (facts.ino(), facts.ctime(), facts.ctime_nsec())
    };
    let first = identify(lab.open("layout").unwrap());
    assert_eq!(identify(lab.open("layout").unwrap()), first);
    assert_eq!(identify(lab.open_bytes(&lab.pack()).unwrap()), first);
}

#[test]
#[expect(clippy::disallowed_methods, reason = "the threads stand for several sweeps")]
fn several_readers_at_once_all_get_the_whole_image() {
    let entries: Vec<String> = (100..400).map(|number| format!("{number}=text")).collect();
    let lab = Lab::with(&[layer(&entries.iter().map(String::as_str).collect::<Vec<_>>())]);
    std::thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| assert_eq!(list(&lab.open("layout").unwrap()), entries));
        }
    });
}

#[test]
fn what_a_killed_writer_or_a_cleaner_has_left_is_replaced() {
    let lab = Lab::with(&[layer(&["a=1"])]);
    let image = lab.open("layout").unwrap();
    let folder = Path::new(&image.tree.contents).parent().unwrap();
    let partial = folder.with_extension("partial");
    fs::rename(folder, &partial).unwrap();
    fs::create_dir(partial.join("staging")).unwrap();
    fs::write(partial.join("staging/1"), "half").unwrap();
    assert_eq!(list(&lab.open("layout").unwrap()), ["a=1"]);
    assert!(!partial.exists());

    fs::write(folder.join("index.json"), "[[").unwrap();
    assert_eq!(list(&lab.open("layout").unwrap()), ["a=1"]);
}
