//! Why an image is refused, and the limits on images.

use squall_base::plain;
use std::io;

/// The most bytes of all layers together, after decompression.
pub(crate) const BYTES_MAX: u64 = 64 << 30;
/// The most entries of all layers together.
pub(crate) const ENTRIES_MAX: usize = 2_000_000;
/// The longest path. It leaves room for that of the cache within Linux's 4,095.
pub(crate) const PATH_BYTES_MAX: usize = 3_072;
/// The longest JSON document, and the most metadata of one entry.
pub(crate) const METADATA_BYTES_MAX: u64 = 16 << 20;

pub(crate) type Result<T> = std::result::Result<T, ImageError>;

/// Why an image cannot be used. Its text follows the image's name, and is safe to print.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ImageError {
    /// Nothing has its path.
    #[error("does not exist")]
    NotFound,
    /// The real machine refuses to read it.
    #[error("cannot be read: {0}")]
    Unreadable(io::Error),
    /// It is some other file or folder.
    #[error("is no container image: {0}")]
    NotAnImage(&'static str),
    /// It breaks its format, or does not match its digests.
    #[error("is damaged: {}", plain::line(.0))]
    Damaged(String),
    /// It is valid, but has something that Squall cannot unpack.
    #[error("cannot be unpacked: {}", plain::line(.0))]
    Unsupported(String),
    /// It is only for these platforms.
    #[error("is for {}, and not for linux/amd64", plain::line(.0))]
    OtherPlatform(String),
    /// It has several images, or none with the given tag. The text lists the tags.
    #[error("does not name one image: {}", plain::line(.0))]
    Ambiguous(String),
    /// It has more than this.
    #[error("is too large: it has more than {0}")]
    TooLarge(String),
    /// Its configuration names a user or a group that its files lack.
    #[error("has no {}", plain::line(.0))]
    NoSuchUser(String),
    /// The cache cannot be used.
    #[error("cannot be unpacked into the cache: {}", plain::line(.0))]
    Cache(String),
}

impl ImageError {
    /// Returns what the user can do.
    pub fn remedy(&self) -> &'static str {
        match self {
            Self::NotFound | Self::NotAnImage(_) => {
                "Squall pulls nothing: run `docker save IMAGE -o app.tar`, and write image = \"{here}/app.tar\""
            }
            Self::Unreadable(_) => "check its permissions",
            Self::Damaged(_) => "save or copy it again",
            Self::Unsupported(_) | Self::TooLarge(_) => "build an image without that",
            Self::OtherPlatform(_) => "pull or build it with --platform linux/amd64, and save it again",
            Self::Ambiguous(_) => "write a tag after the path, as in \"{here}/app.tar:TAG\", or save one image alone",
            Self::NoSuchUser(_) => "add it to the image, or build that with a number for USER",
            Self::Cache(_) => "set XDG_CACHE_HOME to a folder that is writable and has room",
        }
    }

    pub(crate) fn too_many_bytes() -> Self {
        Self::TooLarge(format!("{} GiB", BYTES_MAX >> 30))
    }

    pub(crate) fn too_many_entries() -> Self {
        Self::TooLarge(format!("{} million entries", ENTRIES_MAX / 1_000_000))
    }

    /// Returns the error for a part of an image that cannot be read to its end.
    pub(crate) fn of_reading(part: &str, error: &io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::UnexpectedEof => Self::Damaged(format!("{part} is cut short")),
            io::ErrorKind::Unsupported => Self::Unsupported(format!("{part}: {error}")),
            _ => Self::Damaged(format!("{part}: {}", shorten(&error.to_string()))),
        }
    }

    #[expect(clippy::needless_pass_by_value, reason = "it is for `map_err`")]
    pub(crate) fn of_cache(error: io::Error) -> Self {
        Self::Cache(error.to_string())
    }
}

/// Cuts a text of an image to what a message can show.
pub(crate) fn shorten(text: &str) -> String {
    plain::shorten(text, 120)
}
