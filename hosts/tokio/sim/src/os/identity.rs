//! Shows a process its [`Identity`], through the C library and through the files in which Linux describes itself.

use squall_engine::internal::machine::Identity;
use std::ffi::CString;
use std::time::Duration;

/// Returns what the C library is to say.
pub(super) fn convert(identity: Identity) -> squall_libc::Identity {
    squall_libc::Identity {
        process_id: identity.process_id,
        // A test's name for a host can be any text.
        host_name: CString::new(identity.host_name).unwrap_or_default(),
        cores: identity.cores,
    }
}

/// Returns the content of the file at `path`, if it is one that would describe the real machine.
pub(super) fn read_file(identity: &squall_libc::Identity, uptime: Duration, path: &str) -> Option<String> {
    let cores = identity.cores;
    Some(match path {
        "/etc/hostname" | "/proc/sys/kernel/hostname" => format!("{}\n", identity.host_name.to_string_lossy()),
        // The second number is the time for which the cores were idle.
        "/proc/uptime" => format!("{}.{:02} 0.00\n", uptime.as_secs(), uptime.subsec_millis() / 10),
        "/proc/cpuinfo" => (0..cores)
            .map(|core| format!("processor\t: {core}\nphysical id\t: 0\ncore id\t\t: {core}\ncpu cores\t: {cores}\n\n"))
            .collect(),
        // With a control group, `std` and `num_cpus` would count only as many cores as the real container may use.
        "/proc/self/cgroup" | "/dev/stdin" => String::new(),
        _ => return None,
    })
}
