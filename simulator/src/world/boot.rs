//! The start of a process, from its disk and from whatever its predecessor left in the page cache.

use super::World;
use crate::client::ClientOf;
use crate::decision::Topic;
use crate::digest::Entry;
use crate::disk::DiskImage;
use crate::event::NO_ENDPOINT;
use crate::exposure::FaultClass;
use crate::id::NodeId;
use crate::process::{Context, Process};
use crate::trace::object;

impl<P: Process, C: ClientOf<P>> World<P, C> {
    /// Starts the process of a node from its disk.
    pub(super) fn boot(&mut self, node: NodeId, kind: &'static str, cause: Option<u64>) -> u64 {
        let state = &mut self.kernel.nodes[node.index()];
        assert!(!state.up, "world: {node} boots while it is up");
        state.up = true;
        state.boots = state.boots.saturating_add(1);
        if state.booted_version != state.version {
            state.booted_version = state.version;
            self.kernel.exposure.add(FaultClass::Upgrade);
        }
        let state = &mut self.kernel.nodes[node.index()];
        state.stream.about(Topic::Process, node);
        let views = state.disk.has_cache().then(|| state.disk.build_views());
        let image = views.as_ref().map_or_else(|| state.disk.image(), DiskImage::of_cache);
        let bytes = image.len() - image.start();
        let (now, ticket) = (self.kernel.now.0, self.kernel.ticket);
        self.kernel
            .digester
            .entry(Entry::Boot, now, ticket, node.0, NO_ENDPOINT)
            .u64(bytes);
        let seq = self.begin(Some(node.into()), kind, cause, || object(&[("bytes", &bytes)]));
        if self.kernel.disk_model.has_cache() {
            self.kernel.inherit_cache(node, seq);
        }
        // The process borrows the image while it boots. Its writes reach the image only afterwards.
        let host = &mut self.hosts[node.index()];
        let image = self.kernel.nodes[node.index()].disk.take_image();
        let process = P::boot(
            &host.config,
            &views
                .as_ref()
                .map_or_else(|| DiskImage::of(&image), DiskImage::of_cache),
            &mut Context::new(&mut self.kernel, node),
        );
        self.kernel.nodes[node.index()].disk.put_image(image);
        host.process = Some(process);
        if let Some(views) = &views {
            self.kernel.finish_boot(node, views);
        }
        self.kernel.current = 0;
        self.kernel.trace.end_event();
        seq
    }
}
