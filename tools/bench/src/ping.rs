//! The simulator alone: three nodes return each message as soon as it arrives, four in flight per link.

use crate::workloads::{Sample, timed};
use simulator::{
    Context, DiskImage, Duration, Latency, Never, NodeId, Payload, Process, Ratio, Stamp, World, WorldConfig,
};

const IN_FLIGHT: u64 = 4;

#[derive(Clone, serde::Serialize)]
struct Ball(u64);

impl Payload for Ball {
    fn stamp(&self, stamp: &mut Stamp<'_>) {
        stamp.u64(self.0);
    }
}

struct Player;

impl Process for Player {
    type Config = ();
    type Message = Ball;
    type Request = Never;
    type Response = Never;

    fn boot((): &(), _disk: &DiskImage<'_>, ctx: &mut Context<'_, Self>) -> Self {
        let id = ctx.id();
        for other in ctx.nodes().filter(|other| *other != id) {
            (0..IN_FLIGHT).for_each(|_| ctx.send(other, Ball(0)));
        }
        Self
    }

    fn on_message(&mut self, from: NodeId, ball: Ball, ctx: &mut Context<'_, Self>) {
        ctx.send(from, Ball(ball.0 + 1));
    }
}

/// Delivers `messages` over links that reorder and have a latency tail. Loss and duplication would change the number in
/// flight, so their rates are zero.
pub fn ping(messages: u64) -> Sample {
    let (ms, rarely) = (Duration::from_millis, Ratio::from_percent(1));
    let mut config = WorldConfig::new(1);
    config.network.latency = Latency::uniform(ms(1), ms(10)).with_tail(rarely, ms(50));
    (config.network.reorder, config.network.reorder_delay_max) = (rarely, ms(20));
    let mut world = World::<Player>::new(config, vec![(); 3], Vec::new());
    timed(|| {
        while world.steps() < messages && world.step().is_some() {}
        [("messages", world.steps())]
    })
}
