//! The three processes of a drill, on the loopback interface.

use crate::options::Addresses;
use raft_core::NodeId;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Error};
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

pub(super) const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

/// Dropping this kills them.
pub(super) struct Servers {
    binary: PathBuf,
    pub(super) folder: PathBuf,
    pub(super) addresses: Addresses,
    running: BTreeMap<NodeId, Child>,
}

impl Servers {
    pub(super) fn new(binary: &Path, folder: &Path) -> io::Result<Self> {
        fs::create_dir_all(folder)?;
        if fs::read_dir(folder)?.next().is_some() {
            let why = "is not empty, and a history must begin with a new machine";
            return Err(Error::other(format!("{} {why}", folder.display())));
        }
        // Below the range from which the kernel picks ports, so that no connection takes one while its server is down.
        let first = 20_000 + (tokio::random() % 10_000) as u16;
        let free =
            (first..32_768).filter_map(|port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).ok()?.local_addr().ok());
        Ok(Self {
            binary: binary.to_owned(),
            folder: folder.to_owned(),
            addresses: NODES.into_iter().zip(free).collect(),
            running: BTreeMap::new(),
        })
    }

    fn log_path(&self, node: NodeId) -> PathBuf {
        self.folder.join(format!("{node}.log"))
    }

    pub(super) fn start(&mut self, node: NodeId) -> io::Result<()> {
        let nodes: Vec<String> = self.addresses.values().map(ToString::to_string).collect();
        let child = Command::new(&self.binary)
            .args(["serve", "--id", &node.0.to_string(), "--nodes", &nodes.join(",")])
            // Often, so that a node that comes back needs a snapshot.
            .args(["--snapshot-every", "25", "--data"])
            .arg(self.folder.join(node.to_string()))
            .stdin(Stdio::null())
            .stderr(File::options().create(true).append(true).open(self.log_path(node))?)
            .spawn()
            .map_err(|error| Error::new(error.kind(), format!("{}: {error}", self.binary.display())))?;
        self.running.insert(node, child);
        Ok(())
    }

    pub(super) fn kill(&mut self, node: NodeId) -> io::Result<()> {
        if let Some(mut child) = self.running.remove(&node) {
            child.kill()?;
            child.wait()?;
        }
        Ok(())
    }

    pub(super) fn restart_all(&mut self) -> io::Result<()> {
        NODES.into_iter().try_for_each(|node| self.kill(node))?;
        NODES.into_iter().try_for_each(|node| self.start(node))
    }

    /// The shell has `kill` built in, while a small container may lack the program.
    pub(super) fn signal(&self, signal: &str, node: NodeId) -> io::Result<()> {
        let line = format!("kill -{signal} {}", self.running[&node].id());
        if !Command::new("sh").args(["-c", &line]).status()?.success() {
            return Err(Error::other(format!("`{line}` has failed")));
        }
        Ok(())
    }

    /// Fails if a server has stopped by itself.
    pub(super) fn check(&mut self) -> io::Result<()> {
        for node in NODES {
            if let Some(child) = self.running.get_mut(&node)
                && let Some(status) = child.try_wait()?
            {
                let log = fs::read_to_string(self.log_path(node))?;
                return Err(Error::other(format!("{node} has stopped by itself ({status}):\n{log}")));
            }
        }
        Ok(())
    }
}

impl Drop for Servers {
    fn drop(&mut self) {
        for node in NODES {
            _ = self.kill(node);
        }
    }
}
