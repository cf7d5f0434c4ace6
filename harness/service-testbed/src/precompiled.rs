//! Compiles the largest generic functions of the harness once, for [`AnyServer`].
//!
//! In the profile of the tests, a crate reuses the instances of generic functions that its dependencies contain. Any
//! other instance is compiled with the suite, and again for almost every other solution. So a function that is missing
//! here only costs time.

use std::hint::black_box;

use linearizability::models::KvStore;
use test_runner::swarm::{Swarm, ask_each_replica, make_leader};

use crate::versioned::TestClerks;
use crate::{AnyServer, Clerk, Clerks, MessageControl, Round, Testbed};

/// Mentions the functions. It is never called, and is public so that the compiler keeps it.
#[inline(never)]
pub fn instantiate() {
    macro_rules! keep {
        ($type:ty: $($function:ident $(::<$($argument:ty),*>)?),*) => {
            $(black_box(<$type>::$function $(::<$($argument),*>)? as *const ());)*
        };
    }
    keep!(Testbed<AnyServer>: from_boxed, start_all, start_server, kill, freeze, thaw, set_stalls, set_group_links);
    keep!(Testbed<AnyServer>: majority_without_leader, leads_within, check_killed_threads_ended);
    keep!(Testbed<AnyServer>: check_log_trimmed, check_snapshots_within);
    keep!(Swarm<'_, AnyServer>: new, round, round_without_leaders);
    keep!(Round: run_faults::<AnyServer>);
    keep!(Clerks<KvStore>: new::<AnyServer>, clerk);
    keep!(Clerk<KvStore>: clients, execute_boxed);
    keep!(MessageControl: new::<KvStore>);
    keep!(TestClerks: new::<AnyServer>);
    black_box(make_leader::<AnyServer> as *const ());
    black_box::<fn(Clerk<KvStore>)>(drop);
    black_box::<fn(&Testbed<AnyServer>)>(|testbed| ask_each_replica(testbed, testbed.cluster(), 0, || ()));
}
