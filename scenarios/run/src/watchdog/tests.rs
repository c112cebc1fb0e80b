//! The pool with made-up jobs. Real runs are watched in the tests of the command line and of `check!`.

use super::*;
use simulator::internal::pulse::Pulse;
use squall_base::clock::ThreadStopwatch;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

static NEVER: AtomicBool = AtomicBool::new(false);

fn impatient(interrupted: &AtomicBool) -> PoolOptions<'_> {
    PoolOptions {
        stuck_after: Duration::from_millis(30),
        ..PoolOptions::new(interrupted)
    }
}

/// Stands still until the thread is left behind, so that no test leaves a busy thread.
fn spin() {
    while !is_abandoned() {}
}

#[test]
fn a_stuck_job_is_named_and_another_thread_does_the_rest() {
    let next = AtomicU64::new(0);
    let mut pool = WorkerPool::start(impatient(&NEVER), move |worker| {
        while let job @ 0..4 = next.fetch_add(1, Ordering::Relaxed)
            && worker.run_job(job, || (job == 1).then(spin)).is_some()
        {
            worker.send(job);
        }
    });
    let (mut done, mut stuck) = (Vec::new(), Vec::new());
    while let Some(event) = pool.next() {
        match event {
            PoolEvent::Done(job) => done.push(job),
            PoolEvent::Stuck(left) => stuck.push((left.job, pool.replace())),
            PoolEvent::Nothing => {}
        }
    }
    assert_eq!((done, stuck), (vec![0, 2, 3], vec![(1, true)]));
}

#[test]
fn a_long_check_of_the_history_is_not_stuck_but_can_be_interrupted() {
    static INTERRUPTED: AtomicBool = AtomicBool::new(false);
    let options = impatient(&INTERRUPTED);
    let limit = options.stuck_after;
    let conclude = move || {
        Pulse::of_this_thread().enter(Stage::Concluding);
        // The limit is one of processor time, so only that shows that the check has outlasted it.
        let watch = ThreadStopwatch::start();
        while watch.cpu() < 10 * limit {}
        INTERRUPTED.store(true, Ordering::Relaxed);
        spin();
    };
    let cut = watch(options, conclude, |_| {});
    assert!(matches!(cut, Err(Cut::Stopped(at)) if at.beat.stage == Stage::Concluding));
}

#[test]
fn a_thread_that_waits_for_ever_is_stuck_too() {
    let gate = Arc::new(std::sync::Barrier::new(2));
    let theirs = Arc::clone(&gate);
    let cut = watch(impatient(&NEVER), move || theirs.wait(), |_| {});
    assert!(matches!(cut, Err(Cut::Stuck(failure)) if failure.signature == "process/timeout"));
    gate.wait();
}

#[test]
fn a_panic_of_the_work_reaches_the_caller() {
    let work = || std::panic::resume_unwind(Box::new(7_u8));
    let panic = std::panic::catch_unwind(|| watch::<()>(PoolOptions::new(&NEVER), work, |_| {})).unwrap_err();
    assert_eq!(panic.downcast_ref(), Some(&7_u8));
}

#[test]
fn quiet_results_all_arrive_in_order_even_beyond_the_backlog() {
    let pool = WorkerPool::<(), u32>::start(PoolOptions::new(&NEVER), |worker| {
        for number in 0..50_000 {
            worker.send_quietly(number);
        }
    });
    let results = pool.filter_map(|event| match event {
        PoolEvent::Done(number) => Some(number),
        _ => None,
    });
    assert!(results.eq(0..50_000));
}
