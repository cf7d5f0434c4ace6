//! Models of the objects that tests of distributed systems check most often.

mod cas_register;
mod kv;
mod kv_input;
mod lock;
mod per_key;
mod queue;
mod set;
mod stack;
mod versioned;

pub use cas_register::{CasInput, CasOutput, CasRegister};
pub use kv::{KvCall, KvClient, KvRecorder, KvStore};
pub use kv_input::KvInput;
pub use lock::{Lock, LockInput};
pub use per_key::{Keyed, PerKey};
pub use queue::{Queue, QueueInput};
pub use set::{Set, SetInput};
pub use stack::{Stack, StackInput};
pub use versioned::{PutError, VersionedInput, VersionedOutput, VersionedStore};
