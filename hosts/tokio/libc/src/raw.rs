//! The unsafe traits of Tokio's sockets and files, for the types that take their place in a crate without `unsafe`.

/// Implements `FromRawFd`, or its like on Windows, with a function that takes a `TcpStream` or a `File` of `std`.
#[macro_export]
macro_rules! from_raw {
    (socket $type:ty, $from_std:path) => {
        #[cfg(unix)]
        $crate::from_raw!(
            $type,
            $from_std,
            std::os::fd::FromRawFd,
            from_raw_fd,
            std::os::fd::RawFd
        );
        #[cfg(windows)]
        $crate::from_raw!(
            $type,
            $from_std,
            std::os::windows::io::FromRawSocket,
            from_raw_socket,
            std::os::windows::io::RawSocket
        );
    };
    (file $type:ty, $from_std:path) => {
        #[cfg(unix)]
        $crate::from_raw!(
            $type,
            $from_std,
            std::os::fd::FromRawFd,
            from_raw_fd,
            std::os::fd::RawFd
        );
        #[cfg(windows)]
        $crate::from_raw!(
            $type,
            $from_std,
            std::os::windows::io::FromRawHandle,
            from_raw_handle,
            std::os::windows::io::RawHandle
        );
    };
    ($type:ty, $from_std:path, $trait:path, $method:ident, $raw:ty) => {
        impl $trait for $type {
            unsafe fn $method(raw: $raw) -> Self {
                // SAFETY: Our caller gives us an open descriptor to own, which is what the type of `std` demands.
                $from_std(unsafe { <_ as $trait>::$method(raw) })
            }
        }
    };
}
