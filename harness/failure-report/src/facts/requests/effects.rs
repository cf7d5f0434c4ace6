//! The effects of the moves of a scenario: what the servers and the clerks did until the next move began.

use std::ops::Range;

use suite_protocol::narration::Bilingual;
use test_cluster::events::Number;
use test_cluster::text::{count, servers};

use super::exchange::Exchange;
use super::key::{Followed, Key};
use super::loads::Load;
use super::logs::Entry;
use super::{Operation, Requests};
use crate::facts::readings::result_in_chinese;
use crate::sort;

/// The part of a key by which the writes of the move `snapshot` are recognised. They only fill the log.
const FILLER: &str = "-fill-";

/// How many entries with a shard are shown for one move. A group that hangs may commit it again and again.
const INSTALLS_MAX: usize = 3;

/// The keys of the scenario's own operations.
pub(crate) fn keys<'r, 'a>(requests: &'r Requests<'a>) -> Vec<Key<'r, 'a>> {
    let own = requests.keys().into_iter().filter(|name| !name.contains(FILLER));
    own.map(|name| Key::of(name, requests)).collect()
}

/// The effects among these events and those that the player has `seen`, oldest first.
pub(crate) fn effects(
    requests: &Requests<'_>,
    keys: &[Key<'_, '_>],
    events: Range<Number>,
    seen: Vec<(Number, Bilingual)>,
) -> Vec<Bilingual> {
    let mut window = Window { requests, events, effects: seen };
    window.leaders();
    window.snapshots();
    for key in keys {
        key.operations.iter().for_each(|followed| window.operation(followed));
        window.shard(key);
    }
    sort::by_key(&mut window.effects, |(event, _)| *event);
    window.effects.dedup_by(|(_, one), (_, other)| one == other);
    window.effects.into_iter().map(|(_, effect)| effect).collect()
}

struct Window<'r, 'a> {
    requests: &'r Requests<'a>,
    events: Range<Number>,
    effects: Vec<(Number, Bilingual)>,
}

impl Window<'_, '_> {
    /// Adds an effect if its event is in the window.
    fn add(&mut self, event: Number, english: String, chinese: String) {
        self.effects.extend(self.events.contains(&event).then(|| (event, Bilingual::new(english, chinese))));
    }

    /// The last server of each group that has begun to send AppendEntries, after the first term.
    fn leaders(&mut self) {
        let (logs, events) = (&self.requests.logs, self.events.clone());
        for (_, members) in self.requests.groups.iter() {
            let reigns = members.filter_map(|server| Some((logs.reign(server, events.end - 1)?, server)));
            if let Some(((term @ 2.., since), server)) = reigns.max() {
                self.add(
                    since,
                    format!("server {server} acts as the leader of term {term}"),
                    format!("服务器 {server} 以任期 {term} 的领导者身份行事"),
                );
            }
        }
    }

    fn snapshots(&mut self) {
        let mut started = Vec::new();
        for Load { server, moment, is_restart, .. } in self.requests.loads() {
            match is_restart {
                true => started.extend(self.events.contains(&moment.number).then_some(server)),
                false => self.add(
                    moment.number,
                    format!("server {server} gets a snapshot"),
                    format!("服务器 {server} 收到快照"),
                ),
            }
        }
        if !started.is_empty() {
            let verb = if started.len() == 1 { "starts with a snapshot" } else { "start with snapshots" };
            let numbers = Vec::from_iter(started.iter().map(usize::to_string)).join("、");
            self.add(
                self.events.start,
                format!("{} {verb}", servers(&started)),
                format!("服务器 {numbers} 带着快照启动"),
            );
        }
    }

    /// An operation in English and in Chinese. The move that begins it has named its clerk and its arguments.
    fn name(&self, operation: &Operation<'_>) -> [String; 2] {
        match self.events.contains(&operation.asked.number) {
            true => [format!("the {}", operation.name), format!("该 {} ", operation.name)],
            false => [operation.to_string(), operation.to_string().replacen("'s ", " 的 ", 1) + " "],
        }
    }

    /// The first entry of an operation, if that is not committed.
    fn uncommitted(&mut self, followed: &Followed<'_, '_>, [it, chinese]: &[String; 2]) {
        let first = followed.copies.first().map(|first| first.entry);
        let Some(entry) = first.filter(|entry| entry.committed.is_none()) else { return };
        let (server, index, appended) = (entry.leader, entry.index, entry.appended.number);
        self.add(
            appended,
            format!("{it} enters the log of server {server} at index {index}"),
            format!("{chinese}被服务器 {server} 追加到索引 {index}"),
        );
        if let Some(lost) = followed.rival(entry, &self.requests.logs).and_then(|rival| rival.committed) {
            self.add(
                lost.number.max(appended),
                format!("{it} cannot stay at index {index}: another command is committed there"),
                format!("{chinese}无法留在索引 {index}：那里提交的是另一条命令"),
            );
        }
    }

    fn operation(&mut self, followed: &Followed<'_, '_>) {
        let (name, groups) = (self.name(followed.operation), self.requests.groups);
        self.uncommitted(followed, &name);
        let [it, chinese] = name;
        let is_refused = |attempt: &Exchange<'_>| {
            let is_at_leader = self.requests.logs.term_led(attempt.server, attempt.moment().number).is_some();
            !groups.is_single() && is_at_leader && followed.operation.goes_on_after(attempt)
        };
        let mut attempts = followed
            .operation
            .attempts
            .iter()
            .filter(|attempt| self.events.contains(&attempt.moment().number));
        let refused = attempts.rfind(|attempt| is_refused(attempt));
        let accepted = followed.committed().into_iter().filter(|copy| !is_refused(copy.attempt));
        let commits = accepted
            .enumerate()
            .filter_map(|(nth, copy)| Some((nth, copy.entry, copy.entry.committed?.number)));
        let commits = Vec::from_iter(commits.filter(|(.., event)| self.events.contains(event)));
        if let Some((attempt, group)) = refused.map(|attempt| (attempt, groups.id_of(attempt.server))) {
            self.add(
                attempt.moment().number,
                format!("group {group} answers {it} with {}", attempt.reply_text()),
                format!("{chinese}从组 {group} 得到回复 {}", attempt.reply_text()),
            );
        }
        // A clerk that hangs may get hundreds of copies committed, so the first two stand for all.
        for &(nth, Entry { index, group, .. }, event) in commits.iter().take(2) {
            let [again, once_more] = if nth > 0 { [" again", "再次"] } else { ["", ""] };
            let [commits, by] = match groups.is_single() {
                true => [format!("{it} is committed"), String::new()],
                false => [format!("group {group} commits {it}"), format!("被组 {group} ")],
            };
            self.add(
                event,
                format!("{commits}{again} at index {index}"),
                format!("{chinese}{once_more}{by}提交在索引 {index}"),
            );
        }
        if let [_, (.., event), _, ..] = commits[..] {
            let more = commits.len() - 2;
            self.add(
                event,
                format!("it is committed {}", count(more, "more time")),
                format!("之后又提交了 {more} 次"),
            );
        }
        if let Some(returned) = followed.operation.returned {
            let [result, in_chinese] = match self.requests.result_text(followed.operation) {
                Some(text) => [format!(" {text}"), result_in_chinese(&text)],
                None => Default::default(),
            };
            self.add(returned.number, format!("{it} returns{result}"), format!("{chinese}返回{in_chinese}"));
        }
    }

    /// Each new copy of a key's shard that leaves a group, and each one that enters a log.
    fn shard(&mut self, key: &Key<'_, '_>) {
        let name = key.name;
        for (position, transfer) in key.transfers.iter().enumerate() {
            let is_new = key.transfers[..position].iter().all(|other| other.bytes != transfer.bytes);
            if let Some(group) =
                transfer.sender().filter(|_| is_new).map(|server| self.requests.groups.id_of(server))
            {
                let [english, chinese] = match transfer.receiver() {
                    Some(_) => [
                        format!("group {group} sends the shard with {name}"),
                        format!("组 {group} 发出含有 {name} 的分片"),
                    ],
                    None => [
                        format!("group {group} gives the controller a copy of the shard with {name}"),
                        format!("组 {group} 把含有 {name} 的分片复制一份交给控制器"),
                    ],
                };
                self.add(transfer.sent().number, english, chinese);
            }
        }
        let mut installs = key.installs_before(self.events.end);
        installs.retain(|(entry, _)| !entry.is_committed_before(self.events.start));
        for (Entry { group, index, committed, .. }, _) in installs.into_iter().take(INSTALLS_MAX) {
            let commits = format!("group {group} commits the shard with {name} at index {index}");
            let chinese = format!("组 {group} 把含有 {name} 的分片提交在索引 {index}");
            self.add(committed.map_or(0, |moment| moment.number), commits, chinese);
        }
    }
}
