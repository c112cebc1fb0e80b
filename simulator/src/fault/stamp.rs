//! How the larger parts of an action are folded into the digest: the number or name of each field, in a fixed order.

use super::HoldFilter;
use crate::digest::Stamp;
use crate::id::Endpoint;
use crate::latency::Latency;
use crate::network::{Impairment, LinkConfig, NetworkConfig};

pub(super) fn stamp_sides(from: &[Endpoint], to: &[Endpoint], stamp: &mut Stamp<'_>) {
    for side in [from, to] {
        stamp.u64(side.len() as u64);
        for endpoint in side {
            stamp_endpoint(*endpoint, stamp);
        }
    }
}

pub(super) fn stamp_held(held: &HoldFilter, stamp: &mut Stamp<'_>) {
    stamp.str(held.kind.as_deref().unwrap_or(""));
    stamp.u32(held.skip);
    stamp.option_u64(held.count.map(u64::from));
    stamp.bool(held.reversed);
}

fn stamp_endpoint(endpoint: Endpoint, stamp: &mut Stamp<'_>) {
    match endpoint {
        Endpoint::Node(node) => stamp.u32(u32::from(node.0)),
        Endpoint::Client(client) => stamp.u32(0x1_0000 | u32::from(client.0)),
    }
}

fn stamp_latency(latency: &Latency, stamp: &mut Stamp<'_>) {
    for span in [latency.min, latency.max, latency.tail_max] {
        stamp.u64(span.0);
    }
    stamp.u32(latency.tail.ppm());
}

pub(super) fn stamp_impairment(by: &Impairment, stamp: &mut Stamp<'_>) {
    stamp.u32(by.loss.ppm());
    stamp_latency(&by.latency, stamp);
    stamp.u64(by.bandwidth);
}

pub(super) fn stamp_network(config: &NetworkConfig, stamp: &mut Stamp<'_>) {
    stamp_latency(&config.latency, stamp);
    stamp_latency(&config.client_latency, stamp);
    for ratio in [config.loss, config.duplicate, config.reorder] {
        stamp.u32(ratio.ppm());
    }
    stamp.u64(config.duplicate_delay_max.0);
    stamp.u64(config.reorder_delay_max.0);
    stamp_links(&config.links, stamp);
}

/// Plain links add nothing, so that digests that predate link settings stay valid.
fn stamp_links(links: &LinkConfig, stamp: &mut Stamp<'_>) {
    if *links == LinkConfig::default() {
        return;
    }
    stamp.u8(links.shape as u8);
    for ratio in [links.slow, links.huge, links.corrupt] {
        stamp.u32(ratio.ppm());
    }
    for count in [links.slow_factor, links.queue_messages, links.memory] {
        stamp.u32(count);
    }
    for amount in [links.huge_max.0, links.bandwidth, links.queue_bytes] {
        stamp.u64(amount);
    }
}
