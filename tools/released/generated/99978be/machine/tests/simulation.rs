//! Each seed is another run of the scenario. A failure is shrunk, explained, and kept in `capsules`.

squall::check! {
    /// Clients see one shop, its replicas and snapshots agree, its invariants hold, and it recovers.
    the_machine_survives_faults(machine::simulation::system(), "tests/faults.toml", cases = 32)
}
