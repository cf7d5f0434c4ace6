//! Labs for the unit tests.

use super::lab::{Control, Lab, Sharding, Store};

const SHARDING: Sharding = Sharding {
    groups: &[100, 101, 102],
    shards: 10,
    shard_of: |key| usize::from(key.as_bytes()[0]) % 10,
    control: Control::Replicated,
};

pub(crate) const LAB_3A: Lab =
    Lab { name: "3A", store: Store::Appends, is_replicated: true, has_snapshots: false, sharding: None };
pub(crate) const LAB_4A: Lab = Lab {
    name: "4A",
    store: Store::None,
    is_replicated: true,
    has_snapshots: false,
    sharding: Some(SHARDING),
};
pub(crate) const LAB_4B: Lab = Lab {
    name: "4B",
    store: Store::Appends,
    is_replicated: true,
    has_snapshots: true,
    sharding: Some(SHARDING),
};
pub(crate) const LAB_5C: Lab = Lab {
    name: "5C",
    store: Store::Versions,
    is_replicated: true,
    has_snapshots: true,
    sharding: Some(Sharding { groups: &[1, 2, 3], control: Control::Concurrent, ..SHARDING }),
};
pub(crate) const LAB_KV2: Lab = Lab { name: "KV2", store: Store::Versions, is_replicated: false, ..LAB_3A };
pub(crate) const LAB_RSM4: Lab =
    Lab { name: "RSM4", store: Store::Submissions, has_snapshots: true, ..LAB_3A };
