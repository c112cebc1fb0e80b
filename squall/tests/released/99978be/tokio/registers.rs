//! A service whose host has a process of its own, as a user of release 99978be writes one.
//!
//! Each register is a file. A request is a frame of 32 bytes: `r` or `w`, a key of 7 bytes and a value of 24, filled up
//! with zeros. A reply has the value, and 8 bytes from the clock and the random numbers, so that digests cover those.

use squall_engine::prelude::*;
use squall_tokio::io::{AsyncReadExt, AsyncWriteExt};
use squall_tokio::net::{TcpListener, TcpStream};
use squall_tokio::sim::{Binary, Error, Host, Service};
use squall_tokio::sync::{Mutex, oneshot};
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind, Write};
use std::sync::{Arc, mpsc};
use std::time::{SystemTime, UNIX_EPOCH};

pub struct Registers {
    /// `registers.c`, compiled. Without it, the host runs the server in this file.
    pub binary: Option<Binary>,
    /// A server that does not sync loses acknowledged writes.
    pub syncs: bool,
}

/// A key, its new value, and who waits for the write.
type Job = (String, Vec<u8>, oneshot::Sender<()>);

fn store(key: &str, value: &[u8], syncs: bool) -> io::Result<()> {
    let mut file = File::create("new")?;
    file.write_all(value)?;
    if syncs {
        file.sync_data()?;
    }
    fs::rename("new", key)?;
    if syncs {
        File::open(".")?.sync_all()?;
    }
    Ok(())
}

fn run_writer(jobs: mpsc::Receiver<Job>, syncs: bool) {
    for (key, value, done) in jobs {
        if store(&key, &value, syncs).is_err() {
            std::process::exit(1);
        }
        _ = done.send(());
    }
}

fn read_text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).trim_end_matches('\0').to_owned()
}

async fn answer(mut stream: TcpStream, writer: Arc<Mutex<mpsc::Sender<Job>>>) -> io::Result<()> {
    loop {
        let mut frame = [0; 32];
        stream.read_exact(&mut frame).await?;
        let key = read_text(&frame[1..8]);
        // Reads take the lock too, so that none sees a value before it is durable.
        let writer = writer.lock().await;
        if frame[0] == b'w' {
            let (done, is_done) = oneshot::channel();
            _ = writer.send((key.clone(), frame[8..].to_vec(), done));
            is_done.await.map_err(io::Error::other)?;
        }
        let mut reply = match squall_tokio::fs::read(&key).await {
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            value => value?,
        };
        drop(writer);
        reply.resize(24, 0);
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_nanos() as u64;
        reply.extend((now ^ RandomState::new().hash_one(0)).to_le_bytes());
        stream.write_all(&reply).await?;
    }
}

impl Service for Registers {
    type Client = TcpStream;

    fn name(&self) -> &'static str {
        match (&self.binary, self.syncs) {
            (None, true) => "closure",
            (None, false) => "closure-unsynced",
            (Some(_), true) => "binary",
            (Some(_), false) => "binary-unsynced",
        }
    }

    fn models(&self) -> &'static [Model] {
        &[Model::Register]
    }

    fn is_single(&self) -> bool {
        true
    }

    fn has_own_processes(&self) -> bool {
        true
    }

    async fn serve(&self, _: Host) -> Result<(), Error> {
        let syncs = self.syncs;
        if let Some(binary) = &self.binary {
            return binary.clone().file("syncs", if syncs { "y" } else { "n" }).exec();
        }
        File::open(".")?.sync_all()?;
        let (writer, jobs) = mpsc::channel();
        std::thread::spawn(move || run_writer(jobs, syncs));
        let writer = Arc::new(Mutex::new(writer));
        let listener = TcpListener::bind("0.0.0.0:7000").await?;
        loop {
            squall_tokio::spawn(answer(listener.accept().await?.0, Arc::clone(&writer)));
        }
    }

    async fn connect(&self, host: Host, node: NodeId) -> Result<TcpStream, Error> {
        Ok(TcpStream::connect(host.address(node, 7000)).await?)
    }

    async fn call(&self, stream: &mut TcpStream, operation: Operation, _: Attempt) -> Result<Reply, Error> {
        let request = match &operation {
            Operation::Write { key, value } => format!("w{:\0<7}{:\0<24}", key.to_string(), value.to_string()),
            Operation::Read { key } => format!("r{:\0<31}", key.to_string()),
            other => unreachable!("{other}"),
        };
        assert_eq!(request.len(), 32);
        stream.write_all(request.as_bytes()).await?;
        let mut reply = [0; 32];
        stream.read_exact(&mut reply).await?;
        Ok(match operation {
            Operation::Read { .. } => Reply::Value {
                value: read_text(&reply[..24]).as_str().into(),
            },
            _ => Reply::Done,
        })
    }
}
