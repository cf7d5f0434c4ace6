//! The text about the shards of a store: where they are, and where they go.

use crate::layout::GROUPS;
use crate::sharding::state::ShardState;

/// A line for the configuration, and one for each group. Each shard has its own column.
pub(super) fn picture(state: &ShardState) -> Vec<String> {
    let ShardState { current, change, next_shards } = state;
    let change = change.map_or(String::new(), |change| format!(", {change}"));
    let mut lines = vec![format!("  configuration {}{change}", current.number)];
    for group in 1..=GROUPS {
        let cell = |(shard, owner): (usize, &u64)| {
            let next = next_shards.get(shard).unwrap_or(owner);
            match (*owner == group, *next == group) {
                (true, true) => format!(" {shard:>2} "),
                (true, false) => format!(" {shard:>2}>"),
                (false, true) => format!("{:>3} ", format!(">{shard}")),
                (false, false) => "  . ".to_owned(),
            }
        };
        let cells: String = current.shards.iter().enumerate().map(cell).collect();
        let remark = if current.groups.contains(&group) { "" } else { " has not joined" };
        lines.push(format!("  group {group} {cells}{remark}"));
    }
    lines
}

/// What has happened between two looks.
pub(super) fn events(before: &ShardState, now: &ShardState) -> Vec<String> {
    let mut events = Vec::new();
    if now.current != before.current && now.current.number > 0 {
        let share = |group: &u64| {
            let count = now.current.shards.iter().filter(|owner| *owner == group).count();
            format!("group {group} has {count} shards")
        };
        let shares: Vec<_> = now.current.groups.iter().map(share).collect();
        events.push(format!("configuration {}: {}", now.current.number, shares.join(", ")));
    }
    events.extend(now.change.filter(|_| now.change != before.change).map(|change| change.to_string()));
    events
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moving_shard_is_shown_at_both_groups() {
        let fields = "configuration:2 groups:1,2 shards:1,1,2 change:join,3 next_shards:1,3,2";
        let state = ShardState::from_fields(fields).unwrap();
        assert_eq!(state.to_fields(), fields);
        let expected = [
            "  configuration 2, group 3 joins",
            "  group 1   0   1>  . ",
            "  group 2   .   .   2 ",
            "  group 3   .  >1   .  has not joined",
        ];
        assert_eq!(picture(&state), expected);
    }
}
