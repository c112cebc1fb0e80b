//! What a story and a page call the machines of a system file: `redis (n0)`, `tests (c0)` and `client (c1)`.

use super::{Chronicle, Event};
use simulator::Endpoint;
use simulator::trace::format::TraceHeader;
use squall_base::plain;

/// The most processes in the name of a node, and the most characters of each. Names stand in a column.
const PROCESSES_MAX: usize = 2;
const NAME_MAX: usize = 20;

/// Returns what runs on each lane. That is empty for a node in a trace that does not say it.
pub(super) fn list_programs(header: &TraceHeader, lanes: &[Endpoint], events: &[Event]) -> Vec<String> {
    let has = |lane: Endpoint, kind: &str| events.iter().any(|it| it.kind == kind && it.place() == Some(lane));
    let name = |lane: &Endpoint| match lane {
        Endpoint::Node(_) => name_processes(header, *lane),
        // The tests share the machine of the first client.
        Endpoint::Client(client) if client.0 == 0 && !has(*lane, "invoke") => "tests".to_owned(),
        Endpoint::Client(client) if client.0 == 0 && has(*lane, "test-starts") => "client+tests".to_owned(),
        Endpoint::Client(_) => "client".to_owned(),
    };
    lanes.iter().map(name).collect()
}

fn name_processes(header: &TraceHeader, node: Endpoint) -> String {
    let declared = header.run.as_ref().map(|run| &run["processes"][node.to_string()]);
    let all = declared.and_then(|names| names.as_array()).into_iter().flatten();
    let mut names: Vec<String> = all
        .filter_map(|name| Some(plain::line(name.as_str()?).chars().take(NAME_MAX).collect()))
        .collect();
    if names.len() > PROCESSES_MAX {
        names.truncate(PROCESSES_MAX);
        names.push("…".to_owned());
    }
    names.join("+")
}

impl Chronicle {
    /// Returns the name of a lane for a reader.
    pub(crate) fn name_lane(&self, lane: usize) -> String {
        match self.programs[lane].as_str() {
            "" => self.lanes[lane].to_string(),
            program => format!("{program} ({})", self.lanes[lane]),
        }
    }

    /// Returns the name for a reader of a place such as `n0`. Any other text stays as it is.
    pub fn name_place(&self, place: &str) -> String {
        let lane = place.parse().ok().and_then(|endpoint| self.lane(endpoint));
        lane.map_or_else(|| place.to_owned(), |lane| self.name_lane(lane))
    }

    /// Names several lanes, as in `etcd (n0, n2)` or `[web (n1), tests (c0)]`.
    pub(crate) fn name_lanes(&self, lanes: &[usize]) -> String {
        let mut groups = Vec::new();
        for group in lanes.chunk_by(|one, next| self.programs[*one] == self.programs[*next]) {
            let places: Vec<String> = group.iter().map(|lane| self.lanes[*lane].to_string()).collect();
            let places = squall_base::ranges::ranged(&places).join(", ");
            groups.push(match self.programs[group[0]].as_str() {
                "" => places,
                program => format!("{program} ({places})"),
            });
        }
        match &groups[..] {
            [] => "nobody".to_owned(),
            [only] => only.clone(),
            _ => format!("[{}]", groups.join(", ")),
        }
    }
}
