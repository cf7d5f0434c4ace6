//! Locks for `failure-report`, whose machine code is in this crate.
//!
//! `failure-report` is not optimised. If it called `Mutex::lock` itself, it would compile the standard library's
//! generic compare-and-swap, and a suite would reuse that copy for its own locks. The simulator finds an unlock only in
//! optimised code, so threads would no longer stall there. The functions here are not generic, and a guard is a trait
//! object, so the caller compiles nothing of the lock. The simulator's self-test shows whether that has worked.

use std::any::Any;
use std::ops::{Deref, DerefMut};

use parking_lot::Mutex;
use suite_protocol::Notes;

use crate::events::Events;
use crate::run::log_buffer::LogBuffer;
use crate::run::{Attachments, Lives, Phase, Run, RunProgress};

/// Holds a lock until it is dropped.
pub struct Guard<'a, T>(Box<dyn DerefMut<Target = T> + 'a>);

impl<T> Deref for Guard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.0
    }
}

impl<T> DerefMut for Guard<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        &mut self.0
    }
}

/// A static variable for a type that this crate does not know.
pub type Slot = Mutex<Option<Box<dyn Any + Send>>>;

/// The functions of a mutex, compiled in this crate.
pub trait Acquire<T> {
    /// Like `Mutex::lock`.
    fn acquire(&self) -> Guard<'_, T>;
    /// Like `Mutex::try_lock`.
    fn try_acquire(&self) -> Option<Guard<'_, T>>;
    /// Like [`Run::lock_after_end`].
    fn after_end(&self, run: &Run) -> Option<Guard<'_, T>>;
}

macro_rules! acquire {
    ($($data:ty),*) => {$(
        impl Acquire<$data> for Mutex<$data> {
            #[inline(never)]
            fn acquire(&self) -> Guard<'_, $data> {
                Guard(Box::new(self.lock()))
            }

            #[inline(never)]
            fn try_acquire(&self) -> Option<Guard<'_, $data>> {
                Some(Guard(Box::new(self.try_lock()?)))
            }

            #[inline(never)]
            fn after_end(&self, run: &Run) -> Option<Guard<'_, $data>> {
                Some(Guard(Box::new(run.lock_after_end(self)?)))
            }
        }
    )*};
}

acquire!(Attachments, Events, Lives, LogBuffer, Notes, RunProgress, Vec<Phase>, Option<Box<dyn Any + Send>>);
