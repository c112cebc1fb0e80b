//! Clients that record what they ask and are told, so that `squall check` can judge the cluster.

use crate::client::Client;
use crate::options::Addresses;
use crate::protocol::Mode;
use raft_core::NodeId;
use serde_json::json;
use std::io::{self, Write};
use tokio::task::JoinSet;
use tokio::time::{Duration, Instant, sleep, timeout};

#[derive(Clone, Copy, clap::Args)]
pub(crate) struct Load {
    /// How long to go on.
    #[arg(long, default_value_t = 10)]
    seconds: u32,
    /// How many clients work at once.
    #[arg(long, default_value_t = 4)]
    clients: u16,
    /// The milliseconds that a client waits between two operations.
    #[arg(long, default_value_t = 0)]
    think: u16,
    /// Only write.
    #[arg(long)]
    writes: bool,
}

impl Load {
    pub(crate) async fn run(self, addresses: Addresses) -> io::Result<()> {
        // The checker takes every key to start empty, so each load has keys of its own.
        let (start, prefix, mut clients) = (Instant::now(), tokio::random() % 1_000_000_000, JoinSet::new());
        for id in 0..u64::from(self.clients) {
            let client = Client::new(addresses.clone(), NodeId(1 + id % addresses.len() as u64));
            clients.spawn(self.work(client, id, prefix, start));
        }
        let latencies: io::Result<Vec<_>> = clients.join_all().await.into_iter().collect();
        let mut latencies = latencies?.concat();
        latencies.sort();
        let at = |percent: usize| latencies.get(latencies.len() * percent / 100).copied();
        let (median, slow) = at(50)
            .zip(at(99))
            .ok_or_else(|| io::Error::other("no operation was answered"))?;
        let rate = latencies.len() as u128 * 1_000 / start.elapsed().as_millis().max(1);
        log::info!(
            "{} answered, {rate} a second; median {median:.2?}, 99th percentile {slow:.2?}",
            latencies.len()
        );
        Ok(())
    }

    /// Returns the latencies of the operations that were answered.
    async fn work(self, mut client: Client, mut id: u64, prefix: u64, start: Instant) -> io::Result<Vec<Duration>> {
        let (mut latencies, mut seen) = (Vec::new(), [const { String::new() }; 4]);
        while start.elapsed().as_secs() < self.seconds.into() {
            let place = tokio::random() as usize % seen.len();
            // No value is written twice, so a read tells which write it saw.
            let (key, value) = (format!("{prefix}-{place}"), format!("{id}-{}", latencies.len()));
            let kind = if self.writes { 0 } else { tokio::random() % 4 };
            let mut line = match kind {
                0 => json!({ "op": "write", "value": value }),
                1 => json!({ "op": "cas", "from": seen[place], "to": value }),
                _ => json!({ "op": "read" }),
            };
            let call = start.elapsed();
            let operation = async {
                match kind {
                    0 => _ = client.put(&key, &value, Mode::Replace).await?,
                    1 => {
                        line["ok"] = client
                            .put(&key, &value, Mode::Expect(seen[place].clone()))
                            .await?
                            .into();
                    }
                    _ => {
                        seen[place] = client.get(&key).await?;
                        line["output"] = seen[place].as_str().into();
                    }
                }
                io::Result::Ok(start.elapsed())
            };
            let end = timeout(Duration::from_secs(2), operation)
                .await
                .ok()
                .and_then(Result::ok);
            (line["client"], line["key"]) = (id.into(), key.into());
            (line["call"], line["return"]) = (
                json!(call.as_nanos() as u64),
                json!(end.map(|end| end.as_nanos() as u64)),
            );
            writeln!(io::stdout(), "{line}")?;
            match end {
                Some(end) => latencies.push(end - call),
                // The operation may still take effect, so it stays open, and the client goes on under a new name.
                None => id += u64::from(self.clients),
            }
            if self.think > 0 {
                sleep(Duration::from_millis(self.think.into())).await;
            }
        }
        Ok(latencies)
    }
}
