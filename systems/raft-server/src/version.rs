//! The name of a build. Nobody has to remember to raise it, so two different machines never pass for the same.

use std::fs::File;
use std::io::{self, Read};

/// Returns a checksum of the running program and of the machine's type.
pub(crate) fn identify<M>() -> String {
    let machine = crc32c::crc32c(std::any::type_name::<M>().as_bytes());
    if tokio::is_simulated() {
        return format!("{machine:08x}");
    }
    match add_program(machine) {
        Ok(checksum) => format!("{checksum:08x}"),
        // Such a node is asked about every command, which is slower but safe.
        Err(_) => format!("unknown-{:08x}", tokio::random() as u32),
    }
}

fn add_program(mut checksum: u32) -> io::Result<u32> {
    // On Linux this is the running program even if an upgrade has just put another under its name.
    let mut file = File::open("/proc/self/exe").or_else(|_| File::open(std::env::current_exe()?))?;
    let mut buffer = vec![0; 64 << 10];
    loop {
        let len = file.read(&mut buffer)?;
        if len == 0 {
            return Ok(checksum);
        }
        checksum = crc32c::crc32c_append(checksum, &buffer[..len]);
    }
}
