//! Chooses the moves of a random walk.
//!
//! Single random moves would hardly ever elect a leader. So a walk consists of *episodes*, such as an election or the
//! repair of one follower's log, which look at the cluster before each move. Each walk has its own weights for them,
//! as in swarm testing: a walk without restarts gets further, and one with many finds other faults.

use labrpc::CallId;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use suite_protocol::counterexample::Ingredients;

use super::moves::{Address, MoveKind, Recipe};
use super::walker::{Waiting, Walker};
use crate::scene::message::Kind;

/// The lengths of walks, in moves. A short walk shrinks faster, and a long one reaches more states.
const LENGTHS: [usize; 4] = [25, 50, 80, 120];
/// Each walk multiplies the weight of each episode by one of these.
const FACTORS: [usize; 5] = [0, 2, 2, 2, 6];
/// The maximum number of requests in the repair of one log.
const ROUNDS_MAX: usize = 6;

/// A thread stalls at one of this many releases of locks. A handler makes only a few.
const RELEASES_MAX: usize = 6;

/// A kind of episode.
struct Episode {
    weight: usize,
    /// Whether a walk may lack it altogether.
    is_optional: bool,
    is_allowed: fn(Ingredients) -> bool,
    play: fn(&mut MoveGenerator<'_, '_>),
}

const fn usual(weight: usize, play: fn(&mut MoveGenerator<'_, '_>)) -> Episode {
    Episode { weight, is_optional: true, is_allowed: |_| true, play }
}

const EPISODES: [Episode; 16] = [
    Episode { is_optional: false, ..usual(8, election) },
    Episode { is_optional: false, is_allowed: |needs| needs.commands, ..usual(14, commands) },
    usual(10, one_call),
    usual(8, repair),
    Episode { is_allowed: |needs| needs.commands, ..usual(8, commitment) },
    usual(6, request_without_answer),
    usual(12, late_message),
    usual(3, backlog),
    usual(2, copy),
    usual(3, loss),
    usual(6, timeout),
    Episode { is_allowed: |needs| needs.restarts, ..usual(6, restart) },
    Episode { is_optional: false, is_allowed: |needs| needs.snapshots, ..usual(5, snapshot) },
    Episode { is_optional: false, is_allowed: |needs| needs.snapshots, ..usual(10, left_behind) },
    Episode { is_allowed: |needs| needs.commands, ..usual(1, command_for_follower) },
    Episode { is_optional: false, is_allowed: |needs| needs.stalls, ..usual(30, race) },
];

struct MoveGenerator<'a, 'b> {
    walker: &'a mut Walker<'b>,
    random: StdRng,
    needs: Ingredients,
}

/// Makes a random walk, after the moves that the walker has made already.
pub(super) fn walk(walker: &mut Walker<'_>, &Recipe { number, needs, recovers }: &Recipe) {
    let mut generator = MoveGenerator { walker, random: StdRng::seed_from_u64(number.into()), needs };
    let weights = EPISODES.each_ref().map(|episode| {
        let factor = generator.one_of(&FACTORS).unwrap_or(1).max(usize::from(!episode.is_optional));
        if (episode.is_allowed)(needs) { episode.weight * factor } else { 0 }
    });
    let length = generator.one_of(&LENGTHS).unwrap_or_default();
    let end = generator.walker.moves() + length;
    election(&mut generator);
    // An episode may make no move, so their number has a limit too.
    for _ in 0..length {
        if generator.walker.moves() >= end || generator.walker.is_over() {
            break;
        }
        let episode = generator.weighted(&weights);
        (EPISODES[episode].play)(&mut generator);
    }
    if recovers {
        generator.make(MoveKind::Recover);
    }
}

/// A server times out, and mostly asks a bare majority. The other requests stay on their way.
fn election(generator: &mut MoveGenerator<'_, '_>) {
    let others =
        Vec::from_iter((0..generator.needs.servers).filter(|server| !generator.walker.standing(*server).1));
    let Some(candidate) = generator.one_of(&others) else { return };
    let mut voters = generator.majority_for(candidate);
    if generator.chance(15) {
        voters.pop();
    }
    // A candidate whose term is behind loses at first.
    for _ in 0..generator.below(3) + 1 {
        generator.make(MoveKind::Timeout(candidate));
        // The first round may be one of pre-votes.
        for kind in [Kind::PreVote, Kind::Vote] {
            for voter in &voters {
                let request = generator
                    .newest(|address| (address.kind, address.from, address.to) == (kind, candidate, *voter));
                request.into_iter().for_each(|request| generator.call(request));
            }
        }
        if generator.walker.standing(candidate).1 {
            return;
        }
    }
}

fn commands(generator: &mut MoveGenerator<'_, '_>) {
    let Some(leader) = generator.leader() else { return election(generator) };
    for _ in 0..generator.one_of(&[1, 1, 1, 2, 2, 3]).unwrap_or(1) {
        generator.make(MoveKind::Command(leader));
    }
}

fn one_call(generator: &mut MoveGenerator<'_, '_>) {
    let Some(leader) = generator.leader() else { return election(generator) };
    let follower = generator.follower_of(leader);
    generator.next_request(leader, follower).into_iter().for_each(|request| generator.call(request));
}

/// A leader brings one follower up to date.
fn repair(generator: &mut MoveGenerator<'_, '_>) {
    let Some(leader) = generator.leader() else { return election(generator) };
    let follower = generator.follower_of(leader);
    generator.replicate(leader, follower);
}

/// A leader commits a command with a bare majority, and perhaps tells these followers.
fn commitment(generator: &mut MoveGenerator<'_, '_>) {
    let Some(leader) = generator.leader() else { return election(generator) };
    if generator.chance(70) {
        generator.make(MoveKind::Command(leader));
    }
    let followers = generator.majority_for(leader);
    followers.iter().for_each(|follower| generator.replicate(leader, *follower));
    if generator.chance(50) {
        generator.make(MoveKind::Timeout(leader));
        followers.iter().for_each(|follower| generator.replicate(leader, *follower));
    }
}

fn request_without_answer(generator: &mut MoveGenerator<'_, '_>) {
    let sender = generator
        .leader()
        .filter(|_| generator.chance(70))
        .unwrap_or_else(|| generator.below(generator.needs.servers));
    let receiver = generator.other_than(sender);
    if let Some(request) = generator.next_request(sender, receiver) {
        generator.make(MoveKind::Deliver(request.address));
    }
}

/// Any message arrives, however old. Each kind has the same chance, or heartbeats would crowd out the others.
fn late_message(generator: &mut MoveGenerator<'_, '_>) {
    let waits = |kind: &Kind| generator.newest(|address| address.kind == *kind).is_some();
    let kinds = Vec::from_iter(Kind::NAMES.into_iter().map(|(_, kind)| kind).filter(waits));
    let kind = generator.one_of(&kinds);
    let Some(message) = generator.any(|address| Some(address.kind) == kind) else { return };
    if generator.chance(50) {
        generator.call(message);
    } else {
        generator.make(MoveKind::Deliver(message.address));
    }
}

fn backlog(generator: &mut MoveGenerator<'_, '_>) {
    let Some(leader) = generator.leader() else { return };
    let follower = generator.follower_of(leader);
    generator.deliver_backlog(leader, follower);
}

/// A request arrives, and a copy stays on its way.
fn copy(generator: &mut MoveGenerator<'_, '_>) {
    let Some(request) = generator.any(|address| address.kind.is_request()) else { return };
    generator.make(MoveKind::Duplicate(request.address));
    generator.call(request);
}

fn loss(generator: &mut MoveGenerator<'_, '_>) {
    let (leader, is_leaders) = (generator.leader(), generator.chance(60));
    let newest = generator.newest(|address| is_leaders && Some(address.from) == leader);
    if let Some(message) = newest.or_else(|| generator.any(|_| true)) {
        generator.make(MoveKind::Discard(message.address));
    }
}

fn timeout(generator: &mut MoveGenerator<'_, '_>) {
    let server = generator
        .leader()
        .filter(|_| generator.chance(50))
        .unwrap_or_else(|| generator.below(generator.needs.servers));
    generator.make(MoveKind::Timeout(server));
}

fn restart(generator: &mut MoveGenerator<'_, '_>) {
    let server = generator.below(generator.needs.servers);
    generator.make(MoveKind::Restart(server));
}

fn snapshot(generator: &mut MoveGenerator<'_, '_>) {
    let server = generator.below(generator.needs.servers);
    if !generator.make(MoveKind::Snapshot(server)) {
        // Nothing is applied there yet.
        commitment(generator);
    }
}

/// A follower misses a command that the leader's next snapshot covers, and then hears from the leader again.
fn left_behind(generator: &mut MoveGenerator<'_, '_>) {
    let Some(leader) = generator.leader() else { return election(generator) };
    let away = generator.follower_of(leader);
    if generator.chance(20) {
        generator.make(MoveKind::SlowService(away));
    }
    let others =
        Vec::from_iter((0..generator.needs.servers).filter(|server| ![leader, away].contains(server)));
    for _ in 0..generator.below(2) + 1 {
        generator.make(MoveKind::Command(leader));
        others.iter().take(generator.needs.servers / 2).for_each(|other| generator.replicate(leader, *other));
        generator.make(MoveKind::Snapshot(leader));
        if generator.chance(50) {
            generator.make(MoveKind::Command(leader));
        }
        generator.make(MoveKind::Timeout(leader));
        generator.replicate(leader, away);
    }
}

fn command_for_follower(generator: &mut MoveGenerator<'_, '_>) {
    let server = generator.below(generator.needs.servers);
    generator.make(MoveKind::Offer(server));
}

/// A thread stalls while it handles a message. Its server does something else, and then the thread goes on.
fn race(generator: &mut MoveGenerator<'_, '_>) {
    let Some(server) = generator.provoke() else { return };
    let Some(first) = generator.newest(|address| address.to == server) else { return };
    let nth = generator.below(RELEASES_MAX) as u32 + 1;
    generator.make(MoveKind::Preempt(server, nth));
    generator.make(MoveKind::Deliver(first.address));
    for _ in 0..generator.below(2) + 1 {
        match generator.below(4) {
            0 => _ = generator.make(MoveKind::Timeout(server)),
            1 => {
                let rival = generator.other_than(server);
                let request = generator.next_request(rival, server);
                request.into_iter().for_each(|request| generator.call(request));
            }
            _ => {
                let is_alike = |address: Address| address.to == server && address.kind == first.address.kind;
                let second =
                    generator.any(is_alike).or_else(|| generator.any(|address| address.to == server));
                second.into_iter().for_each(|second| _ = generator.make(MoveKind::Deliver(second.address)));
            }
        }
    }
    generator.make(MoveKind::Resume(server));
}

impl MoveGenerator<'_, '_> {
    /// Makes a move if it applies, and if the walk may have its kind. A solution may lack the code of later labs.
    fn make(&mut self, kind: MoveKind) -> bool {
        let is_allowed = match kind {
            MoveKind::Command(_) | MoveKind::Offer(_) => self.needs.commands,
            MoveKind::Restart(_) => self.needs.restarts,
            MoveKind::Snapshot(_) | MoveKind::SlowService(_) => self.needs.snapshots,
            _ => true,
        };
        is_allowed && self.walker.make(kind)
    }

    /// Brings a fresh request, or its reply, on its way. Returns the receiver.
    fn provoke(&mut self) -> Option<usize> {
        let sender =
            self.leader().filter(|_| self.chance(50)).unwrap_or_else(|| self.below(self.needs.servers));
        let receiver = self.other_than(sender);
        if !self.make(MoveKind::Command(sender)) {
            self.make(MoveKind::Timeout(sender));
        }
        let request = self.next_request(sender, receiver)?;
        if self.chance(50) {
            return Some(receiver);
        }
        self.make(MoveKind::Deliver(request.address));
        Some(sender)
    }

    fn below(&mut self, end: usize) -> usize {
        self.random.random_range(0..end as u64) as usize
    }

    fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    fn one_of<T: Copy>(&mut self, all: &[T]) -> Option<T> {
        (!all.is_empty()).then(|| all[self.below(all.len())])
    }

    /// A position in `weights`, each with a chance in proportion to its weight.
    fn weighted(&mut self, weights: &[usize]) -> usize {
        let (drawn, mut sum) = (self.below(weights.iter().sum()), 0);
        let reaches = |weight: &usize| {
            sum += weight;
            sum > drawn
        };
        weights.iter().position(reaches).unwrap_or_default()
    }

    fn other_than(&mut self, server: usize) -> usize {
        (server + 1 + self.below(self.needs.servers - 1)) % self.needs.servers
    }

    /// Another server than the leader: often the one that has applied least.
    fn follower_of(&mut self, leader: usize) -> usize {
        let (any, other) = (self.other_than(leader), self.other_than(leader));
        if self.walker.last_applied(other) < self.walker.last_applied(any) { other } else { any }
    }

    /// As many other servers as this one needs for a majority.
    fn majority_for(&mut self, server: usize) -> Vec<usize> {
        let mut others = Vec::from_iter((0..self.needs.servers).filter(|other| *other != server));
        while others.len() > self.needs.servers / 2 {
            others.remove(self.below(others.len()));
        }
        others
    }

    /// A server that believes that it leads: mostly the one with the highest term.
    fn leader(&mut self) -> Option<usize> {
        let leaders =
            Vec::from_iter((0..self.needs.servers).filter(|server| self.walker.standing(*server).1));
        if self.chance(75) { self.walker.newest_leader() } else { self.one_of(&leaders) }
    }

    fn newest(&self, is_meant: impl Fn(Address) -> bool) -> Option<Waiting> {
        self.walker.waiting().rfind(|waiting| is_meant(waiting.address))
    }

    fn any(&mut self, is_meant: impl Fn(Address) -> bool) -> Option<Waiting> {
        let all = Vec::from_iter(self.walker.waiting().filter(|waiting| is_meant(waiting.address)));
        self.one_of(&all)
    }

    fn newest_request(&self, from: usize, to: usize) -> Option<Waiting> {
        self.newest(|address| address.kind.is_request() && (address.from, address.to) == (from, to))
    }

    /// The newest request between two servers. If none waits, and now and then anyway, the sender's timer fires first.
    fn next_request(&mut self, from: usize, to: usize) -> Option<Waiting> {
        if self.newest_request(from, to).is_none() || self.walker.standing(from).1 && self.chance(30) {
            self.make(MoveKind::Timeout(from));
        }
        self.newest_request(from, to)
    }

    /// Delivers a message, and its reply if it gets one.
    fn call(&mut self, Waiting { address, call, .. }: Waiting) {
        self.make(MoveKind::Deliver(address));
        let is_answer = |waiting: &Waiting| waiting.call == call && waiting.address.from == address.to;
        let answer = self.walker.waiting().rfind(is_answer);
        if let Some(answer) = answer.filter(|_| address.kind.is_request()) {
            self.make(MoveKind::Deliver(answer.address));
        }
    }

    /// Lets a leader call a follower until it is content.
    fn replicate(&mut self, leader: usize, follower: usize) {
        let data = self.newest_data(leader, follower, None).filter(|_| self.chance(70));
        let mut request = data.or_else(|| self.next_request(leader, follower));
        for _ in 0..ROUNDS_MAX {
            let Some(last) = request else { return };
            // Snapshots are rare, and most of their faults need one that comes late or twice.
            match (last.address.kind, self.below(3)) {
                (Kind::Snapshot, 0) => return self.overtake(last),
                (Kind::Snapshot, 1) => _ = self.make(MoveKind::Duplicate(last.address)),
                _ => {}
            }
            self.call(last);
            let newer = |generator: &Self| {
                generator.newest_request(leader, follower).filter(|next| next.call > last.call)
            };
            request = newer(self);
            if request.is_none() && !self.walker.was_accepted(last.call) && self.walker.standing(leader).1 {
                // The leader may wait for the reply to an earlier RPC, or for its next heartbeat.
                request = self.newest_data(leader, follower, Some(last.call)).or_else(|| {
                    self.make(MoveKind::Timeout(leader));
                    newer(self)
                });
            }
        }
    }

    /// All AppendEntries of a leader to one follower arrive, and only then their replies.
    fn deliver_backlog(&mut self, leader: usize, follower: usize) {
        for way in [(Kind::Append, leader, follower), (Kind::AppendReply, follower, leader)] {
            let addresses = self.walker.waiting().map(|waiting| waiting.address);
            for address in
                Vec::from_iter(addresses.filter(|address| (address.kind, address.from, address.to) == way))
            {
                self.make(MoveKind::Deliver(address));
            }
        }
    }

    /// Entries and heartbeats overtake a request, which may arrive after them.
    fn overtake(&mut self, Waiting { address, .. }: Waiting) {
        for _ in 0..self.below(3) {
            self.deliver_backlog(address.from, address.to);
            self.make(MoveKind::Timeout(address.from));
        }
        if self.chance(70) {
            self.make(MoveKind::Deliver(address));
        }
    }

    /// The newest request with entries or a snapshot between two servers, unless it belongs to this RPC.
    fn newest_data(&self, from: usize, to: usize, except: Option<CallId>) -> Option<Waiting> {
        let mut data =
            self.walker.waiting().filter(|waiting| waiting.has_data && Some(waiting.call) != except);
        data.rfind(|waiting| (waiting.address.from, waiting.address.to) == (from, to))
    }
}
