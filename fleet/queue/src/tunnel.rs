//! Connections that trust only the user's root certificates.
//!
//! The driver adds a given root to the public ones, and takes no TLS configuration of ours. So it connects without TLS
//! to a Unix socket in a private directory, and a task carries each connection on to the server, with TLS.

use crate::tls::Tls;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use std::io;
use std::sync::Arc;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpStream, UnixListener, UnixStream};
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{CryptoProvider, ring, verify_tls12_signature, verify_tls13_signature};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{self, ClientConfig, DigitallySignedStruct, RootCertStore, SignatureScheme};

/// PostgreSQL's `SSLRequest`: its length, and the code 80877103.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xD2, 0x16, 0x2F];

/// The directory of the socket. It is removed when this is dropped.
pub(crate) type SocketFolder = tempfile::TempDir;

/// Returns the options with which the driver connects as `tls` says, and the folder of a tunnel if that takes one.
pub(crate) fn apply(mut options: PgConnectOptions, tls: &Tls) -> io::Result<(PgConnectOptions, Option<SocketFolder>)> {
    // As in libpq, a Unix socket has no TLS.
    if tls.hostaddr.is_none() && (options.get_socket().is_some() || options.get_host().starts_with('/')) {
        return Ok((options.ssl_mode(PgSslMode::Disable), None));
    }
    let Some(roots) = &tls.roots else {
        if let Some((certificate, key)) = &tls.identity {
            options = options
                .ssl_client_cert_from_pem(certificate)
                .ssl_client_key_from_pem(key);
        }
        // This takes the place of a value that names no file, such as `system`.
        return Ok((options.ssl_root_cert_from_pem(Vec::new()).ssl_mode(tls.mode), None));
    };
    let host = options.get_host().trim_matches(['[', ']']);
    let server = Server {
        name: ServerName::try_from(host.to_owned()).map_err(io::Error::other)?,
        host: tls.hostaddr.map_or_else(|| host.to_owned(), |it| it.to_string()),
        port: options.get_port(),
        needs_tls: !matches!(tls.mode, PgSslMode::Prefer),
        connector: Arc::new(configure(tls, roots)?).into(),
    };
    // Whoever reaches the socket can use the client's certificate.
    let private = std::os::unix::fs::PermissionsExt::from_mode(0o700);
    let folder = tempfile::Builder::new()
        .prefix("squall-")
        .permissions(private)
        .tempdir()?;
    let listener = UnixListener::bind(folder.path().join(format!(".s.PGSQL.{}", server.port)))?;
    tokio::spawn(accept(listener, server));
    Ok((options.socket(folder.path()).ssl_mode(PgSslMode::Disable), Some(folder)))
}

fn configure(tls: &Tls, roots: &[u8]) -> io::Result<ClientConfig> {
    #[expect(
        deprecated,
        reason = "the driver uses this provider, and a second one would compile a library in C"
    )]
    let provider = Arc::new(ring::default_provider());
    let mut verifier = Verifier {
        given: read_certificates("sslrootcert", roots)?,
        roots: RootCertStore::empty(),
        checks_name: matches!(tls.mode, PgSslMode::VerifyFull),
        provider: Arc::clone(&provider),
    };
    for root in &verifier.given {
        verifier.roots.add(root.clone()).map_err(io::Error::other)?;
    }
    let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let builder = builder.map_err(io::Error::other)?.dangerous();
    let builder = builder.with_custom_certificate_verifier(Arc::new(verifier));
    let Some((certificate, key)) = &tls.identity else {
        return Ok(builder.with_no_client_auth());
    };
    let key = PrivateKeyDer::from_pem_slice(key).map_err(|_| io::Error::other("sslkey has no key in PEM"))?;
    let config = builder.with_client_auth_cert(read_certificates("sslcert", certificate)?, key);
    config.map_err(io::Error::other)
}

fn read_certificates(option: &str, pem: &[u8]) -> io::Result<Vec<CertificateDer<'static>>> {
    let certificates: Option<Vec<_>> = CertificateDer::pem_slice_iter(pem).map(Result::ok).collect();
    let certificates = certificates.filter(|all| !all.is_empty());
    certificates.ok_or_else(|| io::Error::other(format!("{option} is no file of certificates in PEM")))
}

async fn accept(listener: UnixListener, server: Server) {
    loop {
        match listener.accept().await {
            Ok((driver, _)) => _ = tokio::spawn(server.clone().carry(driver)),
            // Such as a lack of file descriptors, which passes.
            Err(_) => tokio::time::sleep(std::time::Duration::from_millis(100)).await,
        }
    }
}

trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

#[derive(Clone)]
struct Server {
    name: ServerName<'static>,
    host: String,
    port: u16,
    needs_tls: bool,
    connector: TlsConnector,
}

impl Server {
    /// Carries one connection of the driver. If it cannot be made, the driver gets the reason as a server's error.
    async fn carry(self, mut driver: UnixStream) -> io::Result<()> {
        let carried = match self.connect().await {
            Ok(mut server) => copy_bidirectional(&mut driver, &mut server).await,
            Err(error) => Err(error),
        };
        // Under TLS 1.3, a server refuses a client's certificate only after the handshake.
        if let Err(error) = carried {
            // 08006 is `connection_failure`.
            let fields = format!("SFATAL\0VFATAL\0C08006\0M{}\0\0", error.to_string().replace('\0', ""));
            let length = u32::try_from(fields.len() + 4).map_err(io::Error::other)?;
            let response = [b"E", &length.to_be_bytes()[..], fields.as_bytes()].concat();
            driver.write_all(&response).await?;
            // Closing a socket with unread input would reset it, before the driver has read the error.
            tokio::io::copy(&mut driver, &mut tokio::io::sink()).await?;
        }
        Ok(())
    }

    async fn connect(&self) -> io::Result<Box<dyn Stream>> {
        let mut stream = TcpStream::connect((self.host.as_str(), self.port)).await?;
        stream.set_nodelay(true)?;
        stream.write_all(&SSL_REQUEST).await?;
        match stream.read_u8().await? {
            b'S' => Ok(Box::new(self.connector.connect(self.name.clone(), stream).await?)),
            b'N' if !self.needs_tls => Ok(Box::new(stream)),
            _ => Err(io::Error::other("the server does not support TLS")),
        }
    }
}

#[derive(Debug)]
struct Verifier {
    /// The certificates of `sslrootcert`, and the same as trust anchors.
    given: Vec<CertificateDer<'static>>,
    roots: RootCertStore,
    checks_name: bool,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        let parsed = ParsedCertificate::try_from(end_entity)?;
        let algorithms = self.provider.signature_verification_algorithms.all;
        match verify_server_cert_signed_by_trust_anchor(&parsed, &self.roots, intermediates, now, algorithms) {
            // PostgreSQL's manual makes a self-signed certificate that is marked as an authority, which rustls refuses
            // from a server. It checks the dates first, and the user has given this very certificate.
            Err(error) if is_authority(&error) && self.given.contains(end_entity) => {}
            checked => checked?,
        }
        if self.checks_name {
            verify_server_name(&parsed, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls12_signature(
            message,
            certificate,
            signed,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        verify_tls13_signature(
            message,
            certificate,
            signed,
            &self.provider.signature_verification_algorithms,
        )
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}

/// Returns whether a certificate was refused because it is marked as that of an authority.
fn is_authority(error: &rustls::Error) -> bool {
    let rustls::Error::InvalidCertificate(rustls::CertificateError::Other(other)) = error else {
        return false;
    };
    matches!(other.0.downcast_ref(), Some(webpki::Error::CaUsedAsEndEntity))
}
