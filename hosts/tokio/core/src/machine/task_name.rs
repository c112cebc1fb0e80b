//! Names a task by the place where it was spawned.

use std::fmt;
use std::panic::Location;

/// What the explanation of a failure calls a task.
#[derive(Clone, Copy, Debug)]
pub enum TaskName {
    Main,
    SpawnedAt(&'static Location<'static>),
}

impl fmt::Display for TaskName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self::SpawnedAt(place) = self else {
            return f.write_str("its main task");
        };
        // A dependency's path begins with folders of this machine, so only the one above `src` is kept.
        let file = place.file();
        let start = file.rfind("/src/").and_then(|end| file[..end].rfind('/'));
        let short = start.map_or(file, |slash| &file[slash + 1..]);
        write!(f, "a task from {short}:{}", place.line())
    }
}
