//! Compiles the programs, and runs one on each node of a simulated world.

use serde_json::Value;
use simulator::internal::delays::Delays;
use simulator::{
    ClientId, Context, DiskImage, Endpoint, NodeId, PlannedFault, Process, Ratio, Stream, SyncToken, Time, WorldConfig,
};
use squall_fs::{Controller, Device, Volume, VolumeCopy};
use squall_linux::{Boot, Destination, End, Host, Identity, Kernel, Launcher, ProcessInfo, Reading, Rules, Suspicion};
use squall_net::addresses::Directory;
use squall_net::packet::Packet;
use squall_net::sockets::{LinkCopies, Wiring};
use std::cell::RefCell;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;

pub const SECOND: u64 = 1_000_000_000;
/// What stands among the calls of a record where a packet has left.
pub const PACKET: &str = "a packet leaves";

/// Compiles a file of `programs` into `folder`.
pub fn compile(name: &str, folder: &Path, options: &[&str]) -> PathBuf {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/programs/{name}.c"));
    let program = folder.join(name);
    let output = Command::new("cc")
        .args(["-std=gnu11", "-Wall", "-Wextra", "-Werror", "-pthread", "-o"])
        .args([&program, &source])
        .args(options)
        .output()
        .expect("these tests need `cc`");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    program
}

/// What to run.
#[derive(Clone)]
pub struct Run {
    pub program: PathBuf,
    pub arguments: Vec<String>,
    pub seed: u64,
    pub nodes: u16,
    /// Whether the seed holds threads up and changes their order.
    pub has_delays: bool,
    pub traces_calls: bool,
    /// Whether each kernel gives way to a copy of it after each of its first events, where that is possible.
    pub is_copied: bool,
    pub rules: Rules,
    pub memory_bytes: u64,
    pub declared: Vec<String>,
    pub faults: Vec<PlannedFault>,
}

/// Each takes a millisecond.
const COPIES_MAX: usize = 12;

/// What all nodes of a run have done.
#[derive(Debug, Default)]
pub struct Record {
    pub output: String,
    /// How the first node that has ended did so, and the call that had just failed then.
    pub end: Option<End>,
    pub recent_gap: Option<&'static str>,
    pub gaps: Vec<String>,
    pub calls: Vec<String>,
    pub real_files: Vec<(String, bool)>,
    /// The real IDs of the processes that have run.
    pub processes: Vec<u32>,
    pub copies: usize,
}

impl Run {
    pub fn new(program: &Path, arguments: &[&str]) -> Self {
        Self {
            program: program.to_owned(),
            arguments: arguments.iter().map(|&word| word.to_owned()).collect(),
            seed: 0,
            nodes: 1,
            has_delays: false,
            traces_calls: false,
            is_copied: false,
            rules: Rules::default(),
            memory_bytes: squall_linux::MEMORY_BYTES,
            declared: Vec::new(),
            faults: Vec::new(),
        }
    }

    /// Runs until a node ends, or for two simulated minutes.
    pub fn run(&self) -> Record {
        let run = self.clone();
        let launcher = Launcher::new(move || run.start_program(), self.traces_calls, || {}).unwrap();
        let shared = Rc::new(Shared {
            run: self.clone(),
            launcher,
            connections: Arc::default(),
            volumes: (0..self.nodes).map(|_| Volume::default()).collect(),
            record: RefCell::default(),
        });
        let config = WorldConfig {
            plan: self.faults.clone(),
            ..WorldConfig::new(self.seed)
        };
        let mut world: simulator::World<Node> =
            simulator::World::new(config, vec![Rc::clone(&shared); self.nodes.into()], Vec::new());
        while shared.record.borrow().end.is_none() && world.step_until(Time(120 * SECOND)).is_some() {}
        drop(world);
        shared.record.take()
    }

    /// The `main` of each node's first process.
    fn start_program(&self) {
        std::fs::create_dir_all("/work").unwrap();
        let mut command = Command::new(&self.program);
        command.arg0("program").args(&self.arguments).current_dir("/work");
        panic!("{}", command.env_clear().exec());
    }
}

struct Shared {
    run: Run,
    launcher: Launcher,
    connections: Arc<AtomicU64>,
    volumes: Vec<Volume>,
    record: RefCell<Record>,
}

struct Node {
    kernel: Kernel,
    shared: Rc<Shared>,
}

fn read_clock(ctx: &mut Context<'_, Node>) -> Reading {
    Reading {
        local: ctx.now(),
        stepped: ctx.watch_clock_steps(),
    }
}

impl Process for Node {
    type Config = Rc<Shared>;
    type Message = Packet;
    type Request = Packet;
    type Response = Packet;

    fn boot(shared: &Rc<Shared>, _: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self {
        let run = &shared.run;
        let node = ctx.id();
        let boot = Boot {
            node: node.0,
            identity: Identity {
                epoch: Duration::from_secs(1_800_000_000),
                uptime: Duration::from_secs(86_400),
                process_id: 5_000_000 + 100 * u32::from(node.0) + ctx.boots(),
                host_name: node.to_string(),
                cores: 2,
                memory_bytes: run.memory_bytes,
            },
            wiring: Wiring {
                me: node.into(),
                directory: Directory {
                    nodes: run.nodes,
                    resolve: |_| None,
                    names: &[],
                },
                clients: Arc::default(),
                connections: Arc::clone(&shared.connections),
                cuts_made: Arc::default(),
                describe: |_| None,
                retry: SECOND / 50,
                retry_max: SECOND,
                partial: Ratio::from_ppm(0),
                resets: Ratio::from_ppm(0),
                accept_errors: Ratio::from_ppm(0),
            },
            reading: read_clock(ctx),
            random: Stream::new(ctx.random(), "node", 0),
            delays: Delays {
                ppm: if run.has_delays { 300_000 } else { 0 },
                longest: SECOND / 1_000,
            },
            volume: shared.volumes[node.index()].clone(),
            declared: [&run.declared[..], &[run.program.display().to_string()]].concat(),
            rules: run.rules,
            has_program: true,
        };
        ctx.set_timer(Some(ctx.now()));
        Self {
            kernel: Kernel::boot(boot, &shared.launcher).unwrap(),
            shared: Rc::clone(shared),
        }
    }

    fn on_message(&mut self, from: NodeId, packet: Packet, ctx: &mut Context<'_, Self>) {
        self.advance(Some((from.into(), packet)), ctx);
    }

    fn on_request(&mut self, _: ClientId, _: Packet, _: &mut Context<'_, Self>) {
        unreachable!("there are no clients");
    }

    fn on_timer(&mut self, ctx: &mut Context<'_, Self>) {
        self.advance(None, ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Context<'_, Self>) {
        self.kernel.end_sync(token, Ok(()), ctx.now());
        self.advance(None, ctx);
    }
}

impl Node {
    fn advance(&mut self, packet: Option<(Endpoint, Packet)>, ctx: &mut Context<'_, Self>) {
        let record = &mut *self.shared.record.borrow_mut();
        let reading = read_clock(ctx);
        match self.kernel.run(reading, packet, &mut LabHost { ctx, record }) {
            Ok(()) => {
                ctx.set_timer(self.kernel.deadline());
                if self.shared.run.is_copied && record.copies < COPIES_MAX {
                    let memory = self.shared.launcher.save_memory();
                    let volume = &self.shared.volumes[ctx.id().index()];
                    // The simulator has the volume, so that is copied in place. The original could not go on then.
                    let mut trial = VolumeCopy::new(volume, &Volume::default());
                    if self.kernel.copy(&mut trial, None, &mut LinkCopies::default()).is_ok() {
                        let copy =
                            self.kernel
                                .copy(&mut VolumeCopy::new(volume, volume), None, &mut LinkCopies::default());
                        self.kernel = copy.unwrap();
                        record.copies += 1;
                    }
                    self.shared.launcher.restore_memory(&memory);
                }
            }
            Err(end) => {
                record.end = Some(end);
                let first = self.kernel.first_process().unwrap();
                record.recent_gap = first.find_gap(Suspicion::Exit, &record.output).map(|gap| gap.call);
                record.gaps = self.kernel.describe_gaps();
            }
        }
    }
}

struct LabHost<'a, 'c> {
    ctx: &'a mut Context<'c, Node>,
    record: &'a mut Record,
}

impl Host for LabHost<'_, '_> {
    fn send(&mut self, to: Endpoint, packet: Packet) {
        self.record.calls.push(PACKET.to_owned());
        self.ctx.send(to.node().unwrap(), packet);
    }

    fn trace(&mut self, kind: &'static str, fields: &dyn Fn() -> Value) {
        if kind == "syscall" {
            let fields = fields();
            let [call, result] = ["call", "result"].map(|name| fields[name].as_str().unwrap());
            self.record.calls.push(format!("{} {call} = {result}", fields["tid"]));
        }
    }

    fn stream(&mut self) -> &mut Stream {
        self.ctx.stream()
    }

    fn serve_disk(&mut self, controller: &mut Controller, device: &Device) -> bool {
        controller.serve(device, self.ctx)
    }

    fn has_lost_power(&self) -> bool {
        self.ctx.has_lost_power()
    }

    fn take_output(&mut self, _: ProcessInfo<'_>, destination: Destination, bytes: &[u8]) -> bool {
        if destination == Destination::Console {
            self.record.output += &String::from_utf8_lossy(bytes);
        }
        false
    }

    fn note_real_file(&mut self, path: &str, is_declared: bool) {
        self.record.real_files.push((path.to_owned(), is_declared));
    }

    fn note_running(&mut self, process: Option<u32>) {
        self.record
            .processes
            .extend(process.filter(|id| !self.record.processes.contains(id)));
    }
}
