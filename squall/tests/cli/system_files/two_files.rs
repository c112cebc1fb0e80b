//! One process can hold two system files, as a comparison of two versions needs.

use super::{CLIENT, HEAD, Lab, SERVER};
use squall_engine::run::{RunOptions, guarded};
use squall_engine::scenario;
use squall_run::binding::{self, DECLARATION_READER, Origin};

#[test]
fn each_of_two_system_files_in_one_process_has_its_own_runs() {
    let lab = Lab::new("");
    let exits =
        "[[process]]\nname = 'quitter'\ncommand = \"sh -c 'echo $TOKEN; exit 7'\"\nenv.TOKEN = 'hunter2hunter2'\n";
    let files = [("works", format!("{CLIENT}{SERVER}")), ("fails", exits.to_owned())];
    squall_servers::accept_system_files();
    let mut paths = Vec::new();
    for (name, text) in files {
        let text = HEAD.replace("store", name) + &text;
        let path = lab.0.join(format!("{name}.toml")).display().to_string();
        std::fs::write(&path, &text).unwrap();
        DECLARATION_READER.get().unwrap()(&path, &text).unwrap();
        paths.push(path);
    }

    let run_calm = |path: &str| {
        let system = binding::find_declared_in(path).unwrap();
        assert_eq!(binding::find_declaration(system.name).unwrap().path, path);
        let mut calm = scenario::parse("calm", system.scenario("calm").unwrap().text, &[], &system.known).unwrap();
        binding::bind(&mut calm, Origin::Scenario).unwrap();
        guarded(&calm, 0, RunOptions::default())
    };
    let failure = run_calm(&paths[1]).failure.unwrap();
    assert_eq!(failure.signature, "boot/exits/quitter");
    assert!(failure.details.contains("<env.TOKEN>"), "{failure:?}");
    let passed = run_calm(&paths[0]);
    assert!(
        passed.failure.is_none() && passed.operations > 0,
        "{:?}",
        passed.failure
    );
    // A system in Rust beside them has the usual traits.
    assert!(binding::traits_of("raft-kv").declaration.is_none());
}
