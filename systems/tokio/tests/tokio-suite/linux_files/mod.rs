//! Files behave as those of Tokio on Linux do.
