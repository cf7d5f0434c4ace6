//! This lab's workload for the check that machines share no state, such as a `static`: see [`Probe`].
//!
//! The job has one input and two reduce tasks, which both get the input's text. One worker maps it, and then stays in
//! its `reduce` for ever. So another worker gets the other task, and must find the text in the files.

use std::collections::BTreeMap;
use std::time::Duration;
use std::{io, thread};

use crossbeam_channel::Sender;
use labnode::Persister;
use labtest::{Probe, ProbeCluster, ProbeServer, shielded};
use mapreduce::{Application, Coordinator, CoordinatorClient, FileSystem};

use super::{COORDINATOR, Server};

/// The machine on whose disk the files are.
const FILES: usize = 1;
const INPUT: &str = "book.txt";

pub(super) fn probe() -> Probe {
    Probe {
        work: "a map task and the beginning of two reduce tasks",
        is_due: true,
        servers: 2,
        holders: &[],
        durable: FILES..FILES + 1,
        snapshots: false,
        start: |mut context, _| {
            ProbeServer::of(match context.me {
                COORDINATOR => Server::Coordinator(Coordinator::new(vec![INPUT.to_owned()], 2)),
                _ => Server::Worker(context.peers.remove(COORDINATOR)),
            })
        },
        write: |cluster, value| {
            _ = Files(cluster.disk(FILES)).write(INPUT, value.as_bytes());
            work_until_reduce(cluster);
        },
        read: work_until_reduce,
    }
}

/// Starts a worker, and returns the values of its first call of `reduce`.
fn work_until_reduce(cluster: &ProbeCluster) -> String {
    let coordinator = CoordinatorClient::new(cluster.clients().remove(COORDINATOR));
    let (files, (send, values)) = (Files(cluster.disk(FILES)), crossbeam_channel::unbounded());
    thread::spawn(move || mapreduce::worker(coordinator, &files, &Relay(send)));
    values.recv().expect("the worker calls reduce")
}

/// Passes the input on to both reduce tasks.
struct Relay(Sender<String>);

impl Application for Relay {
    fn map(&self, _: &str, contents: &str) -> Vec<(String, String)> {
        // These keys are in different buckets.
        ["a", "b"].map(|key| (key.to_owned(), contents.to_owned())).into()
    }

    fn reduce(&self, _: &str, values: &[String]) -> String {
        _ = self.0.send(values.concat());
        loop {
            thread::park();
        }
    }
}

/// Files on a disk, where the harness can replace them.
struct Files(Persister);

impl Files {
    /// `None` stands for a missing file.
    fn access<T>(&self, f: impl FnOnce(&mut BTreeMap<String, Vec<u8>>) -> Option<T>) -> io::Result<T> {
        thread::sleep(Duration::from_millis(1));
        shielded(|| {
            let mut files = labcodec::decode(&self.0.state()).unwrap_or_default();
            let result = f(&mut files);
            self.0.save(labcodec::encode(&files).map_err(io::Error::other)?, None);
            result.ok_or(io::ErrorKind::NotFound.into())
        })
    }
}

impl FileSystem for Files {
    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        self.access(|files| files.get(name).cloned())
    }

    fn write(&self, name: &str, contents: &[u8]) -> io::Result<()> {
        self.access(|files| Some(files.insert(name.to_owned(), contents.to_vec()))).map(drop)
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.access(|files| files.remove(from).map(|bytes| files.insert(to.to_owned(), bytes))).map(drop)
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.access(|files| files.remove(name)).map(drop)
    }

    fn list(&self) -> io::Result<Vec<String>> {
        self.access(|files| Some(files.keys().cloned().collect()))
    }
}
