//! A module for WASI preview 1, on wasmtime. A running instance of it is called the guest.
//!
//! wasmtime takes longer to build than wasmi, but wasmi's interpreter runs programs more slowly.
//!
//! The module's `_start` is a future. A call that has to wait leaves it pending, and the node polls it again at its
//! next event, so no executor or thread is involved. The calls are our own (`calls`, `descriptors`), and reach nothing
//! but the [`Port`] and the simulated disk. Work is counted in fuel, which is the same on every machine.
//! `go` and `jumps` edit a module before it is compiled, and `stack` says where a guest has stopped.
//!
//! A guest has 4 MiB of call stack, beyond which it fails as `program/trap`, and 1,020 open files. It may write 8 MiB
//! in an event. In a second, it may send 200,000 messages, or 64 MiB with the replies of services. It may leave 64 MiB
//! of input unread. The limits on output also hold in lock-step.
//!
//! Compiled modules are cached in `squall/modules` below `XDG_CACHE_HOME` or `~/.cache`.
//!
//! A guest's clocks stand still during an event, except that each reading adds a nanosecond.

mod calls;
mod descriptor_table;
mod descriptors;
mod errors;
mod go;
mod host;
mod jumps;
mod linking;
mod stack;

use super::{Boot, Clocks, Ending, Guest, Output, Stop};
use crate::guest::{BUILD, NodeContext};
use host::{Port, State};
use squall_base::plain;
use stack::Stack;
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::pin::Pin;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker};
use wasmtime::{
    Cache, CacheConfig, Config, Engine, Error, ExternType, InstancePre, Linker, Store, Trap, WasmBacktrace,
};

/// The most bytes of input that may wait for a guest.
const BACKLOG_MAX: usize = 64 << 20;
const STACK_BYTES_MAX: usize = 4 << 20;
/// Enough frames to get from the depths of a library to the user's code.
const FRAMES_MAX: usize = 200;

static ENGINE: LazyLock<Result<Engine, String>> = LazyLock::new(|| {
    let mut config = Config::new();
    config.consume_fuel(true);
    // These would otherwise depend on the processor.
    config
        .cranelift_nan_canonicalization(true)
        .relaxed_simd_deterministic(true);
    config
        .max_wasm_stack(STACK_BYTES_MAX)
        .async_stack_size(STACK_BYTES_MAX + (2 << 20));
    config.wasm_backtrace_max_frames(NonZeroUsize::new(FRAMES_MAX));
    config.wasm_multi_memory(false).wasm_memory64(false);
    // A memory usually reserves 4 GiB of addresses, to need no checks of bounds. `--isolate` leaves no room for that.
    if rustix::process::getrlimit(rustix::process::Resource::As)
        .current
        .is_some()
    {
        config.memory_reservation(0).memory_guard_size(1 << 16);
        config.memory_reservation_for_growth(32 << 20);
    }
    config.cache(open_cache());
    Engine::new(&config).map_err(|error| format!("WebAssembly cannot run on this machine: {error}"))
});

/// Opens the cache of compiled modules. Without one, each process compiles for itself.
fn open_cache() -> Option<Cache> {
    let folder = |name| {
        std::env::var_os(name)
            .map(PathBuf::from)
            .filter(|path| path.is_absolute())
    };
    let base = folder("XDG_CACHE_HOME").or_else(|| Some(folder("HOME")?.join(".cache")))?;
    let mut config = CacheConfig::new();
    config.with_directory(base.join("squall/modules"));
    // A thread would otherwise compress a much-used module again, at the expense of some sweep.
    config.with_optimized_compression_usage_counter_threshold(u64::MAX);
    Cache::new(config).ok()
}

/// A compiled module, and its arguments.
pub(crate) struct Module {
    linked: InstancePre<State>,
    arguments: Vec<String>,
    is_go: bool,
}

impl Module {
    /// Compiles and links a module. The error says why it is no WASI command, and how to build one.
    pub(crate) fn compile(bytes: &[u8], arguments: &[String]) -> Result<Self, String> {
        let engine = ENGINE.as_ref()?;
        let unfit = |what: String| format!("{}; build it for WASI preview 1: {BUILD}", plain::line(&what));
        // A module that Go has built gets its signals and sockets patched. For any other this is `None`.
        let adapted = go::adapt(bytes);
        let module = wasmtime::Module::new(engine, adapted.as_deref().unwrap_or(bytes));
        let module =
            module.map_err(|error| unfit(format!("the module cannot be compiled ({})", error.root_cause())))?;
        if let Some(import) = module.imports().find(|it| !linking::has(it.module(), it.name())) {
            let name: String = format!("{}.{}", import.module(), import.name())
                .chars()
                .take(100)
                .collect();
            return Err(unfit(match import.module() {
                "gojs" | "go" => "the module was built for a browser, with GOOS=js".to_owned(),
                _ => format!("the module imports `{name}`, which Squall does not provide"),
            }));
        }
        let has_start = matches!(
            module.get_export("_start"),
            Some(ExternType::Func(start)) if start.params().len() + start.results().len() == 0
        );
        if !has_start || !matches!(module.get_export("memory"), Some(ExternType::Memory(_))) {
            return Err(unfit(
                "the module is no command: it must export `memory`, and `_start` without parameters or results"
                    .to_owned(),
            ));
        }
        let mut linker = Linker::new(engine);
        let linked = linking::define(&mut linker).and_then(|()| linker.instantiate_pre(&module));
        Ok(Self {
            linked: linked.map_err(|error| unfit(format!("{error:#}")))?,
            // By convention, the first argument is the program's name.
            arguments: std::iter::once("node".to_owned())
                .chain(arguments.iter().cloned())
                .collect(),
            is_go: adapted.is_some(),
        })
    }

    /// Returns the same compiled module with other arguments after its name.
    pub(crate) fn with_arguments(&self, arguments: &[String]) -> Self {
        Self {
            linked: self.linked.clone(),
            arguments: [&self.arguments[..1], arguments].concat(),
            is_go: self.is_go,
        }
    }

    pub(crate) fn start(&self, boot: Boot) -> Box<dyn Guest> {
        let port = Arc::new(Mutex::new(Port::default()));
        let state = State::new(boot, self.arguments.clone(), self.is_go, Arc::clone(&port));
        let main = Box::pin(execute(self.linked.clone(), state));
        Box::new(Instance { port, main })
    }
}

/// Instantiates a module and runs its `_start`. The future is pending whenever the guest waits.
async fn execute(linked: InstancePre<State>, state: State) -> Ending {
    let work = state.limits.work;
    let mut store = Store::new(linked.module().engine(), state);
    store.limiter(|state| state);
    let result = async {
        store.set_fuel(work)?;
        let instance = linked.instantiate_async(&mut store).await?;
        store.data_mut().memory = instance.get_memory(&mut store, "memory");
        let start = instance.get_typed_func::<(), ()>(&mut store, "_start")?;
        start.call_async(&mut store, ()).await
    };
    match result.await {
        Ok(()) => Ending::Exit("exited with code 0".to_owned()),
        Err(error) => describe(&error, store.data_mut()),
    }
}

/// Says why the guest has stopped with `error`, and where. If the host has stopped it on purpose, as for `proc_exit`,
/// the reason is in `state` and the error means nothing.
fn describe(error: &Error, state: &mut State) -> Ending {
    if let Some(ending) = state.ending.take() {
        return ending;
    }
    let trap = error.downcast_ref::<Trap>();
    let mut stack = error
        .downcast_ref::<WasmBacktrace>()
        .map(Stack::new)
        .unwrap_or_default();
    // Go's fuel may run out in its collector or scheduler, whose stacks show none of the user's functions. A stack that
    // was sampled shortly before then says more.
    if trap == Some(&Trap::OutOfFuel) && !stack.has_own_function() {
        stack = state.busy_stack.take().unwrap_or(stack);
    }
    let place = stack.describe_place();
    match trap {
        Some(Trap::OutOfFuel) => Ending::Endless(format!(
            "executed {} million instructions without waiting for anything, and was stopped{place}. Nothing is \
             preempted, so a loop must sleep or block; if it is only slow, raise `system.work`",
            state.limits.work / 1_000_000
        )),
        Some(Trap::StackOverflow) => Ending::Trap(format!(
            "used up its {} MiB of call stack{place}. The limit is fixed, so a recursion this deep must become a loop",
            STACK_BYTES_MAX >> 20
        )),
        Some(trap) => Ending::Trap(format!("stopped{place} with a {trap}")),
        None => Ending::Unavailable(format!("could not be started: {}", error.root_cause())),
    }
}

/// One boot of a node. Dropping it unwinds the guest's stack.
pub(crate) struct Instance {
    port: Arc<Mutex<Port>>,
    main: Pin<Box<dyn Future<Output = Ending>>>,
}

impl Instance {
    fn port(&self) -> MutexGuard<'_, Port> {
        self.port.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Guest for Instance {
    fn push(&mut self, line: &str) {
        let mut port = self.port();
        port.stdin.extend(line.as_bytes());
        port.stdin.push_back(b'\n');
    }

    fn begin_event(&mut self, clocks: Clocks) {
        let mut port = self.port();
        port.clocks = clocks;
        port.is_fresh = true;
        port.written = 0;
    }

    fn run(&mut self, output: &mut Output, _: &mut dyn NodeContext) -> Stop {
        let polled = self.main.as_mut().poll(&mut Context::from_waker(Waker::noop()));
        let mut port = self.port();
        output.stdout.append(&mut port.output.stdout);
        output.stderr.append(&mut port.output.stderr);
        if let Some(call) = port.output.socket_call.take() {
            output.socket_call = Some(call);
        }
        match polled {
            Poll::Ready(ending) => Stop::Ended(ending),
            Poll::Pending if port.stdin.len() > BACKLOG_MAX => Stop::Ended(Ending::Flood(format!(
                "left {} MiB of its input unread",
                BACKLOG_MAX >> 20
            ))),
            Poll::Pending => Stop::Waits(port.deadline),
        }
    }
}
