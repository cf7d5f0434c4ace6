//! Switch points where a thread releases a lock that no other thread waits for. Such a release makes no call
//! of the C library, so each processor has its own way to see it: breakpoints on x86_64, and replaced atomic
//! operations on aarch64. This file decides which releases count, in the same way for both.
//!
//! A *site* is the address of a release in the machine code. A release counts if its site is *armed*, and
//! disarms it. So a release in a loop costs little, and does not stall its thread every time.
//!
//! A run is divided into periods of [`PERIOD`] switches. Most sites are those of observers, or of threads that
//! do not stall. They are only armed in periods 1, 2, 4, 8 and so on, in case a thread that stalls reaches
//! them later.

use std::cell::{Cell, RefCell};

use rustc_hash::FxHashMap;

use super::lock_layout::Lock;
#[cfg(target_arch = "x86_64")]
use super::unlock_breakpoints as machine;
#[cfg(target_arch = "aarch64")]
use super::unlock_calls as machine;
use crate::sim::report::Limitation;

/// The number of switches in a period.
const PERIOD: u64 = 64;

/// The number of periods after which the known sites are armed again. That takes a few microseconds, a small
/// part of the time that these periods take.
const REARM_PERIODS: u64 = 16;

/// The number of releases that disarm a shared site. With a single one, a thread would hardly ever stall at
/// any place of the program but the first.
const SHARED_RELEASES: u8 = 8;

/// Called after a release, with its site and whether that is *shared*: `std` releases an `RwLock` in a function
/// that is rarely inlined, so one site stands for many places of the program.
type Handler = fn(usize, bool);

#[derive(Clone, Copy, Debug)]
struct Site {
    armed: bool,
    /// The number of releases since it was last disarmed.
    releases: u8,
    /// Whether a thread has reached it where it might have stalled.
    known: bool,
}

/// The switch points of one run.
#[derive(Debug, Default)]
pub(crate) struct UnlockPoints {
    debugged: bool,
    /// Whether a node has begun to stall.
    in_use: Cell<bool>,
    /// Whether every release calls the handler for now, because a stall is planned at a certain one.
    sees_all: Cell<bool>,
    /// Why some or all releases are not seen.
    problem: Cell<Option<&'static str>>,
    /// The sites that threads have reached.
    sites: RefCell<FxHashMap<usize, Site>>,
    /// The number of periods that have begun.
    periods: Cell<u64>,
    /// The number of switches after which the next period begins.
    due: Cell<u64>,
}

impl UnlockPoints {
    pub(crate) fn new(debugged: bool) -> UnlockPoints {
        UnlockPoints { debugged, ..UnlockPoints::default() }
    }

    /// From now on, a thread that releases a lock at an armed site calls `handler`. It may also do so at
    /// other sites. A thread that takes a read lock calls `at_read`, until that returns false for the site.
    pub(crate) fn watch(&self, handler: Handler, at_read: fn(usize, Lock) -> bool) {
        if !self.in_use.replace(true) {
            self.problem.set(machine::install(handler, self.debugged));
            // Signals are slow under a debugger, and the run is the same without these.
            machine::set_reads((!self.debugged).then_some(at_read));
        }
    }

    /// Why this run lacks switch points that it has asked for.
    pub(crate) fn limitation(&self) -> Option<Limitation> {
        self.problem.get().map(|reason| Limitation::UnlocksUnseen { reason })
    }

    /// Makes the next release at each site call the handler, whether or not the site is armed.
    pub(crate) fn show_all() {
        machine::set_all(|_| true);
    }

    pub(crate) fn sees_all(&self) -> bool {
        self.sees_all.get()
    }

    /// Sets whether every release calls the handler. Afterwards each site disarms itself at its next release.
    pub(crate) fn see_all(&self, sees_all: bool) {
        if !self.sees_all.replace(sees_all) && sees_all {
            UnlockPoints::show_all();
        }
    }

    /// Disarms all sites at the end of a run.
    pub(crate) fn end() {
        machine::set_all(|_| false);
        machine::set_reads(None);
    }

    /// Whether the sites that no thread has reached are armed.
    fn searches(&self) -> bool {
        self.periods.get().is_power_of_two()
    }

    /// Counts a release. Returns whether its site was armed.
    pub(crate) fn reached(&self, at: usize, shared: bool, may_stall: bool) -> bool {
        let mut sites = self.sites.borrow_mut();
        let site = sites.entry(at).or_insert(Site { armed: self.searches(), releases: 0, known: false });
        let was_armed = site.armed;
        if was_armed {
            site.known |= may_stall;
            site.releases = if shared { (site.releases + 1) % SHARED_RELEASES } else { 0 };
            site.armed = site.releases > 0;
        }
        machine::set(at, site.armed);
        was_armed
    }

    /// Called at each switch.
    #[inline]
    pub(crate) fn switched(&self, switches: u64) {
        if self.in_use.get() && switches >= self.due.get() && !self.sees_all.get() {
            self.due.set(switches + PERIOD);
            self.begin_period();
        }
    }

    fn begin_period(&self) {
        let searched = self.searches();
        self.periods.set(self.periods.get() + 1);
        let (searches, again) = (self.searches(), self.periods.get() % REARM_PERIODS == 0);
        if !(searches || searched || again) {
            return;
        }
        let mut sites = self.sites.borrow_mut();
        for (at, site) in sites.iter_mut() {
            site.armed = searches || (site.known && (again || site.armed));
            machine::set(*at, site.armed);
        }
        if searches != searched {
            machine::set_all(|at| searches || sites.get(&at).is_some_and(|site| site.armed));
        }
    }
}
