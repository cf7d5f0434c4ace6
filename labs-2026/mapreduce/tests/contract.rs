//! The public contract of the `mapreduce` crate: each item once, with its type. The suite uses nothing else of the
//! crate. It implements the two traits in `config/machine.rs`.

use std::io;

use labrpc::{Client, Service};
use mapreduce::{
    Application, Coordinator, CoordinatorClient, CoordinatorService, FileSystem, bucket, worker,
};

const _: fn(Vec<String>, usize) -> Coordinator = Coordinator::new;
const _: fn(&Coordinator) -> bool = Coordinator::done;
const _: fn(Coordinator) -> Service = <Coordinator as CoordinatorService>::into_service;
const _: fn(Client) -> CoordinatorClient = CoordinatorClient::new;

const _: fn(CoordinatorClient, &dyn FileSystem, &dyn Application) -> io::Result<()> = worker;
const _: fn(&str, usize) -> usize = bucket;

const _: () = {
    const fn handle<T: Clone + Send + Sync + 'static>() {}
    handle::<Coordinator>();
};
