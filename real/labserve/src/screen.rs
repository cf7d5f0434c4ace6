//! The display of `cargo lab serve`: the servers on one screen, with keys to cause faults. Without a
//! terminal, it prints a line per event.

use std::fmt::Write as _;
use std::io::{self, IsTerminal as _, Write as _};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use crossterm::cursor::{Hide, MoveTo, Show};
use crossterm::event::{Event, KeyCode, KeyEventKind, KeyModifiers, poll, read};
use crossterm::execute;
use crossterm::terminal::{
    Clear, ClearType, EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode, enable_raw_mode,
};

use crate::cluster::{Cluster, Info};
use crate::directory;
use crate::ports::SERVERS;
use crate::threads::{self, end_on_sigterm};

/// The time between two status requests to the servers.
const REFRESH: Duration = Duration::from_millis(500);
/// The number of events on the screen.
const EVENTS: usize = 8;

/// The cluster at the time of the last status request.
struct View {
    cluster: Cluster,
    infos: Vec<Option<Info>>,
    /// Operations per second.
    rates: Vec<u64>,
    looked: Instant,
    leader: Option<(u64, usize)>,
    events: Vec<String>,
}

/// Runs a cluster until the user quits. Without a terminal, returns an error when all servers have ended.
pub(crate) fn run(cluster: Cluster, directory: &Path, notes: Vec<String>) -> io::Result<()> {
    let title = format!("Three servers of your store, in {}", directory.display());
    let mut view = View {
        cluster,
        infos: vec![None; SERVERS],
        rates: vec![0; SERVERS],
        looked: Instant::now(),
        leader: None,
        events: notes,
    };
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
            if !(0..SERVERS).any(|server| view.cluster.is_running(server)) {
                return Err(io::Error::other("all servers have ended"));
            }
            thread::sleep(REFRESH);
        }
    }
    threads::spawn("terminal", end_with_terminal)?;
    enable_raw_mode()?;
    execute!(io::stdout(), EnterAlternateScreen, Hide)?;
    let done = view.interact(&title);
    execute!(io::stdout(), Show, LeaveAlternateScreen)?;
    disable_raw_mode()?;
    match directory::journals(directory).len() {
        SERVERS.. => {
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

impl View {
    /// A command to try, on a port that one of our servers has.
    fn suggestion(&self) -> Option<String> {
        let first = (0..SERVERS)
            .find(|server| self.cluster.is_running(*server))
            .filter(|first| self.cluster.is_ready(*first))?;
        Some(format!("Try: redis-cli -p {} set x 1", self.cluster.members[first].port))
    }

    /// Requests the status of the servers and records changes.
    fn look(&mut self) {
        while let Some((server, why)) = self.cluster.ended() {
            self.events.push(format!("server {server} has ended: {why}"));
        }
        let seconds = self.looked.elapsed().as_secs_f64();
        self.looked = Instant::now();
        for server in 0..SERVERS {
            self.events
                .extend(self.cluster.notes(server).iter().map(|line| format!("server {server}: {line}")));
            let info = self.cluster.info(server);
            let operations =
                |info: &Option<Info>| info.as_ref().and_then(|info| info.get("operations").copied());
            let count = operations(&info).zip(operations(&self.infos[server]));
            // The status request itself counts as an operation.
            let count = count.map_or(0, |(now, before)| now.saturating_sub(before + 1));
            self.rates[server] = (count as f64 / seconds) as u64;
            self.infos[server] = info;
        }
        let leads = |(server, info): (usize, &Option<Info>)| {
            let info = info.as_ref().filter(|info| info.get("leads") == Some(&1))?;
            Some((*info.get("term")?, server))
        };
        let leader = self.infos.iter().enumerate().filter_map(leads).max();
        if let Some((term, server)) = leader.filter(|_| leader != self.leader) {
            self.events.push(format!("server {server} leads term {term}"));
            self.leader = leader;
        }
    }

    fn interact(&mut self, title: &str) -> io::Result<()> {
        let (mut chosen, mut due) = (0, Instant::now());
        loop {
            if Instant::now() >= due {
                self.look();
                due = Instant::now() + REFRESH;
            }
            let text = format!("{title}\n{}\n\n{}", self.suggestion().unwrap_or_default(), self.text(chosen));
            let mut screen = io::stdout().lock();
            execute!(screen, MoveTo(0, 0))?;
            for line in text.lines() {
                write!(screen, "{line}")?;
                execute!(screen, Clear(ClearType::UntilNewLine))?;
                write!(screen, "\r\n")?;
            }
            execute!(screen, Clear(ClearType::FromCursorDown))?;
            if !poll(due.saturating_duration_since(Instant::now()))? {
                continue;
            }
            let Event::Key(key) = read()? else { continue };
            if key.kind == KeyEventKind::Release {
                continue;
            }
            let event = match key.code {
                KeyCode::Char('q') | KeyCode::Esc => return Ok(()),
                KeyCode::Char('c') if key.modifiers.contains(KeyModifiers::CONTROL) => return Ok(()),
                KeyCode::Char(digit @ '0'..='2') => {
                    chosen = digit as usize - '0' as usize;
                    continue;
                }
                KeyCode::Char('k') => {
                    self.cluster.kill(chosen);
                    format!("server {chosen} was killed")
                }
                KeyCode::Char('r') => {
                    self.cluster.restart(chosen)?;
                    format!("server {chosen} was started")
                }
                KeyCode::Char('c') => {
                    self.cluster.cut(chosen, &[(chosen + 1) % SERVERS, (chosen + 2) % SERVERS]);
                    format!("server {chosen} was cut off from the others")
                }
                KeyCode::Char('n') => match self.cluster.replace(chosen) {
                    Ok(()) => format!("server {chosen} is being replaced by a new one with an empty disk"),
                    Err(why) => format!("cannot replace server {chosen}: {why}"),
                },
                KeyCode::Char('h') => {
                    self.cluster.heal();
                    "the network was healed".to_owned()
                }
                _ => continue,
            };
            self.events.push(event);
        }
    }

    fn text(&self, chosen: usize) -> String {
        let mut text =
            String::from("  server  port   role         term   commit  applied      log  snapshot  ops/s\n");
        for (server, info) in self.infos.iter().enumerate() {
            let mark = if server == chosen { '>' } else { ' ' };
            let port = if self.cluster.is_ready(server) {
                self.cluster.members[server].port.to_string()
            } else {
                String::new()
            };
            let number = |name: &str| info.as_ref()?.get(name).copied();
            let role = match (number("leads"), self.cluster.is_running(server)) {
                (_, false) => "dead",
                (None, _) => "silent",
                // A leader that is cut off does not know yet that there is a new one.
                (Some(1), _) if self.leader.is_some_and(|(_, leader)| leader == server) => "leader",
                (Some(1), _) => "old leader",
                _ if number("is_member") == Some(0) => "joining",
                _ => "follower",
            };
            let role = if self.cluster.is_cut(server) { format!("{role}, cut") } else { role.to_owned() };
            let shown = |name: &str| number(name).map_or(String::new(), |number| number.to_string());
            let size = |name: &str| {
                number(name).map_or(String::new(), |bytes| format!("{} kB", bytes.div_ceil(1000)))
            };
            let disk = if number("slow_disk_sync_ms") > Some(0) { "  slow disk" } else { "" };
            // Writing to a string cannot fail.
            let _ = writeln!(
                text,
                "{mark} {server}       {port:<6} {role:<12} {:>4} {:>8} {:>8} {:>8} {:>9} {:>6}{disk}",
                shown("term"),
                shown("commit_index"),
                shown("last_applied"),
                size("log_bytes"),
                size("snapshot_bytes"),
                self.rates[server],
            );
        }
        text += "\n  0 1 2  choose a server   k  kill it   r  restart it   c  cut it off   \
            h  heal the network   q  end\n";
        text += "                           n  replace it by a new server with an empty disk\n\n";
        let events = &self.events[self.events.len().saturating_sub(EVENTS)..];
        events.iter().for_each(|event| text += &format!("  {event}\n"));
        text
    }
}
