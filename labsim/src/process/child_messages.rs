//! The messages between a parent and a child process: the task and the result, as numbers and texts with
//! their lengths.

use labsim_protocol::Notes;

/// The length of the fixed part in bytes: fourteen numbers.
const HEAD: usize = 14 * 8;

/// The task of a child process.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Task {
    pub(crate) test: String,
    pub(crate) seed: u64,
    pub(crate) record: bool,
    /// Mutexes from an earlier run of this seed. They are watched, so that the failure shows which threads
    /// hold them.
    pub(crate) locks: Vec<u64>,
}

/// The result of a run, as the parent receives it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Finished {
    pub(crate) ok: bool,
    /// The summary returned by the test, or the description of the failure.
    pub(crate) text: String,
    pub(crate) simulated: bool,
    /// The run reached its limit of real time before its limit of CPU time, so its result is unknown.
    pub(crate) starved: bool,
    /// The run must be repeated with `locks`.
    pub(crate) unfinished: bool,
    pub(crate) elapsed_ns: u64,
    pub(crate) trace: u64,
    pub(crate) switches: u64,
    pub(crate) threads: u64,
    /// The names of the threads, one per line, if switches were recorded.
    pub(crate) names: String,
    /// The thread, the time and the hash of each switch, if they were recorded.
    pub(crate) steps: Vec<[u64; 3]>,
    /// Mutexes whose holders a second run should find.
    pub(crate) locks: Vec<u64>,
    /// Data from the run: evidence for its review if it passed, the record of its failure if it failed.
    pub(crate) evidence: Vec<u8>,
    pub(crate) notes: Notes,
    /// The texts of the run's [`Limitation`](crate::Limitation)s, one per line.
    pub(crate) limitations: String,
}

impl Finished {
    /// A failed run without further information.
    pub(crate) fn failed(text: String) -> Finished {
        Finished { text, ..Finished::default() }
    }

    /// The record of its failure.
    pub(crate) fn record(&self) -> &[u8] {
        if self.ok { &[] } else { &self.evidence }
    }

    /// A line for the user about each limitation.
    pub(crate) fn limitation_notes(&self) -> impl Iterator<Item = String> {
        self.limitations.lines().map(|limitation| format!("note: {limitation}"))
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let numbers = [
            u64::from(self.ok),
            u64::from(self.simulated),
            u64::from(self.starved),
            u64::from(self.unfinished),
            self.elapsed_ns,
            self.trace,
            self.switches,
            self.threads,
            self.text.len() as u64,
            self.names.len() as u64,
            self.steps.len() as u64,
            self.locks.len() as u64,
            self.evidence.len() as u64,
            self.limitations.len() as u64,
        ];
        let texts = self.names.len() + self.text.len() + self.evidence.len();
        let mut bytes = Vec::with_capacity(HEAD + texts + 24 * self.steps.len());
        bytes.extend(numbers.iter().flat_map(|n| n.to_le_bytes()));
        self.notes.write(&mut bytes);
        bytes.extend(self.text.as_bytes());
        bytes.extend(self.names.as_bytes());
        bytes.extend(&self.evidence);
        bytes.extend(self.limitations.as_bytes());
        bytes.extend(self.steps.iter().flatten().chain(&self.locks).flat_map(|n| n.to_le_bytes()));
        bytes
    }

    /// Returns `None` if the message is incomplete, because the child ended while writing it.
    pub(crate) fn decode(bytes: &[u8]) -> Option<Finished> {
        let (head, mut rest) = bytes.split_at_checked(HEAD)?;
        let notes = Notes::read(&mut rest).ok()?;
        let mut numbers = words(head);
        let mut next = || numbers.next();
        let (ok, simulated) = (next()? != 0, next()? != 0);
        let (starved, unfinished) = (next()? != 0, next()? != 0);
        let [elapsed_ns, trace, switches, threads] = [next()?, next()?, next()?, next()?];
        let [text_len, names_len] = [next()? as usize, next()? as usize];
        let [steps_len, locks_len, evidence_len] = [next()? as usize, next()? as usize, next()? as usize];
        let (text, rest) = rest.split_at_checked(text_len)?;
        let (names, rest) = rest.split_at_checked(names_len)?;
        let (evidence, rest) = rest.split_at_checked(evidence_len)?;
        let (limitations, rest) = rest.split_at_checked(next()? as usize)?;
        if rest.len() != steps_len.checked_mul(24)?.checked_add(locks_len.checked_mul(8)?)? {
            return None;
        }
        let text = String::from_utf8(text.to_vec()).ok()?;
        let names = String::from_utf8(names.to_vec()).ok()?;
        let (steps, locks) = rest.split_at(steps_len * 24);
        let mut numbers = words(steps);
        let mut step = || Some([numbers.next()?, numbers.next()?, numbers.next()?]);
        let steps = std::iter::from_fn(&mut step).collect();
        let locks = words(locks).collect();
        let evidence = evidence.to_vec();
        Some(Finished {
            ok,
            text,
            simulated,
            starved,
            unfinished,
            elapsed_ns,
            trace,
            switches,
            threads,
            names,
            steps,
            locks,
            evidence,
            notes,
            limitations: String::from_utf8(limitations.to_vec()).ok()?,
        })
    }
}

fn words(bytes: &[u8]) -> impl Iterator<Item = u64> + '_ {
    bytes.chunks_exact(8).filter_map(|chunk| chunk.try_into().ok().map(u64::from_le_bytes))
}

#[cfg(test)]
mod tests {
    use super::{Finished, Notes};

    #[test]
    fn a_complete_message_is_read_and_an_incomplete_one_is_refused() {
        let finished = Finished {
            ok: true,
            text: "läuft".into(),
            simulated: true,
            starved: true,
            unfinished: true,
            elapsed_ns: 5,
            trace: u64::MAX,
            switches: 7,
            threads: 2,
            names: "main\n".into(),
            steps: vec![[1, 2, 3], [4, 5, 6]],
            locks: vec![7],
            limitations: "no breakpoints".into(),
            evidence: b"seen".to_vec(),
            notes: Notes { diagnosis: Some("idle".into()), ..Notes::default() },
        };
        let bytes = finished.encode();
        assert_eq!(Finished::decode(&bytes), Some(finished));
        for cut in 0..bytes.len() {
            assert_eq!(Finished::decode(&bytes[..cut]), None, "cut at {cut}");
        }
    }
}
