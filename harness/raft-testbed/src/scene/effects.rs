//! What a move has caused, in short sentences: who wins or steps down, and what is deleted, committed or applied.
//!
//! A bug is often something that a server leaves undone. So where the paper expects a reaction to a message, its
//! absence gets a sentence too. Only a server's own variables can show that, and without them it is left out.

use std::collections::{BTreeMap, BTreeSet};

use labnode::Role;
use suite_protocol::narration::Bilingual;
use test_runner::events::Values;

use super::language::Statement;
use super::message::{Kind, Message};
use super::sentences::{COMMANDS_SHOWN, both, listed};
use super::telling::{Beat, View};

/// More elections in one move are only counted.
const WINS_SHOWN: usize = 4;

/// Log backtracking needs a rejection or two, which are not worth a sentence.
const REJECTIONS_NOTED: usize = 3;

/// The events of one move.
#[derive(Default)]
pub(super) struct Observed {
    /// The messages that have arrived, in order.
    pub(super) delivered: Vec<Message>,
    pub(super) applied: Vec<Applied>,
    /// The servers that have handed a snapshot to their service.
    pub(super) restored: BTreeSet<usize>,
    /// The term and the number of each server that was seen to lead.
    pub(super) leaders: BTreeSet<(u64, usize)>,
    /// The servers that have started, each with whether its disk had a snapshot.
    pub(super) started: BTreeMap<usize, bool>,
    /// The names of the scenario's commands, by the index and the term that a leader gave them.
    pub(super) names: BTreeMap<(u64, u64), String>,
    /// The RPC of the message that the move acts on.
    pub(super) rpc: Rpc,
}

/// The state of an RPC, which decides the effect of dropping one of its messages.
#[derive(Default)]
pub(super) struct Rpc {
    /// Whether the network has copied its request or a reply.
    pub(super) has_copies: bool,
    /// Whether it is old enough to have timed out.
    pub(super) may_be_over: bool,
}

pub(super) struct Applied {
    pub(super) server: usize,
    pub(super) index: u64,
    /// `None` if the scenario has not given this command.
    pub(super) name: Option<String>,
}

/// The effects on the cluster, then those on the `subject` of the move's sentence, then those on the other servers.
pub(super) fn of_move(beat: &Beat, subject: Option<usize>) -> Vec<Bilingual> {
    // Everything changes during a recovery.
    if matches!(beat.statement, Statement::Recover) {
        return Vec::new();
    }
    let others = (0..beat.after.len()).filter(|server| Some(*server) != subject);
    let changes = subject.into_iter().chain(others).map(|server| Change::of(beat, server));
    let mut all = wins(beat);
    for change in changes.filter(|change| !change.after.is_down) {
        all.extend(change.sentences());
    }
    all
}

/// The terms that servers have won in a move, each with its winner.
pub(super) fn winners(beat: &Beat) -> Vec<(u64, usize)> {
    let is_new = |&(term, server): &(u64, usize)| {
        let before = &beat.before[server];
        // A leader that only adopts a term has not won it.
        !before.is_leader || term != before.term && candidacies(beat, server).contains(&term)
    };
    beat.observed.leaders.iter().copied().filter(is_new).collect()
}

/// The terms for which a server has asked for votes in a move.
fn candidacies(beat: &Beat, server: usize) -> BTreeSet<u64> {
    let requests = beat.sent.iter().filter(|sent| sent.from == server && sent.kind == Kind::Vote);
    requests.map(|request| request.term).collect()
}

fn wins(beat: &Beat) -> Vec<Bilingual> {
    // The sentence for the deciding vote says it already.
    let told = beat.arrived().filter(|last| !last.kind.is_request() && beat.is_won_by(last.to));
    let mut winners = winners(beat);
    winners.retain(|(_, server)| told.is_none_or(|vote| vote.to != *server));
    let count = winners.len();
    if count > WINS_SHOWN {
        return vec![both!(
            "{count} leaders are elected, one after the other",
            "先后选出了 {count} 任领导者"
        )];
    }
    let win = |(term, server)| {
        if only_claims_to_lead(beat, server, term) {
            both!(
                "server {server} says that it leads term {term}",
                "服务器 {server} 自称是任期 {term} 的领导者"
            )
        } else {
            both!("server {server} wins term {term}", "服务器 {server} 赢得任期 {term} 的选举")
        }
    };
    winners.into_iter().map(win).collect()
}

/// Whether neither a message nor a variable confirms the answer of `state`, which may itself be the bug.
fn only_claims_to_lead(beat: &Beat, server: usize, term: u64) -> bool {
    let after = &beat.after[server];
    let is_of_leader = |sent: &Message| {
        (sent.from, sent.term) == (server, term) && matches!(sent.kind, Kind::Append | Kind::Snapshot)
    };
    let has_role = after.own.as_ref().is_some_and(|own| own.values.role == Some(Role::Leader));
    after.is_leader && after.term == term && !has_role && !beat.sent.iter().any(is_of_leader)
}

/// One server in one move.
struct Change<'a> {
    beat: &'a Beat,
    server: usize,
    before: &'a View,
    after: &'a View,
    /// Its variables before and after the move, if it shows them and has acted.
    values: Option<(&'a Values, &'a Values)>,
}

impl<'a> Change<'a> {
    fn of(beat: &'a Beat, server: usize) -> Change<'a> {
        let (before, after) = (&beat.before[server], &beat.after[server]);
        let own = before.own.as_ref().zip(after.own.as_ref()).filter(|(old, new)| old.event < new.event);
        let values = own.map(|(old, new)| (&*old.values, &*new.values));
        Change { beat, server, before, after, values }
    }

    fn sentences(&self) -> Vec<Bilingual> {
        if let Some(has_snapshot) = self.beat.observed.started.get(&self.server) {
            return self.losses(*has_snapshot).into_iter().chain(self.commit()).collect();
        }
        let all = [
            self.lost_elections(),
            self.role(),
            self.timer(),
            self.rejections(),
            self.next_index(),
            self.snapshot(),
            self.deletion(),
            self.misplacement(),
            self.commit().or_else(|| self.no_commit()),
        ];
        all.into_iter().flatten().collect()
    }

    /// Whether the cluster runs in this move, so that messages arrive by themselves.
    fn is_free_run(&self) -> bool {
        self.beat.message.is_none() && !self.beat.observed.delivered.is_empty()
    }

    /// A failure may end the run before `state` is called again. Then only the variables show the new role.
    fn leads(&self) -> bool {
        let role = self.values.and_then(|(_, new)| new.role);
        self.after.is_leader && role.is_none_or(|role| role == Role::Leader)
    }

    fn has_led_throughout(&self) -> bool {
        self.before.is_leader && self.leads() && self.before.term == self.after.term
    }

    /// The last message of this kind that the move has delivered to the server, unless the cluster runs.
    fn received(&self, kind: Kind) -> Option<&'a Message> {
        let mut delivered = self.beat.observed.delivered.iter();
        delivered
            .rfind(|message| message.to == self.server && message.kind == kind)
            .filter(|_| !self.is_free_run())
    }

    /// The request that `received` returns, if the server has accepted it (`yes`) or rejected it.
    fn answered(&self, kind: Kind, yes: bool) -> Option<&'a Message> {
        self.received(kind).filter(|request| {
            self.beat
                .reply_to(request)
                .is_some_and(|reply| reply.kind != Kind::OtherReply && reply.yes == yes)
        })
    }

    fn role(&self) -> Option<Bilingual> {
        let (server, term) = (self.server, self.after.term);
        if self.before.is_leader && !self.has_led_throughout() {
            return Some(if self.leads() && !candidacies(self.beat, server).contains(&term) {
                both!(
                    "server {server} adopts term {term}, and goes on leading",
                    "服务器 {server} 进入任期 {term}，却继续担任领导者"
                )
            } else {
                both!("server {server} steps down", "服务器 {server} 不再是领导者")
            });
        }
        let (old, new) = self.values.filter(|(old, _)| old.role == Some(Role::Candidate))?;
        let has_reason_to_end = self.is_free_run() || self.answered(Kind::Append, true).is_some();
        let term = new.current_term;
        match new.role? {
            Role::Follower => Some(both!(
                "server {server} becomes a follower in term {term}",
                "服务器 {server} 转为任期 {term} 的跟随者"
            )),
            Role::Candidate if has_reason_to_end && term == old.current_term => Some(both!(
                "server {server} remains a candidate in term {term}",
                "服务器 {server} 仍是任期 {term} 的候选人"
            )),
            _ => None,
        }
    }

    fn lost_elections(&self) -> Option<Bilingual> {
        let server = self.server;
        let has_won = winners(self.beat).iter().any(|(_, winner)| *winner == server);
        let count = candidacies(self.beat, server).len();
        (self.is_free_run() && !has_won && count > 1).then(|| {
            both!(
                "server {server} asks for votes in {count} terms, and wins none",
                "服务器 {server} 先后在 {count} 个任期请求投票，都没有当选"
            )
        })
    }

    /// A server that only rejects a vote has no reason to wait longer, unless it has just stopped leading.
    fn timer(&self) -> Option<Bilingual> {
        let (server, (old, new)) = (self.server, self.values?);
        self.answered(Kind::Vote, false).filter(|_| !self.before.is_leader)?;
        (old.election_due? != new.election_due?)
            .then(|| both!("server {server} restarts its election timer", "服务器 {server} 重置了选举定时器"))
    }

    fn rejections(&self) -> Option<Bilingual> {
        let server = self.server;
        let is_rejection =
            |sent: &&Message| sent.from == server && sent.kind == Kind::AppendReply && !sent.yes;
        let count = self.beat.sent.iter().filter(is_rejection).count();
        (self.is_free_run() && count >= REJECTIONS_NOTED).then(|| {
            both!(
                "server {server} rejects {count} AppendEntries",
                "服务器 {server} 拒绝了 {count} 次 AppendEntries"
            )
        })
    }

    /// The reaction of a leader to a failed consistency check.
    fn next_index(&self) -> Option<Bilingual> {
        let (server, (old, new)) = (self.server, self.values.filter(|_| self.has_led_throughout())?);
        let reply = self
            .received(Kind::AppendReply)
            .filter(|reply| !reply.yes && reply.asked_in == new.current_term)?;
        let peer = reply.from;
        let (was, next) = (old.next_index.get(peer)?, new.next_index.get(peer)?);
        if next < was {
            return Some(both!(
                "server {server} lowers nextIndex for server {peer} to {next}",
                "服务器 {server} 把服务器 {peer} 的 nextIndex 降到 {next}"
            ));
        }
        // A correct leader ignores a rejection that is out of date. A pipelining leader lowers nextIndex, sends
        // the entries, and raises it again, all in one move.
        let is_confirmed = new.match_index.get(peer).is_some_and(|index| *index >= reply.prev.0);
        let is_current = reply.prev.0 + 1 == *was && !is_confirmed;
        let backs_up = |sent: &Message| {
            let is_earlier =
                sent.kind == Kind::Snapshot || sent.kind == Kind::Append && sent.prev.0 < reply.prev.0;
            (sent.from, sent.to) == (server, peer) && is_earlier
        };
        (next == was && is_current && !self.beat.sent.iter().any(backs_up)).then(|| {
            both!(
                "server {server} leaves nextIndex for server {peer} at {next}",
                "服务器 {server} 没有调整服务器 {peer} 的 nextIndex，它仍是 {next}"
            )
        })
    }

    fn snapshot(&self) -> Option<Bilingual> {
        let server = self.server;
        let is_restored = self.beat.observed.restored.contains(&server);
        let installed = self.values.filter(|(old, new)| {
            let sent = self.received(Kind::Snapshot).map(|snapshot| snapshot.last.0);
            old.snapshot_index < new.snapshot_index && sent == Some(new.snapshot_index)
        });
        let Some((old, new)) = installed else {
            return is_restored.then(|| {
                both!("server {server} hands a snapshot to its service", "服务器 {server} 把快照交给上层服务")
            });
        };
        let sentence = if is_restored {
            both!(
                "server {server} installs the snapshot, and hands it to its service",
                "服务器 {server} 安装快照，并交给上层服务"
            )
        } else {
            // A correct applier may poll, and its clock stands still during a move.
            both!(
                "server {server} installs the snapshot; its service has not received it yet",
                "服务器 {server} 安装了快照；上层服务还没有收到它"
            )
        };
        let kept = Vec::from_iter(common_indexes(old, new).filter(|at| old.term_at(*at) == new.term_at(*at)));
        Some(self.with_kept(sentence, new, &kept))
    }

    /// The entries that are gone from the log, and are not in a snapshot either.
    fn deleted(&self) -> Vec<u64> {
        let Some((old, new)) = self.values else { return Vec::new() };
        common_indexes(old, new).filter(|index| old.term_at(*index) != new.term_at(*index)).collect()
    }

    /// The entries that are new in the log.
    fn added(&self) -> Vec<u64> {
        let Some((old, new)) = self.values else { return Vec::new() };
        common_indexes(new, old).filter(|index| old.term_at(*index) != new.term_at(*index)).collect()
    }

    fn deletion(&self) -> Option<Bilingual> {
        let (server, (old, new)) = (self.server, self.values?);
        let (deleted, added) = (self.deleted(), self.added());
        let first = *deleted.first()?;
        let Bilingual { english: gone, chinese: gone_zh, .. } = self.entries(old, &deleted);
        let Bilingual { english: at, chinese: at_zh, .. } = match deleted.len().max(added.len()) {
            1 => both!("at index {first}", "（索引 {first}）"),
            _ => both!("from index {first} on", "（从索引 {first} 起）"),
        };
        if added.is_empty() {
            return Some(both!(
                "server {server} deletes {gone} {at}",
                "服务器 {server} 删除了 {gone_zh}{at_zh}"
            ));
        }
        let Bilingual { english, chinese, .. } = self.entries(new, &added);
        let replaced = both!(
            "server {server} replaces {gone} with {english} {at}",
            "服务器 {server} 把 {gone_zh}{at_zh}替换为 {chinese}"
        );
        let kept = common_indexes(old, new).filter(|index| *index > first && !deleted.contains(index));
        Some(self.with_kept(replaced, new, &Vec::from_iter(kept)))
    }

    fn with_kept(&self, sentence: Bilingual, log: &Values, kept: &[u64]) -> Bilingual {
        if kept.is_empty() {
            return sentence;
        }
        let Bilingual { english, chinese, .. } = sentence;
        let Bilingual { english: names, chinese: names_zh, .. } = self.entries(log, kept);
        both!("{english}; its log keeps {names}", "{chinese}；日志里还留着 {names_zh}")
    }

    /// The only entry of a request goes to another index than the request says.
    fn misplacement(&self) -> Option<Bilingual> {
        let (server, request) = (self.server, self.answered(Kind::Append, true)?);
        let (&[index], [_]) = (&self.added()[..], &request.commands[..]) else { return None };
        let (meant, name) = (request.last.0, self.beat.observed.names.get(&request.last)?);
        let mut requests = self.beat.observed.delivered.iter().filter(|message| message.kind == Kind::Append);
        (!requests.any(|request| request.prev.0 < index && index <= request.last.0)).then(|| {
            both!(
                "server {server} stores {name} at index {index}, although the leader has it at index {meant}",
                "服务器 {server} 把 {name} 存到了索引 {index}，而它在领导者的日志里位于索引 {meant}"
            )
        })
    }

    /// The entries that the server commits and applies.
    fn commit(&self) -> Option<Bilingual> {
        let server = self.server;
        let applied =
            Vec::from_iter(self.beat.observed.applied.iter().filter(|entry| entry.server == server));
        let raised =
            self.values.filter(|(old, new)| new.commit_index > old.commit_index.max(new.snapshot_index));
        let Some(Bilingual { english, chinese, .. }) = applied_entries(&applied) else {
            return raised.map(|(_, new)| self.raise(new.commit_index));
        };
        let Some((old, new)) = raised else {
            return Some(both!("server {server} applies {english}", "服务器 {server} 应用{chinese}"));
        };
        let are_the_same =
            applied.iter().map(|entry| entry.index).eq(old.commit_index + 1..=new.commit_index);
        if are_the_same && self.has_led_throughout() {
            return Some(both!(
                "server {server} commits and applies {english}",
                "服务器 {server} 提交并应用{chinese}"
            ));
        }
        let Bilingual { english: raise, chinese: raise_zh, .. } = self.raise(new.commit_index);
        Some(both!("{raise}, and applies {english}", "{raise_zh}，并应用{chinese}"))
    }

    fn raise(&self, index: u64) -> Bilingual {
        let server = self.server;
        both!(
            "server {server} raises commitIndex to {index}",
            "服务器 {server} 把 commitIndex 提高到 {index}"
        )
    }

    /// A leader gets an acknowledgement, or a follower a higher `leader_commit`, and the commit index stays below it.
    fn no_commit(&self) -> Option<Bilingual> {
        let (server, (old, new)) = (self.server, self.values?);
        let index = Some(new.commit_index).filter(|index| *index == old.commit_index)?;
        let last = self.beat.arrived().filter(|last| last.to == server);
        if last.is_some_and(|last| last.kind == Kind::AppendReply && last.yes) && self.has_led_throughout() {
            return (index < new.end().0)
                .then(|| both!("server {server} commits nothing", "服务器 {server} 没有提交任何条目"));
        }
        (index < self.answered(Kind::Append, true)?.commit).then(|| {
            both!(
                "server {server} leaves commitIndex at {index}",
                "服务器 {server} 的 commitIndex 仍是 {index}"
            )
        })
    }

    /// What a restart has cost the server, by the persistent state of figure 2.
    fn losses(&self, has_snapshot: bool) -> Vec<Bilingual> {
        let Some((old, new)) = self.values else { return Vec::new() };
        let (server, term) = (self.server, new.current_term);
        let mut lost = Vec::new();
        if term < old.current_term {
            lost.push(both!("server {server} is back in term {term}", "服务器 {server} 退回到任期 {term}"));
        }
        if let Some(candidate) = old.voted_for.filter(|_| new.voted_for.is_none() && term <= old.current_term)
        {
            lost.push(both!(
                "server {server} has lost its vote for server {candidate}",
                "服务器 {server} 忘了自己曾投票给服务器 {candidate}"
            ));
        }
        if old.snapshot_index > 0 && !has_snapshot {
            lost.push(both!("server {server} has lost its snapshot", "服务器 {server} 丢失了快照"));
        }
        let deleted = self.deleted();
        if !deleted.is_empty() {
            let Bilingual { english, chinese, .. } = self.entries(old, &deleted);
            lost.push(both!("server {server} has lost {english}", "服务器 {server} 丢失了 {chinese}"));
        }
        let persistent = |own: &Values| {
            (own.current_term, own.voted_for, own.snapshot_index, own.snapshot_term, own.log.clone())
        };
        if lost.is_empty() && persistent(old) == persistent(new) {
            lost.push(match has_snapshot {
                true => both!(
                    "server {server} still has its term, vote, log and snapshot",
                    "服务器 {server} 的任期、投票、日志和快照都还在"
                ),
                false => both!(
                    "server {server} still has its term, vote and log",
                    "服务器 {server} 的任期、投票和日志都还在"
                ),
            });
        }
        lost
    }

    /// Some entries of a log by their commands, or by their number if one has no name.
    fn entries(&self, log: &Values, indexes: &[u64]) -> Bilingual {
        let name = |index: &u64| self.beat.observed.names.get(&(*index, log.term_at(*index)?)).cloned();
        match (indexes.iter().map(name).collect::<Option<Vec<_>>>(), indexes.len()) {
            (Some(names), _) => listed(&names),
            (None, 1) => both!("an entry", "1 个条目"),
            (None, count) => both!("{count} entries", "{count} 个条目"),
        }
    }
}

/// The indexes of the first log's entries that lie after the snapshots of both.
fn common_indexes(log: &Values, other: &Values) -> impl Iterator<Item = u64> + use<> {
    log.snapshot_index.max(other.snapshot_index) + 1..=log.end().0
}

fn applied_entries(applied: &[&Applied]) -> Option<Bilingual> {
    let (last, count) = (applied.last()?.index, applied.len());
    let named = |Applied { index, name, .. }: &Applied| {
        name.as_ref().map(|name| both!("{name} at index {index}", "{name}（索引 {index}）"))
    };
    Some(match applied.iter().map(|entry| named(entry)).collect::<Option<Vec<_>>>() {
        Some(all) if count <= COMMANDS_SHOWN => {
            let english = Vec::from_iter(all.iter().map(|entry| entry.english.clone()));
            let chinese = Vec::from_iter(all.iter().map(|entry| entry.chinese.as_str())).join("、");
            Bilingual::new(listed(&english).english, format!(" {chinese}"))
        }
        _ if count == 1 => both!("the entry at index {last}", "索引 {last} 的条目"),
        _ => both!("{count} entries, the last at index {last}", " {count} 个条目（到索引 {last} 为止）"),
    })
}
