//! Step 2: checks that the blocks fit together in time, and finds an order for them.

use super::blocks::Block;
use super::flaw::Flaw;
use super::op::{INITIAL, Op, OpKind};

/// The span of a block, or of a write that no read saw.
#[derive(Debug, Clone, Copy)]
struct Zone {
    /// The operation that returned first, and its return. For the block of the initial value: [`INITIAL`].
    first_return: (u32, u32),
    /// The last call, and its operation.
    last_call: (u32, u32),
    /// The number of the block, or the number of blocks plus the index of the write.
    who: u32,
}

impl Zone {
    /// Whether the span between its first return and its last call belongs to it alone.
    fn is_forward(&self) -> bool {
        self.first_return.1 == INITIAL || self.first_return.0 < self.last_call.0
    }
}

/// An order of all operations that returned or were seen by a read, or the reason why none exists.
pub(super) fn decide(ops: &[Op<'_>], blocks: &mut [Block<'_>]) -> Result<Vec<u32>, Flaw> {
    let mut observed = vec![false; ops.len()];
    let (mut forward, mut backward): (Vec<Zone>, Vec<Zone>) = (Vec::new(), Vec::new());
    let orders: Vec<Vec<u32>> = blocks.iter_mut().map(in_order).collect();
    for (number, order) in orders.iter().enumerate() {
        order.iter().for_each(|op| observed[*op as usize] = true);
        let zone = zone(ops, order, blocks[number].layers[0].write == INITIAL, number as u32)?;
        if zone.is_forward() { forward.push(zone) } else { backward.push(zone) }
    }
    for (index, op) in ops.iter().enumerate() {
        if op.is_write() && op.returned() && !observed[index] {
            let index = index as u32;
            backward.push(Zone {
                first_return: (op.at.ret, index),
                last_call: (op.at.call, index),
                who: blocks.len() as u32 + index,
            });
        }
    }
    forward.sort_unstable_by_key(|zone| zone.first_return);
    let flaw = |span: &Zone, intruder: &Zone| {
        let base = |zone: &Zone| match blocks.get(zone.who as usize) {
            Some(block) => block.layers[0].write,
            None => zone.who - blocks.len() as u32,
        };
        Flaw::Inside {
            span: [span.first_return.1, span.last_call.1],
            intruder: [intruder.first_return.1, intruder.last_call.1],
            bases: [base(span), base(intruder)],
        }
    };
    for pair in forward.windows(2) {
        if pair[0].last_call.0 > pair[1].first_return.0 {
            return Err(flaw(&pair[0], &pair[1]));
        }
    }
    // A forward block is placed at its first return, a backward one at its last call. If a forward zone
    // covers that moment, the backward block can wait until the zone ends. It comes after the zone in the
    // order either way.
    let mut places: Vec<(u32, u32)> = forward.iter().map(|zone| (zone.first_return.0, zone.who)).collect();
    for zone in &backward {
        let (from, to) = (zone.last_call.0, zone.first_return.0);
        let before = forward.partition_point(|f| f.first_return.0 < from || f.first_return.1 == INITIAL);
        if let Some(cover) = before.checked_sub(1).map(|i| &forward[i]) {
            if cover.last_call.0 > to {
                return Err(flaw(cover, zone));
            }
        }
        places.push((from, zone.who));
    }
    // The initial value comes first, whenever its reads happened.
    let initial = blocks.iter().position(|block| block.layers[0].write == INITIAL);
    places.sort_unstable_by_key(|&(place, who)| (initial != Some(who as usize), place, who));
    let mut order = Vec::with_capacity(ops.len());
    for (_, who) in places {
        match orders.get(who as usize) {
            Some(block) => order.extend(block),
            None => order.push(who - blocks.len() as u32),
        }
    }
    Ok(order)
}

/// Adds the operations without effect or answer to an order, each where real time allows.
pub(super) fn with_nothings(ops: &[Op<'_>], order: Vec<u32>) -> Vec<u32> {
    let mut nothings = (0..ops.len() as u32)
        .filter(|&i| ops[i as usize].kind == OpKind::Nothing && ops[i as usize].returned())
        .peekable();
    if nothings.peek().is_none() {
        return order;
    }
    let mut all = Vec::with_capacity(ops.len());
    let mut point = 0;
    for op in order {
        // The earliest moment at which this operation can have happened. Operations called before that fit in
        // front of it.
        point = point.max(ops[op as usize].at.call);
        while let Some(nothing) = nothings.next_if(|&n| ops[n as usize].at.call < point) {
            all.push(nothing);
        }
        all.push(op);
    }
    all.extend(nothings);
    all
}

/// The operations of a block in the only order that its values allow. Reads of one value are in the order of
/// their calls.
fn in_order(block: &mut Block<'_>) -> Vec<u32> {
    block.reads.sort_unstable();
    let mut reads = block.reads.iter().peekable();
    let mut order = Vec::new();
    for (number, layer) in block.layers.iter().enumerate() {
        order.extend(Some(layer.write).filter(|write| *write != INITIAL));
        while let Some((_, read)) = reads.next_if(|(at, _)| *at as usize == number) {
            order.push(*read);
        }
    }
    order
}

/// The zone of a block whose operations happened in this order. Fails if one returned before the call of an
/// earlier one.
fn zone(ops: &[Op<'_>], order: &[u32], is_initial: bool, who: u32) -> Result<Zone, Flaw> {
    // The initial value existed before all operations.
    let first_return = if is_initial { 0 } else { u32::MAX };
    let mut zone = Zone { first_return: (first_return, INITIAL), last_call: (0, INITIAL), who };
    for &op in order {
        let at = ops[op as usize].at;
        if at.ret < zone.last_call.0 {
            return Err(Flaw::Chain { first: zone.last_call.1, second: op });
        }
        if zone.last_call.1 == INITIAL || at.call > zone.last_call.0 {
            zone.last_call = (at.call, op);
        }
        if !is_initial {
            zone.first_return = zone.first_return.min((at.ret, op));
        }
    }
    Ok(zone)
}
