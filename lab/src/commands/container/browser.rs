//! Opens timelines and the page of `play` in the user's browser.
//!
//! A container has no browser. There, the program writes its request to a shared file, and the program outside opens
//! the page. In a dev container or a codespace, the editor names a program in `BROWSER` that opens an address on the
//! user's own computer. It cannot open our files, so there we serve the timeline.

use std::ffi::{OsStr, OsString};
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::{env, fs, io};

use lab_core::system::container::{OUTSIDE, is_inside};
use lab_core::system::files::write_whole;

use crate::commands::play::server::{self, HTML, NOT_FOUND, Site};

const REQUEST: &str = "open";

/// How a timeline reaches the user.
pub(crate) enum Shown {
    /// A browser was started for the file.
    File,
    /// A browser was started for the page, which is served at this address.
    Served(String),
    /// No browser could be started. The page is served at this address.
    OnlyServed(String),
}

/// Opens timelines, and serves them where no browser can open a file.
#[derive(Default)]
pub(crate) struct Timelines {
    /// Started when it is first needed.
    site: Option<Site>,
    latest: Arc<Mutex<PathBuf>>,
}

impl Timelines {
    /// Opens a timeline in the directory of the reports. Does not wait for the browser.
    pub(crate) fn open(&mut self, path: &Path) -> io::Result<Shown> {
        if is_inside() {
            return open(path.as_os_str()).map(|()| Shown::File);
        }
        let is_far = chosen_browser().is_some() && is_remote();
        if !is_far && open(path.as_os_str()).is_ok() {
            return Ok(Shown::File);
        }
        let site = self.serve(path)?;
        let is_opened = is_far && open(site.one_time_address()?.as_ref()).is_ok();
        Ok(if is_opened { Shown::Served(site.address()) } else { Shown::OnlyServed(site.address()) })
    }

    /// Serves `path` at the site's address, and the timelines beside it by their names.
    fn serve(&mut self, path: &Path) -> io::Result<&Site> {
        path.clone_into(&mut self.latest.lock().unwrap_or_else(PoisonError::into_inner));
        let latest = self.latest.clone();
        let site = match self.site.take() {
            Some(site) => site,
            None => server::serve(Ipv4Addr::LOCALHOST, server::free_port()?, move |name, _| {
                let latest = latest.lock().unwrap_or_else(PoisonError::into_inner).clone();
                let file = if name.is_empty() {
                    Some(latest)
                } else {
                    latest.parent().and_then(|folder| report(name, folder))
                };
                let page = file.and_then(|file| fs::read(file).ok()).ok_or(NOT_FOUND)?;
                Ok((HTML, page.into()))
            })?,
        };
        Ok(self.site.insert(site))
    }
}

/// Opens an address of this machine, unless the user sits at another one and has chosen no browser.
pub(crate) fn open_address(address: &str) -> io::Result<()> {
    if is_inside() || has_screen() || chosen_browser().is_some() { open(address.as_ref()) } else { Ok(()) }
}

fn has_screen() -> bool {
    let is_set = |name| env::var_os(name).is_some();
    (!cfg!(target_os = "linux") || is_set("DISPLAY") || is_set("WAYLAND_DISPLAY"))
        && !is_set("SSH_CONNECTION")
}

/// Whether the user's browser sees other files than we do. A dev container may have a screen all the same.
fn is_remote() -> bool {
    !has_screen() || ["REMOTE_CONTAINERS", "CODESPACES"].iter().any(|name| env::var_os(name).is_some())
}

/// The program that `BROWSER` names. Other systems than Linux have their own setting.
fn chosen_browser() -> Option<String> {
    env::var("BROWSER").ok().filter(|program| cfg!(target_os = "linux") && !program.is_empty())
}

/// Starts the chosen browser, or else the system's.
fn start_browser(page: &OsStr) -> io::Result<()> {
    match chosen_browser().map(|program| open::with_detached(page, program)) {
        Some(Ok(())) => Ok(()),
        _ => open::that_detached(page),
    }
}

fn open(page: &OsStr) -> io::Result<()> {
    match env::var_os(OUTSIDE) {
        Some(directory) => write_whole(&Path::new(&directory).join(REQUEST), page.as_encoded_bytes()),
        None => start_browser(page),
    }
}

/// Outside the container, opens the page that the program inside has asked for in `directory`, if there is one.
pub(super) fn serve(directory: &Path, reports: &Path, port: u16) {
    let taken = directory.join("taken");
    let request = fs::rename(directory.join(REQUEST), &taken).and_then(|()| fs::read_to_string(&taken));
    let port = has_screen().then_some(port);
    if let Some(page) = request.ok().and_then(|request| page(&request, reports, port)) {
        // The program inside has the terminal, and shows the page's name in any case.
        let _ = start_browser(&page);
    }
}

/// The page for a request. Only reports and our own port are allowed, because the system would also open a program.
fn page(request: &str, reports: &Path, port: Option<u16>) -> Option<OsString> {
    if let Some(address) = request.strip_prefix("http://") {
        let ticket = address.strip_prefix(&format!("127.0.0.1:{}/", port?))?.strip_suffix('/')?;
        return is_plain(ticket).then(|| request.into());
    }
    report(request.rsplit('/').next()?, reports).map(OsString::from)
}

/// The page with this name in the directory of the reports.
fn report(name: &str, reports: &Path) -> Option<PathBuf> {
    let path = (is_plain(name) && name.ends_with(".html")).then(|| reports.join(name))?;
    path.symlink_metadata().ok()?.is_file().then_some(path)
}

fn is_plain(name: &str) -> bool {
    name.chars().all(|letter| letter.is_alphanumeric() || "-_.".contains(letter))
}

#[cfg(test)]
mod tests {
    use super::*;
    use lab_core::stand_in::put;

    fn get(address: &str) -> String {
        use std::io::Write as _;
        let (host, path) = address.strip_prefix("http://").unwrap().split_once('/').unwrap();
        let mut stream = std::net::TcpStream::connect(host).unwrap();
        write!(stream, "GET /{path} HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n\r\n").unwrap();
        stream.shutdown(std::net::Shutdown::Write).unwrap();
        io::read_to_string(stream).unwrap()
    }

    #[test]
    fn the_latest_timeline_is_served_and_each_ticket_works_once() {
        let place = tempfile::tempdir().unwrap();
        put(place.path(), "reports/a.log", "private");
        put(place.path(), "outside.html", "private");
        let mut timelines = Timelines::default();
        for name in ["a.html", "b.html"] {
            put(place.path(), &format!("reports/{name}"), name);
            let site = timelines.serve(&place.path().join("reports").join(name)).unwrap();
            let (address, once) = (site.address(), site.one_time_address().unwrap());
            assert!(get(&once).starts_with("HTTP/1.1 303") && get(&once).starts_with("HTTP/1.1 403"));
            assert!(get(&address).contains(name) && get(&format!("{address}a.html")).contains("a.html"));
            for other in ["a.log", "../outside.html"] {
                assert!(!get(&format!("{address}{other}")).contains("private"), "{other}");
            }
        }
    }

    #[test]
    fn only_reports_and_our_own_port_are_opened() {
        let place = tempfile::tempdir().unwrap();
        let reports = place.path().join("reports");
        for name in ["reports/a.html", "reports/a.command", "b.html"] {
            put(place.path(), name, "");
        }
        let page = |request| page(request, &reports, Some(8000));
        assert_eq!(page("/lab/target/lab-reports/a.html").unwrap(), reports.join("a.html"));
        assert!(page("http://127.0.0.1:8000/12ab/").is_some());
        for request in
            ["a.command", "../b.html", "http://127.0.0.1:80001/a/", "http://127.0.0.1:8000/a&b/", ""]
        {
            assert_eq!(page(request), None, "{request}");
        }
    }
}
