//! Tests of clients' requests and their answers. Each of these once went wrong.

use std::net::Shutdown;

use crate::harness::{Cluster, PATIENT, request};

fn store() -> Cluster {
    Cluster::new(1, &[PATIENT]).started()
}

#[test]
fn what_people_type_first_works_or_says_what_does() {
    let store = store();
    let mut client = store.client(0);
    client.expect(&[
        (r#"set q "hello""#, "+OK"),
        ("STRLEN q", ":5"),
        (r#"APPEND 'q' " w\x6frld\n""#, ":12"),
        ("GET q", r"hello world\n"),
        ("EXISTS q missing q", ":2"),
        ("DEL q missing q", ":1"),
        ("GET q", "$-1"),
        ("SET q 1 EX 5", "-ERR syntax error"),
        ("GET", "-ERR wrong number of arguments for 'get' command"),
        (r#"SET q "\xff""#, "-ERR this store keeps text"),
        (r#"SET "\x00labserve padding" 1"#, "-ERR this key is reserved"),
        (r#"DEL "\x00labserve ids""#, "-ERR this key is reserved"),
        ("INFO server", r"# Server\r\nredis_version:7.0.0\r\n"),
        ("INFO nothing", ""),
        ("CLIENT SETNAME ann", "+OK"),
        ("CLIENT GETNAME", "ann"),
    ]);
    assert!(!client.ask("INFO server").contains("Raft"));
    for unknown in ["INCR n", "KEYS *"] {
        let answer = client.ask(unknown);
        assert!(
            answer.starts_with("-ERR unknown command") && answer.contains("GET, SET, APPEND, DEL"),
            "{answer}"
        );
    }
    client.expect(&[(r#"SET q "open"#, "-ERR Protocol error: unbalanced quotes"), ("PING", "closed")]);
}

#[test]
fn settings_and_passwords_without_effect_are_refused() {
    store().client(0).expect(&[
        ("CONFIG SET requirepass pw", "-ERR CONFIG SET failed"),
        ("CONFIG SET appendonly no", "-ERR CONFIG SET failed"),
        ("CONFIG REWRITE", "-ERR unknown subcommand"),
        ("AUTH pw", "-ERR AUTH <password> called without any password configured"),
        ("AUTH default pw", "-WRONGPASS"),
        ("HELLO 3 AUTH bob wrong", "-WRONGPASS"),
        ("GET the-protocol-has-not-changed", "$-1"),
        ("SELECT 1", "-ERR DB index is out of range"),
        ("CONFIG GET append*", "*4"),
    ]);
}

#[test]
fn no_command_of_a_transaction_is_executed() {
    let store = store();
    let mut client = store.client(0);
    for (inside, answer, end, result) in [
        ("SET u 2", "+QUEUED", "DISCARD", "+OK"),
        (
            "SET u 2",
            "+QUEUED",
            "EXEC",
            "-EXECABORT Transaction discarded because of: this store has no transactions",
        ),
        ("INCR u", "-ERR unknown", "EXEC", "-EXECABORT Transaction discarded because of previous errors."),
        ("MULTI", "-ERR MULTI calls can not be nested", "EXEC", "-EXECABORT"),
    ] {
        client.expect(&[("MULTI", "+OK"), ("SET t 1", "+QUEUED"), (inside, answer), ("SET v 3", "+QUEUED")]);
        client.expect(&[(end, result), ("EXISTS t u v", ":0"), ("EXEC", "-ERR EXEC without MULTI")]);
    }
}

#[test]
fn an_answer_does_not_wait_for_what_follows_its_request() {
    let store = store();
    let mut client = store.client(0);
    assert_eq!(client.send("set a 1\r\n\r\n").answer(), "+OK");
    assert_eq!(client.send("GET a\r\n*2\r\n$3\r\nGET\r\n$1").answer(), "1");
    assert_eq!(client.send("\r\na\r\n").answer(), "1");
    // `redis-cli --pipe` ends with an ECHO of random bytes.
    assert_eq!(client.send(b"\r\n*2\r\n$4\r\nECHO\r\n$4\r\n\xff\r\n\x00\r\n").answer(), r"\xff\r\n\x00");
    // `nc` closes its side, and waits for the answers.
    client.send("SET b 2\r\nGET b\r\n").0.get_ref().shutdown(Shutdown::Write).unwrap();
    assert_eq!([(); 3].map(|()| client.answer()), ["+OK", "2", "closed"]);
}

#[test]
fn a_web_page_cannot_write() {
    let store = store();
    let mut page = store.client(0);
    assert_eq!(page.send("POST / HTTP/1.1\r\nHost: localhost\r\n\r\nset x 1\r\n").answer(), "closed");
    let mut page = store.client(0);
    assert!(page.send("PUT / HTTP/1.1\r\nhost: localhost\r\n\r\nset x 1\r\n").answer().starts_with("-ERR"));
    assert_eq!(page.answer(), "closed");
    assert_eq!(store.client(0).ask("GET x"), "$-1");
}

#[test]
fn a_command_that_is_too_large_gets_an_error_and_the_connection_goes_on() {
    let store = store();
    let mut client = store.client(0);
    for (key, value) in [(50_000, 1_000_000), (1, 1 << 20), (1, 5_000_000), (48_001, 1_000_000)] {
        let answer = client.call(&["SET", &"k".repeat(key), &"v".repeat(value)]);
        assert!(answer.starts_with("-ERR string exceeds") && answer.contains("1048000 bytes"), "{answer}");
    }
    assert!(client.call(&["DEL"; 2000]).contains("1024 words"));
    assert_eq!(client.call(&["APPEND", &"k".repeat(48_000), &"v".repeat(1_000_000)]), ":1000000");
}

/// Both sides used to wait for the other to read.
#[test]
fn a_client_may_send_everything_before_it_reads() {
    let store = store();
    let mut client = store.client(0);
    let value = |round: usize| format!("{round:020}").repeat(1000);
    client
        .send((0..500).map(|round| request(&["SET", "k", &value(round)]) + "GET k\r\n").collect::<String>());
    for round in 0..500 {
        assert!([client.answer(), client.answer()] == ["+OK".to_owned(), value(round)], "round {round}");
    }
}

/// Answers used to wait for up to 1 MB of further answers, and clients sent their commands again.
#[test]
fn the_answers_of_a_pipeline_flow() {
    let store = store();
    let mut client = store.client(0);
    assert_eq!(client.send("APPEND k x\r\n".repeat(100_000)).answer(), ":1");
    let executed: usize = store.client(0).ask("STRLEN k")[1..].parse().unwrap();
    assert!(executed < 50_000, "the first answer came after {executed} commands");
    (2..100).for_each(|length| assert_eq!(client.answer(), format!(":{length}")));
}
