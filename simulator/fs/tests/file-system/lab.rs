//! A node that follows one script.

use simulator::{
    Context, DiskError, DiskFault, DiskImage, DiskModel, Duration, FaultAction, FaultAim, Never, NodeId, Process,
    Ratio, SyncToken, Target, TraceEvent, World, WorldConfig,
};
use squall_fs::{Controller, Directory, Entry, Extent, FileError, Files, Handle, Opening, Renaming, Volume};
use std::cell::{Cell, RefCell};
use std::pin::Pin;
use std::rc::Rc;
use std::task::{self, Waker};

pub const ROOT: Directory = Directory::ROOT;
pub const NODE: NodeId = NodeId(0);
const CRASH: FaultAction = FaultAction::Crash {
    target: Target::Node(NODE),
    restart_after: Some(Duration::ZERO),
};

type Script = Pin<Box<dyn Future<Output = ()>>>;

pub struct Node {
    files: Files,
    controller: Controller,
    script: Rc<RefCell<Option<Script>>>,
}

impl Node {
    fn advance(&mut self, ctx: &mut Context<'_, Self>) {
        let mut context = task::Context::from_waker(Waker::noop());
        let script = &mut *self.script.borrow_mut();
        while let Some(running) = script.as_mut().filter(|_| !ctx.has_lost_power()) {
            if running.as_mut().poll(&mut context).is_ready() {
                *script = None;
            } else if !self.controller.serve(&self.files.device, ctx) {
                return;
            }
        }
        ctx.set_timer(Some(ctx.now() + Duration::from_secs(1)));
    }
}

impl Process for Node {
    type Config = (Files, Rc<RefCell<Option<Script>>>);
    type Message = Never;
    type Request = Never;
    type Response = Never;

    fn boot((files, script): &Self::Config, _: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self {
        ctx.set_timer(Some(ctx.now() + Duration::from_secs(1)));
        Self {
            files: files.clone(),
            controller: Controller::default(),
            script: Rc::clone(script),
        }
    }

    fn on_message(&mut self, _: NodeId, message: Never, _: &mut Context<'_, Self>) {
        match message {}
    }

    fn on_timer(&mut self, ctx: &mut Context<'_, Self>) {
        self.advance(ctx);
    }

    fn on_sync(&mut self, token: SyncToken, ctx: &mut Context<'_, Self>) {
        self.files.device.complete(token, Ok(()));
        self.advance(ctx);
    }

    fn on_sync_failed(&mut self, token: SyncToken, _: DiskError, ctx: &mut Context<'_, Self>) {
        self.files.device.complete(token, Err(FileError::Io));
        self.advance(ctx);
    }
}

/// The rates are in percent.
#[derive(Clone, Copy, Debug, Default)]
pub struct Disk {
    pub lost: u32,
    pub torn: u32,
    pub reorder: u32,
    pub model: DiskModel,
}

impl Disk {
    pub fn losing_all() -> Self {
        Self {
            lost: 100,
            ..Self::default()
        }
    }

    pub fn doing_anything() -> Self {
        Self {
            lost: 25,
            torn: 50,
            reorder: 70,
            ..Self::default()
        }
    }

    pub fn with(mut self, change: impl FnOnce(&mut DiskModel)) -> Self {
        change(&mut self.model);
        self
    }

    pub fn needing_directory_syncs(self) -> Self {
        self.with(|model| model.directory_sync = true)
    }

    pub fn start(self, seed: u64) -> Lab {
        self.start_with(seed, false)
    }

    pub fn start_with(self, seed: u64, is_traced: bool) -> Lab {
        let mut config = WorldConfig::new(seed);
        config.trace = is_traced;
        config.max_down = 1;
        config.disk.lost = Ratio::from_percent(self.lost);
        config.disk.torn = Ratio::from_percent(self.torn);
        config.disk.reorder = Ratio::from_percent(self.reorder);
        let volume = Volume::default();
        let files = Files::new(&volume);
        let script = Rc::default();
        let nodes = vec![(files.clone(), Rc::clone(&script))];
        let world = World::with_disk_model(config, self.model, nodes, Vec::new(), None).unwrap();
        Lab {
            world,
            volume,
            files,
            script,
        }
    }
}

pub struct Lab {
    pub world: World<Node>,
    pub volume: Volume,
    pub files: Files,
    script: Rc<RefCell<Option<Script>>>,
}

impl Lab {
    /// Runs a script for a second, and returns its result if it has ended.
    pub fn try_run<T: 'static>(&mut self, script: impl AsyncFnOnce(&Files) -> T + 'static) -> Option<T> {
        let result = Rc::new(Cell::new(None));
        let sender = Rc::clone(&result);
        let files = self.files.clone();
        *self.script.borrow_mut() = Some(Box::pin(async move { sender.set(Some(script(&files).await)) }));
        self.wait();
        self.script.take();
        result.take()
    }

    pub fn run<T: 'static>(&mut self, script: impl AsyncFnOnce(&Files) -> T + 'static) -> T {
        self.try_run(script).expect("the script ends")
    }

    pub fn wait(&mut self) {
        self.world.run_until(self.world.now() + Duration::from_secs(1));
    }

    pub fn crash(&mut self) {
        self.world.apply(CRASH);
    }

    /// Crashes the node, whatever `DiskModel::kill` says.
    pub fn cut_power(&mut self) {
        let mut aim = FaultAim::default();
        aim.cuts_power = true;
        self.world.apply(CRASH.with_aim(aim));
    }

    pub fn inject(&mut self, fault: DiskFault) {
        let target = Target::Node(NODE);
        self.world.apply(FaultAction::Disk { target, fault });
    }

    /// Makes the syncs of the next script fail.
    pub fn fail_syncs(&mut self) {
        let lasts = Duration::from_millis(1_001);
        self.inject(DiskFault::Error { lasts });
    }

    /// Returns `None` if there is no such file.
    pub fn read(&mut self, path: &str) -> Option<Vec<u8>> {
        let Ok(Entry::File(file)) = self.files.find(ROOT, path, true) else {
            return None;
        };
        Some(self.run(async move |files| files.read(&file, 0, u64::MAX).await.unwrap()))
    }

    /// Returns a field of each event of one kind, as JSON and without repetitions.
    pub fn list(events: &[TraceEvent], kind: &str, field: &str) -> String {
        let events = events.iter().filter(|event| event.kind == kind);
        let mut values: Vec<String> = events
            .filter_map(|event| Some(event.fields.get(field)?.to_string()))
            .collect();
        values.dedup();
        values.join(" ")
    }
}

pub async fn open(files: &Files, path: &str) -> Handle {
    let how = Opening {
        creates: true,
        ..Opening::default()
    };
    match files.open(ROOT, path, how).await {
        Ok(Entry::File(file)) => file,
        other => panic!("{path} is {other:?}"),
    }
}

pub async fn append(files: &Files, path: &str, bytes: &[u8]) -> Handle {
    let file = open(files, path).await;
    files.write_all(&file, None, bytes.to_vec()).await.unwrap();
    file
}

pub async fn sync(files: &Files, path: &str) {
    files
        .sync(Extent::Whole(files.find(ROOT, path, true).unwrap()))
        .await
        .unwrap();
}

pub async fn sync_file(files: &Files, file: &Handle) -> Result<(), FileError> {
    files.sync(Extent::Whole(Entry::File(file.clone()))).await
}

/// Makes a file that no crash takes.
pub async fn keep(files: &Files, path: &str, bytes: &[u8]) -> Handle {
    let file = append(files, path, bytes).await;
    files.sync(Extent::All).await.unwrap();
    file
}

pub async fn rename(files: &Files, from: &str, to: &str) -> Result<(), FileError> {
    files.rename((ROOT, from), (ROOT, to), Renaming::Replaces).await
}
