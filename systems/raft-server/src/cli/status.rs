//! `status`: asks every node about itself, and sets the answers side by side.

use crate::options::Addresses;
use crate::protocol::{Answer, Upkeep, read_line, write_line};
use crate::report::Report;
use raft_core::{Index, NodeId, Role, Term};
use serde::Serialize;
use std::collections::BTreeMap;
use std::io::{self, Error, Write};
use std::net::SocketAddr;
use tokio::io::BufReader;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::{Duration, timeout};

const PATIENCE: Duration = Duration::from_secs(2);

/// Each node's report, or why there is none.
type Reports = BTreeMap<NodeId, Result<Report, String>>;

#[derive(Serialize)]
struct Table {
    cluster: Option<String>,
    leader: Option<NodeId>,
    nodes: Vec<Row>,
}

/// What is unknown is null.
#[derive(Serialize)]
struct Row {
    id: NodeId,
    address: SocketAddr,
    /// `voter`, `learner` or `no`.
    member: Option<&'static str>,
    role: Option<&'static str>,
    term: Option<Term>,
    last_index: Option<Index>,
    /// The committed entries that it lacks.
    lag: Option<u64>,
    version: Option<String>,
    cluster: Option<String>,
    problem: Option<String>,
}

pub(super) async fn print(mut addresses: Addresses, is_json: bool) -> io::Result<()> {
    let mut reports = ask_all(&addresses).await;
    // The caller may not have been told of the members that came later.
    let mut later = Addresses::new();
    if let Some(chief) = find_chief(&reports) {
        later.extend(chief.addresses.iter().copied());
        later.retain(|id, _| !addresses.contains_key(id) && describe_member(chief, *id) != "no");
    }
    reports.extend(ask_all(&later).await);
    addresses.extend(later);

    let chief = find_chief(&reports);
    let rows = addresses
        .iter()
        .map(|(id, address)| make_row(*id, *address, &reports[id], chief));
    let table = Table {
        cluster: chief.map(|chief| chief.cluster.clone()),
        leader: chief.filter(|chief| chief.role == Role::Leader).map(|chief| chief.id),
        nodes: rows.collect(),
    };
    let text = if is_json {
        serde_json::to_string(&table)?
    } else {
        render(&table)
    };
    writeln!(io::stdout(), "{text}")?;
    if chief.is_none() {
        return Err(Error::other("no node has told its status; check `--nodes`"));
    }
    Ok(())
}

/// Fails if two of these nodes hold the data of different clusters. A change of members might then reach either.
pub(super) async fn check_one_cluster(addresses: &Addresses) -> io::Result<()> {
    let reports = ask_all(addresses).await;
    let mut with_data = reports.values().flatten().filter(|report| report.last_index > 0);
    if let Some(first) = with_data.next()
        && let Some(other) = with_data.find(|other| other.cluster != first.cluster)
    {
        return Err(Error::other(format!(
            "{} and {} are of different clusters; see `status`. A node that joins needs an empty directory",
            first.id, other.id
        )));
    }
    Ok(())
}

async fn ask_all(addresses: &Addresses) -> Reports {
    let mut tasks = JoinSet::new();
    for (id, address) in addresses.clone() {
        tasks.spawn(async move {
            let report = match timeout(PATIENCE, ask(address)).await {
                Ok(Ok(Some(Answer::Status(report)))) if report.id == id => Ok(*report),
                Ok(Ok(Some(Answer::Status(report)))) => {
                    Err(format!("{} is at its address; check `--nodes`", report.id))
                }
                Ok(Ok(Some(_))) => Err("it has an older server, which tells no status".to_owned()),
                Ok(Ok(None)) => Err("it has hung up".to_owned()),
                Ok(Err(error)) => Err(format!("it cannot be reached: {error}")),
                Err(_) => Err("no answer in 2 s".to_owned()),
            };
            (id, report)
        });
    }
    tasks.join_all().await.into_iter().collect()
}

async fn ask(address: SocketAddr) -> io::Result<Option<Answer>> {
    let mut stream = BufReader::new(TcpStream::connect(address).await?);
    write_line(&mut stream, &Upkeep::Status {}).await?;
    read_line(stream).await
}

/// Returns the report to measure the others by: the latest leader's, or else the one that knows most. If the nodes are
/// of several clusters, it is one of the largest.
fn find_chief(reports: &Reports) -> Option<&Report> {
    let all = || reports.values().flatten();
    all().max_by_key(|report| {
        let size = all().filter(|other| other.cluster == report.cluster).count();
        (size, report.role == Role::Leader, report.term, report.last_index)
    })
}

fn describe_member(chief: &Report, id: NodeId) -> &'static str {
    if chief.voters.contains(&id) {
        "voter"
    } else if chief.learners.contains(&id) {
        "learner"
    } else {
        "no"
    }
}

fn make_row(id: NodeId, address: SocketAddr, report: &Result<Report, String>, chief: Option<&Report>) -> Row {
    let mut problem = report
        .as_ref()
        .map_or_else(|why| Some(why.clone()), |it| it.problem.clone());
    let report = report.as_ref().ok();
    let mut has = report.map(|it| it.applied);
    if let Some((report, chief)) = report.zip(chief)
        && report.cluster != chief.cluster
    {
        problem = Some(format!(
            "it is of another cluster, {}; check which one has your data",
            report.cluster
        ));
        has = None;
    } else if report.is_none() {
        let mut acknowledged = chief.iter().flat_map(|chief| &chief.acknowledged);
        has = acknowledged.find(|(node, _)| *node == id).map(|(_, index)| *index);
    }
    Row {
        id,
        address,
        member: chief.map(|chief| describe_member(chief, id)),
        role: report.map(|it| match it.role {
            Role::Leader => "leader",
            Role::Follower => "follower",
            Role::PreCandidate | Role::Candidate => "candidate",
        }),
        term: report.map(|it| it.term),
        last_index: report.map(|it| it.last_index),
        lag: chief.zip(has).map(|(chief, has)| chief.commit.saturating_sub(has)),
        version: report.map(|it| it.version.clone()),
        cluster: report.map(|it| it.cluster.clone()),
        problem,
    }
}

fn render(table: &Table) -> String {
    let heads = [
        "node",
        "address",
        "member",
        "role",
        "term",
        "last entry",
        "lag",
        "version",
        "problem",
    ];
    let mut lines = vec![heads.map(str::to_owned)];
    for row in &table.nodes {
        lines.push([
            row.id.to_string(),
            row.address.to_string(),
            show(row.member),
            show(row.role),
            show(row.term),
            show(row.last_index),
            show(row.lag),
            show(row.version.as_ref()),
            show(row.problem.as_ref()),
        ]);
    }
    let leader = table.leader.map_or("no leader".to_owned(), |id| format!("leader {id}"));
    let mut text = format!("cluster {}, {leader}", show(table.cluster.as_ref()));
    for line in &lines {
        text += "\n";
        for (column, cell) in line.iter().enumerate() {
            let width = lines.iter().map(|line| line[column].len()).max().unwrap_or(0);
            text += &format!("{cell:width$}  ");
        }
        text.truncate(text.trim_end().len());
    }
    text
}

/// A problem may quote a client's text, which must not steer the terminal.
fn show(value: Option<impl ToString>) -> String {
    value.map_or("-".to_owned(), |value| value.to_string().replace(char::is_control, " "))
}
