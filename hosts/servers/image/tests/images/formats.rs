//! The forms in which an image is saved, and what is refused.

use crate::lab::{INDEX_TYPE, Lab, MANIFEST_TYPE, config, gzip, hex, layer, list};
use serde_json::{Value, json};
use squall_base::zstd;
use std::fs;

/// Returns an archive as Docker before version 25 saves it. It links a layer that it has written already.
fn save_as_old_docker(layers: &[Vec<u8>], config: &Value) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    let mut add = |name: &str, target: &str, bytes: &[u8]| {
        let kind = if target.is_empty() {
            tar::EntryType::Regular
        } else {
            tar::EntryType::Symlink
        };
        builder
            .append(&crate::lab::header(kind, name, target, bytes.len() as u64), bytes)
            .unwrap();
    };
    let names: Vec<String> = (0..layers.len()).map(|number| format!("{number}/layer.tar")).collect();
    for (name, layer) in names.iter().zip(layers) {
        let first = &names[layers.iter().position(|it| it == layer).unwrap()];
        if first == name {
            add(name, "", layer);
        } else {
            add(name, &format!("../{first}"), &[]);
        }
    }
    let text = config.to_string();
    let name = format!("{}.json", hex(text.as_bytes()));
    add(&name, "", text.as_bytes());
    let manifest = json!([{ "Config": name, "RepoTags": ["app:1"], "Layers": names }]);
    add("manifest.json", "", manifest.to_string().as_bytes());
    builder.into_inner().unwrap()
}

#[test]
fn each_form_of_an_image_has_the_same_digest_and_files() {
    let layers = [layer(&["a=1"]), layer(&["a=2", "b=3"]), layer(&["a=1"])];
    let config = config(&layers);
    let in_two_members: fn(&[u8]) -> Vec<u8> = |bytes| [gzip(&bytes[..700]), gzip(&bytes[700..])].concat();
    let after_skippable_frame: fn(&[u8]) -> Vec<u8> =
        |bytes| [&b"\x50\x2a\x4d\x18\x01\0\0\0x"[..], &zstd::compress(bytes)].concat();
    let mut archives = vec![save_as_old_docker(&layers, &config)];
    archives.extend([gzip(&archives[0]), zstd::compress(&archives[0])]);
    for compress in [
        <[u8]>::to_vec,
        gzip,
        zstd::compress,
        in_two_members,
        after_skippable_frame,
    ] {
        let lab = Lab::new();
        lab.index(&[lab.manifest(&config, &layers, compress)]);
        archives.push(lab.pack());
    }
    for archive in archives {
        let lab = Lab::new();
        let image = lab.open_bytes(&archive).unwrap();
        assert_eq!(image.digest, format!("sha256:{}", hex(config.to_string().as_bytes())));
        assert_eq!(list(&image), ["a=1", "b=3"]);
        assert_eq!(image.config.command, ["serve"]);
    }
}

#[test]
fn the_newer_layout_of_docker_save_is_read_even_if_its_index_is_empty() {
    let layers = [layer(&["a=1"])];
    let config = config(&layers);
    let lab = Lab::new();
    let manifest = lab.manifest(&config, &layers, <[u8]>::to_vec);
    let name = |bytes: &[u8]| format!("blobs/sha256/{}", hex(bytes));
    let saved = json!([{ "Config": name(config.to_string().as_bytes()), "Layers": [name(&layers[0])] }]);
    fs::write(lab.path("layout/manifest.json"), saved.to_string()).unwrap();
    for manifests in [&[manifest][..], &[]] {
        lab.index(manifests);
        assert_eq!(list(&lab.open_bytes(&lab.pack()).unwrap()), ["a=1"]);
    }
}

fn for_platform(lab: &Lab, os: &str, architecture: &str, variant: &str) -> Value {
    let layers = [layer(&[&format!("for={architecture}{variant}")])];
    let mut config = config(&layers);
    config["architecture"] = architecture.into();
    let mut descriptor = lab.manifest(&config, &layers, gzip);
    descriptor["platform"] = json!({ "os": os, "architecture": architecture, "variant": variant });
    descriptor
}

#[test]
fn an_index_leads_to_the_image_for_this_platform() {
    let lab = Lab::new();
    let nest = |manifests: &[Value]| {
        let index = json!({ "schemaVersion": 2, "manifests": manifests });
        lab.index(&[
            lab.blob(INDEX_TYPE, index.to_string().as_bytes()),
            lab.blob("text/plain", b"?"),
        ]);
    };
    let mut not_pulled = json!({ "mediaType": MANIFEST_TYPE, "digest": format!("sha256:{}", hex(b"")), "size": 9 });
    not_pulled["platform"] = json!({ "os": "linux", "architecture": "amd64" });
    let arm = for_platform(&lab, "linux", "arm64", "");
    let attestation = for_platform(&lab, "unknown", "unknown", "");
    let [newer, plain] = ["v3", ""].map(|variant| for_platform(&lab, "linux", "amd64", variant));
    nest(&[attestation.clone(), arm.clone(), newer, plain]);
    assert_eq!(list(&lab.open("layout").unwrap()), ["for=amd64"]);

    nest(&[not_pulled, attestation, arm.clone()]);
    assert_eq!(lab.refusal("layout"), "is for linux/arm64, and not for linux/amd64");
    let mut undeclared = arm;
    undeclared["platform"] = Value::Null;
    nest(&[undeclared]);
    assert_eq!(lab.refusal("layout"), "is for linux/arm64, and not for linux/amd64");
}

#[test]
fn a_tag_chooses_among_several_images() {
    let lab = Lab::new();
    lab.index(&["redis:7", "postgres:latest"].map(|name| {
        let layers = [layer(&[&format!("is={name}")])];
        let mut descriptor = lab.manifest(&config(&layers), &layers, gzip);
        descriptor["annotations"] = json!({ "io.containerd.image.name": format!("docker.io/library/{name}") });
        descriptor
    }));
    for (tag, name) in [
        ("redis:7", "redis:7"),
        ("7", "redis:7"),
        ("postgres", "postgres:latest"),
    ] {
        assert_eq!(
            list(&lab.open(&format!("layout:{tag}")).unwrap()),
            [format!("is={name}")]
        );
    }
    for name in ["layout", "layout:edis:7"] {
        let refusal = lab.refusal(name);
        assert!(
            refusal.contains("the tags docker.io/library/redis:7, docker"),
            "{refusal}"
        );
    }
}

#[test]
fn any_damage_to_a_blob_is_refused_even_if_the_image_is_in_the_cache() {
    let lab = Lab::with(&[layer(&["a=1"]), layer(&["b=2"])]);
    let sound = lab.pack();
    lab.open_bytes(&sound).unwrap();
    for blob in lab.path("layout/blobs/sha256").read_dir().unwrap() {
        let path = blob.unwrap().path();
        let bytes = fs::read(&path).unwrap();
        let mut flipped = bytes.clone();
        flipped[bytes.len() / 2] ^= 1;
        for (damaged, why) in [
            (&flipped[..], "does not match its digest"),
            (&bytes[1..], "and should have"),
        ] {
            fs::write(&path, damaged).unwrap();
            let refusal = lab.open_bytes(&lab.pack()).unwrap_err().to_string();
            assert!(refusal.contains(why), "{refusal}");
        }
        fs::remove_file(&path).unwrap();
        assert!(lab.refusal("layout").ends_with("is missing"));
        fs::write(&path, bytes).unwrap();
    }
    for cut in [&sound[..sound.len() / 2 + 1], &gzip(&sound)[..300]] {
        let refusal = lab.open_bytes(cut).unwrap_err().to_string();
        assert!(refusal.starts_with("is damaged"), "{refusal}");
    }
}

#[test]
fn a_layer_must_be_the_one_that_the_configuration_names() {
    let archive = save_as_old_docker(&[layer(&["a=2"])], &config(&[layer(&["a=1"])]));
    let lab = Lab::new();
    let refusal = lab.open_bytes(&archive).unwrap_err().to_string();
    assert!(refusal.starts_with("is damaged: layer 1 does not match"), "{refusal}");
    let left = lab.path("cache/squall/images/v1").read_dir().unwrap().flatten();
    assert_eq!(
        left.filter(|it| it.path().is_dir()).count(),
        1,
        "only `verified` is left"
    );
}

#[test]
fn no_name_in_a_layout_leads_out_of_it() {
    let lab = Lab::new();
    let layers = [layer(&["a=1"])];
    fs::write(lab.path("outside.tar"), &layers[0]).unwrap();
    fs::write(lab.path("layout/config"), config(&layers).to_string()).unwrap();
    std::os::unix::fs::symlink(lab.path("outside.tar"), lab.path("layout/link")).unwrap();
    for name in ["../outside.tar", "link", lab.path("outside.tar").to_str().unwrap()] {
        let manifest = json!([{ "Config": "config", "Layers": [name] }]);
        fs::write(lab.path("layout/manifest.json"), manifest.to_string()).unwrap();
        assert!(lab.refusal("layout").starts_with("is damaged"), "{name}");
    }
    lab.index(&[json!({ "mediaType": MANIFEST_TYPE, "digest": "sha256:../../../outside.tar", "size": 1 })]);
    assert!(lab.refusal("layout").contains("is no digest"));
}

#[test]
fn other_files_are_no_images() {
    let lab = Lab::new();
    for bytes in [
        Vec::new(),
        b"FROM debian\n".repeat(99),
        gzip(&[0; 9_999]),
        layer(&["etc/passwd=x"]),
    ] {
        let refusal = lab.open_bytes(&bytes).unwrap_err().to_string();
        assert!(refusal.starts_with("is no container image"), "{refusal}");
    }
    assert_eq!(lab.refusal("redis:7"), "does not exist");
}
