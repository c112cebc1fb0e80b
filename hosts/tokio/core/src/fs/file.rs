//! Tokio's `File`, which passes each call to a real file or to a simulated one.

use super::open_file::OpenFile;
use super::refused::{NO_DESCRIPTOR, NO_TIMES, REAL_DISK, require_real};
use super::{FileTimes, Metadata, reported};
use crate::machine::refuse_call;
use crate::net::Either;
use std::fs::Permissions;
use std::io::{self, IoSlice, SeekFrom};
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncSeek, AsyncWrite, ReadBuf};

type Inner = Either<tokio::fs::File, OpenFile>;

#[derive(Debug)]
pub struct File(Inner);

impl File {
    pub(super) fn simulate(file: OpenFile) -> Self {
        Self(Either::Simulated(file))
    }

    /// Refuses a real file that has found its way into a simulation.
    fn inner(&self) -> io::Result<&Inner> {
        if let Either::Real(_) = self.0 {
            require_real("fs::File::from_std", REAL_DISK)?;
        }
        Ok(&self.0)
    }

    fn inner_mut(&mut self) -> io::Result<&mut Inner> {
        self.inner()?;
        Ok(&mut self.0)
    }

    /// Returns the real file, for a call that cannot be simulated.
    fn real(&self, call: &'static str, advice: &str) -> io::Result<&tokio::fs::File> {
        match self.inner()? {
            Either::Real(real) => Ok(real),
            Either::Simulated(_) => Err(refuse_call(call, advice)),
        }
    }

    /// The same for a call that cannot return an error. The refusal is recorded before the panic.
    fn expect_real(&self, call: &'static str) -> &tokio::fs::File {
        self.real(call, NO_DESCRIPTOR).unwrap_or_else(|error| panic!("{error}"))
    }

    /// The file stays real, and so is refused when it is used in a simulation.
    pub fn from_std(file: std::fs::File) -> Self {
        tokio::fs::File::from_std(file).into()
    }

    pub async fn into_std(self) -> std::fs::File {
        match self.0 {
            Either::Real(real) => real.into_std().await,
            Either::Simulated(_) => panic!("{}", refuse_call("fs::File::into_std", NO_DESCRIPTOR)),
        }
    }

    #[allow(clippy::result_large_err, reason = "as in Tokio")]
    pub fn try_into_std(self) -> Result<std::fs::File, Self> {
        match self.0 {
            Either::Real(real) => real.try_into_std().map_err(Self::from),
            Either::Simulated(_) => {
                refuse_call("fs::File::try_into_std", NO_DESCRIPTOR);
                Err(self)
            }
        }
    }

    pub async fn try_clone(&self) -> io::Result<Self> {
        match self.inner()? {
            Either::Real(real) => real.try_clone().await.map(Self::from),
            Either::Simulated(file) => Ok(Self::simulate(file.duplicate())),
        }
    }

    pub async fn sync_all(&self) -> io::Result<()> {
        match self.inner()? {
            Either::Real(real) => real.sync_all().await,
            Either::Simulated(file) => file.sync().await,
        }
    }

    pub async fn sync_data(&self) -> io::Result<()> {
        match self.inner()? {
            Either::Real(real) => real.sync_data().await,
            Either::Simulated(file) => file.sync_data().await,
        }
    }

    pub async fn set_len(&self, size: u64) -> io::Result<()> {
        match self.inner()? {
            Either::Real(real) => real.set_len(size).await,
            Either::Simulated(file) => file.set_len(size).await,
        }
    }

    pub(super) async fn measure(&self) -> io::Result<Metadata> {
        match self.inner()? {
            Either::Real(real) => real.metadata().await.map(Metadata::from),
            Either::Simulated(file) => file.measure().await,
        }
    }

    pub async fn metadata(&self) -> io::Result<reported::Metadata> {
        reported::convert(self.measure().await?)
    }

    pub async fn set_permissions(&self, permissions: Permissions) -> io::Result<()> {
        match self.inner()? {
            Either::Real(real) => real.set_permissions(permissions).await,
            Either::Simulated(file) => file.set_mode(super::metadata::to_mode(&permissions)).await,
        }
    }

    pub async fn set_times(&self, times: FileTimes) -> io::Result<()> {
        set_times(self.real("fs::File::set_times", NO_TIMES)?, times).await
    }

    #[expect(clippy::disallowed_types, reason = "as in Tokio")]
    pub async fn set_modified(&self, time: std::time::SystemTime) -> io::Result<()> {
        match self.inner()? {
            Either::Real(real) => set_times(real, FileTimes::new().set_modified(time)).await,
            Either::Simulated(file) => {
                let since_1970 = time.duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
                file.set_modified(since_1970).await
            }
        }
    }

    #[track_caller]
    pub fn set_max_buf_size(&mut self, max_buf_size: usize) {
        match &mut self.0 {
            Either::Real(real) => real.set_max_buf_size(max_buf_size),
            Either::Simulated(file) => {
                assert!(max_buf_size > 0, "`max_buf_size` must be greater than 0");
                file.bytes_max = max_buf_size;
            }
        }
    }

    pub fn max_buf_size(&self) -> usize {
        match &self.0 {
            Either::Real(real) => real.max_buf_size(),
            Either::Simulated(file) => file.bytes_max,
        }
    }
}

#[cfg(not(feature = "lacks-file-times"))]
async fn set_times(real: &tokio::fs::File, times: FileTimes) -> io::Result<()> {
    real.set_times(times).await
}

/// Does what the method of this name does, which an older Tokio lacks.
#[cfg(feature = "lacks-file-times")]
async fn set_times(real: &tokio::fs::File, times: FileTimes) -> io::Result<()> {
    // Cloning waits for a write that is under way, which would change the time again.
    let file = real.try_clone().await?.into_std().await;
    tokio::task::spawn_blocking(move || file.set_times(times.0)).await?
}

squall_libc::from_raw!(file File, Self::from_std);

impl From<tokio::fs::File> for File {
    fn from(real: tokio::fs::File) -> Self {
        Self(Either::Real(real))
    }
}

impl From<std::fs::File> for File {
    fn from(real: std::fs::File) -> Self {
        Self::from_std(real)
    }
}

impl AsyncRead for File {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.inner_mut()? {
            Either::Real(real) => Pin::new(real).poll_read(context, buffer),
            Either::Simulated(file) => file.poll_read(context, buffer),
        }
    }
}

impl AsyncWrite for File {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self.inner_mut()? {
            Either::Real(real) => Pin::new(real).poll_write(context, bytes),
            Either::Simulated(file) => file.poll_write(context, &[IoSlice::new(bytes)]),
        }
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.inner_mut()? {
            Either::Real(real) => Pin::new(real).poll_write_vectored(context, slices),
            Either::Simulated(file) => file.poll_write(context, slices),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match &self.0 {
            Either::Real(real) => real.is_write_vectored(),
            Either::Simulated(_) => true,
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.inner_mut()? {
            Either::Real(real) => Pin::new(real).poll_flush(context),
            Either::Simulated(file) => file.poll_flush(context),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_flush(context)
    }
}

impl AsyncSeek for File {
    fn start_seek(mut self: Pin<&mut Self>, to: SeekFrom) -> io::Result<()> {
        match self.inner_mut()? {
            Either::Real(real) => Pin::new(real).start_seek(to),
            Either::Simulated(file) => file.start_seek(to),
        }
    }

    fn poll_complete(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<u64>> {
        match self.inner_mut()? {
            Either::Real(real) => Pin::new(real).poll_complete(context),
            Either::Simulated(file) => file.poll_seek(context),
        }
    }
}

#[cfg(unix)]
mod unix {
    use super::File;
    use std::os::fd::{AsFd, AsRawFd, BorrowedFd, OwnedFd, RawFd};

    impl From<OwnedFd> for File {
        fn from(owned: OwnedFd) -> Self {
            Self::from_std(owned.into())
        }
    }

    impl AsFd for File {
        fn as_fd(&self) -> BorrowedFd<'_> {
            self.expect_real("fs::File::as_fd").as_fd()
        }
    }

    impl AsRawFd for File {
        fn as_raw_fd(&self) -> RawFd {
            self.expect_real("fs::File::as_raw_fd").as_raw_fd()
        }
    }
}

#[cfg(windows)]
mod windows {
    use super::File;
    use std::os::windows::io::{AsHandle, AsRawHandle, BorrowedHandle, OwnedHandle, RawHandle};

    impl From<OwnedHandle> for File {
        fn from(owned: OwnedHandle) -> Self {
            Self::from_std(owned.into())
        }
    }

    impl AsHandle for File {
        fn as_handle(&self) -> BorrowedHandle<'_> {
            self.expect_real("fs::File::as_handle").as_handle()
        }
    }

    impl AsRawHandle for File {
        fn as_raw_handle(&self) -> RawHandle {
            self.expect_real("fs::File::as_raw_handle").as_raw_handle()
        }
    }
}
