//! The paths that the user docs show keep compiling. Remove one only together with its upgrade step in the changelog.

#![expect(unused_imports, reason = "a path that is gone does not compile, which is the test")]

use raft_server::Mistake::{
    CancelledCall as _, DamageAsTorn as _, DroppedError as _, NoDirectorySync as _, NoIdentity as _, NoReconnect as _,
    ReplyBeforeSync as _, ShortRead as _,
};
use raft_server::cli::{kv_main as _, main as _};
use raft_server::client::Client as _;
use raft_server::drill::Request::Command as _;
use raft_server::drill::{Call as _, Request as _, run as _};
use raft_server::protocol::Command::Open as _;
use raft_server::protocol::Mode::{Append as _, Expect as _, Replace as _};
use raft_server::protocol::Request::{Get as _, Members as _, Propose as _};
use raft_server::protocol::Response::{Done as _, Opened as _, Retry as _, Value as _};
use raft_server::protocol::{Command as _, Mode as _, Request as _, Response as _};
use raft_server::{
    Addresses as _, Machine as _, MachineClient as _, Mistake as _, Options as _, cli as _, client as _, drill as _,
    protocol as _, serve as _, serve_machine as _,
};
