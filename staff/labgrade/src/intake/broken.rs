//! Makes broken submissions from a correct one, so that `policy check` can time them.

use proc_macro2::{Delimiter, Group, TokenStream, TokenTree};

use crate::support::tree::Tree;

/// A mistake that keeps a thread from ever returning.
pub(crate) struct PlantedMistake {
    /// It completes "a submission that".
    pub(crate) name: &'static str,
    statements: &'static str,
}

pub(crate) const MISTAKES: [PlantedMistake; 4] = [
    PlantedMistake { name: "loops", statements: "for round in 0_u128.. { std::hint::black_box(round); }" },
    PlantedMistake {
        name: "allocates without end",
        statements: "let mut kept = Vec::new(); loop { kept.push(std::hint::black_box(vec![1_u8; 100])); }",
    },
    PlantedMistake {
        name: "deadlocks",
        statements: "let lock = std::sync::Mutex::new(()); let _first = lock.lock(); let _second = lock.lock();",
    },
    PlantedMistake {
        name: "floods its output",
        statements: "for round in 0_u128.. { println!(\"round {round}\"); }",
    },
];

impl PlantedMistake {
    /// The solution with this mistake at the start of every RPC handler. Returns `None` if it has no handler.
    pub(crate) fn plant(&self, solution: &Tree) -> Option<Tree> {
        let planted = format!(" if std::hint::black_box(true) {{ {} }}", self.statements);
        let (mut broken, mut is_changed) = (solution.clone(), false);
        for contents in broken.files.values_mut() {
            let mut text = String::from_utf8_lossy(contents).trim_start_matches('\u{feff}').to_owned();
            let starts = text.parse().map(handlers).unwrap_or_default();
            for start in starts.into_iter().rev() {
                text.insert_str(start, &planted);
                is_changed = true;
            }
            *contents = text.as_bytes().into();
        }
        is_changed.then_some(broken)
    }
}

/// The byte at which each body of a function in an `impl ..Service for ..` begins, in ascending order.
fn handlers(tokens: TokenStream) -> Vec<usize> {
    let (mut starts, mut last_word, mut is_service) = (Vec::new(), String::new(), false);
    for token in tokens {
        if let TokenTree::Ident(word) = &token {
            is_service |= word == "for" && last_word.ends_with("Service");
            last_word = word.to_string();
        }
        let Some(block) = as_block(token) else { continue };
        if std::mem::take(&mut is_service) {
            let bodies = block.stream().into_iter().filter_map(as_block);
            starts.extend(bodies.map(|body| body.span().byte_range().start + 1));
        } else {
            starts.extend(handlers(block.stream()));
        }
    }
    starts
}

fn as_block(token: TokenTree) -> Option<Group> {
    match token {
        TokenTree::Group(group) if group.delimiter() == Delimiter::Brace => Some(group),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::support::tree::tree;

    #[test]
    fn a_mistake_goes_into_each_handler_and_nowhere_else() {
        let with = |planted: &str| {
            let text = format!(
                "// ä impl AService for B {{\nimpl Raft {{ fn new() {{ }} }}\n\
                 mod m {{ impl x::RaftService for Raft {{ fn a(&self) {{{planted} {{}} }} fn b() {{{planted} }} }} }}\n\
                 impl Drop for Raft {{ fn drop(&mut self) {{ }} }}"
            );
            tree(&[("raft/src/lib.rs", &text)])
        };
        let mistake = PlantedMistake { name: "", statements: "loop {}" };
        let planted = mistake.plant(&with("")).unwrap();
        assert_eq!(planted.diff(&with(" if std::hint::black_box(true) { loop {} }")), "");
        assert!(
            mistake.plant(&tree(&[("raft/src/lib.rs", "impl Drop for Raft { fn drop() {} }")])).is_none()
        );
    }
}
