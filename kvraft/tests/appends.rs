//! The texts that workers append.

pub(crate) use crate::config::appends::*;
