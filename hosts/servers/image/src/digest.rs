//! Digests such as `sha256:…`, as "Descriptors" in the OCI image specification defines them.

use crate::error::{ImageError, Result, shorten};
use sha2::digest::DynDigest;
use sha2::{Sha256, Sha512};
use std::fmt;
use std::io::{self, Read};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Digest {
    pub algorithm: Algorithm,
    /// Only lower-case hexadecimal digits, so it is safe as the name of a file.
    pub hex: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Algorithm {
    Sha256,
    Sha512,
}

impl Algorithm {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Sha256 => "sha256",
            Self::Sha512 => "sha512",
        }
    }

    pub(crate) fn hash(self, bytes: &[u8]) -> Digest {
        let mut hashing = Hashing::new(io::empty(), self);
        hashing.hasher.update(bytes);
        hashing.finish()
    }
}

impl Digest {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let (algorithm, hex) = match text.split_once(':') {
            Some(("sha256", hex)) if hex.len() == 64 => (Algorithm::Sha256, hex),
            Some(("sha512", hex)) if hex.len() == 128 => (Algorithm::Sha512, hex),
            _ => (Algorithm::Sha256, ""),
        };
        if hex.is_empty() || !hex.bytes().all(|it| matches!(it, b'0'..=b'9' | b'a'..=b'f')) {
            let what = format!("\"{}\" is no digest of SHA-256 or SHA-512", shorten(text));
            return Err(ImageError::Damaged(what));
        }
        let hex = hex.to_owned();
        Ok(Self { algorithm, hex })
    }

    /// Fails unless `found`, which is the digest of `part`, is this one.
    pub(crate) fn verify(&self, found: &Self, part: &str) -> Result<()> {
        if found == self {
            return Ok(());
        }
        Err(ImageError::Damaged(format!("{part} does not match its digest {self}")))
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.algorithm.name(), self.hex)
    }
}

/// Hashes all that is read through it.
pub(crate) struct Hashing<R> {
    source: R,
    algorithm: Algorithm,
    hasher: Box<dyn DynDigest>,
}

impl<R> Hashing<R> {
    pub(crate) fn new(source: R, algorithm: Algorithm) -> Self {
        let hasher: Box<dyn DynDigest> = match algorithm {
            Algorithm::Sha256 => Box::new(Sha256::default()),
            Algorithm::Sha512 => Box::new(Sha512::default()),
        };
        Self {
            source,
            algorithm,
            hasher,
        }
    }

    pub(crate) fn finish(self) -> Digest {
        Digest {
            algorithm: self.algorithm,
            hex: hex::encode(self.hasher.finalize()),
        }
    }
}

impl<R: Read> Read for Hashing<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let len = self.source.read(buffer)?;
        self.hasher.update(&buffer[..len]);
        Ok(len)
    }
}
