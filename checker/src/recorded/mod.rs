//! What it takes to check a history that another tool has recorded, apart from its format.

pub mod balances;
pub mod blanks;
pub mod start;
pub mod test_directory;
pub mod unseen;
