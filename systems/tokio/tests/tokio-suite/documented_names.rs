//! The paths that the user docs show keep compiling. Remove one only together with its upgrade step in the changelog.

#![expect(unused_imports, reason = "a path that is gone does not compile, which is the test")]

use squall_tokio::fs::{OpenOptions as _, read as _, try_exists as _};
use squall_tokio::sim::Fault::{Crashes as _, Loss as _, Partitions as _, Pauses as _};
use squall_tokio::sim::{
    Binary as _, Description as _, Error as _, Fault as _, Host as _, Node as _, Service as _, Sim as _, crash as _,
    partition as _, partition_oneway as _, register as _, repair as _, restart as _,
};
use squall_tokio::time::{sleep as _, timeout as _};
use squall_tokio::{fs as _, net as _, random as _, select as _, sim as _, time as _, wall_clock as _};
