//! Servers on axum, tonic and rustls, written as their manuals suggest.

use axum::extract::State;
use axum::routing::post;
use futures_util::StreamExt;
use std::error::Error;
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::Mutex;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;
use tokio_util::codec::{Framed, LinesCodec};

/// The certificate of the host `server`. Each host has its own process, and so its own copy of this static. The key is
/// fixed, and its signatures use no randomness, so that all copies are equal.
pub static IDENTITY: LazyLock<rcgen::CertifiedKey<rcgen::KeyPair>> = LazyLock::new(|| {
    // In PKCS #8, this header comes before the 32 bytes of an Ed25519 key.
    let header = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
    let signing_key = rcgen::KeyPair::try_from([&header[..], &[7; 32]].concat()).expect("the key is valid");
    let subject = rcgen::CertificateParams::new(["server".to_owned()]).expect("the name is valid");
    let cert = subject.self_signed(&signing_key).expect("the key can sign");
    rcgen::CertifiedKey { cert, signing_key }
});

/// Serves a file with a random ID at `/id`, and a counter at `/count`.
pub async fn serve_http() -> Result<(), Box<dyn Error>> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    tokio::fs::write("id", uuid::Uuid::new_v4().to_string()).await?;
    let routes = axum::Router::new()
        .route("/count", post(count))
        .fallback_service(tower_http::services::ServeDir::new("."))
        .with_state(Arc::default());
    Ok(axum::serve(listener, routes).await?)
}

/// It is wrong on purpose: another request can come between the two locks.
async fn count(State(counter): State<Arc<Mutex<u64>>>) -> String {
    let next = *counter.lock().await + 1;
    *counter.lock().await = next;
    next.to_string()
}

/// Serves gRPC's health check.
pub async fn serve_grpc() -> Result<(), Box<dyn Error>> {
    let (_reporter, health) = tonic_health::server::health_reporter();
    let mut server = tonic::transport::Server::builder().tcp_keepalive(Some(Duration::from_secs(9)));
    Ok(server.add_service(health).serve("0.0.0.0:50051".parse()?).await?)
}

/// Does the same with the tonic of hyper 0.14.
pub async fn serve_old_grpc() -> Result<(), Box<dyn Error>> {
    let (_reporter, health) = old_tonic_health::server::health_reporter();
    let mut server = old_tonic::transport::Server::builder().tcp_keepalive(Some(Duration::from_secs(9)));
    Ok(server.add_service(health).serve("0.0.0.0:50051".parse()?).await?)
}

/// Echoes lines over TLS.
pub async fn serve_tls() -> Result<(), Box<dyn Error>> {
    let key = PrivateKeyDer::try_from(IDENTITY.signing_key.serialize_der())?;
    #[allow(deprecated, reason = "ring is the provider under test")]
    let provider = tokio_rustls::rustls::crypto::ring::default_provider();
    let config = ServerConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()?
        .with_no_client_auth()
        .with_single_cert(vec![IDENTITY.cert.der().clone()], key)?;
    let acceptor = TlsAcceptor::from(Arc::new(config));
    let listener = TcpListener::bind("0.0.0.0:443").await?;
    loop {
        let handshake = acceptor.accept(listener.accept().await?.0);
        tokio::spawn(async move {
            let (output, input) = Framed::new(handshake.await?, LinesCodec::new()).split();
            input.forward(output).await
        });
    }
}
