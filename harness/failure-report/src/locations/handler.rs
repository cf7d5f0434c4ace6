//! Names the handler behind a reply, for a test's own message.

use std::fs;
use std::path::Path;

use labrpc::Step;
use test_cluster::events::EventKind;
use test_cluster::out_of_line::Acquire;
use test_cluster::run::Run;

use super::sources::Sources;

/// The handler that has answered a client last, as `` `query` (shardctrler/src/server.rs:40:5) ``. The location is left
/// out if the files directly in the tested lab's `src` do not have it.
pub fn last_handler(run: &Run, client: &str) -> Option<String> {
    labsim::observe(|| {
        let method = run.shared.events.acquire().kept().rev().find_map(|event| {
            let EventKind::Message(message) = &event.what else { return None };
            let is_its = message.is_reply && message.client_name.as_deref() == Some(client);
            (is_its && message.step == Step::Delivered).then_some(message.method)
        })?;
        Some(
            location_of(method)
                .map_or_else(|| format!("`{method}`"), |location| format!("`{method}` ({location})")),
        )
    })
}

fn location_of(method: &str) -> Option<String> {
    let mut sources = Sources::of_tree();
    let folder = sources.tested_package()?.join("src");
    for file in fs::read_dir(Path::new("src")).ok()?.flatten() {
        sources.open(&folder.join(file.file_name()));
    }
    // The functions of a trait have no `pub`, unlike the clerk's function of the same name.
    let heads =
        sources.functions.iter().filter(|function| function.name == method).map(|function| function.first);
    let mut handlers = heads.filter(|head| {
        let code = &sources.line(*head).code;
        !code.starts_with("pub") && code.contains("(&self")
    });
    handlers.next().filter(|_| handlers.next().is_none()).map(|head| sources.location(head))
}
