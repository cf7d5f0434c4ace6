//! The actions of servers, as their messages show it, in the terms of figure 2.

use std::collections::BTreeSet;

use labcluster::events::cluster_state::{Changes, Standing};
use labcluster::events::{Content, Event, EventKind, Number, Party};
use litemap::LiteMap;

use super::scene::Scene;
use super::variables::Variable;

/// Something that a server did, as its messages show.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Deed {
    GrantsVote,
    RefusesVote,
    Stands,
    WinsAgain,
    FollowsLeader,
    HearsNewerTerm,
    HearsOlderTerm,
    HearsLateReply,
}

/// A deed between the events `begun` and `ended`. The server's term and vote have not changed from `since` to `begun`.
pub(super) struct Occasion {
    pub(super) deed: Deed,
    pub(super) server: usize,
    pub(super) since: Number,
    pub(super) begun: Number,
    pub(super) ended: Number,
}

impl Deed {
    pub(super) fn text(self) -> &'static str {
        match self {
            Deed::GrantsVote => "granted a vote",
            Deed::RefusesVote => "refused a vote",
            Deed::Stands => "began an election",
            Deed::WinsAgain => "won another election",
            Deed::FollowsLeader => "accepted the leader's AppendEntries",
            Deed::HearsNewerTerm => "took a message of a newer term",
            Deed::HearsOlderTerm => "took a request of an older term",
            Deed::HearsLateReply => "took the reply to a request of an older term",
        }
    }

    /// The variable by which a server decides on the deed.
    pub(super) fn tested(self) -> Option<Variable> {
        match self {
            Deed::GrantsVote => Some(Variable::Vote),
            Deed::Stands | Deed::WinsAgain => None,
            _ => Some(Variable::Term),
        }
    }
}

/// The deeds up to the failure, oldest first.
pub(super) fn occasions(scene: &Scene<'_>) -> Vec<Occasion> {
    let (mut picture, mut occasions) = (scene.events.before().clone(), Vec::new());
    let (mut changed, mut reigns) = (LiteMap::new_vec(), BTreeSet::new());
    for event in scene.events.kept().take_while(|it| it.number <= scene.leads.until) {
        let before = Vec::from_iter(picture.servers.iter().map(|it| it.is));
        picture.see(event, &mut Changes::default());
        let seen = event.seen();
        let mut deed = deed_in(event, &before);
        if let Some((life, _, Content::AppendEntries(sent))) = seen.sent {
            let has_led = reigns.iter().any(|(other, _)| *other == life);
            deed = (reigns.insert((life, sent.term)) && has_led).then_some((Deed::WinsAgain, life.server));
        }
        if let Some((deed, server)) = deed {
            let since = changed.get(&server).copied().unwrap_or(0);
            let (begun, ended) = match (seen.answer, seen.sent) {
                (Some(answer), _) => (answer.begun + 1, event.number),
                (None, Some(_)) => (event.number, event.number),
                (None, None) => (event.number + 1, event.number + 1),
            };
            occasions.push(Occasion { deed, server, since: since.min(begun), begun, ended });
        }
        for (server, (was, peer)) in before.iter().zip(&picture.servers).enumerate() {
            if (was.term, was.voted_for) != (peer.is.term, peer.is.voted_for) {
                changed.insert(server, event.number + 1);
            }
        }
    }
    occasions
}

/// The deed that an event shows, and its server. `before` has the standing of each server before the event.
fn deed_in(event: &Event, before: &[Standing]) -> Option<(Deed, usize)> {
    let (seen, EventKind::Message(message)) = (event.seen(), &event.what) else { return None };
    let (Party::Server(from), Party::Server(to)) = (message.from, message.to) else { return None };
    let (sender, receiver, term) =
        (before.get(from.server)?, before.get(to.server)?, message.content.term()?);
    if seen.sent.is_some() {
        let has_voted_for = |server| sender.term >= term && sender.voted_for == Some(server);
        let deed = match &*message.content {
            Content::RequestVoteReply(reply) if !reply.granted => Deed::RefusesVote,
            Content::RequestVoteReply(_) if !has_voted_for(to.server) => Deed::GrantsVote,
            Content::RequestVote(_) if term > sender.term => Deed::Stands,
            Content::AppendEntriesReply(reply) if reply.success => Deed::FollowsLeader,
            _ => return None,
        };
        return Some((deed, from.server));
    }
    let asked = message.answers.as_ref().and_then(|it| it.request.term());
    let deed = match asked {
        _ if message.step != labrpc::Step::Delivered => return None,
        _ if term > receiver.term => Deed::HearsNewerTerm,
        Some(asked) if asked < receiver.term => Deed::HearsLateReply,
        None if term < receiver.term => Deed::HearsOlderTerm,
        _ => return None,
    };
    Some((deed, to.server))
}
