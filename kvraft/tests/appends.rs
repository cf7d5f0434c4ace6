//! The texts that workers append, from [`service_testbed::kv::appends`].

pub(crate) use service_testbed::kv::appends::*;
