//! The sentence for a single move, in English and in Chinese.

use std::collections::BTreeSet;

use labrpc::Fate;
use suite_protocol::narration::Bilingual;

use super::effects::{Rpc, winners};
use super::language::{Action, Fact, Move, Statement};
use super::message::{Kind, Message};
use super::telling::Beat;

/// A longer list of commands is shown by its ends.
pub(super) const COMMANDS_SHOWN: usize = 3;

/// Formats a text in both languages.
macro_rules! both {
    ($english:literal, $chinese:literal) => {
        Bilingual::new(format!($english), format!($chinese))
    };
}
pub(super) use both;

/// The sentence for the move at this position, and the server that acts in it.
pub(super) fn of_move(beats: &[Beat], position: usize) -> (Option<usize>, Bilingual) {
    let beat = &beats[position];
    let of_message = |action| {
        let message = beat.message.as_ref()?;
        Some((Some(message.to), fate(beats, position, action, message)))
    };
    let described = match &beat.statement {
        _ if beat.is_skipped => skipped(beat).map(|text| (None, text)),
        Statement::Exchange(_) => beat.message.as_ref().map(|last| exchange(beats, position, last)),
        Statement::Move(Move::Message { action, .. }) => of_message(*action),
        Statement::Move(Move::Next) if beat.message.is_some() => of_message(Action::Deliver),
        _ => of_server(beat)
            .map(|(server, text)| (Some(server), text))
            .or_else(|| Some((None, of_cluster(&beat.statement).or_else(|| of_check(&beats[..=position]))?))),
    };
    // A student may have added any statement.
    described.unwrap_or_else(|| (None, Bilingual::new(&beat.text, &beat.text)))
}

/// The reason why the move of a `try` could not be made.
fn skipped(beat: &Beat) -> Option<Bilingual> {
    match &beat.statement {
        Statement::Start { leader, commands } => {
            let Bilingual { english, chinese, .. } = listed(commands);
            Some(both!(
                "server {leader} does not lead, so it cannot take {english}",
                "服务器 {leader} 不是领导者，无法接受命令 {chinese}"
            ))
        }
        Statement::Exchange(last) => {
            let (kind, from, to) = last.exact()?;
            let (caller, callee) = if kind.is_request() { (from, to) } else { (to, from) };
            let kind = kind_of_request(kind);
            let name = kind.in_words();
            let leads = beat.before.get(caller.parse::<usize>().ok()?)?.is_leader;
            Some(if !leads && matches!(kind, Kind::Append | Kind::Snapshot) {
                both!(
                    "server {caller} does not lead, so it sends server {callee} no {name}",
                    "服务器 {caller} 不是领导者，不会向服务器 {callee} 发送 {name}"
                )
            } else {
                both!(
                    "server {caller} sends server {callee} no {name}",
                    "服务器 {caller} 没有向服务器 {callee} 发送这种请求"
                )
            })
        }
        _ => None,
    }
}

/// The kind of a request, or of the request that a reply belongs to.
fn kind_of_request(kind: Kind) -> Kind {
    match kind {
        Kind::VoteReply => Kind::Vote,
        Kind::PreVoteReply => Kind::PreVote,
        Kind::AppendReply => Kind::Append,
        Kind::SnapshotReply => Kind::Snapshot,
        Kind::OtherReply => Kind::Other,
        request => request,
    }
}

/// An exchange by its RPCs, and the server that receives them. Of those before the last, it leaves out the ones that
/// only prepare the way: heartbeats that are accepted, and pre-votes that are granted.
fn exchange(beats: &[Beat], position: usize, last: &Message) -> (Option<usize>, Bilingual) {
    let beat = &beats[position];
    let [caller, callee] = last.ends_of_call();
    let matters = |sent: &&Message| {
        let is_preparation =
            sent.kind == Kind::PreVote || sent.kind == Kind::Append && sent.commands.is_empty();
        let is_accepted = beat.reply_to(sent).is_some_and(|reply| reply.yes);
        sent.kind.is_request() && sent.call != last.call && !(is_preparation && is_accepted)
    };
    let earlier = beat.observed.delivered.iter().filter(matters);
    let mut rpcs = Vec::from_iter(earlier.map(|sent| (request(beats, position, sent), beat.reply_to(sent))));
    // A reply has the fields of its request.
    let asked = Message {
        kind: kind_of_request(last.kind),
        from: caller,
        to: callee,
        term: last.asked_in,
        ..last.clone()
    };
    let reply = if last.kind.is_request() { beat.reply_to(last) } else { Some(last) };
    rpcs.push((request(beats, position, &asked), reply));
    let mut text = handled(callee, &rpcs[0].0, rpcs[0].1);
    for (request, reply) in &rpcs[1..] {
        let Bilingual { english, chinese, .. } = treatment(request, *reply);
        text.english += &format!("; then it {english}");
        text.chinese += &format!("，接着{chinese}");
    }
    (Some(callee), if last.kind.is_request() { text } else { with_reply(&text, beat, caller) })
}

fn handled(server: usize, request: &Bilingual, reply: Option<&Message>) -> Bilingual {
    let Bilingual { english, chinese, .. } = treatment(request, reply);
    both!("server {server} {english}", "服务器 {server} {chinese}")
}

/// Describes how a server handles a request, from its reply. If the handler panics or returns an error, its reply
/// has no content, and so none of these kinds.
fn treatment(request: &Bilingual, reply: Option<&Message>) -> Bilingual {
    let Bilingual { english, chinese, .. } = request;
    match reply.map(|reply| (reply.kind, reply.yes)) {
        Some((Kind::VoteReply | Kind::PreVoteReply, true)) => both!("grants {english}", "同意了{chinese}"),
        Some((Kind::AppendReply, true)) => both!("accepts {english}", "接受了{chinese}"),
        Some((Kind::VoteReply | Kind::PreVoteReply | Kind::AppendReply, false)) => {
            both!("rejects {english}", "拒绝了{chinese}")
        }
        _ => both!("gets {english}", "收到{chinese}"),
    }
}

/// Adds to the sentence for a request that its reply reaches `caller` in the move `arrival`.
pub(super) fn with_reply(request: &Bilingual, arrival: &Beat, caller: usize) -> Bilingual {
    let Bilingual { english, chinese, .. } = request;
    match arrival.is_won_by(caller) {
        true => both!(
            "{english}; the reply arrives, and {caller} leads",
            "{chinese}；服务器 {caller} 收到回复，当选领导者"
        ),
        false => both!("{english}; the reply arrives", "{chinese}；服务器 {caller} 收到回复"),
    }
}

/// A move that concerns one server, which it names by its number.
fn of_server(beat: &Beat) -> Option<(usize, Bilingual)> {
    use Statement::*;
    let name = match &beat.statement {
        Move(self::Move::Timeout(name)) | Resume(name) | Snapshot(name) | Start { leader: name, .. } => name,
        Offer { server, .. } | Preempt { server, .. } | LateSnapshot { server, .. } => server,
        Restart(names) | Crash(names) | Cut(names) | Join(names) | Busy(names) if names.len() == 1 => {
            &names[0]
        }
        Tempo { ppm: 1.., servers } if servers.len() == 1 => &servers[0],
        _ => return None,
    };
    let server: usize = name.parse().ok()?;
    let before = beat.before.get(server)?;
    let text = match &beat.statement {
        Start { commands, .. } => {
            let noun = if commands.len() == 1 { "command" } else { "commands" };
            let Bilingual { english, chinese, .. } = listed(commands);
            both!("server {server} gets the {noun} {english}", "服务器 {server} 收到命令 {chinese}")
        }
        Offer { command, .. } if before.is_leader => {
            both!("server {server} gets the command {command}", "服务器 {server} 收到命令 {command}")
        }
        Offer { command, .. } => both!(
            "server {server}, which does not lead, gets the command {command}",
            "服务器 {server} 不是领导者，却收到命令 {command}"
        ),
        Restart(_) if before.is_down => both!("server {server} restarts", "服务器 {server} 重启"),
        Restart(_) => both!("server {server} crashes and restarts", "服务器 {server} 崩溃后重启"),
        Crash(_) => both!("server {server} crashes", "服务器 {server} 崩溃"),
        Cut(_) => both!("server {server} is cut off from all others", "服务器 {server} 与其他服务器断开"),
        Join(_) => both!("server {server} is connected again", "服务器 {server} 重新连上网络"),
        Preempt { nth, .. } => both!(
            "from now, unlock number {nth} on server {server} stalls its thread",
            "从现在起，服务器 {server} 上第 {nth} 次释放锁的线程会停顿"
        ),
        Resume(_) => {
            both!("the stalled thread of server {server} goes on", "服务器 {server} 上停顿的线程继续运行")
        }
        Snapshot(_) => {
            both!("the service of server {server} makes a snapshot", "服务器 {server} 的上层服务生成快照")
        }
        LateSnapshot { command, .. } => both!(
            "the service of server {server} makes a snapshot up to {command}",
            "服务器 {server} 的上层服务生成到 {command} 为止的快照"
        ),
        Busy(_) => both!("the service of server {server} becomes slow", "服务器 {server} 的上层服务变慢"),
        Tempo { .. } => {
            both!("from now, the clock of server {server} runs fast", "从现在起，服务器 {server} 的时钟变快")
        }
        _ => timeout(beat, server),
    };
    Some((server, text))
}

/// A move that concerns the network or the time.
fn of_cluster(statement: &Statement) -> Option<Bilingual> {
    Some(match statement {
        Statement::Recover => both!("all faults end", "所有故障结束"),
        Statement::Pause => both!("the cluster is paused", "集群暂停"),
        Statement::Move(Move::Next) => {
            both!("time passes until a server sends a message", "时间流逝，直到某台服务器发出消息")
        }
        Statement::Sleep(time) => {
            let ms = time.as_millis();
            both!("the cluster runs for {ms} ms", "集群运行 {ms} ms")
        }
        Statement::Partition(sides) => {
            let sides = Vec::from_iter(sides.iter().map(|side| format!("{{{}}}", side.join(", ")))).join(" ");
            both!(
                "only the servers on one side reach each other: {sides}",
                "只有同一分区的服务器互通：{sides}"
            )
        }
        Statement::Join(names) if names == &["all"] => {
            both!("all servers are connected again", "所有服务器重新连上网络")
        }
        Statement::Calm => both!(
            "no message is dropped or held any more, and cut links work again",
            "不再丢弃或扣留消息，切断的链路也已恢复"
        ),
        Statement::Rule(Fate::Drop(_), pattern) => {
            let (_, from, to) = pattern.unconditional().filter(|(kind, ..)| *kind == Kind::Append)?;
            let [from, to] = [from, to].map(|end| match end {
                Some(server) => both!("server {server}", "服务器 {server} "),
                None => both!("any server", "任何服务器"),
            });
            Bilingual::new(
                format!("from now, each AppendEntries from {} to {} is lost", from.english, to.english),
                format!("从现在起，{}发给{}的 AppendEntries 都会丢失", from.chinese, to.chinese),
            )
        }
        Statement::CutLink([one, other]) => both!(
            "the link between servers {one} and {other} is cut",
            "服务器 {one} 和 {other} 之间的链路断开"
        ),
        Statement::JoinLink([one, other]) => both!(
            "the link between servers {one} and {other} works again",
            "服务器 {one} 和 {other} 之间的链路恢复"
        ),
        _ => return None,
    })
}

/// A check is no event, so its sentence says what was found. It is the last of these moves.
fn of_check(beats: &[Beat]) -> Option<Bilingual> {
    let beat = beats.last()?;
    Some(match &beat.statement {
        Statement::MustLeader { .. } if winners(beat).is_empty() => {
            both!("the cluster runs on, and elects no new leader", "集群继续运行，没有选出新的领导者")
        }
        Statement::MustLeader { .. } => {
            both!("the cluster runs on, and elects a leader", "集群继续运行，选出了领导者")
        }
        Statement::MustFact(Fact::Applied { command, servers }) => {
            let all = beats.iter().flat_map(|beat| &beat.observed.applied);
            let appliers = all.filter(|entry| entry.name.as_ref() == Some(command)).map(|entry| entry.server);
            let appliers = Vec::from_iter(BTreeSet::from_iter(appliers));
            let english = test_runner::servers(&appliers);
            let chinese = Vec::from_iter(appliers.iter().map(ToString::to_string)).join("、");
            match appliers.len() {
                0 => both!(
                    "the cluster runs on, and no server applies {command}",
                    "集群继续运行，没有服务器应用 {command}"
                ),
                count if count < *servers => both!(
                    "the cluster runs on, and {command} is applied only by {english}",
                    "集群继续运行，应用了 {command} 的只有服务器 {chinese}"
                ),
                _ => both!(
                    "the cluster runs until {command} is applied by {english}",
                    "集群继续运行，直到服务器 {chinese} 应用了 {command}"
                ),
            }
        }
        Statement::Expect(Fact::Leads { server, term })
        | Statement::MustPromptly(Fact::Leads { server, term }) => {
            let view = beat.after.get(server.parse::<usize>().ok()?)?;
            if view.is_leader && !view.is_down && view.term == term.parse::<u64>().ok()? {
                both!("now server {server} leads term {term}", "此时服务器 {server} 是任期 {term} 的领导者")
            } else {
                both!(
                    "now server {server} does not lead term {term}",
                    "此时服务器 {server} 不是任期 {term} 的领导者"
                )
            }
        }
        _ => return None,
    })
}

fn timeout(beat: &Beat, server: usize) -> Bilingual {
    let sent = |kind| beat.sent.iter().find(|message| message.from == server && message.kind == kind);
    let sends = |kind| sent(kind).is_some();
    if let Some(Message { term, .. }) = sent(Kind::Vote) {
        both!(
            "server {server} times out, and asks for votes in term {term}",
            "服务器 {server} 超时，发起任期 {term} 的选举"
        )
    } else if sends(Kind::PreVote) {
        both!("server {server} times out, and asks for pre-votes", "服务器 {server} 超时，请求预投票")
    } else if let Some(Message { kind, term, .. }) = sent(Kind::Append).or(sent(Kind::Snapshot)) {
        // Such a message from a server that does not say that it leads may be the very mistake.
        if beat.before[server].is_leader {
            return both!("the heartbeat timer of server {server} fires", "服务器 {server} 的心跳定时器触发");
        }
        let name = kind.in_words();
        both!(
            "the timer of server {server} fires, and it sends {name} of term {term}",
            "服务器 {server} 的定时器触发，它发出任期 {term} 的 {name}"
        )
    } else {
        both!("the timer of server {server} fires", "服务器 {server} 的定时器触发")
    }
}

/// The sentence for a move that acts on a message.
fn fate(beats: &[Beat], position: usize, action: Action, message: &Message) -> Bilingual {
    let (beat, Message { from, to, .. }) = (&beats[position], message);
    let named =
        if message.kind.is_request() { request(beats, position, message) } else { reply(beats, message) };
    let Bilingual { english: name, chinese, .. } = &named;
    let chinese_spaced = spaced(chinese);
    match action {
        // The receiver may have crashed or been cut off while the message waited.
        Action::Deliver if beat.observed.delivered.iter().all(|arrived| arrived.id != message.id) => {
            both!("{name} does not reach server {to}", "{chinese_spaced}没有到达服务器 {to}")
        }
        Action::Deliver if !message.kind.is_request() && beat.is_won_by(*to) => {
            both!("server {to} gets {name}, and leads", "服务器 {to} 收到{chinese}，当选领导者")
        }
        Action::Deliver => handled(*to, &named, beat.reply().filter(|_| message.kind.is_request())),
        Action::Discard | Action::DiscardNow => loss(message, &named, &beat.observed.rpc),
        Action::Duplicate => both!(
            "the network copies {name} on its way from {from} to {to}",
            "{chinese_spaced}在发往服务器 {to} 的途中被复制了一份"
        ),
        Action::Delay => both!(
            "the network delays {name} on its way from {from} to {to}",
            "{chinese_spaced}在发往服务器 {to} 的途中被延迟"
        ),
    }
}

/// The sentence for a message that is dropped. If its RPC has copies, another one may have arrived, or may still do so.
fn loss(message: &Message, Bilingual { english: name, chinese, .. }: &Bilingual, rpc: &Rpc) -> Bilingual {
    let (to, chinese_spaced) = (message.to, spaced(chinese));
    match message.kind.is_request() {
        true if rpc.has_copies => both!(
            "one copy of {name} is lost on its way to server {to}",
            "{chinese_spaced}有一份在发往服务器 {to} 的途中丢失了"
        ),
        true => both!("server {to} never gets {name}", "服务器 {to} 没有收到{chinese}"),
        false if rpc.has_copies || rpc.may_be_over => both!(
            "the network drops {name} on its way to server {to}",
            "{chinese_spaced}在发往服务器 {to} 的途中被丢弃"
        ),
        false => both!(
            "{name} is lost, and the RPC of server {to} fails",
            "{chinese_spaced}丢失了，服务器 {to} 的这次 RPC 失败"
        ),
    }
}

/// A request by its kind, its sender and the fields that matter.
fn request(beats: &[Beat], position: usize, message: &Message) -> Bilingual {
    let Message { kind, from, to, term, prev, last, commit, .. } = *message;
    let mut delivered = beats[..position].iter().filter_map(Beat::arrived);
    let mut same_way = delivered.clone().filter(|earlier| earlier.ends_of_call() == [from, to]);
    let is_exchange = matches!(beats[position].statement, Statement::Exchange(_));
    let (age, sent) = if !is_exchange && delivered.any(|earlier| earlier.call == message.call) {
        ("repeated ", "重复发来")
    } else if same_way.any(|earlier| earlier.call > message.call) {
        ("older ", "早先发出")
    } else {
        ("", "")
    };
    let mut details = Vec::new();
    if matches!(kind, Kind::Vote | Kind::PreVote) {
        details.push(both!(" for term {term}", "任期 {term}"));
    } else if matches!(kind, Kind::Append | Kind::Snapshot) && term < beats[position].before[to].term {
        details.push(both!(" of term {term}", "任期 {term}"));
    }
    let names = Vec::from_iter(message.commands.iter().map(|bytes| command_name(bytes)));
    if kind == Kind::Append && !names.is_empty() {
        let Bilingual { english, chinese, .. } = listed(&names);
        details.push(both!(" with {english}", "携带 {chinese}"));
    }
    let (previous, last) = (prev.0, last.0);
    if kind == Kind::Append && previous > 0 {
        details.push(both!(" after index {previous}", "接在索引 {previous} 之后"));
    }
    let is_about_commit = position + 1 == beats.len() || names.is_empty() && (is_exchange || commit > last);
    if kind == Kind::Append && commit > 0 && is_about_commit {
        details.push(both!(", commit {commit}", "leaderCommit 为 {commit}"));
    }
    if kind == Kind::Snapshot {
        details.push(both!(" up to index {last}", "到索引 {last} 为止"));
    }
    let (what, chinese_what) = match kind {
        Kind::Vote => ("RequestVote", "投票请求"),
        Kind::PreVote => ("pre-vote", "预投票请求"),
        Kind::Snapshot => ("InstallSnapshot", " InstallSnapshot"),
        Kind::Append if names.is_empty() => ("heartbeat", "心跳"),
        Kind::Append => ("AppendEntries", " AppendEntries"),
        _ => ("RPC of your own kind", "自定义 RPC"),
    };
    let english = String::from_iter(details.iter().map(|detail| &*detail.english));
    let chinese = Vec::from_iter(details.iter().map(|detail| &*detail.chinese)).join("，");
    let chinese = if chinese.is_empty() { chinese } else { format!("（{chinese}）") };
    both!("{from}'s {age}{what}{english}", "服务器 {from} {sent}的{chinese_what}{chinese}")
}

/// A reply, by the move in which it was made.
fn reply(beats: &[Beat], message: &Message) -> Bilingual {
    let is_of_call = |sent: &Message| sent.call == message.call && !sent.kind.is_request();
    let has_made =
        |beat: &&Beat| beat.sent.iter().any(|sent| sent.id == message.id) && beat.reply().is_some();
    let made =
        beats.iter().find(has_made).or_else(|| beats.iter().find(|beat| beat.sent.iter().any(is_of_call)));
    let from = message.from;
    match made {
        Some(Beat { number, .. }) => {
            both!("{from}'s reply from move {number}", "服务器 {from} 在第 {number} 步的回复")
        }
        None => both!("{from}'s reply", "服务器 {from} 的回复"),
    }
}

/// Chinese needs a space between a Latin word and the next character.
fn spaced(chinese: &str) -> String {
    let space = if chinese.ends_with(|last: char| last.is_ascii()) { " " } else { "" };
    format!("{chinese}{space}")
}

/// A solution may add entries of its own, with any bytes.
fn command_name(bytes: &[u8]) -> String {
    let is_name =
        |name: &&str| !name.is_empty() && name.len() < 10 && name.chars().all(char::is_alphanumeric);
    std::str::from_utf8(bytes).ok().filter(is_name).unwrap_or("?").to_owned()
}

pub(super) fn listed(names: &[String]) -> Bilingual {
    match names {
        [first, .., last] if names.len() > COMMANDS_SHOWN => both!("{first} to {last}", "{first} 到 {last}"),
        [others @ .., last] if !others.is_empty() => {
            let (english, chinese) = (others.join(", "), others.join("、"));
            both!("{english} and {last}", "{chinese} 和 {last}")
        }
        _ => Bilingual::new(names.concat(), names.concat()),
    }
}
