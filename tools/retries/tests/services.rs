//! Two Tokio services under `Sim`: a ledger with a write-ahead log, and a lock with leases.

use retries::{batch, has_bug, has_extra_message, read, scaled};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, LazyLock};
use tokio::fs::{self, File};
use tokio::io::{self, AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tokio::sim::{Error, Fault, Sim};
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Duration, Instant, sleep, timeout, timeout_at};

fn millis(count: u64) -> Duration {
    Duration::from_millis(scaled(count))
}

/// Fails the run unless `holds`. `Sim` stops at its first failure, so a survey of rates only prints a mark of the run.
fn demand(holds: bool, what: &str) {
    static MARK: LazyLock<u64> = LazyLock::new(tokio::random);
    if !holds {
        assert!(!read("RETRIES_SURVEY").is_empty(), "{what}");
        eprintln!("violated in run {}", *MARK);
    }
}

fn start() -> Sim {
    let sim = Sim::new().seeds(read("RETRIES_SEEDS").parse().unwrap_or(100));
    let sim = sim.keeping_in(read("RETRIES_CAPSULES"));
    sim.faults([Fault::Crashes, Fault::Pauses, Fault::Loss])
}

const PING: u64 = 0;
type Request = (u64, oneshot::Sender<u64>);

/// Appends each ID to the log once, in batches, and answers with its position.
async fn keep_ledger(mut requests: mpsc::UnboundedReceiver<Request>) -> Result<(), Error> {
    let encode = |id: u64| [id.to_be_bytes(), (!id).to_be_bytes()].concat();
    let mut file = File::options().create(true).append(true).open("log").await?;
    File::open(".").await?.sync_all().await?;
    let mut log = Vec::new();
    for record in fs::read("log").await?.as_chunks::<16>().0 {
        let id = u64::from_be_bytes(record[..8].try_into()?);
        if encode(id) != record {
            break;
        }
        log.push(id);
    }
    if !has_bug("torn-tail") {
        file.set_len(16 * log.len() as u64).await?;
    }
    while let Some(first) = requests.recv().await {
        let mut waiting = vec![first];
        let deadline = Instant::now() + millis(10);
        while waiting.len() < batch(3, 2)
            && let Ok(Some(request)) = timeout_at(deadline, requests.recv()).await
        {
            waiting.push(request);
        }
        let durable = log.len();
        let mut answers = Vec::new();
        for (id, answer) in waiting {
            let known = if has_bug("twice-in-batch") { durable } else { log.len() };
            let position = log[..known].iter().position(|other| *other == id);
            answers.push((answer, position.unwrap_or(log.len())));
            log.extend(position.is_none().then_some(id));
        }
        let bytes: Vec<u8> = log[durable..].iter().copied().flat_map(encode).collect();
        file.write_all(&bytes).await?;
        file.sync_data().await?;
        for (answer, position) in answers {
            let _ = answer.send(position as u64);
        }
    }
    Ok(())
}

async fn answer(mut stream: TcpStream, ledger: mpsc::UnboundedSender<Request>) -> io::Result<()> {
    loop {
        let id = stream.read_u64().await?;
        if id != PING {
            let (answer, position) = oneshot::channel();
            ledger.send((id, answer)).map_err(io::Error::other)?;
            stream.write_u64(position.await.map_err(io::Error::other)?).await?;
        }
    }
}

/// Returns the position of an ID in the ledger, after as many attempts as that takes.
async fn record(connection: &mut Option<TcpStream>, id: u64) -> u64 {
    loop {
        let attempt = async {
            let stream = match connection {
                Some(stream) => stream,
                None => connection.insert(TcpStream::connect("ledger:7000").await?),
            };
            if has_extra_message() {
                stream.write_u64(PING).await?;
            }
            stream.write_u64(id).await?;
            stream.read_u64().await
        };
        match timeout(millis(300), attempt).await {
            Ok(Ok(position)) => return position,
            Err(_) if has_bug("kept-connection") => {}
            _ => *connection = None,
        }
        sleep(millis(20)).await;
    }
}

#[test]
fn ledger() {
    let mut sim = start().set("disk.sync", "1ms..20ms").set("disk.torn", "30%");
    sim = sim.host("ledger", || async {
        let listener = TcpListener::bind("0.0.0.0:7000").await?;
        let (ledger, requests) = mpsc::unbounded_channel();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(answer(stream, ledger.clone()));
            }
        });
        keep_ledger(requests).await
    });
    for client in 0..2 {
        sim = sim.client(format!("client{client}"), move || async move {
            let mut connection = None;
            let mut positions = Vec::new();
            for id in (1..=8).map(|number| 8 * client + number) {
                positions.push((id, record(&mut connection, id).await));
                sleep(Duration::from_millis(30)).await;
            }
            for (id, position) in positions {
                demand(position < 16, "an entry was recorded twice");
                demand(record(&mut connection, id).await == position, "an entry has moved");
            }
            Ok(())
        });
    }
    sim.run();
}

const LEASE_MS: u64 = 200;
const ACQUIRE: u8 = 1;
const RELEASE: u8 = 2;
const PROGRESS: u8 = 3;

/// Grants the lock by sending a request back. A datagram is its kind, the worker, and the number of the attempt.
async fn serve_lock() -> Result<(), Error> {
    let socket = UdpSocket::bind("0.0.0.0:7000").await?;
    let mut holder = None;
    // A lease from before a crash may still run.
    let mut end = Instant::now() + millis(if has_bug("no-grace") { 0 } else { LEASE_MS });
    loop {
        let mut datagram = [0; 4];
        let (_, from) = socket.recv_from(&mut datagram).await?;
        let [kind, ticket @ ..] = datagram;
        let is_holder = |held: [u8; 3]| held == ticket || (has_bug("release-by-name") && held[0] == ticket[0]);
        if kind == ACQUIRE && Instant::now() >= end {
            holder = Some(ticket);
            end = Instant::now() + millis(LEASE_MS);
            socket.send_to(&datagram, from).await?;
        } else if kind == RELEASE && holder.is_some_and(is_holder) {
            end = Instant::now();
        }
    }
}

/// Takes the lock three times, and each time uses `resource` for a batch of steps.
async fn work(worker: u8, resource: Arc<AtomicU64>) -> Result<(), Error> {
    let socket = UdpSocket::bind("0.0.0.0:0").await?;
    let mut turns = 0;
    for attempt in 0..u16::MAX {
        let datagram = |kind| [kind, worker, (attempt >> 8) as u8, attempt as u8];
        let asked = Instant::now();
        socket.send_to(&datagram(ACQUIRE), "lock:7000").await?;
        let mut reply = [0; 4];
        while reply != datagram(ACQUIRE)
            && timeout_at(asked + millis(150), socket.recv_from(&mut reply))
                .await
                .is_ok()
        {}
        if reply != datagram(ACQUIRE) {
            continue;
        }
        let start = if has_bug("lease-from-reply") {
            Instant::now()
        } else {
            asked
        };
        for step in 0..batch(5, 7) {
            if start.elapsed() >= millis(LEASE_MS - 10) {
                break;
            }
            let previous = resource.swap(worker.into(), Relaxed);
            demand(step == 0 || previous == u64::from(worker), "two workers hold the lock");
            sleep(millis(35)).await;
        }
        if has_extra_message() {
            socket.send_to(&datagram(PROGRESS), "lock:7000").await?;
        }
        socket.send_to(&datagram(RELEASE), "lock:7000").await?;
        turns += 1;
        if turns == 3 {
            break;
        }
    }
    Ok(())
}

#[test]
fn lock() {
    let mut sim = start().set("network.reorder_delay", "250ms").host("lock", serve_lock);
    let resource = Arc::new(AtomicU64::new(0));
    for worker in 0..3 {
        let resource = Arc::clone(&resource);
        sim = sim.client(format!("worker{worker}"), move || work(worker, Arc::clone(&resource)));
    }
    sim.run();
}
