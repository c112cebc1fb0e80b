//! The IDs of processes and threads: see pid_namespaces(7).
//!
//! Each start of a container has a namespace, whose numbers begin at 1. All other processes are in that of the node.
//! No namespace sees into another, so an ID has only one number. A call's argument is in the namespace of its caller.

/// Tells the starts of a node's containers apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Namespace(pub u32);

impl Namespace {
    /// That of the processes without an image.
    pub(crate) const NODE: Self = Self(0);

    /// Returns the ID that a program in this namespace means by a number.
    pub(crate) const fn pid(self, number: i32) -> Pid {
        Pid {
            namespace: self,
            number,
        }
    }

    /// Returns the number by which its programs know an ID. That is 0 for one of another namespace.
    pub(crate) fn show(self, pid: Pid) -> i32 {
        if pid.namespace == self { pid.number } else { 0 }
    }

    /// Returns its process 1, which adopts its orphans.
    pub(crate) const fn init(self) -> Pid {
        self.pid(1)
    }
}

/// The ID of a process or of a thread. A process has that of its first thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Pid {
    pub namespace: Namespace,
    /// What the programs of that namespace see.
    pub number: i32,
}

impl Pid {
    /// The parent of the first process of each job. It does not run, and reaps its children at once.
    pub(crate) const INIT: Self = Namespace::NODE.init();

    pub(crate) fn is_in_container(self) -> bool {
        self.namespace != Namespace::NODE
    }

    /// Returns whether this is process 1 of a container.
    pub(crate) fn leads_container(self) -> bool {
        self.is_in_container() && self == self.namespace.init()
    }
}

/// Names a process to the host. No two processes of a boot have the same, whatever their programs see.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProcessId(pub(crate) Pid);
