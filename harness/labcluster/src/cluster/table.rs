//! The table with the state of every server at the time of the failure.

use crate::events::cluster_state::{ClusterState, Peer, Role};
use crate::events::seen_log::SeenLog;
use crate::events::{Inspection, Values};

/// A server's answer when it was asked for its state after the failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The server is dead, or was not asked.
    NotAsked,
    Says(labnode::State),
    Silent,
    Panics,
}

/// Width of the log column, in characters. It makes the table as wide as a screen.
const LOG_WIDTH: usize = 24;
/// Marks the part of a log that is not shown.
const CUT: &str = ".. ";

/// The servers' own variables, as far as they replace what is inferred from messages.
#[derive(Default)]
struct Own<'a> {
    /// The values of each server, unless they are out of date.
    last: Vec<Option<&'a Values>>,
    /// A variable that never leaves its default may be missing in `inspect`, so its column stays inferred.
    has_vote: bool,
    has_commit: bool,
    has_log: bool,
}

impl<'a> Own<'a> {
    fn of(inspection: &'a Inspection, servers: usize) -> Own<'a> {
        if inspection.fault.is_some() || inspection.is_full {
            return Own::default();
        }
        let steps = &inspection.steps;
        let last = Vec::from_iter((0..servers).map(|server| inspection.present_values(server)));
        if last.iter().all(Option::is_none) {
            return Own::default();
        }
        let is_shown = |is_set: fn(&Values) -> bool| steps.iter().any(|step| is_set(&step.to.values));
        Own {
            last,
            has_vote: is_shown(|values| values.voted_for.is_some()),
            has_commit: is_shown(|values| values.commit_index > 0),
            has_log: is_shown(|values| !values.log.is_empty()),
        }
    }

    /// The line that says where the columns come from.
    fn legend(&self) -> String {
        let columns = [("vote", self.has_vote), ("commit", self.has_commit), ("log", self.has_log)];
        let own = Vec::from_iter(columns.iter().filter(|(_, is_own)| *is_own).map(|(name, _)| *name));
        let unread = Vec::from_iter((0..self.last.len()).filter(|server| self.last[*server].is_none()));
        let exception = match unread.is_empty() {
            true => String::new(),
            false => format!(
                ".\nFor {}, all three are inferred: `inspect` could not be called",
                crate::text::servers(&unread)
            ),
        };
        match own.len() {
            0 => "(vote, commit and log are inferred from messages)".to_owned(),
            3 => format!("(vote, commit and log are your own variables{exception})"),
            _ => format!(
                "(from your own variables: {}. The rest is inferred from messages{exception})",
                own.join(" and ")
            ),
        }
    }
}

/// Formats the table, with one line per server. A server's own answer takes precedence over the picture drawn from
/// messages.
pub fn table(picture: &ClusterState, answers: &[Answer]) -> String {
    table_with_variables(picture, answers, &Inspection::default())
}

/// Does the same as [`table`], but prefers the servers' own variables if the run has recorded them.
pub fn table_with_variables(picture: &ClusterState, answers: &[Answer], inspection: &Inspection) -> String {
    let own = Own::of(inspection, picture.servers.len());
    let applied = |text: &str| if picture.applies { format!("{text:>7}  ") } else { String::new() };
    // If messages were not decoded, leave out these columns rather than show them empty.
    let read = |text: String| if picture.reads { text } else { String::new() };
    let header = read(format!("  vote  commit  {}log: index(term)", applied("applied")));
    // Lab 0 has no terms and no roles.
    let says_term = |answer: &Answer| matches!(answer, Answer::Says(state) if state.term > 0);
    let has_terms = picture.reads || answers.iter().any(says_term);
    let header = if has_terms { format!("              term{header}") } else { String::new() };
    let mut out = format!("server  state{header}\n");
    // A test connects its servers after it has started all of them.
    let is_starting = !has_terms && picture.cast.is_none() && picture.groups.is_empty();
    let mut remarks = Vec::from_iter(picture.reads.then(|| own.legend()));
    for (server, peer) in picture.servers.iter().enumerate() {
        let answer = answers.get(server).copied().unwrap_or(Answer::NotAsked);
        let Peer { is, log, .. } = peer;
        let (term, mut role) = match answer {
            Answer::Says(state) if state.is_leader => (state.term, Role::Leader),
            Answer::Says(state) if is.role == Role::Leader => (state.term, Role::Follower),
            Answer::Says(state) => (state.term, is.role),
            _ => (is.term, is.role),
        };
        if peer.life.is_none() {
            role = Role::Dead;
        }
        let is_linked = picture.groups.iter().any(|group| group.contains(&server));
        let actor = picture.cast.as_ref().and_then(|cast| cast.actors.get(server));
        let has_terms = has_terms && actor.is_none_or(|actor| actor.has_raft);
        let name = if has_terms { role.name() } else { "running" };
        let state = match role {
            Role::Dead => "crashed".to_string(),
            _ if peer.frozen => format!("{name}, frozen"),
            _ if !is_linked && !is_starting => format!("{name}, cut off"),
            _ => name.to_string(),
        };
        match answer {
            // The state column already says that the server is frozen.
            Answer::Silent if peer.frozen => {}
            Answer::Silent => remarks.push(format!("state() of server {server} does not answer")),
            Answer::Panics => remarks.push(format!("state() of server {server} panics")),
            _ => {}
        }
        let lacks = |index| {
            format!("server {server} shows that it lacks entry {index}: its log is unknown from there on")
        };
        let values = |is_shown: bool| own.last.get(server).copied().flatten().filter(|_| is_shown);
        remarks.extend(peer.disproved.filter(|_| values(own.has_log).is_none()).map(lacks));
        let vote = values(own.has_vote).map_or(is.voted_for.filter(|_| term == is.term), |own| own.voted_for);
        let vote = vote.map_or("-".to_string(), |candidate| candidate.to_string());
        let commit = values(own.has_commit).map_or(is.commit, |own| own.commit_index);
        let log = values(own.has_log).map_or_else(|| seen_tail(log), own_tail);
        let known = format!("  {vote:>4}  {commit:>6}  {}{log}", applied(&is.applied.to_string()));
        let known = if has_terms { format!("  {term:>4}{}", read(known)) } else { String::new() };
        let row = format!("{server:<6}  {state:<17}{known}");
        out += row.trim_end();
        out.extend(actor.map(|actor| format!("  ({})", actor.group.as_ref().unwrap_or(&actor.name))));
        out.push('\n');
    }
    let groups: Vec<String> = picture.groups.iter().map(|group| crate::text::servers(group)).collect();
    if groups.len() > 1 {
        remarks.push(format!("who reaches whom: {}", groups.join(" | ")));
    }
    remarks.extend(configurations(picture));
    for remark in remarks {
        out += &format!("{remark}\n");
    }
    out
}

/// A line for each configuration that is the latest in some server's log.
fn configurations(picture: &ClusterState) -> impl Iterator<Item = String> {
    let all = 0..picture.servers.len();
    all.clone().filter_map(move |first| {
        let members = picture.members_of(first)?;
        let holders: Vec<usize> = all.clone().filter(|&it| picture.members_of(it) == Some(members)).collect();
        (holders[0] == first)
            .then(|| format!("members {members} by the log of {}", crate::text::servers(&holders)))
    })
}

fn seen_tail(log: &SeenLog) -> String {
    let mut runs: Vec<(u64, u64, u64)> = Vec::new();
    for (index, cell) in log.from(0) {
        match runs.last_mut() {
            Some((_, last, term)) if *term == cell.term => *last = index,
            _ => runs.push((index, index, cell.term)),
        }
    }
    tail(log.base(), &runs)
}

fn own_tail(values: &Values) -> String {
    let mut before = values.snapshot_index;
    let runs = values.log.iter().map(|&(last, term)| (std::mem::replace(&mut before, last) + 1, last, term));
    tail((values.snapshot_index, values.snapshot_term), &Vec::from_iter(runs))
}

/// Formats the end of a log, from the last index and term of its snapshot and from its runs of one term, each with the
/// first and the last index. `..9 10-12(3) 13(4)` means: a snapshot up to index 9, entries 10 to 12 of term 3, and
/// entry 13 of term 4.
fn tail((base, term): (u64, u64), runs: &[(u64, u64, u64)]) -> String {
    // Term 0 marks an unknown entry.
    let known = |term: u64| if term == 0 { "?".to_string() } else { term.to_string() };
    let show = |&(first, last, term): &(u64, u64, u64)| {
        let term = known(term);
        if first == last { format!("{first}({term})") } else { format!("{first}-{last}({term})") }
    };
    let mut shown: Vec<String> = runs.iter().map(show).collect();
    if base > 0 {
        shown.insert(0, format!("..{base}({})", known(term)));
    }
    let mut out = String::new();
    for (left, run) in shown.iter().enumerate().rev() {
        let more = if out.is_empty() { run.clone() } else { format!("{run} {out}") };
        let cut = if left > 0 { CUT.len() } else { 0 };
        if !out.is_empty() && cut + more.len() > LOG_WIDTH {
            return format!("{CUT}{out}");
        }
        out = more;
    }
    out
}

#[cfg(test)]
mod tests {
    use labnode::State;

    use super::*;
    use crate::events::cluster_state::Standing;
    use crate::events::{Command, Entry, IdleState, Life, Transition, script};

    fn peer(server: usize, role: Role, terms: &[u64]) -> Peer {
        let entries: Vec<Entry> =
            terms.iter().map(|&term| Entry { term, command: Command::of(b"x") }).collect();
        let mut peer = Peer {
            life: Some(Life { server, incarnation: 0 }),
            is: Standing { role, ..Default::default() },
            ..Default::default()
        };
        peer.log.has(0, 0, &entries);
        peer
    }

    #[test]
    fn every_server_has_a_line() {
        let mut picture = ClusterState {
            servers: vec![
                peer(0, Role::Leader, &[1, 1, 3]),
                peer(1, Role::Follower, &[1, 1]),
                peer(2, Role::Dead, &[]),
                peer(3, Role::Follower, &[]),
                peer(4, Role::Leader, &[]),
            ],
            groups: vec![vec![0, 1]],
            applies: true,
            reads: true,
            ..ClusterState::default()
        };
        picture.servers[0].is =
            Standing { term: 3, voted_for: Some(0), commit: 3, applied: 2, ..picture.servers[0].is };
        picture.servers[3].log.replace(40, 2);
        // The log is compacted at an entry that no message showed.
        picture.servers[4].log.compact(7, None);
        // A frozen server is not expected to answer.
        picture.servers[4].frozen = true;
        let says = Answer::Says(State { term: 3, is_leader: true });
        let table =
            table(&picture, &[says, Answer::Silent, Answer::NotAsked, Answer::NotAsked, Answer::Silent]);
        let expected = "\
server  state              term  vote  commit  applied  log: index(term)
0       leader                3     0       3        2  1-2(1) 3(3)
1       follower              0     -       0        0  1-2(1)
2       crashed               0     -       0        0
3       follower, cut off     0     -       0        0  ..40(2)
4       leader, frozen        0     -       0        0  ..7(?)
(vote, commit and log are inferred from messages)
state() of server 1 does not answer
";
        assert_eq!(table, expected);
    }

    /// Messages cannot show that a server has deleted an entry by mistake.
    #[test]
    fn variables_replace_what_is_inferred_unless_they_are_left_out() {
        let servers = vec![peer(0, Role::Follower, &[1, 1, 2]), peer(1, Role::Follower, &[1])];
        let mut picture =
            ClusterState { servers, groups: vec![vec![0, 1]], reads: true, ..ClusterState::default() };
        picture.servers[0].is.commit = 1;
        let variables =
            labnode::Variables { voted_for: Some(1), log_terms: vec![1, 1], ..Default::default() };
        let mut inspection = Inspection::default();
        inspection.steps.push(Transition {
            life: Life { server: 0, incarnation: 0 },
            from: IdleState::default(),
            to: IdleState { values: Values::of(variables).into(), ..IdleState::default() },
            events: Vec::new(),
            saves: Vec::new(),
            snapshot_save: None,
        });
        let expected = "\
server  state              term  vote  commit  log: index(term)
0       follower              0     1       1  1-2(1)
1       follower              0     -       0  1(1)
(from your own variables: vote and log. The rest is inferred from messages.
For server 1, all three are inferred: `inspect` could not be called)
";
        assert_eq!(table_with_variables(&picture, &[], &inspection), expected);
        inspection.fault = Some("panicked".into());
        assert_eq!(table_with_variables(&picture, &[], &inspection), table(&picture, &[]));
    }

    #[test]
    fn old_variables_are_not_shown() {
        script::check("table.txt", |script, _| {
            table_with_variables(&script.recorder.picture(), &[], script.recorder.inspection())
        });
    }

    /// Regression test: in lab 4B the table showed all logs as empty.
    #[test]
    fn columns_without_data_are_left_out() {
        let picture = ClusterState { servers: vec![peer(0, Role::Leader, &[])], ..ClusterState::default() };
        let says = Answer::Says(State { term: 3, is_leader: true });
        let expected = "server  state              term\n0       leader, cut off       3\n";
        assert_eq!(table(&picture, &[says]), expected);
        // Regression test: a server of lab 0, which has no terms, was shown as a follower in term 0.
        let says = Answer::Says(State { term: 0, is_leader: false });
        // Regression test: the starter, which panics before the test connects it, was shown as cut off.
        assert_eq!(table(&picture, &[says]), "server  state\n0       running\n");
    }

    #[test]
    fn the_end_of_a_long_log_is_shown() {
        let terms: Vec<u64> = (0..40).flat_map(|term| [term + 1, term + 1]).collect();
        let log = peer(0, Role::Follower, &terms).log;
        assert_eq!(seen_tail(&log), ".. 77-78(39) 79-80(40)");
        // The log must fit its column, including the mark for the part that is not shown.
        let terms: Vec<u64> = (0..5).flat_map(|term| [1000 + term; 2]).collect();
        let log = peer(0, Role::Follower, &terms).log;
        assert_eq!(seen_tail(&log), ".. 7-8(1003) 9-10(1004)");
        let log = peer(0, Role::Follower, &[100, 1_000_000, 2_000_000]).log;
        assert_eq!(seen_tail(&log), ".. 2(1000000) 3(2000000)");
        let log = peer(0, Role::Follower, &[u64::MAX]).log;
        assert_eq!(seen_tail(&log), format!("1({})", u64::MAX), "the last entry is shown whatever it takes");
    }
}
