//! The service `disk`: a node's files by messages, so that a sync overlaps other work.
//!
//! Requests are carried out in order. Only `sync` lets later ones pass while it waits.

use super::failure::Fault;
use super::services::write_error;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::Deserialize;
use serde_json::{Value, json};
use simulator::{Context, Process, SyncToken};
use squall_fs::{Controller, Device, Directory, Entry, Extent, FileError, Files, Handle, Opening, Renaming, Volume};
use squall_hosting::workload::protocol::{ABORT, CRASH, KEY_DOES_NOT_EXIST, MALFORMED};
use std::collections::VecDeque;
use std::pin::Pin;
use std::task::{Poll, Waker};

const WAITING_MAX: usize = 10_000;
/// The most bytes that one `read` returns.
const READ_MAX: u64 = 16 << 20;

#[derive(Debug, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
enum Request {
    Read {
        file: String,
        #[serde(default)]
        offset: u64,
        length: Option<u64>,
    },
    Write {
        file: String,
        offset: Option<u64>,
        data: Option<String>,
    },
    Truncate {
        file: String,
        length: u64,
    },
    Sync {
        #[serde(default)]
        file: String,
    },
    Rename {
        file: String,
        to: String,
    },
    Remove {
        file: String,
    },
    List,
}

struct Task {
    id: Value,
    device: Device,
    reply: Pin<Box<dyn Future<Output = Value>>>,
}

/// The requests that are not answered yet, oldest first.
#[derive(Default)]
pub(super) struct DiskService(VecDeque<Task>);

impl DiskService {
    /// Queues a request. It begins only when [`advance`](Self::advance) reaches it.
    pub(super) fn submit(&mut self, body: Value, volume: &Volume) -> Result<(), Fault> {
        if self.0.len() == WAITING_MAX {
            return Err(Fault::of_protocol(
                "flood",
                format!("has more than {WAITING_MAX} requests waiting for `disk`"),
            ));
        }
        let files = Files::new(volume);
        let id = body["msg_id"].clone();
        let device = files.device.clone();
        let reply = Box::pin(async move {
            match serde_json::from_value(body) {
                Ok(request) => carry_out(request, &files).await.unwrap_or_else(describe),
                Err(error) => write_error(MALFORMED, &error.to_string()),
            }
        });
        self.0.push_back(Task { id, device, reply });
        Ok(())
    }

    pub(super) fn complete(&self, token: SyncToken, result: Result<(), FileError>) {
        for task in &self.0 {
            task.device.complete(token, result);
        }
    }

    /// Works on the requests until one is finished, and returns its `msg_id` and its reply.
    pub(super) fn advance<P: Process>(
        &mut self,
        disk: &mut Controller,
        ctx: &mut Context<'_, P>,
    ) -> Option<(Value, Value)> {
        let mut next = 0;
        loop {
            let task = self.0.get_mut(next)?;
            match task
                .reply
                .as_mut()
                .poll(&mut std::task::Context::from_waker(Waker::noop()))
            {
                Poll::Ready(reply) => return self.0.remove(next).map(|task| (task.id, reply)),
                // The disk has answered at once, so the same task is polled again.
                Poll::Pending if disk.serve(&task.device, ctx) => {}
                // Only a `sync` waits, and later requests may pass it.
                Poll::Pending => next += 1,
            }
        }
    }
}

/// Does what a request asks, and returns the body of its reply.
async fn carry_out(request: Request, files: &Files) -> Result<Value, FileError> {
    let root = Directory::ROOT;
    let creating = Opening {
        creates: true,
        ..Opening::default()
    };
    Ok(match request {
        Request::Read { file, offset, length } => {
            let file = open(files, &file, Opening::default()).await?;
            // One byte beyond the limit shows whether the reply would be too long.
            let data = files
                .read(&file, offset, length.unwrap_or(u64::MAX).min(READ_MAX + 1))
                .await?;
            if data.len() as u64 > READ_MAX {
                return Ok(write_error(
                    ABORT,
                    "a reply holds at most 16 MiB: read the file in parts",
                ));
            }
            json!({ "type": "read_ok", "data": STANDARD.encode(data) })
        }
        Request::Write { file, offset, data } => {
            let Ok(data) = STANDARD.decode(data.unwrap_or_default()) else {
                return Ok(write_error(MALFORMED, "`data` must be in Base64"));
            };
            let file = open(files, &file, creating).await?;
            let end = files.write_all(&file, offset, data).await?.end;
            json!({ "type": "write_ok", "end": end })
        }
        Request::Truncate { file, length } => {
            files.resize(&open(files, &file, creating).await?, length).await?;
            json!({ "type": "truncate_ok" })
        }
        Request::Sync { file } => {
            // This may be a directory too. Without `file`, it is the root.
            let path = if file.is_empty() { "/" } else { &file };
            files.sync(Extent::Whole(files.find(root, path, true)?)).await?;
            json!({ "type": "sync_ok" })
        }
        Request::Rename { file, to } => {
            files.rename((root, &file), (root, &to), Renaming::Replaces).await?;
            json!({ "type": "rename_ok" })
        }
        Request::Remove { file } => {
            files.remove_file(root, &file).await?;
            json!({ "type": "remove_ok" })
        }
        Request::List => {
            let mut names: Vec<String> = files.list(root, 0, usize::MAX).into_iter().map(|it| it.name).collect();
            names.sort();
            json!({ "type": "list_ok", "files": names })
        }
    })
}

async fn open(files: &Files, path: &str, opening: Opening) -> Result<Handle, FileError> {
    match files.open(Directory::ROOT, path, opening).await? {
        Entry::File(file) => Ok(file),
        Entry::Directory(_) => Err(FileError::IsADirectory),
    }
}

/// Returns the reply for an error. `CRASH` leaves open whether the request had an effect, and the other codes deny it.
fn describe(error: FileError) -> Value {
    match error {
        FileError::NotFound => write_error(KEY_DOES_NOT_EXIST, "there is no such file"),
        FileError::Io => write_error(CRASH, "I/O error"),
        FileError::NoSpace => write_error(CRASH, "the disk is full"),
        FileError::TooLarge => write_error(ABORT, "the file would be too large"),
        _ => write_error(ABORT, "this is not the name of a file"),
    }
}
