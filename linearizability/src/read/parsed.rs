//! [`Parsed`]: the result of reading a file.

use crate::history::History;
use crate::models::{CasInput, CasOutput, Keyed, KvInput};
use crate::text::Text;

/// A history from a file, in the type of its model.
#[derive(Debug)]
pub enum Parsed {
    /// Operations on a key/value store.
    Kv(History<KvInput, Text>),
    /// Operations on one compare-and-set register.
    Register(History<CasInput, CasOutput>),
    /// Operations on several compare-and-set registers, one per key.
    Registers(History<Keyed<CasInput>, CasOutput>),
}
