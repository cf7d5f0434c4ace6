//! The moves of a service in words, in English and in Chinese.

use std::collections::BTreeSet;
use std::time::Duration;

use suite_protocol::narration::Bilingual;
use test_cluster::wording::operation_text;

use super::lab::{CONTROLLER, Lab};
use super::moves::{
    Action, Change, Filter, Group, Messages, Operation, Role, Submission, Trouble, TroubleKind, Verb, listed,
};
use super::wire::{LateRequest, TroubledCall};
use crate::shards::Configuration;

fn both(english: impl Into<String>, chinese: impl Into<String>) -> Bilingual {
    Bilingual::new(english, chinese)
}

pub(super) fn client(lab: &Lab, letter: char) -> Bilingual {
    match lab.is_controller(letter) {
        true => both(format!("controller {letter}"), format!("控制器 {letter}")),
        false => both(format!("clerk {letter}"), format!("clerk {letter}")),
    }
}

/// An operation as a call, such as `append(k, x)`.
pub(super) fn call(lab: &Lab, operation: &Operation) -> String {
    match (operation, operation.change(lab)) {
        (Operation::Get { key }, _) => operation_text("get", key, None, None),
        (Operation::Put { key, value, version }, _) => operation_text("put", key, Some(value), *version),
        (Operation::Append { key, value }, _) => operation_text("append", key, Some(value), None),
        (Operation::Submit(submission), _) => format!("submit({})", submission.number),
        (_, Some(Change::Join(ids))) => format!("join({})", listed(&ids, ", ")),
        (_, Some(Change::Leave(ids))) => format!("leave({})", listed(&ids, ", ")),
        (_, Some(Change::Move(shard, id))) if lab.has_controllers() => format!("move({shard}, {id})"),
        (_, Some(Change::Move(shard, id))) => format!("move_shard({shard}, {id})"),
        (_, None) => "query".to_owned(),
    }
}

/// `clerk A's get(k)`.
pub(super) fn operation_of(lab: &Lab, letter: char, operation: &Operation) -> Bilingual {
    let (Bilingual { english, chinese, .. }, call) = (client(lab, letter), call(lab, operation));
    both(format!("{english}'s {call}"), format!("{chinese} 的 {call}"))
}

/// The end of a `submit`. It has no `result` if its server has crashed.
pub(super) fn submit_ends(Bilingual { english, chinese, .. }: &Bilingual, result: Option<&str>) -> Bilingual {
    match result {
        Some(result) => both(format!("{english} returns {result}"), format!("{chinese} 返回 {result}")),
        None => both(format!("{english} ends with its server"), format!("{chinese} 随服务器一起终止")),
    }
}

/// A call of the client that reports call `client`, such as `clerk B's query`.
pub(super) fn call_of(client: &str, function: &str) -> Bilingual {
    let chinese = client.replace("controller", "控制器");
    both(format!("{client}'s {function}"), format!("{chinese} 的 {function}"))
}

/// The sentence of a move, without its trouble. `servers` are those that it acts on.
pub(super) fn of_move(lab: &Lab, action: &Action, servers: &[usize]) -> Bilingual {
    match *action {
        Action::Begin { client, ref operation, .. } => of_operation(lab, client, operation),
        Action::Cut(role, group) => {
            with_role(role, group, servers, ["is cut off from its peers", ""], "与同伴断开")
        }
        Action::Crash(role, group) => with_role(role, group, servers, ["crashes", "crash"], "崩溃"),
        Action::Restart(role, group) => {
            with_role(role, group, servers, ["crashes and restarts", "crash and restart"], "崩溃并重启")
        }
        Action::Elect(group) => with_role(
            Role::Follower,
            group,
            servers,
            ["is the only one that can ask for votes", ""],
            "单独参选",
        ),
        Action::JoinAll if servers.is_empty() => both("no server is cut off", "没有服务器被断开"),
        Action::JoinAll => {
            with_numbers(servers, ["reaches its peers again", "reach their peers again"], "与同伴恢复连接")
        }
        Action::RestartDown if servers.is_empty() => both("no server is down", "没有服务器停机"),
        Action::RestartDown => with_numbers(servers, ["restarts", "restart"], "重启"),
        Action::Snapshot(group) => {
            let [english, chinese] = of_group(group);
            both(
                format!("clerk S fills the log{english} with a long value, to cause snapshots"),
                format!("clerk S 用一个很长的值填满{chinese}日志，以触发快照"),
            )
        }
        Action::Filter(filter) => of_filter(filter),
        Action::Calm(None) if !lab.groups_hand_over() => {
            both("the calls of all clients get through again", "所有客户端的调用恢复畅通")
        }
        Action::Calm(None) => {
            both("the calls of all clients and groups get through again", "所有客户端和组的调用恢复畅通")
        }
        Action::Calm(Some(letter)) => {
            let Bilingual { english, chinese, .. } = client(lab, letter);
            both(format!("the calls of {english} get through again"), format!("{chinese} 的调用恢复畅通"))
        }
        Action::Release => both("the held messages are released", "放行被扣留的消息"),
        Action::Retire(letter) => {
            let Bilingual { english, chinese, .. } = client(lab, letter);
            both(format!("{english} stops for good"), format!("{chinese} 永久停止"))
        }
        Action::Sleep(time) => {
            both(format!("{} ms pass", time.as_millis()), format!("经过 {} ms", time.as_millis()))
        }
    }
}

fn of_operation(lab: &Lab, letter: char, operation: &Operation) -> Bilingual {
    let (Bilingual { english, chinese, .. }, call) = (client(lab, letter), call(lab, operation));
    let mut sentence = both(format!("{english} begins {call}"), format!("{chinese} 开始 {call}"));
    if let Operation::Submit(Submission { server, .. }) = operation {
        sentence.english += &format!(" on server {server}");
        sentence.chinese += &format!("，在服务器 {server} 上调用");
    }
    if let Operation::MoveShard { shard: key, .. } = operation {
        if key.parse::<usize>().is_err() {
            sentence.english += &format!(", for the shard with {key}");
            sentence.chinese += &format!("，该分片含有 {key}");
        }
    }
    sentence
}

/// The words after a noun that belongs to a group, and those before it in Chinese.
fn of_group(group: Group) -> [String; 2] {
    match group {
        None => Default::default(),
        Some(CONTROLLER) => [" of the controller".to_owned(), "控制器的".to_owned()],
        Some(id) => [format!(" of group {id}"), format!("组 {id} 的")],
    }
}

/// `does` has the singular and the plural of the verb.
fn with_role(role: Role, group: Group, servers: &[usize], does: [&str; 2], chinese: &str) -> Bilingual {
    let [of, its] = of_group(group);
    let (noun, chinese_noun) = match role {
        Role::All => {
            return both(format!("all servers{of} {}", does[1]), format!("{its}所有服务器{chinese}"));
        }
        Role::Server(server) => {
            return both(
                format!("server {server}{of} {}", does[0]),
                format!("{its}服务器 {server} {chinese}"),
            );
        }
        Role::Leader => ("the leader", "领导者"),
        Role::Follower => ("a follower", "跟随者"),
    };
    let server = servers[0];
    both(
        format!("server {server}, {noun}{of}, {}", does[0]),
        format!("{its}{chinese_noun}服务器 {server} {chinese}"),
    )
}

fn with_numbers(servers: &[usize], does: [&str; 2], chinese: &str) -> Bilingual {
    let numbers = Vec::from_iter(servers.iter().map(usize::to_string)).join("、");
    let verb = does[usize::from(servers.len() > 1)];
    both(format!("{} {verb}", test_runner::servers(servers)), format!("服务器 {numbers} {chinese}"))
}

fn of_filter(Filter { verb, messages, caller }: Filter) -> Bilingual {
    let (who, chinese_who) = match caller {
        Some(id) => (format!("group {id}"), format!("组 {id} ")),
        None => ("each group".to_owned(), "每个组".to_owned()),
    };
    let (what, chinese_what) = match messages {
        Messages::Requests => {
            (format!("the requests of {who} to other groups"), format!("{chinese_who}发给其他组的请求"))
        }
        Messages::Replies => {
            (format!("the replies of other groups to {who}"), format!("其他组给{chinese_who}的回复"))
        }
        Messages::Queries => {
            (format!("the queries of {who} to the controller"), format!("{chinese_who}向控制器的查询"))
        }
    };
    let (fate, chinese_fate) = match verb {
        Verb::Drop => ("are lost", "都会丢失"),
        Verb::Hold => ("are held", "都被扣留"),
        Verb::Copy => ("arrive, and a copy of each is held", "照常到达，并各有一份副本被扣留"),
    };
    both(format!("from now on, {what} {fate}"), format!("从现在起，{chinese_what}{chinese_fate}"))
}

/// The end of an operation's sentence. `None` if its trouble has hit no message.
pub(super) fn of_trouble(Trouble { kind, nth }: Trouble, hit: Option<TroubledCall>) -> Option<Bilingual> {
    let [request, reply] = match hit.filter(|_| nth > 1) {
        None => [both("its request", "它的请求"), both("the reply", "回复")],
        Some(TroubledCall { method, of_controller: Some(group), .. }) => {
            of_controllers_call(method, group, nth)
        }
        Some(TroubledCall { method, server, .. }) => [
            both(
                format!("its `{method}` to server {server} (call {nth})"),
                format!("它发给服务器 {server} 的 `{method}`（第 {nth} 次调用）"),
            ),
            both(
                format!("the reply of server {server} to its `{method}` (call {nth})"),
                format!("服务器 {server} 对它的 `{method}`（第 {nth} 次调用）的回复"),
            ),
        ],
    };
    let (subject, fate, chinese) = match kind {
        TroubleKind::ReachMinority => {
            return Some(both(
                "; its request reaches only servers that are cut off",
                "；它的请求只能到达被断开的服务器",
            ));
        }
        TroubleKind::ReachMajority => {
            return Some(both(", and reaches no server that is cut off", "，且联系不到被断开的服务器"));
        }
        _ if hit.is_none() => return None,
        TroubleKind::DropRequest => (request, "is lost", "丢失"),
        TroubleKind::DropReply => (reply, "is lost", "丢失"),
        TroubleKind::HoldRequest => (request, "is held", "被扣留"),
        TroubleKind::HoldReply => (reply, "is held", "被扣留"),
        TroubleKind::CopyRequest => (request, "arrives, and a copy is held", "到达，另有一份副本被扣留"),
        TroubleKind::CopyRequests => (
            request,
            "and all later ones arrive, and a copy of each is held",
            "及之后的请求都到达，并各有一份副本被扣留",
        ),
        TroubleKind::DropRequests => {
            (request, "is lost, and so are all later ones", "丢失，之后的请求也都丢失")
        }
        TroubleKind::DropLink => {
            (reply, "is lost, and so are all its later calls", "丢失，它之后的调用也都丢失")
        }
    };
    Some(both(format!("; {} {fate}", subject.english), format!("；{}{chinese}", subject.chinese)))
}

/// The request and the reply of a controller's call to a group, or to the store of the configurations.
fn of_controllers_call(method: &str, group: u64, nth: impl std::fmt::Display) -> [Bilingual; 2] {
    let (english, chinese) = match (group, method) {
        (CONTROLLER, "put") => {
            ("its write to the store of configurations".to_owned(), "它对配置存储的写入请求".to_owned())
        }
        (CONTROLLER, _) => {
            ("its request to the store of configurations".to_owned(), "它发给配置存储的请求".to_owned())
        }
        _ => (format!("its {method} request to group {group}"), format!("它发给组 {group} 的 {method} 请求")),
    };
    let (english, chinese) = (format!("{english} (call {nth})"), format!("{chinese}（第 {nth} 次调用）"));
    let reply = both(format!("the reply to {english}"), format!("{chinese}的回复"));
    [both(english, chinese), reply]
}

/// The end of the sentence of a move after which the next one does not wait.
pub(super) fn of_haste(time: Duration) -> Bilingual {
    let ms = time.as_millis();
    both(format!("; the next move follows after {ms} ms"), format!("；{ms} ms 后走下一步"))
}

/// The held requests that have gone to a new leader.
pub(super) fn of_redirection(requests: &[LateRequest]) -> Bilingual {
    let methods = BTreeSet::from_iter(requests.iter().map(|request| format!("`{}`", request.method.method)));
    let methods = Vec::from_iter(methods).join(", ");
    both(
        format!(
            "late requests ({methods}) go to the present leader, because their server has lost the lead or crashed"
        ),
        format!("迟到的请求（{methods}）转给现任领导者，因为原来的服务器已不再领导或崩溃过"),
    )
}

pub(super) fn not_elected(server: usize) -> Bilingual {
    both(format!("server {server} wins no election"), format!("服务器 {server} 没有赢得选举"))
}

/// The result of a change or a query, which is called `name`.
pub(super) fn change_returns(name: &Bilingual, result: Option<&str>, seen: &Configuration) -> Bilingual {
    let configuration = of_configuration(seen);
    let result = result.map(|result| format!(" {result}")).unwrap_or_default();
    both(
        format!("{} returns{result}; {}", name.english, configuration.english),
        format!("{} 返回{result}；{}", name.chinese, configuration.chinese),
    )
}

/// Such as "in configuration 2, group 100 has shards 0-2 and 4, group 101 has shard 3".
pub(super) fn of_configuration(configuration: &Configuration) -> Bilingual {
    let (mut english, mut chinese) = (Vec::new(), Vec::new());
    for id in configuration.groups.keys() {
        let shards = Vec::from_iter(
            (0..configuration.shards.len()).filter(|shard| configuration.shards[*shard] == *id),
        );
        let span = |series: &[usize]| match series {
            [first, .., last] => format!("{first}-{last}"),
            _ => series[0].to_string(),
        };
        let spans = Vec::from_iter(shards.chunk_by(|one, next| one + 1 == *next).map(span));
        let what = match &spans[..] {
            [] => "no shard".to_owned(),
            [only] if shards.len() == 1 => format!("shard {only}"),
            [only] => format!("shards {only}"),
            [others @ .., last] => format!("shards {} and {last}", others.join(", ")),
        };
        let what_in_chinese = match spans.is_empty() {
            true => "没有分片".to_owned(),
            false => format!("有分片 {}", spans.join("、")),
        };
        english.push(format!("group {id} has {what}"));
        chinese.push(format!("组 {id} {what_in_chinese}"));
    }
    let number = configuration.number;
    if english.is_empty() {
        return both(format!("configuration {number} has no group"), format!("配置 {number} 没有组"));
    }
    both(
        format!("in configuration {number}, {}", english.join(", ")),
        format!("在配置 {number} 中，{}", chinese.join("，")),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shards_are_listed_in_words() {
        let groups = [1, 2, 3, 4].map(|id| (id, Vec::new())).into();
        let told = of_configuration(&Configuration { number: 2, shards: vec![1, 1, 2, 1, 3, 3, 1], groups });
        assert_eq!(
            told.english,
            "in configuration 2, group 1 has shards 0-1, 3 and 6, group 2 has shard 2, group 3 has shards 4-5, \
             group 4 has no shard"
        );
        assert!(told.chinese.contains("组 1 有分片 0-1、3、6，"), "{}", told.chinese);
    }
}
