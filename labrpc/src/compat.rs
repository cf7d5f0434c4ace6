//! The names of earlier releases. Our own code does not use them.

use crate::faults::MessageFault;
use crate::network::Network;

/// The former name of [`MessageFault`].
#[deprecated(note = "it is called `MessageFault` now")]
pub type Mishap = MessageFault;

impl Network {
    /// The former name of [`on_message_fault`](Self::on_message_fault).
    #[deprecated(note = "it is called `on_message_fault` now")]
    pub fn on_mishap(&self, f: impl Fn(u64, MessageFault) -> bool + Send + Sync + 'static) {
        self.on_message_fault(f);
    }
}
