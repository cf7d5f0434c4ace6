//! Tests the page in a real browser, which is started headless: `make check ONLY=browser`. `CHROMIUM` names the
//! program [default: `chromium`].

use std::path::{Path, PathBuf};
use std::process::Command;

use linearizability::models::{KvInput, KvStore};
use linearizability::{History, Mark, Operation, Options, check, page};

/// Calls the page's own functions and stores the results in an attribute of the body.
const PROBE: &str = r#"<script>
const seen = { title: $("title").textContent, verdict: $("verdict").textContent, core: document.querySelectorAll("tr").length,
  folded: rows.length };
$("toall").onclick();
seen.unfolded = rows.length;
const flush = () => view.getContext("2d").getImageData(0, 0, 1, 1);
for (let i = 0; i < 60; i++) {
  if (i % 2) zoom(i < 30 ? 0.6 : 1.7, END / 3); else setView(x0 + 50, x1 + 50);
  paint(); flush();
}
$("clients").value = "3"; layout();
seen.filtered = rows.length;
document.body.dataset.seen = JSON.stringify(seen);
</script></body>"#;

fn open(name: &str, page: &str) -> String {
    let chromium = std::env::var("CHROMIUM").unwrap_or_else(|_| "chromium".into());
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(name);
    std::fs::create_dir_all(&folder).unwrap();
    let file = folder.join("page.html");
    std::fs::write(&file, page.replace("</body>", PROBE)).unwrap();
    let profile = folder.join("profile");
    let out = Command::new(&chromium)
        .args(["--headless", "--disable-gpu", "--no-first-run", "--dump-dom"])
        .args(["--disable-background-networking", "--disable-component-update", "--disable-sync"])
        // Chromium's sandbox does not start for root.
        .args(is_roots(&file).then_some("--no-sandbox"))
        .arg(format!("--user-data-dir={}", profile.display()))
        .arg(format!("file://{}", file.display()))
        .output()
        .unwrap_or_else(|error| panic!("cannot start {chromium}: {error}; set CHROMIUM to the program"));
    assert!(out.status.success(), "{chromium}: {}", String::from_utf8_lossy(&out.stderr));
    std::fs::remove_dir_all(&folder).unwrap();
    let dom = String::from_utf8(out.stdout).unwrap();
    let seen = dom
        .split("data-seen=\"")
        .nth(1)
        .expect("the page's script ran to its end")
        .split('"')
        .next()
        .unwrap();
    seen.replace("&quot;", "\"").replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}

#[cfg(unix)]
fn is_roots(file: &Path) -> bool {
    std::os::unix::fs::MetadataExt::uid(&file.metadata().unwrap()) == 0
}

#[cfg(not(unix))]
fn is_roots(_: &Path) -> bool {
    false
}

#[test]
fn a_large_history_opens_and_moves() {
    let mut ops: Vec<_> = (0..100_000u64)
        .map(|i| {
            Operation::new(i % 100, 20 * i, KvInput::put("k", format!("{i};")), 20 * i + 1500, "".into())
        })
        .collect();
    ops[99_999] = Operation::new(3, 2_100_000, KvInput::get("k"), 2_100_001, "7;".into());
    ops.push(Operation::pending(200, 1_000_000, KvInput::put("k", "never")));
    let marks = vec![Mark { at: 1_000_000, text: "<b>crash</b>".into() }];
    let history = History::with_marks(ops, marks).unwrap();
    let verdict = check(&KvStore, &history, &Options::default());
    assert!(verdict.is_violation());
    let seen = open("large", &page(&KvStore, &history, &verdict, "<i>large</i>"));
    println!("{seen}");
    let verdict = r#""verdict":"Not linearizable: a read misses an acknowledged write""#;
    assert!(seen.contains(&format!(r#""title":"<i>large</i>",{verdict},"core":3,"folded":3"#)), "{seen}");
    assert!(seen.contains(r#""filtered":1"#), "{seen}");
}
