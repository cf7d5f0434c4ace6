//! A place for a debugger's breakpoint, from which it finds the code that receives a message.

/// Stands for the call when a request is handed to its handler.
pub(crate) const REQUEST: u64 = u64::MAX;

/// Called just before the user's code gets the result of the call with this number, or a [`REQUEST`].
/// `cargo lab debug` stops here by name, and reads the argument from its register.
#[inline(never)]
pub(crate) extern "C" fn hand_over(call: u64) {
    std::hint::black_box(call);
}
