//! The tests that `test` puts into the crate's simulation. Like every `Sim`, they compare some runs with a second one.

use futures_util::{SinkExt, StreamExt};
use squall_tokio::sim::{Error, Fault, Sim};
use std::sync::Arc;
use tokio::time::{Duration, sleep, timeout};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};
use tokio_util::codec::{Framed, LinesCodec};
use tonic_health::pb::{HealthCheckRequest, health_client::HealthClient};

const ALL: [Fault; 4] = [Fault::Crashes, Fault::Loss, Fault::Partitions, Fault::Pauses];

/// Calls until five calls have succeeded.
async fn persist(call: impl AsyncFn() -> Result<(), Error>) -> Result<(), Error> {
    for _ in 0..5 {
        while !matches!(timeout(Duration::from_secs(1), call()).await, Ok(Ok(()))) {
            sleep(Duration::from_millis(10)).await;
        }
    }
    Ok(())
}

#[test]
fn reqwest_gets_a_file_from_axum() {
    let client = || async {
        let client = reqwest::Client::new();
        persist(async || {
            let id = client.get("http://server/id").send().await?.text().await?;
            assert_eq!(id.parse::<uuid::Uuid>().unwrap().get_version_num(), 4);
            Ok(())
        })
        .await
    };
    Sim::new()
        .host("server", stock::serve_http)
        .client("alice", client)
        .faults(ALL)
        .run();
}

fn two_requests_never_get_the_same_number() {
    let client = || async {
        let client = reqwest::Client::new();
        let count = async || client.post("http://server/count").send().await?.text().await;
        for _ in 0..10 {
            let (one, other) = tokio::try_join!(count(), count())?;
            assert_ne!(one, other, "a number twice");
        }
        Ok(())
    };
    Sim::new()
        .host("server", stock::serve_http)
        .client("alice", client)
        .run();
}

#[test]
fn a_race_between_two_handlers_of_axum_is_found_and_shrunk() {
    let panic = std::panic::catch_unwind(two_requests_never_get_the_same_number).unwrap_err();
    let failure = panic.downcast::<String>().unwrap();
    assert!(failure.contains("a number twice") && failure.contains("shrunk:"));
}

#[test]
fn tonic_serves_and_reconnects() {
    let client = || async {
        let channel = tonic::transport::Channel::from_static("http://server:50051")
            .connect_timeout(Duration::from_secs(1))
            .connect_lazy();
        persist(async || {
            let reply = HealthClient::new(channel.clone())
                .check(HealthCheckRequest::default())
                .await?;
            assert_eq!(reply.into_inner().status, 1);
            Ok(())
        })
        .await
    };
    Sim::new()
        .host("server", stock::serve_grpc)
        .client("alice", client)
        .faults(ALL)
        .run();
}

#[test]
fn the_clients_of_hyper_0_14_connect_and_reconnect() {
    let client = || async {
        let http = old_reqwest::Client::new();
        let channel = old_tonic::transport::Channel::from_static("http://grpc:50051")
            .connect_timeout(Duration::from_secs(1))
            .connect_lazy();
        persist(async || {
            let id = http.get("http://http/id").send().await?.text().await?;
            assert_eq!(id.parse::<uuid::Uuid>().unwrap().get_version_num(), 4);
            Ok(())
        })
        .await?;
        persist(async || {
            let mut health = old_tonic_health::pb::health_client::HealthClient::new(channel.clone());
            let reply = health
                .check(old_tonic_health::pb::HealthCheckRequest::default())
                .await?;
            assert_eq!(reply.into_inner().status, 1);
            Ok(())
        })
        .await
    };
    Sim::new()
        .host("http", stock::serve_http)
        .host("grpc", stock::serve_old_grpc)
        .client("alice", client)
        .faults(ALL)
        .run();
}

#[test]
fn libraries_see_the_simulated_machine() {
    let client = || async {
        assert_eq!(gethostname::gethostname(), "alice");
        assert_eq!(hostname::get()?, "alice");
        assert_eq!([num_cpus::get(), num_cpus::get_physical()], [11, 11]);
        assert_eq!(
            tokio::io::copy(&mut tokio::io::stdin(), &mut tokio::io::sink()).await?,
            0
        );
        Ok(())
    };
    Sim::new().client("alice", client).set("system.cores", "11").run();
}

/// So a certificate that is made on that day is valid.
#[test]
#[allow(
    clippy::disallowed_methods,
    clippy::disallowed_types,
    reason = "a client reads the simulated clock"
)]
fn runs_begin_after_the_simulation_was_set_up() {
    let set_up = std::fs::metadata("tests/simulate.rs").unwrap().modified().unwrap();
    let client = move || async move {
        assert!(std::time::SystemTime::now().duration_since(set_up)? <= Duration::from_secs(86_401));
        Ok(())
    };
    Sim::new().client("alice", client).run();
}

#[test]
fn a_rate_limiter_on_quanta_follows_the_simulated_clock() {
    let client = || async {
        let limiter = governor::RateLimiter::direct(governor::Quota::per_minute(1.try_into()?));
        for _ in 0..3 {
            assert!(limiter.check().is_ok() && limiter.check().is_err());
            sleep(Duration::from_secs(150)).await;
        }
        Ok(())
    };
    Sim::new()
        .client("alice", client)
        .timeout(Duration::from_secs(600))
        .run();
}

#[test]
fn lines_travel_over_tls() {
    let client = || async {
        let mut roots = RootCertStore::empty();
        roots.add(stock::IDENTITY.cert.der().clone())?;
        #[allow(deprecated, reason = "ring is the provider under test")]
        let provider = tokio_rustls::rustls::crypto::ring::default_provider();
        let config = ClientConfig::builder_with_provider(Arc::new(provider))
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
        persist(async || {
            let stream = tokio::net::TcpStream::connect("server:443").await?;
            let mut lines = Framed::new(
                connector.connect("server".try_into()?, stream).await?,
                LinesCodec::new(),
            );
            lines.send("hello").await?;
            assert_eq!(lines.next().await.ok_or("the server has hung up")??, "hello");
            Ok(())
        })
        .await
    };
    Sim::new()
        .host("server", stock::serve_tls)
        .client("alice", client)
        .faults(ALL)
        .run();
}

#[test]
fn block_in_place_works_unless_it_waits_for_a_task() {
    let client = || async {
        assert_eq!(tokio::task::block_in_place(|| 7), 7);
        tokio::task::block_in_place(|| tokio::runtime::Handle::current().block_on(async { Ok(()) }))
    };
    let failure = Sim::new()
        .host("server", stock::serve_http)
        .client("alice", client)
        .try_run()
        .unwrap_err();
    assert!(
        failure.contains("unsupported/block_in_place") && failure.contains("tests/stock.rs"),
        "{failure}"
    );
}

#[test]
fn a_task_of_a_join_set_can_be_overtaken() {
    let client = || async {
        for _ in 0..50 {
            sleep(Duration::from_millis(1)).await;
            let tasks: tokio::task::JoinSet<_> = (0..3).map(async |number| number).collect();
            assert_eq!(tasks.join_all().await, [0, 1, 2], "overtaken");
        }
        Ok(())
    };
    let sim = || Sim::new().client("alice", client);
    assert!(sim().try_run().unwrap_err().contains("failed: overtaken"));
    sim().set("system.task_delays", "0%").run();
}

#[test]
fn a_task_gets_between_the_two_locks_of_another() {
    let client = || async {
        for _ in 0..20 {
            sleep(Duration::from_millis(1)).await;
            let locks = Arc::new([tokio::sync::Mutex::new(0), tokio::sync::Mutex::new(0)]);
            let shared = Arc::clone(&locks);
            let reader = tokio::spawn(async move {
                let stored = *shared[0].lock().await;
                *shared[1].lock().await = stored;
            });
            tokio::task::yield_now().await;
            let mut stored = locks[0].lock().await;
            *stored = 1;
            *locks[1].lock().await = 1;
            drop(stored);
            reader.await?;
            assert_eq!(*locks[1].lock().await, 1, "a stale copy");
        }
        Ok(())
    };
    let sim = || Sim::new().client("alice", client);
    assert!(sim().try_run().unwrap_err().contains("a stale copy"));
    sim().set("system.task_delays", "0%").run();
}

#[test]
fn a_local_set_gets_the_tasks_that_are_spawned_within_it() {
    let client = || async {
        let set = tokio::task::LocalSet::new();
        let entered = set.enter();
        let task = tokio::task::spawn_local(sleep(Duration::from_secs(1)));
        drop(entered);
        set.await;
        assert!(task.is_finished());
        Ok(())
    };
    Sim::new().client("alice", client).run();
}
