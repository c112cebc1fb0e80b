pub use squall::*;
