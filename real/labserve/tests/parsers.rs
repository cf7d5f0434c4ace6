//! Property tests of the parsers, with fixed seeds: valid inputs come back as they were, and damaged ones are
//! noticed.

use labserve::greeting::{self, Ends};
use labserve::journal::{self, Contents, FormatError, Kind};
use labserve::properties::{self, encode, parse};
use labserve::request::{ProtocolError, Request};
use labserve::{Identity, Label, Secret};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};

fn seeds(count: u64) -> impl Iterator<Item = StdRng> {
    (0..count).map(StdRng::seed_from_u64)
}

/// Bytes of which many have a meaning to the parsers.
fn bytes(random: &mut StdRng, max: usize) -> Vec<u8> {
    const SPECIAL: &[u8] = b"\r\n*$-0123 \t\"'\\xn\0\xff";
    let length = random.random_range(0..=max);
    (0..length)
        .map(
            |_| {
                if random.random() { SPECIAL[random.random_range(0..SPECIAL.len())] } else { random.random() }
            },
        )
        .collect()
}

/// Replaces a few places with other bytes.
fn mutated(random: &mut StdRng, mut input: Vec<u8>) -> Vec<u8> {
    for _ in 0..random.random_range(1..4) {
        let start = random.random_range(0..=input.len());
        let end = input.len().min(start + random.random_range(0..3));
        input.splice(start..end, bytes(random, 3));
    }
    input
}

#[test]
fn requests_come_back_in_both_forms_and_damaged_ones_do_no_harm() {
    for mut random in seeds(5000) {
        let words: Vec<_> = (0..random.random_range(1..5)).map(|_| bytes(&mut random, 12)).collect();
        let quoted: Vec<_> = words.iter().map(|word| format!("\"{}\"", word.escape_ascii())).collect();
        let input = [encode(&words), (quoted.join(" ") + "\r\n").into()].concat();
        let expected = vec![Request::Words(words.clone()), Request::Words(words)];
        assert_eq!(parse(&input, random.random_range(1..20)), (expected, None));
        properties::requests(&mutated(&mut random, input));
    }
}

#[test]
fn malformed_requests_get_the_errors_of_redis() {
    for (input, expected) in [
        ("*x\r\n", ProtocolError::Count),
        ("*01\r\n", ProtocolError::Count),
        ("*3000000000\r\n", ProtocolError::Count),
        ("*1\r\n*1\r\n", ProtocolError::NoBulk('*')),
        ("*1\r\n$-1\r\n", ProtocolError::Length),
        ("*1\r\n$536870913\r\n", ProtocolError::Length),
        ("*1\r\n$1\r\nab\r\n", ProtocolError::LongBulk),
        ("GET \"a\"b\r\n", ProtocolError::Quotes),
        (&"x".repeat(70_000), ProtocolError::LongLine),
    ] {
        assert_eq!(parse(input.as_bytes(), 1000), (Vec::new(), Some(expected)));
    }
    assert_eq!(parse(b"*0\r\n*-1\r\n \r\n", 1), (Vec::new(), None));
}

/// A journal without reserved space, the position of its last frame, and its contents.
fn frames(random: &mut StdRng, is_marked: bool) -> (Vec<u8>, usize, Contents) {
    let journals = [0, 5, 6].map(|number| Label { generation: random.random_range(0..2), number }).into();
    let identity = Identity { lab: labserve::Lab::Lab3, me: 1, cluster: random.random(), journals };
    let (mut changes, mut frames, mut state, mut last) = (Vec::new(), Vec::new(), Vec::new(), 0);
    journal::add(&mut changes, Kind::Identity, &identity.to_bytes());
    for _ in 0..random.random_range(1..4) {
        let record = bytes(random, 600);
        journal::add(&mut changes, Kind::Appended, &record);
        state.extend(record);
        last = journal::HEAD_BYTES + frames.len();
        frames.extend(journal::frame(&std::mem::take(&mut changes)));
    }
    let head = journal::head(if is_marked { journal::HEAD_BYTES + frames.len() } else { 0 });
    ([head, frames].concat(), last, Contents { identity: Some(identity), state, ..Contents::default() })
}

/// Regression test: such damage was taken for an unfinished write, and the server lost what it had
/// acknowledged. It must be noticed even before the head calls the frames synced.
#[test]
fn every_flipped_bit_and_every_cut_of_a_journal_is_noticed() {
    for mut random in seeds(40) {
        let is_marked = random.random();
        let (frames, _, contents) = frames(&mut random, is_marked);
        let mut file = [&frames[..], &[0; 600]].concat();
        assert_eq!(Contents::read(&file), Ok(contents));
        for at in 0..frames.len() {
            let bit = 1 << random.random_range(0..8);
            file[at] ^= bit;
            assert!(Contents::read(&file).is_err(), "bit {bit} of byte {at}");
            file[at] ^= bit;
            assert!(matches!(Contents::read(&file[..at]), Err(FormatError::Truncated(_))), "{at} bytes");
        }
    }
}

#[test]
fn only_a_last_frame_that_is_not_marked_can_be_unfinished() {
    for mut random in seeds(2000) {
        let is_marked = random.random();
        let (mut file, last, _) = frames(&mut random, is_marked);
        let (from, length) = (random.random_range(last..file.len()), file.len());
        file.truncate(from);
        file.resize(length + 600, 0);
        assert_eq!(Contents::read(&file).is_ok(), !is_marked && last > journal::HEAD_BYTES);
        properties::journals(&mutated(&mut random, file[last..].to_vec()));
        properties::journals(&mutated(&mut random, file));
    }
    assert_eq!(Contents::read(&[&b"raft-labs journal 3\n"[..], &[0; 99]].concat()), Err(FormatError::Newer));
}

#[test]
fn damage_to_a_journal_of_format_1_is_noticed() {
    let frames = include_bytes!("data/journal-1/server-0/journal");
    let mut file = [&frames[..], &[0; 2000]].concat();
    assert!(Contents::read(&file).is_ok_and(|contents| !contents.snapshot.is_empty()));
    assert!(matches!(Contents::read(&file[..frames.len() / 2]), Err(FormatError::Truncated(_))));
    // Format 1 cannot tell a longer length in the last header from an unfinished write.
    let last = frames.windows(4).rposition(|bytes| bytes == b"\xff\xfe\xf5\xff").unwrap();
    for at in (0..frames.len()).step_by(7).filter(|at| !(last + 4..last + 12).contains(at)) {
        file[at] ^= 4;
        assert!(Contents::read(&file).is_err(), "byte {at}");
        file[at] ^= 4;
    }
}

#[test]
fn a_greeting_succeeds_only_with_the_secret_and_unchanged_lines() {
    let secret = Secret::new(b"ours");
    for mut random in seeds(1000) {
        let first = greeting::greet(Ends { from: 2, to: 1, servers: 3 }, random.random()).into_bytes();
        assert_eq!(greeting::caller(&first, 1, 3), Ok(2));
        let (second, transcript) = greeting::answer(&secret, &first, random.random());
        let (third, _) = greeting::confirm(&secret, &first, second.as_bytes()).unwrap();
        assert!(transcript.accept(&secret, third.as_bytes()).is_ok());

        assert!(greeting::confirm(&Secret::new(b"theirs"), &first, second.as_bytes()).is_err());
        let (_, another_connection) = greeting::answer(&secret, &first, random.random());
        assert!(another_connection.accept(&secret, third.as_bytes()).is_err(), "a replay");
        assert!(transcript.accept(&secret, &second.as_bytes()[34..]).is_err(), "the server's own proof");
        let changed = mutated(&mut random, second.clone().into());
        assert_eq!(greeting::confirm(&secret, &first, &changed).is_ok(), changed == second.as_bytes());
        let changed = mutated(&mut random, third.clone().into());
        assert_eq!(transcript.accept(&secret, &changed).is_ok(), changed == third.as_bytes());
        properties::greetings(&mutated(&mut random, first));
    }
}
