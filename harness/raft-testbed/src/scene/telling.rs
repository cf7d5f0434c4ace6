//! Describes the moves of a counterexample in words, with the values that they change.
//!
//! Moves that belong together share a line: an election, or a request and its reply. The last move always has its
//! own line, because it is the one that goes wrong. The numbers are those of `cargo lab play`.

use std::ops::Range;
use std::time::Duration;

use suite_protocol::narration::{Bilingual, NarratedMove};
use test_runner::events::IdleState;

use super::effects::{self, Observed};
use super::language::{Action, Move, Statement};
use super::message::{Kind, Message};
use super::sentences::{self, both};

/// The column of a line's values, counted from the start of its sentence, unless the sentence is longer.
const VALUES_AT: usize = 56;

/// One move, with its effects.
pub(super) struct Beat {
    /// Its number in `cargo lab play`.
    pub(super) number: usize,
    /// The number of the next event at its beginning, and the time.
    pub(super) event: u64,
    pub(super) at: Duration,
    pub(super) statement: Statement,
    /// The statement as it is written.
    pub(super) text: String,
    /// The message that the move acts on.
    pub(super) message: Option<Message>,
    /// The messages that were sent during the move.
    pub(super) sent: Vec<Message>,
    pub(super) observed: Observed,
    /// Each server before the move, and after it.
    pub(super) before: Vec<View>,
    pub(super) after: Vec<View>,
    /// The links that are cut after the move.
    pub(super) cut_links: Vec<[usize; 2]>,
    /// Whether it is a `try` whose move could not be made.
    pub(super) is_skipped: bool,
}

/// A server between two moves.
#[derive(Clone, Default)]
pub(super) struct View {
    pub(super) term: u64,
    pub(super) is_leader: bool,
    pub(super) is_down: bool,
    /// Its variables after its last action, if it shows them.
    pub(super) own: Option<IdleState>,
    /// Names and values that are shown whenever they change.
    pub(super) values: Vec<(&'static str, String)>,
    /// Those that are shown only if the last move changes them.
    pub(super) details: Vec<(&'static str, String)>,
}

/// The sentence for one or more moves.
struct Sentence {
    moves: usize,
    text: Bilingual,
    /// The server whose values need no label.
    subject: Option<usize>,
    /// Whether the sentence needs no values beside it.
    says_all: bool,
}

/// The sentences of all moves. Each has the positions of its moves.
fn sentences(beats: &[Beat]) -> Vec<(Range<usize>, Sentence)> {
    let (mut sentences, mut first) = (Vec::new(), 0);
    while first < beats.len() {
        let before_last = &beats[..beats.len() - 1];
        let together = election(&before_last[first..]).or_else(|| round_trip(before_last, first));
        let sentence = together.unwrap_or_else(|| single(beats, first));
        let moves = first..first + sentence.moves;
        first = moves.end;
        sentences.push((moves, sentence));
    }
    sentences
}

/// A numbered line for each move, or group of moves.
pub(super) fn tell(beats: &[Beat]) -> Vec<String> {
    let line = |(moves, sentence): (Range<usize>, Sentence)| {
        let (first, last) = (beats[moves.start].number, beats[moves.end - 1].number);
        let number = if first == last { first.to_string() } else { format!("{first}-{last}") };
        let values = if sentence.says_all { String::new() } else { changes(beats, moves, sentence.subject) };
        format!("{number:>7}  {:<VALUES_AT$}  {values}", sentence.text.english).trim_end().to_owned()
    };
    sentences(beats).into_iter().map(line).collect()
}

/// The same sentences for the page, which also steps through the single moves of a group.
pub(super) fn narrate(beats: &[Beat]) -> Vec<NarratedMove> {
    let narrated = |(position, beat): (usize, &Beat)| {
        let mut made = NarratedMove::default();
        (made.number, made.statement, made.event, made.at) =
            (beat.number, beat.text.clone(), beat.event, beat.at);
        (made.server, made.sentence) = sentences::of_move(beats, position);
        made.effects = effects::of_move(beat, made.server);
        made.message = beat.message.as_ref().map(|message| message.id.0);
        made.cut_links.clone_from(&beat.cut_links);
        made.is_skipped = beat.is_skipped;
        made
    };
    let mut all = Vec::from_iter(beats.iter().enumerate().map(narrated));
    for (moves, sentence) in sentences(beats).into_iter().filter(|(moves, _)| moves.len() > 1) {
        all[moves.start].group = Some((sentence.text, moves.len()));
    }
    all
}

/// A timeout, and the requests and granted votes by which the server wins.
fn election(beats: &[Beat]) -> Option<Sentence> {
    let (timeout, rest) = beats.split_first()?;
    let candidate = timed_out(timeout).filter(|server| !timeout.before[*server].is_leader)?;
    let (mut voters, mut unanswered) = (Vec::new(), 0_i32);
    for (position, beat) in rest.iter().enumerate() {
        let is_exchange = matches!(beat.statement, Statement::Exchange(_));
        let message = beat.arrived()?;
        match message.kind {
            Kind::VoteReply if is_exchange && message.to == candidate && message.yes => {}
            Kind::Vote | Kind::PreVote if message.from == candidate => unanswered += 1,
            Kind::VoteReply | Kind::PreVoteReply if message.to == candidate && message.yes => unanswered -= 1,
            _ => return None,
        }
        let View { term, is_leader, .. } = beat.after[candidate];
        if message.kind == Kind::VoteReply {
            // A vote of an earlier term deserves its own line.
            (message.asked_in == term).then(|| voters.push(message.from))?;
        }
        if is_leader {
            let votes = if voters.len() == 1 { "vote" } else { "votes" };
            let english = test_runner::servers(&voters);
            let chinese = Vec::from_iter(voters.iter().map(ToString::to_string)).join("、");
            let text = both!(
                "server {candidate} times out, and wins term {term} with the {votes} of {english}",
                "服务器 {candidate} 超时，得到服务器 {chinese} 的选票，当选任期 {term} 的领导者"
            );
            let sentence = Sentence { moves: position + 2, text, subject: Some(candidate), says_all: true };
            return (unanswered == 0).then_some(sentence);
        }
    }
    None
}

/// A request that is delivered, and then its reply.
fn round_trip(beats: &[Beat], first: usize) -> Option<Sentence> {
    let (request, reply) = (beats.get(first)?.delivered()?, beats.get(first + 1)?.delivered()?);
    if !request.kind.is_request() || beats[first].reply()?.id != reply.id {
        return None;
    }
    let alone = single(beats, first);
    let text = sentences::with_reply(&alone.text, &beats[first + 1], reply.to);
    Some(Sentence { moves: 2, text, ..alone })
}

fn single(beats: &[Beat], position: usize) -> Sentence {
    let (subject, text) = sentences::of_move(beats, position);
    // Everything changes during a recovery.
    Sentence { moves: 1, text, subject, says_all: matches!(beats[position].statement, Statement::Recover) }
}

fn timed_out(beat: &Beat) -> Option<usize> {
    let Statement::Move(Move::Timeout(name)) = &beat.statement else { return None };
    name.parse().ok()
}

/// The values that these moves have changed, first those of the subject.
fn changes(beats: &[Beat], moves: Range<usize>, subject: Option<usize>) -> String {
    let (before, after) = (&beats[moves.start].before, &beats[moves.end - 1].after);
    let of_server = |server: usize| {
        let (old, new) = (before.get(server)?, after.get(server)?);
        let details = if moves.end == beats.len() { &new.details[..] } else { &[] };
        let is_new = |value: &&(&str, String)| !old.values.contains(value) && !old.details.contains(value);
        let changed =
            new.values.iter().chain(details).filter(is_new).map(|(name, value)| format!("{name}: {value}"));
        let text = Some(Vec::from_iter(changed).join(", ")).filter(|text| !text.is_empty())?;
        Some(if Some(server) == subject { text } else { format!("server {server}'s {text}") })
    };
    let others = (0..after.len()).filter(|server| Some(*server) != subject);
    Vec::from_iter(subject.into_iter().chain(others).filter_map(of_server)).join("; ")
}

impl Beat {
    /// The message that the move delivers.
    pub(super) fn delivered(&self) -> Option<&Message> {
        let is_delivery = matches!(
            self.statement,
            Statement::Move(Move::Message { action: Action::Deliver, .. } | Move::Next)
        );
        self.message.as_ref().filter(|_| is_delivery)
    }

    /// The same, or the last message of an exchange.
    pub(super) fn arrived(&self) -> Option<&Message> {
        let is_exchange = matches!(self.statement, Statement::Exchange(_));
        if is_exchange { self.message.as_ref() } else { self.delivered() }
    }

    /// The reply to the request that the move delivers, if it came at once.
    pub(super) fn reply(&self) -> Option<&Message> {
        self.reply_to(self.delivered()?)
    }

    /// The reply to a request, if it was sent during the move.
    pub(super) fn reply_to(&self, request: &Message) -> Option<&Message> {
        self.sent.iter().find(|sent| sent.call == request.call && !sent.kind.is_request())
    }

    pub(super) fn is_won_by(&self, server: usize) -> bool {
        !self.before[server].is_leader && self.after[server].is_leader
    }
}

#[cfg(test)]
mod tests {
    use labrpc::{CallId, MessageId};
    use test_runner::events::Values;

    use super::*;
    use crate::scene::language::Line;
    use crate::scene::message::Place;

    /// A message of term 1. Its reply has the same RPC, and the next id.
    fn message(call: u64, kind: Kind, from: usize, to: usize, commands: &[&str]) -> Message {
        Message {
            id: MessageId(2 * call + u64::from(!kind.is_request())),
            call: CallId(call),
            kind,
            from,
            to,
            term: 1,
            asked_in: 1,
            prev: (0, 0),
            last: (commands.len() as u64, 1),
            commands: commands.iter().map(|name| name.as_bytes().to_vec()).collect(),
            commit: 0,
            yes: true,
            place: Place::Delivered,
            at: Duration::ZERO,
        }
    }

    /// Invents the moves of three servers in term 1.
    struct Moves {
        beats: Vec<Beat>,
        views: Vec<View>,
    }

    impl Moves {
        fn new() -> Moves {
            Moves { beats: Vec::new(), views: vec![View { term: 1, ..View::default() }; 3] }
        }

        fn add(&mut self, text: &str, message: Option<&Message>, sent: &[&Message], change: fn(&mut [View])) {
            let before = self.views.clone();
            change(&mut self.views);
            self.beats.push(Beat {
                number: self.beats.len() + 1,
                event: 0,
                at: Duration::ZERO,
                cut_links: Vec::new(),
                is_skipped: false,
                statement: Line::of(text).unwrap().statement,
                text: text.to_owned(),
                message: message.cloned(),
                sent: sent.iter().copied().cloned().collect(),
                observed: Observed {
                    delivered: message.into_iter().cloned().collect(),
                    ..Observed::default()
                },
                before,
                after: self.views.clone(),
            });
        }

        fn deliver(&mut self, message: &Message, sent: &[&Message], change: fn(&mut [View])) {
            self.add("deliver any * -> *", Some(message), sent, change);
        }

        /// Server 1 wins with the vote of server 2.
        fn elect(&mut self) {
            let (request, vote) = (message(1, Kind::Vote, 1, 2, &[]), message(1, Kind::VoteReply, 2, 1, &[]));
            self.add("timeout 1", None, &[&request], |_| {});
            self.deliver(&request, &[&vote], |_| {});
            self.deliver(&vote, &[], |views| views[1].is_leader = true);
        }

        /// The lines, with two spaces between their columns.
        fn told(&self) -> Vec<String> {
            let columns = |line: &String| {
                Vec::from_iter(line.split("  ").map(str::trim).filter(|text| !text.is_empty())).join("  ")
            };
            tell(&self.beats).iter().map(columns).collect()
        }
    }

    #[test]
    fn moves_that_belong_together_share_a_line_with_the_values_that_change() {
        let mut moves = Moves::new();
        moves.elect();
        let (older, newer) =
            (message(2, Kind::Append, 1, 0, &["a"]), message(3, Kind::Append, 1, 0, &["a", "b"]));
        let reply = message(3, Kind::AppendReply, 0, 1, &[]);
        moves.add("start 1 a b", None, &[&older, &newer], |views| {
            views[1].values = vec![("log", "a b".into())]
        });
        moves.deliver(&newer, &[&reply], |views| views[0].values = vec![("log", "a b".into())]);
        moves.deliver(&reply, &[], |views| views[1].values.push(("commit", "2".into())));
        moves.deliver(&older, &[], |views| views[0].values = vec![("log", "a".into())]);
        let expected = [
            "1-3  server 1 times out, and wins term 1 with the vote of server 2",
            "4  server 1 gets the commands a and b  log: a b",
            "5-6  server 0 accepts 1's AppendEntries with a and b; the reply arrives  log: a b; server 1's commit: 2",
            "7  server 0 gets 1's older AppendEntries with a  log: a",
        ];
        assert_eq!(moves.told(), expected);
    }

    #[test]
    fn the_page_gets_the_sentences_of_the_terminal_and_those_of_single_moves() {
        let mut moves = Moves::new();
        moves.elect();
        moves.add("crash 1", None, &[], |views| views[1].is_down = true);
        moves.add("restart 1", None, &[], |views| views[1].is_down = false);
        let narrated = narrate(&moves.beats);
        let (election, count) = narrated[0].group.as_ref().unwrap();
        assert_eq!(moves.told()[0], format!("1-{count}  {}", election.english));
        assert_eq!(election.chinese, "服务器 1 超时，得到服务器 2 的选票，当选任期 1 的领导者");
        let singles = Vec::from_iter(narrated.iter().map(|made| &*made.sentence.english));
        assert_eq!(singles[1], "server 2 grants 1's RequestVote for term 1");
        assert_eq!(singles[3..], ["server 1 crashes", "server 1 restarts"]);
    }

    /// Regression test: a server that had read its snapshot back with another term was said to have kept it.
    #[test]
    fn a_restart_keeps_a_snapshot_only_with_its_term() {
        let state = |event, snapshot_term| {
            let mut variables = labnode::Variables::default();
            (variables.snapshot_index, variables.snapshot_term) = (5, snapshot_term);
            Some(IdleState { event, values: Values::of(variables).into(), ..IdleState::default() })
        };
        let effects = |term_after| {
            let mut moves = Moves::new();
            moves.add("restart 1", None, &[], |_| {});
            let beat = &mut moves.beats[0];
            (beat.before[1].own, beat.after[1].own) = (state(1, 1), state(2, term_after));
            beat.observed.started.insert(1, true);
            Vec::from_iter(effects::of_move(beat, Some(1)).into_iter().map(|effect| effect.english))
        };
        assert_eq!(effects(1), ["server 1 still has its term, vote, log and snapshot"]);
        assert_eq!(effects(5), [""; 0]);
    }

    #[test]
    fn a_timer_is_restarted_only_if_its_deadline_moves() {
        let now = std::time::Instant::now();
        let state = |event, due_ms, left_ms| {
            let election_due = Some(now + Duration::from_millis(due_ms));
            let variables = labnode::Variables { election_due, ..Default::default() };
            let (values, time_left) = (Values::of(variables).into(), Some(Duration::from_millis(left_ms)));
            Some(IdleState { event, values, time_left, ..IdleState::default() })
        };
        let effects = |due_ms| {
            let mut moves = Moves::new();
            let denial = Message { yes: false, ..message(1, Kind::VoteReply, 1, 0, &[]) };
            moves.deliver(&message(1, Kind::Vote, 0, 1, &[]), &[&denial], |_| {});
            let beat = &mut moves.beats[0];
            (beat.before[1].own, beat.after[1].own) = (state(1, 400, 400), state(2, due_ms, 100));
            Vec::from_iter(effects::of_move(beat, Some(1)).into_iter().map(|effect| effect.english))
        };
        assert_eq!(effects(400), [""; 0]);
        assert_eq!(effects(401), ["server 1 restarts its election timer"]);
    }

    #[test]
    fn a_leader_leaves_next_index_only_if_it_ignores_a_current_rejection() {
        let state = |event| {
            let (next_index, match_index) = (vec![6; 3], vec![2; 3]);
            let variables =
                labnode::Variables { current_term: 1, next_index, match_index, ..Default::default() };
            Some(IdleState { event, values: Values::of(variables).into(), ..IdleState::default() })
        };
        let effects = |rejected_after, sent_after| {
            let mut moves = Moves::new();
            moves.elect();
            let reply = message(2, Kind::AppendReply, 0, 1, &[]);
            let rejection = Message { yes: false, prev: (rejected_after, 1), ..reply };
            let retry = Message { prev: (sent_after, 1), ..message(3, Kind::Append, 1, 0, &[]) };
            moves.deliver(&rejection, &[&retry], |_| {});
            let beat = moves.beats.last_mut().unwrap();
            (beat.before[1].own, beat.after[1].own) = (state(1), state(2));
            Vec::from_iter(effects::of_move(beat, Some(1)).into_iter().map(|effect| effect.english))
        };
        assert_eq!(effects(5, 5), ["server 1 leaves nextIndex for server 0 at 6"]);
        assert_eq!(effects(5, 2), [""; 0], "it has backed up");
        assert_eq!(effects(7, 5), [""; 0], "it had backed up before");
    }

    /// Regression test: a candidate whose `state` was wrong was said to win.
    #[test]
    fn the_answer_of_state_alone_is_no_victory() {
        let effects = |sent: Kind| {
            let mut moves = Moves::new();
            moves.add("timeout 1", None, &[&message(1, sent, 1, 2, &[])], |views| views[1].is_leader = true);
            let beat = &mut moves.beats[0];
            beat.observed.leaders.insert((1, 1));
            Vec::from_iter(effects::of_move(beat, Some(1)).into_iter().map(|effect| effect.english))
        };
        assert_eq!(effects(Kind::Vote), ["server 1 says that it leads term 1"]);
        assert_eq!(effects(Kind::Append), ["server 1 wins term 1"]);
    }

    #[test]
    fn the_move_that_goes_wrong_has_its_own_line() {
        let mut moves = Moves::new();
        moves.elect();
        let expected = [
            "1  server 1 times out, and asks for votes in term 1",
            "2  server 2 grants 1's RequestVote for term 1",
            "3  server 1 gets 2's reply from move 2, and leads",
        ];
        assert_eq!(moves.told(), expected);
    }

    #[test]
    fn only_a_server_that_says_that_it_leads_has_a_heartbeat_timer() {
        let mut moves = Moves::new();
        moves.elect();
        for server in [1, 0] {
            moves.add(
                &format!("timeout {server}"),
                None,
                &[&message(2, Kind::Append, server, 2, &[])],
                |_| {},
            );
        }
        let expected = [
            "4  the heartbeat timer of server 1 fires",
            "5  the timer of server 0 fires, and it sends AppendEntries of term 1",
        ];
        assert_eq!(moves.told()[1..], expected);
    }

    /// Regression test: a handler that had panicked was said to reject.
    #[test]
    fn only_a_reply_with_content_rejects() {
        for (request, reply, expected) in [
            (Kind::Append, Kind::AppendReply, "1  server 1 rejects 0's heartbeat"),
            (Kind::Append, Kind::OtherReply, "1  server 1 gets 0's heartbeat"),
            (Kind::Vote, Kind::OtherReply, "1  server 1 gets 0's RequestVote for term 1"),
        ] {
            let mut moves = Moves::new();
            let reply = Message { yes: false, ..message(1, reply, 1, 0, &[]) };
            moves.deliver(&message(1, request, 0, 1, &[]), &[&reply], |_| {});
            assert_eq!(moves.told(), [expected]);
        }
    }

    #[test]
    fn an_exchange_is_described_by_its_last_message_and_a_skipped_move_by_its_reason() {
        let mut moves = Moves::new();
        moves.add("timeout 1", None, &[], |_| {});
        let vote = message(1, Kind::VoteReply, 2, 1, &[]);
        moves.add("exchange vote-reply 2 -> 1", Some(&vote), &[], |views| views[1].is_leader = true);
        let accepted = message(2, Kind::AppendReply, 0, 1, &["a"]);
        let rejected = Message { yes: false, ..accepted.clone() };
        for reply in [Some(&accepted), Some(&rejected), None] {
            moves.add("exchange append-reply 0 -> 1 accepted", reply, &[], |_| {});
        }
        moves.beats[4].is_skipped = true;
        let expected = [
            "1-2  server 1 times out, and wins term 1 with the vote of server 2",
            "3  server 0 accepts 1's AppendEntries with a; the reply arrives",
            "4  server 0 rejects 1's AppendEntries with a; the reply arrives",
            "5  server 1 sends server 0 no AppendEntries",
        ];
        assert_eq!(moves.told(), expected);
        assert_eq!(
            Vec::from_iter(narrate(&moves.beats).iter().map(|made| made.is_skipped)).pop(),
            Some(true)
        );
    }

    #[test]
    fn a_statement_that_the_search_never_makes_is_quoted() {
        let mut moves = Moves::new();
        moves.add("cut 0 1", None, &[], |views| views[2].values = vec![("term", "2".into())]);
        moves.add("recover", None, &[], |_| {});
        assert_eq!(moves.told(), ["1  cut 0 1  server 2's term: 2", "2  all faults end"]);
    }
}
