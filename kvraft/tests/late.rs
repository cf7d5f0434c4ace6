//! Requests that are repeated after a long time or many events, and requests that are odd but legal.

use labrpc::{Fate, Kind, Notice};
use labtest::swarm::make_leader;

use crate::config::{End, NO_SNAPSHOTS, targeted_test, virtual_test};
use crate::targeted::{
    clerk_of_leader, demand_arrival, expect_request, others, repeat_after_a_while, spawn_append,
};

#[test]
fn back_after_a_while_3A() {
    targeted_test(3, NO_SNAPSHOTS, |cfg| {
        repeat_after_a_while(cfg);
    });
}

/// A leader takes a request and is deposed before any other server has it, and the entry is replaced. The
/// same server leads again when the clerk repeats the request. That the request was once in its log says
/// nothing about what happened to it.
#[test]
fn lost_and_led_again_3A() {
    virtual_test(3, NO_SNAPSHOTS, "clocks cannot be made to run fast or slow", |cfg| {
        const ROUNDS: usize = 3;
        let control = cfg.control_messages();
        let (mut clerk, _) = clerk_of_leader(cfg, "k");
        let mut has_led_again = false;
        for round in 0..ROUNDS {
            clerk.get("k");
            let old = cfg.leader();
            let rest = others(cfg, old);
            cfg.phase(format!("server {old} receives an append and is cut off from the others"));
            cfg.partition(&[&[old], &rest]);
            // The clerk reaches the old leader only.
            rest.iter().for_each(|&server| {
                control.all(Kind::Request, clerk.end(), End::Server(server), Fate::Drop(Notice::AtOnce));
            });
            expect_request(&control, &clerk, old);
            let append = spawn_append(cfg, clerk, round);
            demand_arrival(cfg, &control, old);
            cfg.phase("the others elect a leader, which executes another command");
            cfg.clerk_at(&rest).put("other", &round.to_string());
            cfg.phase(format!(
                "all servers are connected, and server {old} discards its entry and leads again"
            ));
            cfg.connect_all();
            has_led_again |= make_leader(cfg, cfg.cluster(), 0, old);
            control.calm();
            clerk = append.join();
        }
        clerk.check_appends("k", 0, ROUNDS);
        cfg.reached(has_led_again, "the deposed leader did not lead again");
    });
}

/// Keys and values are any text: empty, long, or with characters that a solution's own format may use as
/// separators.
#[test]
fn odd_texts_3A() {
    targeted_test(3, NO_SNAPSHOTS, |cfg| {
        let long = "long ".repeat(2000);
        let mut clerk = cfg.clerk();
        let texts = ["", " ", "0", "a\nb", "a,b:c;\"d\"", "\0", "\u{4f60}\u{597d}", &long];
        for key in texts {
            clerk.append(key, "");
            clerk.check(key, "");
            for value in texts {
                clerk.put(key, value);
            }
            clerk.append(key, "");
            clerk.append(key, &format!("{key}."));
        }
        cfg.phase("all servers crash and restart: reads return the same value");
        cfg.all().for_each(|server| cfg.shut_down(server));
        cfg.all().for_each(|server| cfg.start(server));
        cfg.connect_all();
        for key in texts {
            let rule = "Any text is a legal key or value, even an empty one";
            clerk.check_by(rule, key, &format!("{long}{key}."));
        }
        clerk.put("", "");
        clerk.check("", "");
    });
}
