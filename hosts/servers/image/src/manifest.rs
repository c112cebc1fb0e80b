//! Finds the configuration and the layers of one image in a layout.
//!
//! An OCI layout has `index.json`, which leads through further indexes to manifests. Docker 25 and later save that too.
//! Earlier versions save only `manifest.json`, which names files, and has no digests beyond those of the configuration.

use crate::config::{parse_json, require_platform};
use crate::digest::Digest;
use crate::error::{ImageError, Result, shorten};
use crate::source::{INDEX, MANIFEST, Source};
use serde::Deserialize;
use std::collections::BTreeMap;

/// The annotations that hold a tag or a whole name.
const NAMING: [&str; 2] = ["io.containerd.image.name", "org.opencontainers.image.ref.name"];
const CONFIG_TYPES: [&str; 2] = [
    "application/vnd.oci.image.config.v1+json",
    "application/vnd.docker.container.image.v1+json",
];
/// How many descriptors one layout may lead to. Indexes can name each other many times over.
const DESCRIPTORS_MAX: usize = 4_096;

/// One image of a layout.
pub(crate) struct Manifest {
    pub config: Blob,
    pub layers: Vec<Blob>,
}

/// A file of a layout, with what the layout promises of it.
pub(crate) struct Blob {
    pub name: String,
    pub digest: Option<Digest>,
    pub len: Option<u64>,
}

impl Blob {
    pub(crate) fn check_len(&self, found: u64) -> Result<()> {
        match self.len {
            Some(len) if len != found => Err(ImageError::Damaged(format!(
                "{} has {found} bytes, and should have {len}",
                self.name
            ))),
            _ => Ok(()),
        }
    }

    /// Reads and verifies one that holds JSON.
    pub(crate) fn read(&self, source: &Source) -> Result<Vec<u8>> {
        let bytes = source.read(&self.name)?;
        self.check_len(bytes.len() as u64)?;
        if let Some(digest) = &self.digest {
            digest.verify(&digest.algorithm.hash(&bytes), "a manifest or the configuration")?;
        }
        Ok(bytes)
    }
}

/// An index or a manifest.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Document {
    schema_version: u32,
    manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Descriptor {
    #[serde(default)]
    media_type: String,
    digest: String,
    size: u64,
    platform: Option<Platform>,
    annotations: Option<BTreeMap<String, String>>,
}

#[derive(Deserialize)]
struct Platform {
    os: String,
    architecture: String,
    variant: Option<String>,
}

/// An entry of `manifest.json`.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Saved {
    config: String,
    repo_tags: Option<Vec<String>>,
    layers: Option<Vec<String>>,
}

/// An image that the layout offers, with its names.
struct Candidate {
    names: Vec<String>,
    manifest: Manifest,
}

impl Descriptor {
    fn to_blob(&self) -> Result<Blob> {
        let digest = Digest::parse(&self.digest)?;
        Ok(Blob {
            name: format!("blobs/{}/{}", digest.algorithm.name(), digest.hex),
            digest: Some(digest),
            len: Some(self.size),
        })
    }

    fn list_names(&self) -> Vec<String> {
        let names = NAMING.iter().filter_map(|key| self.annotations.as_ref()?.get(*key));
        names.cloned().collect()
    }

    /// Returns whether it needs more than the first level of x86-64, as `amd64/v3` does.
    fn needs_newer_processor(&self) -> bool {
        let variant = self.platform.as_ref().and_then(|platform| platform.variant.as_deref());
        !matches!(variant, None | Some("" | "v1"))
    }
}

pub(crate) fn find(source: &Source, tag: Option<&str>) -> Result<Manifest> {
    let has_index = source.find(INDEX)?.is_some();
    let has_manifest = source.find(MANIFEST)?.is_some();
    if !has_index && !has_manifest {
        return Err(ImageError::NotAnImage(
            "it has neither index.json nor manifest.json, like the output of `docker export`",
        ));
    }
    let mut candidates = if has_index {
        list_of_index(source, tag)?
    } else {
        Vec::new()
    };
    // The index of `docker save` need not list an image that has no tag.
    if candidates.is_empty() && has_manifest {
        candidates = list_saved(source, tag)?;
    }
    // Several tags may name one image.
    let first = candidates.first().map(|first| &first.manifest.config.name);
    if candidates
        .iter()
        .any(|other| Some(&other.manifest.config.name) != first)
    {
        let names = list_tags(candidates.iter().map(|candidate| &candidate.names));
        return Err(ImageError::Ambiguous(format!("it has several, with {names}")));
    }
    let candidate = candidates.pop().ok_or(ImageError::NotAnImage("it lists no image"))?;
    Ok(candidate.manifest)
}

fn list_tags<'a>(names: impl Iterator<Item = &'a Vec<String>>) -> String {
    let tags: Vec<&str> = names.filter_map(|names| Some(names.first()?.as_str())).collect();
    if tags.is_empty() {
        return "no tags".to_owned();
    }
    format!("the tags {}", shorten(&tags.join(", ")))
}

/// Keeps the entries that have a tag. `redis:7` also stands for `docker.io/library/redis:7`.
fn select<T>(entries: Vec<(Vec<String>, T)>, tag: Option<&str>) -> Result<Vec<(Vec<String>, T)>> {
    let Some(tag) = tag else { return Ok(entries) };
    let tags = list_tags(entries.iter().map(|(names, _)| names));
    let spellings = [tag.to_owned(), format!("{tag}:latest")];
    let is_meant = |name: &String| {
        let prefixes = spellings
            .iter()
            .filter_map(|spelling| name.strip_suffix(spelling.as_str()));
        prefixes.into_iter().any(|it| it.is_empty() || it.ends_with(['/', ':']))
    };
    let (exact, others): (Vec<_>, Vec<_>) = entries
        .into_iter()
        .partition(|(names, _)| names.contains(&spellings[0]));
    let mut selected = exact;
    if selected.is_empty() {
        selected.extend(others.into_iter().filter(|(names, _)| names.iter().any(is_meant)));
    }
    if selected.is_empty() {
        return Err(ImageError::Ambiguous(format!(
            "it has {tags}, and not {}",
            shorten(tag)
        )));
    }
    Ok(selected)
}

fn list_saved(source: &Source, tag: Option<&str>) -> Result<Vec<Candidate>> {
    let saved: Vec<Saved> = parse_json(&source.read(MANIFEST)?, MANIFEST)?;
    let named = saved
        .into_iter()
        .map(|it| (it.repo_tags.clone().unwrap_or_default(), it));
    let mut candidates = Vec::new();
    for (names, saved) in select(named.collect(), tag)? {
        // The configuration is called `HEX.json`, `sha256:HEX` or `blobs/sha256/HEX`.
        let hex = saved.config.rsplit(['/', ':']).next().unwrap_or_default();
        let digest = Digest::parse(&format!("sha256:{}", hex.trim_end_matches(".json"))).ok();
        let to_blob = |name, digest| Blob {
            name,
            digest,
            len: None,
        };
        let layers = saved.layers.unwrap_or_default().into_iter();
        let manifest = Manifest {
            config: to_blob(saved.config, digest),
            layers: layers.map(|name| to_blob(name, None)).collect(),
        };
        candidates.push(Candidate { names, manifest });
    }
    Ok(candidates)
}

fn list_of_index(source: &Source, tag: Option<&str>) -> Result<Vec<Candidate>> {
    let index = parse_document(&source.read(INDEX)?, INDEX)?;
    let mut descriptors = index.manifests.unwrap_or_default();
    descriptors.sort_by_key(Descriptor::needs_newer_processor);
    let named = descriptors.into_iter().map(|it| (it.list_names(), it));
    let mut search = Search {
        source,
        visited: 0,
        platforms: Vec::new(),
        missing: None,
    };
    let mut candidates: Vec<Candidate> = Vec::new();
    for (names, descriptor) in select(named.collect(), tag)? {
        // It is another build of an image that has been found.
        if descriptor.needs_newer_processor() && candidates.iter().any(|it| it.names == names) {
            continue;
        }
        if let Some(manifest) = search.follow(descriptor)? {
            candidates.push(Candidate { names, manifest });
        }
    }
    if candidates.is_empty() && !search.platforms.is_empty() {
        return Err(ImageError::OtherPlatform(shorten(&search.platforms.join(", "))));
    } else if let Some(name) = search.missing.filter(|_| candidates.is_empty()) {
        return Err(ImageError::Damaged(format!("{name} is missing")));
    }
    Ok(candidates)
}

fn parse_document(bytes: &[u8], part: &str) -> Result<Document> {
    let document: Document = parse_json(bytes, part)?;
    if document.schema_version != 2 {
        let what = format!("{part} has the schema version {}, and not 2", document.schema_version);
        return Err(ImageError::Unsupported(what));
    }
    Ok(document)
}

struct Search<'a> {
    source: &'a Source,
    visited: usize,
    /// The other platforms for which the layout holds an image.
    platforms: Vec<String>,
    missing: Option<String>,
}

impl Search<'_> {
    /// Returns the first image for this platform that a descriptor leads to.
    fn follow(&mut self, descriptor: Descriptor) -> Result<Option<Manifest>> {
        let mut pending = vec![descriptor];
        while let Some(descriptor) = pending.pop() {
            self.visited += 1;
            if self.visited > DESCRIPTORS_MAX {
                return Err(ImageError::TooLarge(format!("{DESCRIPTORS_MAX} manifests")));
            }
            let Some(document) = self.read(&descriptor)? else {
                continue;
            };
            if let Some(mut inner) = document.manifests {
                inner.sort_by_key(Descriptor::needs_newer_processor);
                pending.extend(inner.into_iter().rev());
            } else if let Some(config) = document.config.filter(|it| CONFIG_TYPES.contains(&&*it.media_type)) {
                let layers = document.layers.unwrap_or_default();
                if layers.iter().any(|layer| layer.media_type.ends_with("+encrypted")) {
                    return Err(ImageError::Unsupported("a layer is encrypted".to_owned()));
                }
                // BuildKit's attestations look like images, but their layers are JSON.
                if layers.iter().all(|layer| !layer.media_type.ends_with("json")) {
                    return Ok(Some(Manifest {
                        config: config.to_blob()?,
                        layers: layers.iter().map(Descriptor::to_blob).collect::<Result<_>>()?,
                    }));
                }
            }
        }
        Ok(None)
    }

    /// Returns the document of a descriptor, unless it is of no use here.
    fn read(&mut self, descriptor: &Descriptor) -> Result<Option<Document>> {
        // "Image Index": an unknown media type must not be an error.
        let kinds = [
            "image.index.v1+json",
            "image.manifest.v1+json",
            "manifest.list.v2+json",
            "manifest.v2+json",
        ];
        if !descriptor.media_type.is_empty() && !kinds.iter().any(|kind| descriptor.media_type.ends_with(kind)) {
            return Ok(None);
        }
        let blob = descriptor.to_blob()?;
        // `docker save` lists all platforms of an image, but has the blobs of only those that were pulled.
        if self.source.find(&blob.name)?.is_none() {
            self.missing.get_or_insert(blob.name);
            return Ok(None);
        }
        if let Some(Platform { os, architecture, .. }) = &descriptor.platform
            && require_platform(os, architecture).is_err()
        {
            // This is the platform of attestations.
            if os != "unknown" {
                self.platforms.push(format!("{os}/{architecture}"));
            }
            return Ok(None);
        }
        parse_document(&blob.read(self.source)?, "a manifest").map(Some)
    }
}
