//! [`Snapshots`]: who made each snapshot of a service, how far it reaches, and who loaded it.

use labcluster::events::{Content, EventKind, Number, SavedSnapshot, Transcript};
use labcluster::text::seconds;

use super::logs::Logs;
use super::{Requests, bytes};
use crate::facts::history::Moment;

/// A snapshot that a server has made of its own state.
pub(crate) struct Snapshot<'a> {
    pub(crate) maker: usize,
    pub(crate) saved: Moment,
    pub(crate) bytes: &'a [u8],
    /// The last index that it covers.
    pub(crate) index: u64,
}

/// A moment at which a server must replace its state.
pub(crate) struct Load {
    pub(crate) server: usize,
    /// The start of the server, or the arrival of its leader's snapshot.
    pub(crate) moment: Moment,
    pub(crate) is_restart: bool,
    has_snapshot: bool,
    /// The position in [`Snapshots::made`]. `None` if there is no snapshot, or if its maker is unknown.
    snapshot: Option<usize>,
}

pub(crate) struct Snapshots<'a> {
    made: Vec<Snapshot<'a>>,
    /// Oldest first.
    loads: Vec<Load>,
    /// By server: the size of each snapshot that its disk has had, and its position in `made`.
    disks: Vec<Vec<(usize, Option<usize>)>>,
}

/// An InstallSnapshot whose receiver has not saved a snapshot since.
#[derive(Clone, Copy)]
struct Offer {
    arrived: Moment,
    leader: usize,
    index: u64,
    size: usize,
    is_answered: bool,
}

impl<'a> Snapshots<'a> {
    pub(super) fn of(transcript: &'a Transcript, logs: &Logs<'_>) -> Snapshots<'a> {
        let disks = vec![Vec::new(); logs.servers()];
        let mut snapshots = Snapshots { made: Vec::new(), loads: Vec::new(), disks };
        let mut offers = vec![None::<Offer>; logs.servers()];
        let mut saves = transcript.snapshots().iter().peekable();
        for event in transcript.events() {
            while let Some(save) = saves.next_if(|save| save.before <= event.number) {
                snapshots.save(save, offers[save.server].take(), logs);
            }
            let (moment, seen) = (Moment::of(event), event.seen());
            if let EventKind::Start { life, snapshot_bytes, .. } = event.what {
                let snapshot = snapshots.on_disk(life.server, snapshot_bytes);
                snapshots.loads.push(Load {
                    server: life.server,
                    moment,
                    is_restart: true,
                    has_snapshot: snapshot_bytes > 0,
                    snapshot,
                });
            } else if let (Some((arrival, Content::InstallSnapshot(sent))), EventKind::Message(message)) =
                (seen.arrival.map(|arrival| (arrival, arrival.request)), &event.what)
            {
                let Some(leader) = super::server_of(message.from) else { continue };
                let (index, size) = (sent.last_included_index, sent.data_bytes);
                offers[arrival.to.server] =
                    Some(Offer { arrived: moment, leader, index, size, is_answered: false });
            } else if let Some(answer) =
                seen.answer.filter(|answer| matches!(answer.request, Content::InstallSnapshot(_)))
            {
                offers[answer.from.server].iter_mut().for_each(|offer| offer.is_answered = true);
            }
        }
        snapshots
    }

    fn save(&mut self, save: &'a SavedSnapshot, offer: Option<Offer>, logs: &Logs<'_>) {
        let offered = offer.map(|offer| (offer, self.on_disk(offer.leader, offer.size)));
        // Some designs answer first and save later. Then only equal bytes tell the leader's snapshot from an own one.
        let is_installed = |(offer, source): &(Offer, Option<usize>)| {
            let is_equal = source.is_some_and(|source| *self.made[source].bytes == *save.snapshot);
            is_equal || !offer.is_answered && save.snapshot.len() >= offer.size && source.is_none()
        };
        let snapshot = if let Some((offer, snapshot)) = offered.filter(is_installed) {
            snapshot.into_iter().for_each(|source| self.made[source].index = offer.index);
            self.loads.push(Load {
                server: save.server,
                moment: offer.arrived,
                is_restart: false,
                has_snapshot: true,
                snapshot,
            });
            snapshot
        } else {
            let saved = Moment { number: save.before, at: save.at };
            self.made.push(Snapshot {
                maker: save.server,
                saved,
                bytes: &save.snapshot,
                index: reach(save, logs),
            });
            Some(self.made.len() - 1)
        };
        self.disks[save.server].push((save.snapshot.len(), snapshot));
    }

    /// The latest snapshot of this size that a server has saved.
    fn on_disk(&self, server: usize, size: usize) -> Option<usize> {
        self.disks[server].iter().rfind(|(its, _)| *its == size)?.1
    }

    /// The snapshot from which the state of a server stems at this event, if it stems from one.
    pub(crate) fn behind(&self, server: usize, at: Number) -> Option<(&Load, &Snapshot<'a>)> {
        let load = self.last_load(server, at)?;
        Some((load, &self.made[load.snapshot?]))
    }

    /// Whether the state of a server stems from the log alone, or from a snapshot whose maker is known.
    pub(crate) fn is_known(&self, server: usize, at: Number) -> bool {
        self.last_load(server, at).is_none_or(|load| load.has_snapshot == load.snapshot.is_some())
    }

    fn last_load(&self, server: usize, at: Number) -> Option<&Load> {
        self.loads.iter().rfind(|load| load.server == server && load.moment.number < at)
    }
}

impl Load {
    /// The row for the life of a request.
    pub(crate) fn row(&self, snapshot: &Snapshot<'_>, requests: &Requests<'_>) -> (Moment, String) {
        let (server, verb) =
            (requests.name(self.server), if self.is_restart { "starts from" } else { "gets" });
        let Snapshot { maker, saved, index, .. } = snapshot;
        let text = format!(
            "{server} {verb} the snapshot up to {index} that server {maker} made at {}",
            seconds(saved.at)
        );
        (self.moment, text)
    }
}

/// The last index that a server's own snapshot covers: that of the last entry which is no longer in Raft's state.
fn reach(save: &SavedSnapshot, logs: &Logs<'_>) -> u64 {
    let mut rest = &save.state[..];
    for entry in logs.log_of(save.server, save.before.saturating_sub(1)) {
        match bytes::rfind(rest, entry.command) {
            Some(start) => rest = &rest[..start],
            // An empty command cannot be searched for.
            None if entry.command.is_empty() => {}
            None => return entry.index,
        }
    }
    0
}
