//! Reads the state of a node from outside its threads, without changing the run. In real time nothing is read.

use crate::node::Node;
use crate::platform;

/// From now on, calls `observer` whenever no thread of the run can continue, for each node that has run and
/// now *rests*: none of its threads is stalled, frozen or queued at a lock of `parking_lot`.
///
/// The call is an [observer](crate::observe) that reads the node's clock. It must not wait, except in [`try_read`]. A
/// run has at most one such observer.
pub fn on_rest(observer: impl Fn(&Node) + Send + 'static) {
    platform::sampling::on_rest(Box::new(move || crate::node::current().iter().for_each(&observer)));
}

/// Calls `read` within [`on_rest`]. If it would yield, wait, or wake or start a thread, it is abandoned without
/// unwinding, and this returns false. A single mutex that it found locked is left as it was. A panic in `read` ends
/// the process.
pub fn try_read(read: &mut dyn FnMut()) -> bool {
    platform::sampling::try_read(read, false)
}

/// As [`try_read`], but at any moment, and only in a [copy](crate::what_if) of the run. If `read` finds a lock held,
/// the lock is freed and `read` begins again. So it may see a state that is half changed, and may crash the copy.
pub fn read_despite_locks(read: &mut dyn FnMut()) -> bool {
    platform::sampling::try_read(read, true)
}
