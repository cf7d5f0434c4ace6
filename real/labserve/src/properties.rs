//! Properties that must hold for any input to the three parsers. The seeded tests and the fuzzers in
//! `staff/stores/fuzz` both call these functions.

use crate::Secret;
use crate::greeting::{self, Ends};
use crate::journal::{self, Contents};
use crate::request::{MAX_LINE_BYTES, MAX_REQUEST_BYTES, MAX_WORDS, Parser, ProtocolError, Request};

/// The requests in `input` if it arrives in pieces of `piece` bytes, and the error that ends them.
pub fn parse(input: &[u8], piece: usize) -> (Vec<Request>, Option<ProtocolError>) {
    let (mut parser, mut requests) = (Parser::default(), Vec::new());
    for mut piece in input.chunks(piece) {
        while !piece.is_empty() {
            match parser.parse(&mut piece) {
                Ok(request) => requests.extend(request),
                Err(error) => return (requests, Some(error)),
            }
            assert!(parser.held_bytes() <= input.len().min(MAX_REQUEST_BYTES + MAX_LINE_BYTES));
        }
    }
    (requests, None)
}

pub fn encode(words: &[Vec<u8>]) -> Vec<u8> {
    let bulk = |word: &Vec<u8>| [format!("${}\r\n", word.len()).as_bytes(), word, b"\r\n"].concat();
    format!("*{}\r\n", words.len()).bytes().chain(words.iter().flat_map(bulk)).collect()
}

/// The result does not depend on how the input is split, and each request can be sent again.
pub fn requests(input: &[u8]) {
    let whole = parse(input, usize::MAX);
    for piece in [1, 2 + input.len() % 7] {
        assert_eq!(parse(input, piece), whole);
    }
    for request in whole.0 {
        if let Request::Words(words) = &request {
            assert!((1..=MAX_WORDS).contains(&words.len()));
            assert_eq!(parse(&encode(words), usize::MAX), (vec![request], None));
        }
    }
}

/// The reader survives the input as a file, and at each place of one. A synced frame is never dropped.
pub fn journals(input: &[u8]) {
    let mut changes = Vec::new();
    journal::add(&mut changes, journal::Kind::State, b"synced");
    let first = journal::frame(&changes);
    let synced = [journal::head(journal::HEAD_BYTES + first.len()), first].concat();
    let zeros = [0; journal::TAIL_BYTES];
    for file in [
        input.to_vec(),
        [b"raft-labs journal 1\n", input].concat(),
        [&synced, &journal::frame(input), &zeros[..]].concat(),
    ] {
        if let Ok(contents) = Contents::read(&file) {
            assert!(contents.state.len() + contents.snapshot.len() + contents.unfinished_bytes < file.len());
        }
    }
    if let Ok(contents) = Contents::read(&[&synced, input, &zeros].concat()) {
        // A fuzzer can find the checksums of a second frame.
        assert!(contents.state == b"synced" || input.starts_with(&journal::frame(&[])[..4]));
    }
}

/// A first line is accepted only in its one form, and no line made without the secret is a proof.
pub fn greetings(input: &[u8]) {
    let secret = Secret::new(b"the secret");
    if let Ok(from) = greeting::caller(input, 1, 3) {
        assert!(from == 0 || from == 2);
        assert!(input.starts_with(format!("raft-labs 3 {from} 1 3 ").as_bytes()) && input.len() == 51);
    }
    // The random numbers depend on the input, so a fuzzer cannot learn a proof from comparisons.
    let random =
        input.iter().fold(1_u128, |hash, byte| hash.wrapping_mul(257).wrapping_add(u128::from(*byte)));
    let first = greeting::greet(Ends { from: 0, to: 1, servers: 3 }, random);
    assert!(greeting::answer(&secret, first.as_bytes(), random).1.accept(&secret, input).is_err());
    let refusal = greeting::confirm(&secret, first.as_bytes(), input).err().expect("a forged answer");
    assert!(!refusal.to_string().contains(char::is_control));
}
