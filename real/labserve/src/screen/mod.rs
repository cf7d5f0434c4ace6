//! The display of `cargo lab serve`: the servers on one screen, with keys to cause faults. Without a
//! terminal, it prints a line per event.

mod shards;
mod view;

use std::io::{self, IsTerminal as _, Write as _};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use crossterm::cursor::{Hide, MoveTo, Show};
use crossterm::event::{Event, KeyCode, KeyEventKind, KeyModifiers, poll, read};
use crossterm::execute;
use crossterm::terminal::{
    Clear, ClearType, EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode, enable_raw_mode, size,
};

use crate::cluster::Cluster;
use crate::directory;
use crate::layout::Role;
use crate::sharding::state::Change;
use crate::threads::{self, end_on_sigterm};
use view::View;

/// The time between two status requests to the servers.
const REFRESH: Duration = Duration::from_millis(500);
/// The same time while shards move, which may be over in a moment.
const REFRESH_DURING_MOVE: Duration = Duration::from_millis(100);
/// The time that the key `s` adds to each sync, in milliseconds. A move then takes long enough to watch or interrupt
/// it, and an election still succeeds.
const SLOW_SYNC_MS: u64 = 80;

/// Runs a cluster until the user quits. Without a terminal, returns an error when all servers have ended.
pub(crate) fn run(cluster: Cluster, directory: &Path, notes: Vec<String>) -> io::Result<()> {
    let servers = cluster.servers().len();
    let title = match cluster.layout.lab.is_sharded() {
        true => format!("Your sharded store, in {}", directory.display()),
        false => format!("Three servers of your store, in {}", directory.display()),
    };
    let mut view = View::new(cluster, notes);
    if !io::stdout().is_terminal() || !io::stdin().is_terminal() {
        end_on_sigterm()?;
        labchannel::say!("{title}");
        let mut suggested = None;
        loop {
            view.look();
            if let Some(suggestion) = view.suggestion().filter(|now| suggested.as_ref() != Some(now)) {
                labchannel::say!("{}", suggested.insert(suggestion));
            }
            view.events.drain(..).for_each(|event| labchannel::say!("{event}"));
            if !view.cluster.servers().any(|server| view.cluster.is_running(server)) {
                return Err(io::Error::other("all servers have ended"));
            }
            thread::sleep(REFRESH);
        }
    }
    threads::spawn("terminal", end_with_terminal)?;
    enable_raw_mode()?;
    execute!(io::stdout(), EnterAlternateScreen, Hide)?;
    let done = interact(&mut view, &title);
    execute!(io::stdout(), Show, LeaveAlternateScreen)?;
    disable_raw_mode()?;
    match directory::journals(directory).len() {
        found if found >= servers => {
            labchannel::say!(
                "The servers have ended. Their data is in {} for the next start.",
                directory.display()
            )
        }
        found => {
            labchannel::say!(
                "The servers have ended. {} has only {found} of their journals.",
                directory.display()
            )
        }
    }
    done
}

/// Ends this process, and thereby its servers, when its terminal has closed. crossterm reads keys from a closed
/// terminal in an endless loop, so the main thread would never notice.
fn end_with_terminal() {
    while io::stdin().is_terminal() {
        thread::sleep(REFRESH);
    }
    threads::fail("the terminal has closed")
}

fn interact(view: &mut View, title: &str) -> io::Result<()> {
    let mut due = Instant::now();
    loop {
        if Instant::now() >= due {
            view.look();
            due = Instant::now() + if view.shards.change.is_some() { REFRESH_DURING_MOVE } else { REFRESH };
        }
        // A terminal that does not know its size reports no rows.
        let rows =
            size().ok().map(|(_, rows)| usize::from(rows)).filter(|rows| *rows > 0).unwrap_or(usize::MAX);
        let text = view.text(title, rows);
        let mut screen = io::stdout().lock();
        execute!(screen, MoveTo(0, 0))?;
        for (row, line) in text.lines().take(rows).enumerate() {
            write!(screen, "{}{line}", if row > 0 { "\r\n" } else { "" })?;
            execute!(screen, Clear(ClearType::UntilNewLine))?;
        }
        execute!(screen, Clear(ClearType::FromCursorDown))?;
        if !poll(due.saturating_duration_since(Instant::now()))? {
            continue;
        }
        let Event::Key(key) = read()? else { continue };
        match key.code {
            _ if key.kind == KeyEventKind::Release => {}
            KeyCode::Char('q') | KeyCode::Esc => return Ok(()),
            KeyCode::Char('c') if key.modifiers.contains(KeyModifiers::CONTROL) => return Ok(()),
            KeyCode::Up => view.choose(view.chosen.saturating_sub(1)),
            KeyCode::Down => view.choose(view.chosen + 1),
            KeyCode::Char(digit @ '0'..='9') => view.choose(digit as usize - '0' as usize),
            KeyCode::Char(key) => {
                let event = press(view, key)?;
                view.events.extend(event);
                due = due.min(Instant::now() + REFRESH_DURING_MOVE);
            }
            _ => {}
        }
    }
}

/// Does what a key asks for, and returns the event to show.
fn press(view: &mut View, key: char) -> io::Result<Option<String>> {
    let View { cluster, chosen, is_slow, .. } = view;
    let (chosen, name, is_sharded) = (*chosen, cluster.layout.name(*chosen), cluster.layout.lab.is_sharded());
    let event = match key {
        'k' => {
            cluster.kill(chosen);
            format!("{name} was killed")
        }
        'r' => {
            cluster.restart(chosen)?;
            cluster.delay_syncs(chosen, if *is_slow { SLOW_SYNC_MS } else { 0 });
            format!("{name} was started")
        }
        'c' => {
            cluster.isolate(chosen);
            format!("{name} was cut off from the others")
        }
        'n' => match cluster.replace(chosen) {
            Ok(()) => format!("{name} is being replaced by a new one with an empty disk"),
            Err(why) => format!("cannot replace {name}: {why}"),
        },
        'h' => {
            cluster.heal();
            "the network was healed".to_owned()
        }
        'j' | 'l' if is_sharded => {
            let Role::Group(group) = cluster.layout.role(chosen) else {
                return Ok(Some("choose a server of a group first".to_owned()));
            };
            let change = if key == 'j' { Change::Join(group) } else { Change::Leave(group) };
            // The next look at the shards reports a change that has begun.
            return Ok(cluster.change(change).err());
        }
        's' if is_sharded => {
            *is_slow = !*is_slow;
            let delay_ms = if *is_slow { SLOW_SYNC_MS } else { 0 };
            cluster.servers().for_each(|server| cluster.delay_syncs(server, delay_ms));
            format!("each sync is now delayed by {delay_ms} ms")
        }
        _ => return Ok(None),
    };
    Ok(Some(event))
}
