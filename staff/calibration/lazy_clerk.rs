//! Skips request ids and timeouts: the clerk asks one server after another,
//! and waits for each as long as it takes.

use std::thread;
use std::time::Duration;

use crate::*;

pub struct Clerk {
    servers: Vec<KvClient>,
    leader: usize,
}

impl Clerk {
    pub fn new(servers: Vec<KvClient>) -> Clerk {
        Clerk { servers, leader: 0 }
    }

    pub fn get(&mut self, key: &str) -> String {
        let args = GetArgs { key: key.into() };
        self.ask(|s| s.get(&args).wait().ok().filter(|r| !r.wrong_leader)).value
    }

    pub fn put(&mut self, key: &str, value: &str) {
        self.write(key, value, false);
    }

    pub fn append(&mut self, key: &str, value: &str) {
        self.write(key, value, true);
    }

    fn write(&mut self, key: &str, value: &str, append: bool) {
        let args = PutAppendArgs { key: key.into(), value: value.into(), append };
        self.ask(|s| s.put_append(&args).wait().ok().filter(|r| !r.wrong_leader));
    }

    fn ask<T>(&mut self, call: impl Fn(&KvClient) -> Option<T>) -> T {
        loop {
            if let Some(reply) = call(&self.servers[self.leader]) {
                return reply;
            }
            self.leader = (self.leader + 1) % self.servers.len();
            thread::sleep(Duration::from_millis(10));
        }
    }
}
