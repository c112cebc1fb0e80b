//! What the unsafe code promises in cases that no simulation reaches. These tests need `unsafe` themselves.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use squall_libc::{Identity, Kernel};
use std::ffi::CStr;
use std::io::{PipeWriter, Read, Write};
use std::sync::OnceLock;

struct Named(Identity);

impl Kernel for Named {
    fn identity(&self) -> Option<&Identity> {
        Some(&self.0)
    }

    fn fill_random(&self, _: &mut [u8]) {}
}

/// Returns what `getenv` gives on a host with this name, whose kernel has gone since.
fn ask_for_host_name(name: &CStr) -> &'static CStr {
    let kernel = Named(Identity {
        process_id: 1,
        host_name: name.to_owned(),
        cores: 1,
    });
    // SAFETY: The name is a C string.
    let value = squall_libc::inside(&kernel, || unsafe { libc::getenv(c"HOSTNAME".as_ptr()) });
    assert_ne!(value.cast_const(), kernel.0.host_name.as_ptr(), "the kernel owns it");
    drop(kernel);
    // SAFETY: The result is a C string, and nothing changes the environment.
    unsafe { CStr::from_ptr(value) }
}

#[test]
fn the_host_name_from_getenv_outlives_its_kernel() {
    let [first, other, again] = [c"db-1", c"db-2", c"db-1"].map(ask_for_host_name);
    assert_eq!([first, other], [c"db-1", c"db-2"]);
    assert_eq!(first.as_ptr(), again.as_ptr(), "each run leaks a copy");
}

#[test]
fn a_child_whose_parent_dies_during_the_fork_does_not_work() {
    /// Set in the process between this one and the child.
    static LOG: OnceLock<PipeWriter> = OnceLock::new();
    static PARENT: OnceLock<libc::pid_t> = OnceLock::new();

    fn log(text: &str) {
        LOG.get().unwrap().write_all(text.as_bytes()).unwrap();
    }

    /// Runs in the child before `fork` returns there.
    extern "C" fn outlive_parent() {
        let parent = *PARENT.get().unwrap();
        // SAFETY: These take only numbers.
        unsafe {
            libc::kill(parent, libc::SIGKILL);
            while libc::getppid() == parent {
                libc::sched_yield();
            }
        }
        log("orphaned");
    }

    let (mut reader, writer) = std::io::pipe().unwrap();
    let be_parent = move || {
        LOG.set(writer.try_clone().unwrap()).unwrap();
        PARENT.set(std::process::id().cast_signed()).unwrap();
        // SAFETY: The handler is a function without arguments.
        unsafe { libc::pthread_atfork(None, None, Some(outlive_parent)) };
        let _child = squall_libc::fork(|| log(", and working"), std::thread::park).unwrap();
        loop {
            std::thread::park();
        }
    };
    let parent = squall_libc::fork(be_parent, std::thread::park).unwrap();
    let mut logged = String::new();
    // The pipe ends when both processes have.
    reader.read_to_string(&mut logged).unwrap();
    parent.end();
    assert_eq!(logged, "orphaned");
}
