//! What the built-in clients say to a server, and what its answers mean. Nothing here does I/O.
//!
//! | module | what it owns |
//! |---|---|
//! | `url` | where a request goes, and who logs in |
//! | `operations` | the requests that each workload makes, with their values and results |
//! | `request` | one request of the system file, and putting values into its texts |
//! | `answer` | an answer in any protocol, and the reply that the workload gets for it |
//! | `exchange` | what each protocol does: it logs in, sends one request and reads its answer |
//! | `http`, `redis`, `postgres`, `scram` | the protocols |

mod answer;
mod exchange;
mod http;
mod operations;
mod postgres;
mod redis;
mod request;
mod scram;
#[cfg(test)]
mod tests;
mod url;

pub(crate) use answer::{Answer, Judgement, Redirect, describe_unknown, describe_unsent};
pub(crate) use exchange::{Exchange, Input, Session, Step};
pub(crate) use operations::{OBSERVE, Operation, Yield, list_operations, list_request_names};
pub(crate) use request::{Answers, Filling, Request};
pub(crate) use url::{Flaw, Protocol, Url};

/// Prepares a request for one connection.
pub(crate) fn begin(
    request: &'static Request,
    filling: &Filling<'_>,
    url: &Url,
    redirect: Option<&Redirect>,
    session: Session,
) -> Result<Box<dyn Exchange>, Flaw> {
    Ok(match url.protocol {
        Protocol::Http => Box::new(http::Http::new(request, filling, url, redirect)?),
        Protocol::Redis => Box::new(redis::Redis::new(request, filling, url, session)?),
        Protocol::Postgres => Box::new(postgres::Postgres::new(request, filling, url, session)?),
    })
}

/// Finds the flaws of a request that show without a server.
pub(crate) fn check(request: &Request, filling: &Filling<'_>, url: &Url) -> Result<(), Flaw> {
    match url.protocol {
        Protocol::Http => http::encode(request, filling, url, None).map(drop),
        Protocol::Redis => redis::Redis::new(request, filling, url, Session::Open).map(drop),
        Protocol::Postgres => postgres::Postgres::new(request, filling, url, Session::Open).map(drop),
    }
}
