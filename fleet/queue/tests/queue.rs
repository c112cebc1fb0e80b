//! The queue on an SQLite file. `fleet/drills` runs the command line against PostgreSQL.

use sqlx::{Connection, SqliteConnection};
use squall_queue::{
    ATTEMPTS_MAX, Address, Error, Event, Finding, Lease, Outlook, Queue, ShardResult, State, Sweep, Worker,
};
use std::time::Duration;
use tempfile::TempDir;

/// A lease long enough never to expire in a test.
const LONG: Duration = Duration::from_secs(120);

fn address(folder: &TempDir) -> Address {
    folder.path().join("queue.db").to_str().unwrap().parse().unwrap()
}

fn sweep(id: &str, shards: u64) -> Sweep {
    Sweep {
        id: id.to_owned(),
        build: "build".to_owned(),
        revision: "commit".to_owned(),
        title: String::new(),
        shards,
        max_fail: 0,
        priority: 1,
        state: State::Active,
        submitted: String::new(),
    }
}

fn queue_of(sweeps: &[Sweep]) -> (TempDir, Queue) {
    let folder = tempfile::tempdir().unwrap();
    let queue = Queue::create(&address(&folder)).unwrap();
    for sweep in sweeps {
        assert!(queue.submit(sweep, "plan").unwrap());
    }
    (folder, queue)
}

fn lease(worker: &Worker<'_>) -> Lease {
    loop {
        if let Event::Leased(lease) = worker.next(LONG).expect("a job is handed out") {
            return lease;
        }
    }
}

/// Completes `jobs` jobs and returns their names.
fn take(worker: &Worker<'_>, jobs: usize) -> Vec<String> {
    let one = |_| {
        let lease = lease(worker);
        let name = format!("{}{}", lease.job.sweep, lease.job.shard);
        lease.complete();
        name
    };
    (0..jobs).map(one).collect()
}

/// Runs a statement that returns one number, behind the queue's back.
fn sql(folder: &TempDir, statement: &'static str) -> i64 {
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let mut connection = SqliteConnection::connect(&address(folder).to_string()).await.unwrap();
        sqlx::query_scalar(statement).fetch_all(&mut connection).await.unwrap()[0]
    })
}

#[test]
fn shards_come_by_priority_and_in_order_and_only_to_their_own_build() {
    let foreign = Sweep {
        build: "other".to_owned(),
        priority: 99,
        ..sweep("x", 1)
    };
    let (_folder, queue) = queue_of(&[foreign, sweep("a", 2), sweep("b", 2), sweep("p", 1)]);
    assert!(!queue.submit(&sweep("a", 5), "plan").unwrap());
    assert_eq!(
        queue.sweeps().unwrap().pop(),
        Some(sweep("a", 2)),
        "it is the last one submitted"
    );
    queue.prioritize("b", 2).unwrap();
    queue.pause("p").unwrap();
    queue.prioritize("p", 9).unwrap();
    let worker = queue.worker("build", "w", LONG);
    assert_eq!(take(&worker, 4), ["b1", "b2", "a1", "a2"]);
    queue.resume("p").unwrap();
    assert_eq!(take(&worker, 1), ["p1"]);
}

/// Takes a job, then vanishes along with its heartbeat thread.
fn die_with_a_lease(folder: &TempDir) {
    let queue = Queue::open(&address(folder)).unwrap();
    let worker = queue.worker("build", "doomed", LONG);
    std::mem::forget(lease(&worker));
    std::mem::forget(worker);
}

#[test]
fn the_shard_of_a_dead_worker_goes_to_another() {
    let (folder, queue) = queue_of(&[sweep("a", 1)]);
    die_with_a_lease(&folder);
    assert_eq!(queue.backlog("a").unwrap().leased, 1);
    assert_eq!(take(&queue.worker("build", "w", Duration::from_secs(2)), 1), ["a1"]);
}

#[test]
fn a_shard_that_kills_every_worker_is_given_up_until_it_is_revived() {
    let (folder, queue) = queue_of(&[sweep("a", 1)]);
    let attempts = "UPDATE Jobs SET attempts = max_attempts - 1 WHERE idempotency_key = 'a/1' RETURNING max_attempts";
    assert_eq!(sql(&folder, attempts), ATTEMPTS_MAX as i64);
    die_with_a_lease(&folder);
    let worker = queue.worker("build", "w", Duration::from_secs(2));
    while queue.backlog("a").unwrap().dead != 1 {
        let event = worker.next(Duration::from_millis(100));
        assert!(!matches!(event, Some(Event::Leased(_))));
    }
    assert_eq!(queue.revive("a").unwrap(), 1);
    assert_eq!(take(&worker, 1), ["a1"]);
}

#[test]
fn a_worker_that_stops_gives_its_shard_back_at_once() {
    let (_folder, queue) = queue_of(&[sweep("a", 1)]);
    let worker = queue.worker("build", "w", LONG);
    let held = lease(&worker);
    worker.stop();
    drop((held, worker));
    let backlog = queue.backlog("a").unwrap();
    assert_eq!((backlog.waiting, backlog.leased, backlog.dead), (1, 0, 0));
}

#[test]
fn a_shard_keeps_its_longest_result_and_its_first_complete_one() {
    let (_folder, queue) = queue_of(&[sweep("a", 1)]);
    let attempts = [
        ("p", 3, false, "p"),
        ("q", 2, false, "p"),
        ("r", 5, true, "r"),
        ("s", 5, true, "r"),
    ];
    for (host, runs, is_complete, kept) in attempts {
        let result = ShardResult {
            shard: 1,
            host: host.to_owned(),
            is_complete,
            runs,
            failed: 0,
            journal: host.into(),
        };
        queue.store("a", &result).unwrap();
        let journals: Vec<_> = queue
            .results("a", 0)
            .unwrap()
            .into_iter()
            .map(|result| result.journal)
            .collect();
        assert_eq!(journals, [kept.as_bytes()]);
    }
}

#[test]
fn failures_are_unique_on_signature_and_commit_and_enough_of_them_stop_a_sweep() {
    let limited = Sweep {
        max_fail: 2,
        ..sweep("a", 1)
    };
    let later = Sweep {
        revision: "later".to_owned(),
        ..sweep("c", 1)
    };
    let (folder, queue) = queue_of(&[limited, sweep("b", 1), later]);
    let find = |sweep, signature: &str| {
        let finding = Finding {
            signature: signature.to_owned(),
            message: String::new(),
            replay: String::new(),
            record: String::new(),
        };
        queue.add_finding(sweep, &finding).unwrap();
        queue.sweeps().unwrap()[0].state
    };
    assert_eq!(["a", "a", "b", "c"].map(|sweep| find(sweep, "one")), [State::Active; 4]);
    assert_eq!(sql(&folder, "SELECT COUNT(*) FROM squall_failures"), 2);
    assert_eq!(find("a", "two"), State::Stopped);
    queue.resume("a").unwrap();
    assert_eq!(find("a", "three"), State::Active);
}

#[test]
fn pruning_keeps_results_and_unfinished_jobs_and_a_deleted_result_is_made_again() {
    let (folder, queue) = queue_of(&[
        sweep("a", 3),
        Sweep {
            priority: 0,
            ..sweep("ab", 1)
        },
    ]);
    let worker = queue.worker("build", "w", LONG);
    for shard in 1..=3 {
        let held = lease(&worker);
        let result = ShardResult {
            shard,
            host: String::new(),
            is_complete: true,
            runs: 1,
            failed: 0,
            journal: Vec::new(),
        };
        queue.store("a", &result).unwrap();
        if shard == 3 {
            worker.stop();
        }
        held.complete();
    }
    drop(worker);
    sql(&folder, "UPDATE Workers SET last_seen = last_seen - 90000 RETURNING 1");
    queue.prune().unwrap();
    let count_rows = "SELECT 10 * (SELECT COUNT(*) FROM Jobs) + (SELECT COUNT(*) FROM Workers)";
    assert_eq!(sql(&folder, count_rows), 10, "one job and no worker");
    assert_eq!(
        (queue.results("a", 0).unwrap().len(), queue.revive("a").unwrap()),
        (3, 0)
    );
    sql(&folder, "DELETE FROM squall_shards WHERE shard = 2 RETURNING 1");
    assert_eq!([(); 2].map(|()| queue.revive("a").unwrap()), [1, 0]);
    assert_eq!(take(&queue.worker("build", "v", LONG), 2), ["a2", "ab1"]);
}

#[test]
fn an_idle_worker_learns_whether_work_may_come() {
    let (_folder, queue) = queue_of(&[sweep("a", 1)]);
    let outlook = || queue.outlook("build").unwrap();
    assert_eq!(
        (outlook(), queue.outlook("other").unwrap()),
        (Outlook::Waiting, Outlook::Nothing)
    );
    queue.pause("a").unwrap();
    assert_eq!(outlook(), Outlook::Paused);
    queue.resume("a").unwrap();
    let worker = queue.worker("build", "w", LONG);
    let held = lease(&worker);
    assert_eq!(outlook(), Outlook::Leased);
    held.complete();
    drop(worker);
    assert_eq!(outlook(), Outlook::Nothing);
}

#[test]
fn tables_of_another_version_are_refused() {
    let (folder, _queue) = queue_of(&[]);
    sql(&folder, "UPDATE squall_schema SET version = 7 RETURNING 1");
    assert!(matches!(Queue::create(&address(&folder)), Err(Error::OtherVersion(7))));
}
