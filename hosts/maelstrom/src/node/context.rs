//! Lends a guest the simulator's context for one event.

use super::Ctx;
use crate::guest::NodeContext;
use serde_json::Value;
use simulator::{LocalTime, Stream};
use squall_fs::{Controller, Device};

pub(super) struct EventContext<'a, 'c> {
    pub ctx: &'a mut Ctx<'c>,
    pub disk: &'a mut Controller,
}

impl NodeContext for EventContext<'_, '_> {
    fn read_clock(&mut self) -> (LocalTime, i64) {
        (self.ctx.now(), self.ctx.watch_clock_steps())
    }

    fn trace(&mut self, kind: &'static str, fields: &dyn Fn() -> Value) {
        self.ctx.trace(kind, fields);
    }

    fn stream(&mut self) -> &mut Stream {
        self.ctx.stream()
    }

    fn serve_disk(&mut self, device: &Device) -> bool {
        self.disk.serve(device, self.ctx)
    }

    fn has_lost_power(&self) -> bool {
        self.ctx.has_lost_power()
    }
}
