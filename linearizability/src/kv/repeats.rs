//! Step 3: resolves texts that were written more than once.
//!
//! A value shows the text of each append in it, but not the operation. Real time narrows down which of the
//! operations with that text it was. The operation was called before the return of every later operation in a
//! value. It did not return before the call of an earlier one. And no put certainly happened between it and a
//! read that still saw it. If several possibilities remain, they are tried one after the other. The bases are
//! known at this point, so each block occurs once, and each layer in it is one operation: trying all
//! injective maps is complete.

use rustc_hash::FxHashSet;

use super::blocks::{Block, Puts};
use super::flaw::{Exact, Flaw};
use super::op::{INITIAL, Op};
use super::tokens::Tokens;
use super::zones;

/// Maximum work for a verdict before the general search takes over, in layers and candidates examined.
pub(super) const WORK: usize = 20_000_000;
/// Maximum number of unresolved layers for which possibilities are tried.
const MAX_TRIED: usize = 64;

/// Decides blocks in which some layers may be one of several operations. Stops if that takes more than `work`
/// (see [`WORK`]).
pub(super) fn decide(ops: &[Op<'_>], tokens: &Tokens<'_>, blocks: &mut [Block<'_>], work: usize) -> Exact {
    let mut matching = Matching {
        ops,
        tokens,
        puts: Puts::new(ops),
        used: FxHashSet::default(),
        work: 0,
        limit: work,
        flaw: None,
    };
    let found = matching.settle(blocks);
    found.unwrap_or_else(|| Exact::Flaw(matching.flaw.expect("every dead end leaves one")))
}

struct Matching<'s, 'a> {
    ops: &'s [Op<'a>],
    tokens: &'s Tokens<'a>,
    puts: Puts,
    /// Operations that are assigned to a layer.
    used: FxHashSet<u32>,
    work: usize,
    limit: usize,
    /// The first contradiction found.
    flaw: Option<Flaw>,
}

/// A layer whose operation is unknown.
struct Open {
    block: usize,
    layer: usize,
    candidates: Vec<u32>,
}

impl Matching<'_, '_> {
    /// Assigns operations where only one is possible, then tries the alternatives. Returns `None` at a dead
    /// end.
    fn settle(&mut self, blocks: &mut [Block<'_>]) -> Option<Exact> {
        let mut settled = Vec::new();
        let found = match self.settle_certain(blocks, &mut settled) {
            Ok(None) => match zones::decide(self.ops, blocks) {
                Ok(order) => Some(Exact::Order(order)),
                Err(flaw) => {
                    self.flaw.get_or_insert(flaw);
                    None
                }
            },
            Ok(Some(open)) => self.try_each(blocks, open),
            Err(found) => found,
        };
        for (block, layer) in settled {
            let layer = &mut blocks[block].layers[layer];
            layer.is_repeated = true;
            self.used.remove(&layer.write);
        }
        found
    }

    fn try_each(&mut self, blocks: &mut [Block<'_>], open: Open) -> Option<Exact> {
        for candidate in open.candidates {
            let layer = &mut blocks[open.block].layers[open.layer];
            (layer.write, layer.is_repeated) = (candidate, false);
            self.used.insert(candidate);
            let found = self.settle(blocks);
            self.used.remove(&candidate);
            // All candidates have the same text, so `write` may keep any of them.
            blocks[open.block].layers[open.layer].is_repeated = true;
            if found.is_some() {
                return found;
            }
        }
        None
    }

    /// Assigns the operation to each layer with one candidate, until nothing changes. Returns an unresolved
    /// layer with the fewest candidates, or as an error the result of [`settle`](Matching::settle).
    fn settle_certain(
        &mut self,
        blocks: &mut [Block<'_>],
        settled: &mut Vec<(usize, usize)>,
    ) -> Result<Option<Open>, Option<Exact>> {
        loop {
            let mut changed = false;
            let mut fewest: Option<Open> = None;
            let mut open = 0;
            for (number, block) in blocks.iter_mut().enumerate() {
                if !block.layers.iter().any(|layer| layer.is_repeated) {
                    continue;
                }
                let bounds = self.bounds(block);
                for (at, bound) in bounds.iter().enumerate() {
                    let layer = block.layers[at];
                    if !layer.is_repeated {
                        continue;
                    }
                    let candidates = self.candidates(layer.write, bound);
                    match candidates.as_slice() {
                        [] => {
                            let start = block.layers[at - 1].end;
                            self.flaw.get_or_insert(Flaw::NoWrite { read: layer.seen_by, offset: start });
                            return Err(None);
                        }
                        [only] => {
                            let layer = &mut block.layers[at];
                            (layer.write, layer.is_repeated) = (*only, false);
                            self.used.insert(*only);
                            settled.push((number, at));
                            changed = true;
                        }
                        _ => {
                            open += 1;
                            if fewest.as_ref().is_none_or(|f| f.candidates.len() > candidates.len()) {
                                fewest = Some(Open { block: number, layer: at, candidates });
                            }
                        }
                    }
                }
            }
            if self.work > self.limit {
                return Err(Some(Exact::Ambiguous));
            }
            if !changed {
                return if open > MAX_TRIED { Err(Some(Exact::Ambiguous)) } else { Ok(fewest) };
            }
        }
    }

    /// The operations with the text of `write` that are possible within these bounds.
    fn candidates(&mut self, write: u32, bound: &Bound) -> Vec<u32> {
        let overwritten = self.puts.latest_before(bound.last_read).unwrap_or(0);
        let mut found = Vec::new();
        for &candidate in self.tokens.appends.of(self.ops[write as usize].text) {
            self.work += 1;
            let at = self.ops[candidate as usize].at;
            if at.ret >= bound.not_before.max(overwritten)
                && at.call <= bound.not_after
                && !self.used.contains(&candidate)
            {
                found.push(candidate);
            }
        }
        found
    }

    /// The bounds that real time sets for the write of each layer.
    fn bounds(&mut self, block: &Block<'_>) -> Vec<Bound> {
        let count = block.layers.len();
        self.work += count + block.reads.len();
        let mut bounds = vec![Bound { not_before: 0, not_after: u32::MAX, last_read: 0 }; count];
        // The times that each layer contributes: those of its write, if known, and of its reads.
        let mut calls = vec![0; count];
        let mut reads_return = vec![u32::MAX; count];
        let mut write_return = vec![u32::MAX; count];
        let mut reads_call = vec![0; count];
        for (at, layer) in block.layers.iter().enumerate() {
            if layer.write != INITIAL && !layer.is_repeated {
                let op = self.ops[layer.write as usize].at;
                calls[at] = op.call;
                write_return[at] = op.ret;
            }
        }
        for &(at, read) in &block.reads {
            let (at, op) = (at as usize, self.ops[read as usize].at);
            calls[at] = calls[at].max(op.call);
            reads_call[at] = reads_call[at].max(op.call);
            reads_return[at] = reads_return[at].min(op.ret);
        }
        let mut latest = 0;
        for at in 0..count {
            bounds[at].not_before = latest;
            latest = latest.max(calls[at]);
        }
        let (mut earliest, mut last_read) = (u32::MAX, 0);
        for at in (0..count).rev() {
            earliest = earliest.min(reads_return[at]);
            last_read = last_read.max(reads_call[at]);
            bounds[at].not_after = earliest;
            bounds[at].last_read = last_read;
            earliest = earliest.min(write_return[at]);
        }
        bounds
    }
}

/// The bounds that real time sets for the write of a layer.
#[derive(Clone)]
struct Bound {
    /// It must not have returned before this: the latest call of the operations before it.
    not_before: u32,
    /// It must not have been called after this: the earliest return of the operations after it.
    not_after: u32,
    /// The latest call of a read that saw it.
    last_read: u32,
}
