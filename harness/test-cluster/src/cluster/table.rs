//! The table with the state of every server, for `play` and the debugger.
//!
//! A message is not a state, so every value that is inferred from messages has a mark.

use std::fmt::Display;

use crate::events::cluster_state::{ClusterState, Peer, Role};
use crate::events::seen_log::SeenLog;
use crate::events::{Inspection, Values};

/// Width of the log column, in characters. It makes the table as wide as a screen.
const LOG_WIDTH: usize = 24;
/// Marks the part of a log that is not shown.
const CUT: &str = ".. ";
/// Marks a value that is inferred from messages.
const INFERRED: char = '~';

/// The servers' own variables, as far as they replace what is inferred from messages.
#[derive(Default)]
struct Own<'a> {
    /// The values of each server, unless they are out of date.
    last: Vec<Option<&'a Values>>,
    /// A variable that never leaves its default may be missing in `inspect`, so its column stays inferred.
    has_term: bool,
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
            has_term: is_shown(|values| values.current_term > 0),
            has_vote: is_shown(|values| values.voted_for.is_some()),
            has_commit: is_shown(|values| values.commit_index > 0),
            has_log: is_shown(|values| !values.log.is_empty()),
        }
    }

    /// The variables of a server, if they are up to date and `inspect` shows the column.
    fn values(&self, server: usize, is_shown: bool) -> Option<&'a Values> {
        self.last.get(server).copied().flatten().filter(|_| is_shown)
    }
}

/// The sources of the values in a table. Each cell is made here, so the legend is true for every row.
#[derive(Default)]
struct Sources {
    has_inferred: bool,
    has_variables: bool,
}

impl Sources {
    /// A cell with the server's own variable if there is one, and otherwise with the marked inferred value.
    fn cell(&mut self, variable: Option<impl Display>, inferred: impl Display) -> String {
        self.has_variables |= variable.is_some();
        self.has_inferred |= variable.is_none();
        variable.map_or_else(|| format!("{INFERRED}{inferred}"), |variable| variable.to_string())
    }

    /// The cells with a server's role and term.
    fn role_and_term(&mut self, peer: &Peer, own: Option<&Values>) -> (String, String) {
        let role = own.and_then(|own| own.role).map(|role| match role {
            labnode::Role::Follower => Role::Follower,
            labnode::Role::Candidate => Role::Candidate,
            labnode::Role::Leader => Role::Leader,
        });
        let term = self.cell(own.map(|own| own.current_term), peer.is.term);
        let role = (peer.is.role != Role::Dead).then(|| self.cell(role.map(Role::name), peer.is.role.name()));
        (role.unwrap_or_default(), term)
    }

    /// The line that says where the values come from.
    fn legend(&self) -> Option<String> {
        match (self.has_inferred, self.has_variables) {
            (true, true) => {
                Some(format!("({INFERRED} inferred from messages; other values from your own variables)"))
            }
            (true, false) => Some(format!("({INFERRED} inferred from messages)")),
            (false, true) => Some("(all values from your own variables)".to_owned()),
            (false, false) => None,
        }
    }
}

/// Formats the table, with one line per server.
pub fn table(cluster_state: &ClusterState) -> String {
    table_with_variables(cluster_state, &Inspection::default())
}

/// Does the same as [`table`], but prefers the servers' own variables if the run has recorded them.
pub fn table_with_variables(cluster_state: &ClusterState, inspection: &Inspection) -> String {
    let own = Own::of(inspection, cluster_state.servers.len());
    let applied = |text: &str| if cluster_state.applies { format!("  {text:>7}") } else { String::new() };
    // If messages were not decoded, leave out these columns rather than show them empty.
    let header = format!("  vote  commit{}  log: index(term)", applied("applied"));
    let header = if cluster_state.reads { header } else { String::new() };
    // Lab 0 has no terms and no roles.
    let has_terms = cluster_state.reads;
    let header = if has_terms { format!("              term{header}") } else { String::new() };
    let mut out = format!("server  state{header}\n");
    // A test connects its servers after it has started all of them.
    let is_starting = !has_terms && cluster_state.cast.is_none() && cluster_state.groups.is_empty();
    let (mut sources, mut remarks) = (Sources::default(), Vec::new());
    for (server, peer) in cluster_state.servers.iter().enumerate() {
        let actor = cluster_state.cast.as_ref().and_then(|cast| cast.actors.get(server));
        let has_terms = has_terms && actor.is_none_or(|actor| actor.has_raft);
        let (mut name, mut known) = ("running".to_owned(), String::new());
        if has_terms {
            let (role, term) = sources.role_and_term(peer, own.values(server, own.has_term));
            (name, known) = (role, format!(" {term:>3}"));
            let [vote, commit, log] = vote_commit_and_log(server, peer, &own, &mut sources);
            // The mark takes the place of a space, so that all logs begin in one column.
            let gap = if log.starts_with(INFERRED) { " " } else { "  " };
            let index = if cluster_state.applies && peer.log.is_applied_inferred {
                sources.cell(None::<u64>, peer.is.applied)
            } else {
                peer.is.applied.to_string()
            };
            known += &format!("  {vote:>4}  {commit:>6}{}{gap}{log}", applied(&index));
        }
        let is_linked = cluster_state.groups.iter().any(|group| group.contains(&server));
        let state = match peer.is.role {
            Role::Dead => "crashed".to_string(),
            _ if peer.frozen => format!("{name}, frozen"),
            _ if !is_linked && !is_starting => format!("{name}, cut off"),
            _ => name,
        };
        remarks.extend(peer.disproved.filter(|_| own.values(server, own.has_log).is_none()).map(|index| {
            format!("the failure leaves open whether server {server} has entry {index} and later ones")
        }));
        let row = format!("{server:<6}  {state:<19}{known}");
        out += row.trim_end();
        out.extend(actor.map(|actor| format!("  ({})", actor.group.as_ref().unwrap_or(&actor.name))));
        out.push('\n');
    }
    out.extend(sources.legend().map(|legend| legend + "\n"));
    let is_unread =
        |server: &usize| own.last[*server].is_none() && cluster_state.servers[*server].is.role != Role::Dead;
    let unread = Vec::from_iter((0..own.last.len()).filter(is_unread));
    if !unread.is_empty() {
        remarks.push(format!("`inspect` could not be called on {}", crate::text::servers(&unread)));
    }
    let groups: Vec<String> = cluster_state.groups.iter().map(|group| crate::text::servers(group)).collect();
    if groups.len() > 1 {
        remarks.push(format!("who reaches whom: {}", groups.join(" | ")));
    }
    remarks.extend(configurations(cluster_state));
    for remark in remarks {
        out += &format!("{remark}\n");
    }
    out
}

fn vote_commit_and_log(server: usize, peer: &Peer, own: &Own<'_>, sources: &mut Sources) -> [String; 3] {
    let Peer { is, log, .. } = peer;
    let term = own.values(server, own.has_term).map_or(is.term, |own| own.current_term);
    let vote = |vote: Option<usize>| vote.map_or("-".to_string(), |candidate| candidate.to_string());
    // The inferred vote belongs to the inferred term.
    let inferred_vote = vote(is.voted_for.filter(|_| term == is.term));
    let inferred_log = Some(seen_tail(log)).filter(|log| !log.is_empty()).unwrap_or_else(|| "-".to_owned());
    [
        sources.cell(own.values(server, own.has_vote).map(|own| vote(own.voted_for)), inferred_vote),
        sources.cell(own.values(server, own.has_commit).map(|own| own.commit_index), is.commit),
        sources.cell(own.values(server, own.has_log).map(own_tail), inferred_log),
    ]
}

/// A line for each configuration that is the latest in some server's inferred log.
fn configurations(cluster_state: &ClusterState) -> impl Iterator<Item = String> {
    let all = 0..cluster_state.servers.len();
    all.clone().filter_map(move |first| {
        let members = cluster_state.members_of(first)?;
        let holders: Vec<usize> =
            all.clone().filter(|&it| cluster_state.members_of(it) == Some(members)).collect();
        (holders[0] == first)
            .then(|| format!("members {members} by the inferred log of {}", crate::text::servers(&holders)))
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
    // Term 0 marks an unknown entry.
    tail(log.base(), &runs, |term| if term == 0 { "?".to_string() } else { term.to_string() })
}

fn own_tail(values: &Values) -> String {
    let mut before = values.snapshot_index;
    let runs = values.log.iter().map(|&(last, term)| (std::mem::replace(&mut before, last) + 1, last, term));
    tail((values.snapshot_index, values.snapshot_term), &Vec::from_iter(runs), |term| term.to_string())
}

/// Formats the end of a log, from the last index and term of its snapshot and from its runs of one term, each with the
/// first and the last index. `..9 10-12(3) 13(4)` means: a snapshot up to index 9, entries 10 to 12 of term 3, and
/// entry 13 of term 4.
fn tail((base, term): (u64, u64), runs: &[(u64, u64, u64)], term_text: fn(u64) -> String) -> String {
    let show = |&(first, last, term): &(u64, u64, u64)| {
        let term = term_text(term);
        if first == last { format!("{first}({term})") } else { format!("{first}-{last}({term})") }
    };
    let mut shown: Vec<String> = runs.iter().map(show).collect();
    if base > 0 {
        shown.insert(0, format!("..{base}({})", term_text(term)));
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
    use super::*;
    use crate::events::cluster_state::Standing;
    use crate::events::{Command, Entry, IdleState, Life, Transition};
    use crate::script;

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
        let mut cluster_state = ClusterState {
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
        cluster_state.servers[0].is =
            Standing { term: 3, voted_for: Some(0), commit: 3, applied: 2, ..cluster_state.servers[0].is };
        cluster_state.servers[3].log.replace(40, 2);
        // The log is compacted at an entry that no message showed.
        cluster_state.servers[4].log.compact(7, None);
        cluster_state.servers[4].frozen = true;
        let expected = "\
server  state              term  vote  commit  applied  log: index(term)
0       ~leader              ~3    ~0      ~3        2 ~1-2(1) 3(3)
1       ~follower            ~0    ~-      ~0        0 ~1-2(1)
2       crashed              ~0    ~-      ~0        0 ~-
3       ~follower, cut off   ~0    ~-      ~0        0 ~..40(2)
4       ~leader, frozen      ~0    ~-      ~0        0 ~..7(?)
(~ inferred from messages)
";
        assert_eq!(table(&cluster_state), expected);
    }

    /// Messages cannot show that a server has deleted an entry by mistake.
    #[test]
    fn variables_replace_what_is_inferred_unless_they_are_left_out() {
        let servers = vec![peer(0, Role::Follower, &[1, 1, 2]), peer(1, Role::Follower, &[1])];
        let mut cluster_state =
            ClusterState { servers, groups: vec![vec![0, 1]], reads: true, ..ClusterState::default() };
        cluster_state.servers[0].is.commit = 1;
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
0       ~follower            ~0     1      ~1  1-2(1)
1       ~follower            ~0    ~-      ~0 ~1(1)
(~ inferred from messages; other values from your own variables)
`inspect` could not be called on server 1
";
        assert_eq!(table_with_variables(&cluster_state, &inspection), expected);
        inspection.fault = Some("panicked".into());
        assert_eq!(table_with_variables(&cluster_state, &inspection), table(&cluster_state));
    }

    /// Regression test: the table hid a term 0 in the student's own log, as if it were unknown.
    #[test]
    fn a_wrong_term_0_in_the_variables_is_shown() {
        let variables = labnode::Variables { snapshot_index: 1, log_terms: vec![0], ..Default::default() };
        assert_eq!(own_tail(&Values::of(variables)), "..1(0) 2(0)");
    }

    #[test]
    fn every_value_shows_its_source() {
        script::check("table.txt", |script, _| {
            table_with_variables(&script.recorder.cluster_state(), script.recorder.inspection())
        });
    }

    /// Regression test: in lab 4B the table showed all logs as empty.
    #[test]
    fn columns_without_data_are_left_out() {
        let cluster_state =
            ClusterState { servers: vec![peer(0, Role::Leader, &[])], ..ClusterState::default() };
        assert_eq!(table(&cluster_state), "server  state\n0       running\n");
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
