//! Makes small images in a temporary folder.

use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use squall_fs::{LowerBody, LowerTree};
use squall_image::{Cache, Image, ImageError};
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use tar::{EntryType, Header};
use tempfile::TempDir;

pub(crate) const MANIFEST_TYPE: &str = "application/vnd.oci.image.manifest.v1+json";
pub(crate) const INDEX_TYPE: &str = "application/vnd.oci.image.index.v1+json";

pub(crate) fn hex(bytes: &[u8]) -> String {
    hex::encode(Sha256::digest(bytes))
}

pub(crate) fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

/// Returns a header with any name, also one that the crate `tar` would refuse to write.
pub(crate) fn header(kind: EntryType, path: &str, target: &str, len: u64) -> Header {
    let mut header = Header::new_gnu();
    header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
    header.as_old_mut().linkname[..target.len()].copy_from_slice(target.as_bytes());
    header.set_entry_type(kind);
    header.set_mode(0o755);
    header.set_mtime(1_234);
    header.set_size(len);
    header.set_cksum();
    header
}

/// Each entry is `FOLDER/`, `FILE=TEXT`, `LINK -> TARGET` or `HARD_LINK => TARGET`.
pub(crate) fn layer(entries: &[&str]) -> Vec<u8> {
    let mut builder = tar::Builder::new(Vec::new());
    for entry in entries {
        let (kind, path, target, text) = if let Some((path, target)) = entry.split_once(" -> ") {
            (EntryType::Symlink, path, target, "")
        } else if let Some((path, target)) = entry.split_once(" => ") {
            (EntryType::Link, path, target, "")
        } else if let Some((path, text)) = entry.split_once('=') {
            (EntryType::Regular, path, "", text)
        } else {
            (EntryType::Directory, *entry, "", "")
        };
        let header = header(kind, path, target, text.len() as u64);
        builder.append(&header, text.as_bytes()).unwrap();
    }
    builder.into_inner().unwrap()
}

pub(crate) fn config(layers: &[Vec<u8>]) -> Value {
    let diff_ids: Vec<String> = layers.iter().map(|layer| format!("sha256:{}", hex(layer))).collect();
    json!({
        "architecture": "amd64", "os": "linux", "config": { "Cmd": ["serve"], "Entrypoint": null },
        "rootfs": { "type": "layers", "diff_ids": diff_ids },
    })
}

pub(crate) struct Lab(pub TempDir);

impl Lab {
    pub(crate) fn new() -> Self {
        let lab = Self(TempDir::new().unwrap());
        fs::create_dir_all(lab.path("layout/blobs/sha256")).unwrap();
        lab
    }

    /// Returns one whose layout has an image of these layers.
    pub(crate) fn with(layers: &[Vec<u8>]) -> Self {
        let lab = Self::new();
        lab.index(&[lab.manifest(&config(layers), layers, gzip)]);
        lab
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Writes a blob, and returns its descriptor.
    pub(crate) fn blob(&self, media_type: &str, bytes: &[u8]) -> Value {
        fs::write(self.path(&format!("layout/blobs/sha256/{}", hex(bytes))), bytes).unwrap();
        json!({ "mediaType": media_type, "digest": format!("sha256:{}", hex(bytes)), "size": bytes.len() })
    }

    pub(crate) fn manifest(&self, config: &Value, layers: &[Vec<u8>], compress: fn(&[u8]) -> Vec<u8>) -> Value {
        let to_blob = |layer: &Vec<u8>| self.blob("application/vnd.oci.image.layer.v1.tar", &compress(layer));
        let manifest = json!({
            "schemaVersion": 2,
            "config": self.blob("application/vnd.oci.image.config.v1+json", config.to_string().as_bytes()),
            "layers": layers.iter().map(to_blob).collect::<Vec<_>>(),
        });
        self.blob(MANIFEST_TYPE, manifest.to_string().as_bytes())
    }

    pub(crate) fn index(&self, manifests: &[Value]) {
        let index = json!({ "schemaVersion": 2, "manifests": manifests });
        fs::write(self.path("layout/index.json"), index.to_string()).unwrap();
    }

    /// Returns the layout as an archive.
    pub(crate) fn pack(&self) -> Vec<u8> {
        let mut builder = tar::Builder::new(Vec::new());
        builder.append_dir_all(".", self.path("layout")).unwrap();
        builder.into_inner().unwrap()
    }

    pub(crate) fn open(&self, name: &str) -> Result<Image, ImageError> {
        Cache::within(&self.path("cache"))?.open(self.path(name).to_str().unwrap())
    }

    pub(crate) fn open_bytes(&self, bytes: &[u8]) -> Result<Image, ImageError> {
        let name = hex(bytes);
        fs::write(self.path(&name), bytes).unwrap();
        self.open(&name)
    }

    pub(crate) fn refusal(&self, name: &str) -> String {
        self.open(name).unwrap_err().to_string()
    }
}

/// Returns the files and links of an image as [`layer`] takes them, and its empty folders, without `etc` and `tmp`.
pub(crate) fn list(image: &Image) -> Vec<String> {
    let mut entries = Vec::new();
    list_below(&image.tree, 0, "", &mut entries);
    entries.retain(|entry| entry != "etc/" && entry != "tmp/");
    entries
}

fn list_below(tree: &LowerTree, index: u32, path: &str, entries: &mut Vec<String>) {
    match &tree.nodes[index as usize].body {
        LowerBody::File { len: 0, .. } => entries.push(format!("{path}=")),
        LowerBody::File { path: first, .. } => {
            let text = fs::read_to_string(Path::new(&format!("{}{first}", tree.contents))).unwrap();
            entries.push(format!("{path}={text}"));
        }
        LowerBody::Link(target) => entries.push(format!("{path} -> {target}")),
        LowerBody::Directory(names) if names.is_empty() => entries.push(format!("{path}/")),
        LowerBody::Directory(names) => {
            for (name, index) in names {
                list_below(tree, *index, format!("{path}/{name}").trim_start_matches('/'), entries);
            }
        }
    }
}
