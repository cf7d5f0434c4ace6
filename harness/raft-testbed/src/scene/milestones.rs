//! The stages on the way to the goal of an exercise, by which its page shows the progress.

use suite_protocol::narration::Bilingual;
use test_runner::events::cluster_state::{ClusterState, Peer, Role};

use super::goals::{Situation, term_at};
use super::sentences::both;

/// The stages before the goal, each with whether it holds now. `accepted` has the server, index and term of each entry
/// that a leader has accepted.
pub(super) fn of(
    situation: Situation,
    state: &ClusterState,
    accepted: &[(usize, u64, u64)],
) -> Vec<(Bilingual, bool)> {
    let all = &state.servers[..];
    let candidates = || all.iter().filter(|peer| peer.is.role == Role::Candidate);
    let leaders = || all.iter().enumerate().filter(|(_, peer)| peer.is.role == Role::Leader);
    let have_one_term = |one: &Peer| candidates().filter(|other| other.is.term == one.is.term).count() > 1;
    let is_rivalled = |&(_, index, term): &(usize, u64, u64)| {
        accepted.iter().any(|&(_, its_index, its_term)| its_index == index && its_term > term)
    };
    let newest_term = accepted.iter().map(|(.., term)| *term).max().unwrap_or(0);
    let has_later_leader = leaders().any(|(_, leader)| leader.is.term > newest_term);
    let first_entry = (both!("A leader accepts a command", "一个领导者接受一条命令"), !accepted.is_empty());
    let rival_entry = (
        both!(
            "A later leader accepts another command at the same index",
            "后来的领导者在同一索引处接受另一条命令"
        ),
        accepted.iter().any(is_rivalled),
    );
    match situation {
        Situation::SplitVote => vec![
            (both!("A server is a candidate", "一台服务器成为候选人"), candidates().next().is_some()),
            (
                both!("Two servers are candidates in one term", "同一任期里有两个候选人"),
                candidates().any(have_one_term),
            ),
        ],
        Situation::LostEntry => vec![first_entry, rival_entry],
        Situation::Figure7 => (1..all.len()).map(|server| repaired(all, server)).collect(),
        Situation::Figure8c => {
            let third_leader = both!(
                "After both commands, a leader wins a new term",
                "这两条命令之后，有领导者赢得新的任期"
            );
            let is_third = rival_entry.1 && has_later_leader;
            vec![first_entry, rival_entry, (third_leader, is_third)]
        }
        Situation::Figure8d => {
            // The exercise begins in figure 8 (c), where that server has accepted the last command.
            let rival = accepted.last().filter(|_| rival_entry.1).map(|(server, ..)| all[*server].is);
            let has_role = |role| rival.is_some_and(|is| is.role == role && is.term > newest_term);
            let stands =
                both!("The server with the later entry is a candidate", "持有较新条目的服务器成为候选人");
            vec![
                (stands, has_role(Role::Candidate)),
                (both!("It is elected", "它当选"), has_role(Role::Leader)),
            ]
        }
        Situation::Figure8e => {
            let text =
                both!("The leader accepts a command in its own term", "领导者在自己的任期里接受一条命令");
            vec![(
                text,
                accepted.iter().any(is_rivalled) && accepted.last().is_some_and(|(_, index, _)| *index > 1),
            )]
        }
    }
}

/// In figure 7, server 0 leads. Only the state after its election counts, because the logs were equal before.
fn repaired(all: &[Peer], server: usize) -> (Bilingual, bool) {
    const LEADERS_TERM: u64 = 8;
    let (leader, last) = (&all[0], all[0].log.last());
    let is_equal = all[server].log.last() == last && term_at(&all[server], last) == term_at(leader, last);
    let text =
        both!("Server {server} has exactly the leader's log", "服务器 {server} 的日志与领导者完全相同");
    (text, leader.is.role == Role::Leader && leader.is.term >= LEADERS_TERM && is_equal)
}

/// The goal itself.
pub(super) fn last(situation: Situation) -> Bilingual {
    match situation {
        Situation::SplitVote => both!("No candidate can get a majority", "没有哪个候选人还能得到多数票"),
        Situation::LostEntry => both!("That command replaces the first one", "这条命令取代了第一条"),
        Situation::Figure7 => both!("The leader knows that all logs are equal", "领导者知道所有日志都已一致"),
        Situation::Figure8c => {
            both!("It knows that a majority has the first command", "它得知多数服务器已有第一条命令")
        }
        Situation::Figure8d => both!("Its entry replaces x on a majority", "它的条目在多数服务器上取代了 x"),
        Situation::Figure8e => {
            both!("That command is committed, and x with it", "这条命令被提交，x 也随之提交")
        }
    }
}
