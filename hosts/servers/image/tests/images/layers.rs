//! What the entries of layers mean, and that none reaches outside the image.

use crate::lab::{Lab, config, gzip, header, layer, list};
use serde_json::json;
use std::fs;
use tar::EntryType;

fn apply(layers: &[&[&str]]) -> Vec<String> {
    let lab = Lab::with(&layers.iter().map(|entries| layer(entries)).collect::<Vec<_>>());
    list(&lab.open("layout").unwrap())
}

#[test]
fn a_whiteout_hides_only_what_lower_layers_have_wherever_it_stands() {
    let lower: &[&str] = &["a/old=1", "a/sub/old=2", "b=3", "c/old=4", "d=5"];
    let upper = [
        "a/sub/new=6",
        "a/.wh..wh..opq=",
        ".wh.b=",
        "c/new=7",
        ".wh.c=",
        ".wh.none=",
        "none/.wh.x=",
    ];
    let expected = ["a/sub/new=6", "c/new=7", "d=5"];
    assert_eq!(apply(&[lower, &upper]), expected);
    assert_eq!(apply(&[lower, &upper.into_iter().rev().collect::<Vec<_>>()]), expected);
}

#[test]
fn an_entry_replaces_whatever_has_its_name_but_two_folders_merge() {
    let lower: &[&str] = &["a/x=1", "b=2", "c -> a", "d/x=3", "e -> d/x"];
    let upper: &[&str] = &["a=4", "b/", "c/", "d/", "d/y=5", "e=6"];
    assert_eq!(apply(&[lower, upper]), ["a=4", "b/", "c/", "d/x=3", "d/y=5", "e=6"]);
}

#[test]
fn a_hard_link_keeps_the_content_that_its_file_had() {
    let layers: [&[&str]; 3] = [&["a=1"], &["b => a", "c => ./a"], &["a=2", ".wh.b="]];
    assert_eq!(apply(&layers), ["a=2", "c=1"]);
}

#[test]
fn the_runtime_provides_its_own_files_and_the_folders_of_the_configuration() {
    let layers = [layer(&["dev/null=", "proc/", "etc/hosts=1", "etc/passwd=2"])];
    let mut config = config(&layers);
    config["config"] = json!({ "WorkingDir": "work", "Volumes": { "/data/db": {} } });
    let lab = Lab::new();
    lab.index(&[lab.manifest(&config, &layers, gzip)]);
    assert_eq!(
        list(&lab.open("layout").unwrap()),
        ["data/db/", "etc/passwd=2", "work/"]
    );
}

#[test]
fn no_entry_or_link_reaches_outside_the_root() {
    let outside = tempfile::tempdir().unwrap();
    let folder = outside.path().to_str().unwrap();
    fs::write(outside.path().join("kept"), "real").unwrap();
    let links = layer(&[
        &format!("abs -> {folder}"),
        &format!("rel -> ../../../../../../../../../..{folder}"),
    ]);
    let through = layer(&[
        "abs/.wh.kept=",
        "rel/.wh..wh..opq=",
        "abs/a=1",
        "rel/b=2",
        &format!("{folder}/c=3"),
    ]);
    let lab = Lab::with(&[links.clone(), through]);
    let entries = list(&lab.open("layout").unwrap());
    let inside: Vec<&str> = entries.iter().filter_map(|it| it.strip_prefix(&folder[1..])).collect();
    assert_eq!(inside, ["/a=1", "/b=2", "/c=3"]);

    for (entry, why) in [
        (
            format!("../../../../../../../../..{folder}/d=4"),
            "lies outside the image's root",
        ),
        (
            format!("stolen => {folder}/kept"),
            "is a hard link to no file of the image",
        ),
        (
            "stolen => abs/kept".to_owned(),
            "is a hard link to no file of the image",
        ),
    ] {
        let refusal = Lab::with(&[links.clone(), layer(&[&entry])]).refusal("layout");
        assert!(refusal.ends_with(why), "{refusal}");
    }
    assert_eq!(outside.path().read_dir().unwrap().count(), 1);
    assert_eq!(fs::read_to_string(outside.path().join("kept")).unwrap(), "real");
}

#[test]
fn an_entry_without_a_place_is_refused() {
    for entries in [["a -> a", "a/x=1"], ["a=1", "a/x=1"]] {
        let refusal = Lab::with(&[layer(&entries)]).refusal("layout");
        assert!(refusal.contains("\"a/x\" of layer 1 lies below a file"), "{refusal}");
    }
}

#[test]
fn a_huge_entry_is_refused_by_its_header() {
    let file = header(EntryType::Regular, "huge", "", 65 << 30);
    assert_eq!(
        Lab::with(&[file.as_bytes().to_vec()]).refusal("layout"),
        "is too large: it has more than 64 GiB"
    );

    let mut name = header(EntryType::GNULongName, "././@LongLink", "", 1 << 40)
        .as_bytes()
        .to_vec();
    name.resize(17 << 20, 0);
    let refusal = Lab::with(&[name]).refusal("layout");
    assert!(refusal.contains("too much data that belongs to no file"), "{refusal}");
}

#[test]
fn a_layer_may_end_right_after_its_last_file() {
    let unpadded = layer(&["a=1"])[..513].to_vec();
    assert_eq!(list(&Lab::with(&[unpadded]).open("layout").unwrap()), ["a=1"]);
}

#[test]
fn a_user_is_resolved_with_the_files_of_the_image() {
    let passwd = "etc/passwd=root:x:0:0::/root:\nweb:x:33:44::/srv:\n";
    let layers = [layer(&[passwd, "etc/group -> /groups", "groups=ssl:x:7:db,web\n"])];
    let find = |user: &str| {
        let mut config = config(&layers);
        config["config"]["User"] = user.into();
        let lab = Lab::new();
        lab.index(&[lab.manifest(&config, &layers, gzip)]);
        match lab.open("layout").unwrap().find_user(None) {
            Ok(it) => format!("{}:{} {:?} {}", it.id, it.group, it.groups, it.home),
            Err(error) => error.to_string(),
        }
    };
    assert_eq!(find(""), "0:0 [] /root");
    assert_eq!(find("web"), "33:44 [7] /srv");
    assert_eq!(find("33:ssl"), "33:7 [] /srv");
    assert_eq!(find("1001"), "1001:0 [] /");
    assert_eq!(find("db"), "has no user \"db\" in its /etc/passwd");
}
