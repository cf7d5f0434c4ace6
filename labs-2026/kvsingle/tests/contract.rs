//! The public contract of the `kvsingle` crate: each item once, with its type.
//!
//! The suite and later labs use nothing else of the crate. If the crate does not compile with this file, the error
//! names the item whose signature has changed. You may add anything. Students define the messages between the server
//! and its clerks; the suite only carries them.
// This file is about types, however complex they are.
#![allow(clippy::type_complexity)]

use std::fmt::Debug;
use std::sync::Arc;

use kvsingle::{Clerk, KvClient, KvServer, KvService, Lock, LockError, PutError, Store, Table};
use labrpc::{Client, Service};
use serde::Serialize;
use serde::de::DeserializeOwned;

// The limits and the errors.
const _: () = assert!(kvsingle::MAX_KEY_BYTES == 1024 && kvsingle::MAX_VALUE_BYTES == 65_536);
const _: fn(&str, &str) -> Result<(), PutError> = kvsingle::check_size;
const _: [PutError; 4] = [PutError::NoKey, PutError::Version, PutError::Maybe, PutError::TooLarge];
const _: [LockError; 3] = [LockError::AlreadyHeld, LockError::NotHeld, LockError::NameTooLarge];

// A table.
const _: fn(&Table, &str) -> Option<(String, u64)> = Table::get;
const _: fn(&mut Table, &str, &str, u64) -> Result<(), PutError> = Table::put;

// The server, its service and its client.
const _: fn() -> KvServer = KvServer::new;
const _: fn(KvServer) -> Service = <KvServer as KvService>::into_service;
const _: fn(Client) -> KvClient = KvClient::new;

// A clerk.
const _: fn(KvClient) -> Clerk = Clerk::new;
const _: fn(&Clerk, &str) -> Option<(String, u64)> = Clerk::get;
const _: fn(&Clerk, &str, &str, u64) -> Result<(), PutError> = Clerk::put;

// A lock.
const _: fn(Arc<dyn Store>, &str) -> Lock = Lock::new;
const _: fn(&mut Lock) -> Result<(), LockError> = Lock::acquire;
const _: fn(&mut Lock) -> Result<(), LockError> = Lock::release;

// The traits that these types implement.
const _: () = {
    const fn handle<T: Clone + Send + Sync + 'static>() {}
    const fn data<T: Clone + Debug + Send + Serialize + DeserializeOwned + 'static>() {}
    const fn error<T: Copy + Eq + std::error::Error>() {}
    const fn movable<T: Send + 'static>() {}
    const fn store<T: Store>() {}
    handle::<KvServer>();
    handle::<KvClient>();
    handle::<Clerk>();
    store::<Clerk>();
    data::<Table>();
    data::<PutError>();
    error::<PutError>();
    error::<LockError>();
    movable::<Lock>();
};
const _: fn() -> Table = Table::default;
