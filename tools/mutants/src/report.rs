//! The report: the score, kills by kind and by file, and every survivor with its reason and the evidence.

use std::collections::BTreeSet;

use crate::protocol::{Kind, View};
use crate::survivors::{Class, Survivors};
use crate::tree::Mutant;
use crate::trials::Trials;

const VIEWS: [View; 2] = [View::Harness, View::Clients];
const KINDS: [(Kind, &str); 6] = [
    (Kind::Property, "a property"),
    (Kind::History, "the clients' history"),
    (Kind::Liveness, "no recovery"),
    (Kind::Panic, "a panic"),
    (Kind::Hang, "a hang"),
    (Kind::UnmetGoal, "a demanded situation that never came"),
];
const CLASSES: [(Class, &str); 4] = [
    (Class::Missed, "Missed"),
    (Class::Reporting, "Reporting only"),
    (Class::Performance, "Performance only"),
    (Class::Equivalent, "Equivalent"),
];

/// The results of a pass.
pub struct Report<'a> {
    pub mutants: &'a [Mutant],
    pub trials: &'a Trials,
    pub survivors: &'a Survivors,
}

impl Report<'_> {
    /// Renders the score and the cost as Markdown.
    pub fn summary(&self) -> String {
        let row =
            |title: &str, cell: &dyn Fn(View) -> String| format!("| {title} | {} |\n", VIEWS.map(cell).join(" | "));
        let kills = |view| {
            self.mutants
                .iter()
                .filter_map(move |mutant| self.trials.kill(mutant, view))
        };
        let differing = self.mutants.len() - self.surviving(Some(Class::Equivalent)).count();
        let wrong = differing - self.surviving(Some(Class::Performance)).count();
        let mut text = "| | whole harness | clients' view |\n|---|--:|--:|\n".to_owned();
        text += &row("**killed**", &|view| kills(view).count().to_string());
        for (total, which) in [
            (self.mutants.len(), "mutants"),
            (differing, "that are not equivalent"),
            (wrong, "that are neither equivalent nor performance only"),
        ] {
            text += &row(&format!("of the {total} {which}"), &|view| {
                percent(kills(view).count(), total)
            });
        }
        for (kind, by) in KINDS {
            text += &row(&format!("by {by}"), &|view| {
                kills(view).filter(|(_, found)| found.kind == kind).count().to_string()
            });
        }
        for seeds in [1, 4] {
            let early = |view| kills(view).filter(|(run, found)| run.seed < seeds && found.kind != Kind::UnmetGoal);
            text += &row(&format!("by a run within `--seeds 0..{seeds}`"), &|view| {
                early(view).count().to_string()
            });
        }
        let spent = |view| {
            self.mutants
                .iter()
                .map(|mutant| self.trials.of(mutant, view).micros)
                .sum::<u64>()
        };
        text += &row("CPU seconds of this pass", &|view| {
            (spent(view) / 1_000_000).to_string()
        });
        let runs = self.trials.baseline.runs();
        let seconds = runs.values().map(|run| run.micros).sum::<u64>() / 1_000_000;
        text + &format!(
            "\nThe baseline took another {seconds} CPU seconds for {} runs.\n",
            runs.len()
        )
    }

    /// Renders the table by file and the survivors as Markdown.
    pub fn details(&self) -> String {
        let mut text =
            "| file | mutants | killed | missed | reporting | performance | equivalent | not read |\n".to_owned();
        text += "|---|--:|--:|--:|--:|--:|--:|--:|\n";
        let files: BTreeSet<&str> = self.mutants.iter().map(|mutant| &*mutant.file).collect();
        text.extend(
            files
                .into_iter()
                .map(|file| self.row(file, |mutant| mutant.file == file)),
        );
        text += &self.row("**all**", |_| true);
        let unread: Vec<String> = self.surviving(None).map(|mutant| self.item(mutant)).collect();
        if !unread.is_empty() {
            text += &format!("\n### Not read yet: {}\n\n{}", unread.len(), unread.concat());
        }
        for (class, title) in CLASSES {
            let of_class: Vec<&Mutant> = self.surviving(Some(class)).collect();
            text += &format!("\n### {title}: {}\n", of_class.len());
            for reason in &self.survivors.reasons {
                let covered = of_class.iter().filter(|mutant| reason.mutants.contains(&mutant.name));
                let items: String = covered.map(|mutant| self.item(mutant)).collect();
                if !items.is_empty() {
                    text += &format!("\n{}\n\n{items}", reason.because);
                }
            }
        }
        text
    }

    fn surviving(&self, class: Option<Class>) -> impl Iterator<Item = &Mutant> {
        let alive = self
            .mutants
            .iter()
            .filter(|mutant| self.trials.kill(mutant, View::Harness).is_none());
        alive.filter(move |mutant| self.survivors.class(mutant) == class)
    }

    fn row(&self, title: &str, is_in: impl Fn(&&Mutant) -> bool) -> String {
        let all = self.mutants.iter().filter(&is_in).count();
        let classes = [
            Some(Class::Missed),
            Some(Class::Reporting),
            Some(Class::Performance),
            Some(Class::Equivalent),
            None,
        ];
        let alive = classes.map(|class| self.surviving(class).filter(&is_in).count());
        let killed = all - alive.iter().sum::<usize>();
        format!(
            "| {title} | {all} | {killed} | {} |\n",
            alive.map(|count| count.to_string()).join(" | ")
        )
    }

    fn item(&self, mutant: &Mutant) -> String {
        let trial = self.trials.of(mutant, View::Harness);
        let infected = self.trials.candidates(mutant, View::Harness).len();
        let evidence = format!(
            "{infected} infected, {} tried, {} differed",
            trial.tried.len(),
            trial.differing
        );
        format!("- {} ({}:{}; {evidence})\n", mutant.name, mutant.file, mutant.line)
    }
}

/// Formats a share, rounded down.
fn percent(part: usize, total: usize) -> String {
    let thousandths = part * 1_000 / total.max(1);
    format!("{}.{} %", thousandths / 10, thousandths % 10)
}
