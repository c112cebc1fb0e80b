//! Declares a system's settings together with the struct that holds their values.

use squall_scenario::scenario::{Setting, SettingValue::Number};

/// The setting that [`Service::is_snapshot_due`](super::Service::is_snapshot_due) follows, if the system declares it.
pub const SNAPSHOT_EVERY: Setting = Setting::count(
    "snapshot_every",
    50,
    (0, 1_000_000),
    "entries between snapshots; 0: never",
)
.drawn(&[Number(0), Number(5), Number(50)]);

/// Declares settings, and a struct with a field for each. `ALL` lists them for `System::settings`, and `of` reads
/// their values in `System::boot`.
///
/// A field names a constructor of [`Setting`] with its arguments, or takes a setting of its name that is declared
/// elsewhere. Its comment is the setting's description, and `drawn` lists the values that a swarm draws from. The
/// field of a `flag` is a `bool`, that of a `word` a `&str`, and that of a `count`, `size`, `duration` or `ratio` a
/// `u64`.
///
/// ```
/// # extern crate squall_run as squall;
/// squall::kit::settings! {
///     /// What a scenario may set in `[system]`.
///     pub struct Settings {
///         snapshot_every: count = squall::kit::SNAPSHOT_EVERY;
///         /// whether entries are sent before they are durable
///         sends_early: flag(false), drawn [false, true];
///         /// unanswered messages to one follower
///         max_inflight: count(16, (1, 4_096));
///         /// how reads are confirmed
///         reads: word(&["index", "lease"]);
///     }
/// }
///
/// assert_eq!(Settings::ALL[2].about, "unanswered messages to one follower");
/// ```
#[macro_export]
macro_rules! __kit_settings {
    ($(#[$meta:meta])* $vis:vis struct $name:ident {$(
        $(#[doc = $about:literal])*
        $field:ident: $kind:ident $(($($argument:expr),+))? $(= $shared:expr)? $(, drawn [$($drawn:expr),+])?;
    )+}) => {
        $(#[$meta])*
        #[derive(Clone, Copy, Debug)]
        #[allow(dead_code, missing_docs)]
        $vis struct $name {
            $($(#[doc = $about])* pub $field: $crate::kit::settings!(@type $kind),)+
        }

        impl $name {
            /// The declarations, for `System::settings`.
            $vis const ALL: &'static [$crate::scenario::Setting] = &[$(
                $crate::kit::settings!(@declare $field $kind [$($about)*] $(($($argument),+))? $(= $shared)?)
                    $(.drawn(&[$($crate::kit::settings!(@value $kind $drawn)),+]))?
            ),+];

            /// Reads the values of a run.
            $vis fn of(cluster: &$crate::system::Cluster<'_>) -> Self {
                Self { $($field: $crate::kit::settings!(@read $kind)(cluster, stringify!($field))),+ }
            }
        }
    };
    (@declare $field:ident $kind:ident $about:tt = $shared:expr) => { $shared };
    (@declare $field:ident $kind:ident [$($about:literal)*] ($($argument:expr),+)) => {
        $crate::scenario::Setting::$kind(stringify!($field), $($argument,)+ concat!($($about),*).trim_ascii())
    };
    (@type flag) => { bool };
    (@type word) => { &'static str };
    (@type $number:ident) => { u64 };
    (@value flag $value:expr) => { $crate::scenario::SettingValue::Flag($value) };
    (@value word $value:expr) => { $crate::scenario::SettingValue::Word($value) };
    (@value $number:ident $value:expr) => { $crate::scenario::SettingValue::Number($value) };
    (@read flag) => { $crate::system::Cluster::flag };
    (@read word) => { $crate::system::Cluster::word };
    (@read $number:ident) => { $crate::system::Cluster::number };
}
