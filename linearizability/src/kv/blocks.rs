//! Step 1: groups the values read into blocks.
//!
//! A block is a base with all appends that were seen on it. Only the longest value of a block is decoded. A
//! shorter one must be a prefix of it that ends where a token ends; a longer one continues it. So each byte
//! read is compared once, and each token is decoded once, however often it was read.

use rustc_hash::FxHashMap;

use super::flaw::{Exact, Flaw};
use super::op::{INITIAL, Op, OpKind};
use super::tokens::{Match, Tokens};

/// A base, the appends seen on it, and the reads that saw them.
pub(super) struct Block<'a> {
    /// The longest value read.
    longest: &'a [u8],
    longest_read: u32,
    /// Layer 0 is the base, layer i the i-th append.
    pub(super) layers: Vec<Layer>,
    /// (layer, operation), in the order of the calls.
    pub(super) reads: Vec<(u32, u32)>,
}

/// One write of a block.
#[derive(Debug, Clone, Copy)]
pub(super) struct Layer {
    /// The write. For a repeated text, this is the first operation that wrote it, until
    /// [`repeats`](super::repeats) finds the right one.
    pub(super) write: u32,
    pub(super) is_repeated: bool,
    /// The offset in the block's values at which this write ends.
    pub(super) end: usize,
    /// A read that saw it.
    pub(super) seen_by: u32,
}

/// Decodes all values. Returns the result of the method if they contradict each other or are ambiguous.
pub(super) fn decode<'a>(ops: &[Op<'a>], tokens: &Tokens<'a>) -> Result<Vec<Block<'a>>, Exact> {
    let bases = Bases::new(ops, tokens);
    let mut blocks: Vec<Block<'a>> = Vec::new();
    let mut by_base: FxHashMap<u32, u32> = FxHashMap::default();
    // By append: the number of the block that contains it, plus one.
    let mut claimed_by = vec![0u32; ops.len()];
    for (read, op) in ops.iter().enumerate().filter(|(_, op)| op.kind == OpKind::Get) {
        let (read, value) = (read as u32, op.text);
        let (base, base_len) = bases.of(read)?;
        let number = *by_base.entry(base).or_insert_with(|| {
            let layer = Layer { write: base, is_repeated: false, end: base_len, seen_by: read };
            let longest = &value[..base_len];
            blocks.push(Block { longest, longest_read: read, layers: vec![layer], reads: Vec::new() });
            blocks.len() as u32 - 1
        });
        let block = &mut blocks[number as usize];
        let common = value.len().min(block.longest.len());
        // Values that share their memory are equal without a comparison.
        let same = std::ptr::eq(value.as_ptr(), block.longest.as_ptr())
            || value[..common] == block.longest[..common];
        if !same {
            return Err(Flaw::Fork { reads: [block.longest_read, read] }.into());
        }
        let layer = if value.len() <= block.longest.len() {
            match block.layers.binary_search_by_key(&value.len(), |layer| layer.end) {
                Ok(layer) => layer,
                Err(after) => {
                    // The value ends inside a token.
                    let offset = block.layers[after - 1].end;
                    return Err(Flaw::Unwritten { read, offset }.into());
                }
            }
        } else {
            let mut offset = block.longest.len();
            while offset < value.len() {
                let (len, writes) = match tokens.appends.at_start_of(&value[offset..]) {
                    Match::One(len, writes) => (len, writes),
                    Match::None => return Err(Flaw::Unwritten { read, offset }.into()),
                    Match::Several => return Err(Exact::Ambiguous),
                };
                let (write, is_repeated) = (writes[0], writes.len() > 1);
                if !is_repeated {
                    let claim = &mut claimed_by[write as usize];
                    if *claim == number + 1 {
                        return Err(Flaw::Twice { read, write }.into());
                    }
                    if *claim != 0 {
                        let other = &blocks[*claim as usize - 1];
                        let seen = other.layers.iter().find(|layer| layer.write == write).expect("claimed");
                        return Err(Flaw::TwoBases { reads: [seen.seen_by, read], write }.into());
                    }
                    *claim = number + 1;
                }
                offset += len;
                block.layers.push(Layer { write, is_repeated, end: offset, seen_by: read });
            }
            (block.longest, block.longest_read) = (value, read);
            block.layers.len() - 1
        };
        blocks[number as usize].reads.push((layer as u32, read));
    }
    Ok(blocks)
}

/// The completed puts, by return, each with the latest call of all puts up to it.
pub(super) struct Puts(Vec<(u32, u32)>);

impl Puts {
    pub(super) fn new(ops: &[Op<'_>]) -> Puts {
        let puts = ops.iter().filter(|op| op.kind == OpKind::Put && op.returned());
        let mut puts: Vec<(u32, u32)> = puts.map(|op| (op.at.ret, op.at.call)).collect();
        puts.sort_unstable();
        let mut latest = 0;
        for (_, call) in &mut puts {
            latest = latest.max(*call);
            *call = latest;
        }
        Puts(puts)
    }

    /// The latest call of the puts that had returned before this moment. They overwrote all writes that
    /// returned before that call.
    pub(super) fn latest_before(&self, moment: u32) -> Option<u32> {
        let before = self.0.partition_point(|&(ret, _)| ret < moment);
        before.checked_sub(1).map(|last| self.0[last].1)
    }
}

/// Finds the write that a value starts with.
struct Bases<'s, 'a> {
    ops: &'s [Op<'a>],
    tokens: &'s Tokens<'a>,
    empty_put: bool,
    overwriting: Puts,
}

impl<'s, 'a> Bases<'s, 'a> {
    fn new(ops: &'s [Op<'a>], tokens: &'s Tokens<'a>) -> Self {
        Bases { ops, tokens, empty_put: !tokens.puts.of(b"").is_empty(), overwriting: Puts::new(ops) }
    }

    /// The base of this read's value, and the length of the base.
    fn of(&self, read: u32) -> Result<(u32, usize), Exact> {
        let value = self.ops[read as usize].text;
        let by_put = self.tokens.puts.at_start_of(value);
        let on_nothing = value.is_empty() || self.tokens.appends.at_start_of(value) != Match::None;
        // The simple cases: only one candidate.
        match by_put {
            Match::Several => return Err(Exact::Ambiguous),
            Match::None if !on_nothing => return Err(Flaw::Unwritten { read, offset: 0 }.into()),
            Match::None if !self.empty_put => return Ok((INITIAL, 0)),
            Match::One(len, &[put]) if !on_nothing => return Ok((put, len)),
            _ => {}
        }
        let mut possible = Vec::new();
        if let Match::One(len, puts) = by_put {
            possible.extend(puts.iter().map(|put| (*put, len)));
        }
        if on_nothing {
            possible.push((INITIAL, 0));
            possible.extend(self.tokens.puts.of(b"").iter().map(|put| (*put, 0)));
        }
        possible.retain(|&(base, _)| self.can_see(read, base));
        match possible.as_slice() {
            [] => Err(Flaw::NoBase { read }.into()),
            [base] => Ok(*base),
            _ => Err(Exact::Ambiguous),
        }
    }

    /// Whether the read may have seen the value of this put (or the initial value): the put was called before
    /// the read returned, and no other put certainly happened between the two.
    fn can_see(&self, read: u32, base: u32) -> bool {
        let read = &self.ops[read as usize];
        let last_call = self.overwriting.latest_before(read.at.call);
        match base {
            INITIAL => last_call.is_none(),
            put => {
                let put = &self.ops[put as usize];
                put.at.call < read.at.ret && last_call.is_none_or(|call| put.at.ret >= call)
            }
        }
    }
}
