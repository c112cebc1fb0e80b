//! The charts of `report.html` that say how long runs took to recover.

use crate::scope::Scope;
use squall_base::text::{compact, counted, span};
use squall_engine::internal::tally::{RECOVERY_BOUNDS, Recoveries};
use squall_run::recovery::Milestone;
use squall_scenario::scenario::Scenario;
use std::fmt::Write as _;

/// The width of a bar, the height of the tallest, and the room for the axes and the counts.
const WIDTH: usize = 40;
const HEIGHT: u64 = 80;
const LEFT: usize = 56;
const TOP: u64 = 16;
const BOTTOM: u64 = 34;

/// The unit in which a page gives times of recovery. Runs count them in timeouts, the longest of `cluster.election`.
#[derive(Clone, Copy, Debug)]
pub(super) enum Unit {
    /// Those timeouts, by this name.
    Timeouts(&'static str),
    /// Simulated time. All runs have a timeout of this many nanoseconds.
    Time(u64),
}

impl Unit {
    pub(super) fn of(scenarios: &[Scenario], scope: Scope) -> Self {
        let timeouts = || scenarios.iter().map(|scenario| scenario.cluster.election.max_ns);
        match timeouts().min() {
            // Other systems may draw the timeout for each run.
            Some(ns) if scope.has_processes && timeouts().max() == Some(ns) => Self::Time(ns),
            _ if scope.has_elections => Self::Timeouts("election timeout"),
            _ => Self::Timeouts("timeout"),
        }
    }

    /// Describes a time that is given in thousandths of a timeout.
    pub(super) fn describe(self, thousandths: u64) -> String {
        match self {
            Self::Timeouts(name) => counted(thousandths.div_ceil(1_000), name),
            Self::Time(ns) => span(u128::from(thousandths) * u128::from(ns) / 1_000),
        }
    }

    fn name_axis(self) -> String {
        match self {
            Self::Timeouts(name) => format!("within this many {name}s"),
            Self::Time(_) => "within this many seconds".to_owned(),
        }
    }

    /// Returns the number on the axis for a bound in timeouts.
    fn label(self, bound: u64) -> String {
        let Self::Time(ns) = self else {
            return bound.to_string();
        };
        // Rounding up keeps the bound true.
        match bound.saturating_mul(ns).div_ceil(1_000_000) {
            ms @ ..100 => format!("0.{ms:03}"),
            ms @ ..9_900 => format!("{}.{}", ms.div_ceil(100) / 10, ms.div_ceil(100) % 10),
            ms => ms.div_ceil(1_000).to_string(),
        }
    }
}

/// Renders a histogram for each milestone that the system has and some run has reached.
pub(super) fn render(all: &[Recoveries; 4], scope: Scope, unit: Unit) -> String {
    let mut charts = String::new();
    for (milestone, runs) in Milestone::ALL.into_iter().zip(all) {
        if let Some(about) = scope.describe_milestone(milestone)
            && runs.iter().any(|runs| *runs > 0)
        {
            let _ = write!(charts, "<div><p>{about}</p>{}</div>", chart(runs, unit));
        }
    }
    if charts.is_empty() {
        return charts;
    }
    format!(
        "<h2>Recovery after the faults</h2>\n<p class=\"soft\">How long it took from the end of the faults until:</p>\n\
         <div class=\"charts\">{charts}</div>\n"
    )
}

/// Renders one bar per recovery bound, with its number of runs.
fn chart(runs: &Recoveries, unit: Unit) -> String {
    let most = runs.iter().copied().max().unwrap_or(0).max(1);
    let right = LEFT + runs.len() * WIDTH;
    let base = TOP + HEIGHT;
    let axis = unit.name_axis();
    let mut svg = format!(
        "<svg viewBox=\"0 0 {right} {}\" role=\"img\" aria-label=\"runs that recovered {axis}\">\
         <path d=\"M{tick} {TOP}H{LEFT}V{base}M{tick} {base}H{right}\"/>\
         <text x=\"{numbers}\" y=\"{}\" text-anchor=\"end\">{}</text>\
         <text x=\"{numbers}\" y=\"{}\" text-anchor=\"end\">runs</text>\
         <text x=\"{numbers}\" y=\"{}\" text-anchor=\"end\">0</text>\
         <text x=\"{}\" y=\"{}\" text-anchor=\"middle\">{axis}</text>",
        base + BOTTOM,
        TOP + 4,
        compact(most),
        TOP + HEIGHT / 2 + 4,
        base + 4,
        usize::midpoint(LEFT, right),
        base + BOTTOM - 4,
        tick = LEFT - 4,
        numbers = LEFT - 8,
    );
    for (place, &count) in runs.iter().enumerate() {
        let bound = RECOVERY_BOUNDS.get(place);
        let label = bound.map_or_else(|| "more".to_owned(), |bound| unit.label(*bound));
        let x = LEFT + place * WIDTH;
        let middle = x + WIDTH / 2;
        let _ = write!(
            svg,
            "<text x=\"{middle}\" y=\"{}\" text-anchor=\"middle\">{label}</text>",
            base + 14
        );
        if count == 0 {
            continue;
        }
        // Round up so that a single run is visible.
        let height = (count * HEIGHT).div_ceil(most);
        let _ = write!(
            svg,
            "<rect x=\"{}\" y=\"{}\" width=\"{}\" height=\"{height}\"><title>{}</title></rect>\
             <text x=\"{middle}\" y=\"{}\" text-anchor=\"middle\">{}</text>",
            x + 2,
            base - height,
            WIDTH - 4,
            counted(count, "run"),
            base - height - 4,
            compact(count)
        );
    }
    svg + "</svg>"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_chart_shows_a_single_run_beside_many() {
        let mut runs = Recoveries::default();
        (runs[0], runs[3]) = (100_000, 1);
        let svg = chart(&runs, Unit::Time(600_000_000));
        assert!(svg.contains("height=\"80\"><title>100,000 runs<"), "{svg}");
        assert!(svg.contains("height=\"1\"><title>1 run<"), "{svg}");
        for label in [">100k<", ">0.6<", ">4.8<", ">20<", "many seconds<"] {
            assert!(svg.contains(label), "{label} in {svg}");
        }
    }
}
