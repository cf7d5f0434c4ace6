//! `make site`: builds a website in `target/site` with both editions of the guides, and with runs of the labs
//! to step through.
//!
//! The guides explain these runs, and their pictures come from the same event logs. A new site replaces the
//! last one only if it has no broken links. An argument names another folder in `target`.
#![forbid(unsafe_code)]

use std::error::Error;
use std::ffi::OsStr;
use std::fs;
use std::path::Path;
use std::process::{Command, ExitCode};

use lab_core::starter::Files;
use labdocs::redirects::Redirects;
use labdocs::site::{broken_links, with_link_below_title, with_site_text};
use labdocs::site_files;
use labdocs::site_map::{
    BESIDE_CRATES, CHINESE, in_chinese, link, site_path, with_site_links, without_links_to_missing,
};
use labdocs::workspace::root;

/// A run that the site shows on a timeline page.
struct Example {
    /// Its event log. The page has the same name.
    log: &'static str,
    title: &'static str,
    /// The links to its explanation in the guides, in English and in Chinese.
    guides: [&'static str; 2],
}

const EXAMPLES: [Example; 3] = [
    Example {
        log: "docs/runs/vote-never-saved.ndjson.gz",
        title: "A vote that was forgotten",
        guides: ["debugging.html#the-first-failure-a-forgotten-vote", "debugging.html#第一个失败忘掉的一票"],
    },
    Example {
        log: "docs/runs/commit-by-counting.ndjson.gz",
        title: "Figure 8",
        guides: ["debugging.html#the-second-failure-figure-8", "debugging.html#第二个失败图-8"],
    },
    Example {
        log: "docs/runs/commit-to-own-last-index.ndjson.gz",
        title: "A commit index that runs ahead",
        guides: [
            "debugging.html#the-third-failure-a-commit-index-that-runs-ahead",
            "debugging.html#第三个失败提交索引超前",
        ],
    },
];

fn main() -> ExitCode {
    lab_core::system::output::until_closed(conclude)
}

fn conclude() -> ExitCode {
    let folder = std::env::args().nth(1).unwrap_or_else(|| "site".to_owned());
    match build(&folder) {
        Ok(broken) if broken.is_empty() => {
            println!("open target/{folder}/index.html in a browser");
            ExitCode::SUCCESS
        }
        Ok(broken) => {
            eprintln!("{} links lead nowhere:\n{}", broken.len(), broken.join("\n"));
            ExitCode::FAILURE
        }
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::from(2)
        }
    }
}

/// Builds the site. Returns its broken links. If there are any, the last site stays.
fn build(folder: &str) -> Result<Vec<String>, Box<dyn Error>> {
    let target = root().join("target");
    fs::create_dir_all(&target)?;
    let scratch = tempfile::tempdir_in(&target)?;
    let (source, site) = (scratch.path().join("docs"), scratch.path().join("site"));
    let shown = site_files::read(&root())?;
    write_books(&shown, &source)?;
    // Build the English edition first. Its build empties the directory, and the Chinese edition goes inside
    // it.
    let mut redirects = Redirects::read()?;
    redirects.keep_pages(|page| shown.contains_key(page));
    for edition in ["", CHINESE] {
        copy_theme(&source.join(edition))?;
        book(
            &source.join(edition),
            &site.join(edition),
            &serde_json::to_string(&redirects.of_book(edition)?)?,
        )?;
    }
    for run in &EXAMPLES {
        write_page(run, &site)?;
    }
    let broken = broken_links(&site);
    if broken.is_empty() {
        let place = target.join(folder);
        if place.exists() {
            fs::remove_dir_all(&place)?;
        }
        fs::rename(&site, &place)?;
    }
    Ok(broken)
}

/// Writes the pages, settings and pictures of both books into `source`.
fn write_books(shown: &Files, source: &Path) -> Result<(), Box<dyn Error>> {
    for (name, contents) in shown {
        let path = site_path(name).ok_or(format!("the site does not show {name}"))?;
        let file = source.join(&path);
        fs::create_dir_all(file.parent().expect("a file's folder"))?;
        match file.extension().and_then(OsStr::to_str) {
            Some("md") => fs::write(file, page_text(shown, name, &path)?)?,
            Some("html" | "png" | "svg" | "toml") => fs::write(file, contents)?,
            _ => {}
        }
    }
    Ok(())
}

/// Gives a book our additions to mdbook's theme: the embedded player, the Chinese search, and drawings that fit a phone.
fn copy_theme(book: &Path) -> std::io::Result<()> {
    let theme = book.join("theme");
    fs::create_dir(&theme)?;
    for file in fs::read_dir(root().join("staff/labdocs/theme"))? {
        let file = file?;
        fs::copy(file.path(), theme.join(file.file_name()))?;
    }
    Ok(())
}

/// The text of a `page` of the repository, for its `path` on the site.
fn page_text(shown: &Files, page: &str, path: &str) -> Result<String, Box<dyn Error>> {
    let mut text = with_site_text(std::str::from_utf8(&shown[page])?);
    if page.ends_with("SUMMARY.md") {
        text += &appendix(shown, page)?;
    }
    // The pages of the rules are the same in every course, and may name a lab that it withholds.
    let is_withheld = |target: &str| !shown.contains_key(target) && root().join(target).is_file();
    let text = without_links_to_missing(&text, page, |path| !is_withheld(path) || site_path(path).is_none());
    Ok(with_other_edition(&with_site_links(&text, page), path, shown))
}

/// The parts of a book's `contents` that list the course's own pages, and the pages beside the crates.
fn appendix(shown: &Files, contents: &str) -> Result<String, Box<dyn Error>> {
    let is_chinese = contents.contains(CHINESE);
    let listed = String::from_utf8_lossy(&shown[contents]);
    let is_own = |page: &&String| page.ends_with(".md") && !root().join(page).exists();
    let own = shown.keys().filter(is_own).filter(|page| {
        page.contains(CHINESE) == is_chinese && !listed.contains(&format!("({})", link(contents, page)))
    });
    let beside = BESIDE_CRATES.map(|page| if is_chinese { in_chinese(page) } else { page.to_owned() });
    let parts = [
        (["This course", "本课程"], Vec::from_iter(own)),
        (
            ["Formats and internals", "格式与内部原理"],
            beside.iter().filter(|page| shown.contains_key(*page)).collect(),
        ),
    ];
    let mut text = String::new();
    for (headings, pages) in parts.into_iter().filter(|(_, pages)| !pages.is_empty()) {
        text += &format!("\n# {}\n\n", headings[usize::from(is_chinese)]);
        for page in pages {
            let title = std::str::from_utf8(&shown[page])?.lines().find_map(|line| line.strip_prefix("# "));
            text += &format!("- [{}]({})\n", title.unwrap_or(page), link(contents, page));
        }
    }
    Ok(text)
}

/// Adds a link to the same page in the other language, if there is one. The first page of each edition has its link
/// already.
fn with_other_edition(text: &str, path: &str, shown: &Files) -> String {
    let english = path.trim_start_matches(CHINESE);
    let (words, other) = match english {
        "index.md" | "SUMMARY.md" => return text.to_owned(),
        _ if english == path => ("中文", format!("{CHINESE}{path}")),
        _ => ("English", english.to_owned()),
    };
    match shown.keys().any(|name| site_path(name).as_ref() == Some(&other)) {
        true => with_link_below_title(text, words, &link(path, &other)),
        false => text.to_owned(),
    }
}

/// Builds one edition. `redirects` is its table of redirects in JSON.
fn book(source: &Path, site: &Path, redirects: &str) -> Result<(), Box<dyn Error>> {
    let mut mdbook = Command::new("mdbook");
    // Turn off the page for wrong addresses, because it would need the site's own address.
    mdbook.arg("build").arg(source).arg("--dest-dir").arg(site).env("MDBOOK_OUTPUT__HTML__INPUT_404", "");
    mdbook.env("MDBOOK_OUTPUT__HTML__REDIRECT", redirects);
    let status = mdbook.status().map_err(|error| format!("mdbook: {error}"))?;
    if status.success() { Ok(()) } else { Err(format!("mdbook: {status}").into()) }
}

/// Writes the timeline page of a run, with links back to the guides.
fn write_page(run: &Example, site: &Path) -> Result<(), Box<dyn Error>> {
    let path = root().join(run.log);
    let log = if run.log.ends_with(".gz") {
        let unpacked = Command::new("gzip").arg("-dc").arg(&path).output()?;
        if !unpacked.status.success() {
            return Err(String::from_utf8_lossy(&unpacked.stderr).into());
        }
        String::from_utf8(unpacked.stdout)?
    } else {
        fs::read_to_string(&path)?
    };
    let page = labtest::timeline_page(run.title, &log);
    let [english, chinese] = run.guides;
    let links = format!(
        "<nav><span>Step through this run with the keys ← and →.</span>\n\
         <a href=\"../{english}\">The guide explains it</a>\n\
         <a href=\"../zh/{chinese}\" lang=\"zh\">中文讲解</a></nav>\n"
    );
    let at = page.find("<header id=\"head\">").ok_or("the timeline page has no head")?;
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let name = name.split('.').next().unwrap_or_default();
    fs::create_dir_all(site.join("runs"))?;
    fs::write(site.join(format!("runs/{name}.html")), format!("{}{links}{}", &page[..at], &page[at..]))?;
    Ok(())
}
