//! Tests that the adapter passes, and that the guide's table of mistakes is right.

#[path = "../../../../scenarios/commands/template/library/tests/sweep.rs"]
mod template;

use template::sweep;

#[test]
fn each_mistake_is_found_as_the_guide_says() {
    let guide = include_str!("../../../../docs/guide/somebody-elses-crate.md");
    let table = guide.split("| mistake |").nth(1).unwrap().lines().skip(2);
    let rows: Vec<_> = table.take_while(|row| !row.is_empty()).collect();
    assert_eq!(rows.len(), 8);
    for row in rows {
        let cells: Vec<_> = row.split('|').map(|cell| cell.trim_matches([' ', '`'])).collect();
        let (code, report) = sweep(&format!("{} --bug {} --seeds 0..{}", cells[2], cells[1], cells[4]));
        // A violation exits with 100, and a panic with 101.
        assert!(
            matches!(code, Some(100 | 101)) && report.contains(cells[3]),
            "{row}: {report}"
        );
    }
}
