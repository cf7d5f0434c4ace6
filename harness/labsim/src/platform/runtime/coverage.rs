//! Records the lines that the threads of a run reach: see [`crate::coverage`].
//!
//! Invariant: until [`stop`], only the holder of the baton changes the recorder. It may be stopped for good at any
//! instruction, and would then keep a lock for ever. So the recorder uses atomics.

use std::ops::Range;
use std::sync::OnceLock;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, AtomicUsize};
use std::time::Duration;

use super::runtime_ops::Inside;
use super::scope::Scope;
use super::state::Runtime;
use super::thread::Thread;
use crate::platform::os::line_breakpoints;
use crate::sim::coverage::{Coverage, Line, OnLine, RARE, Stretch, Wanted};
use crate::sim::ids::NodeId;

const HITS_MAX: usize = 1 << 21;
/// Stands for the nodes of a copy of the run, which the original does not know.
const IN_COPY: u32 = u32::MAX;

static RECORDER: OnceLock<Recorder> = OnceLock::new();

struct Recorder {
    sites: Vec<Site>,
    /// The first `reached_count` elements are the sites that the present stretch has reached.
    reached: Vec<AtomicUsize>,
    reached_count: AtomicUsize,
    detailed: Vec<Range<u64>>,
    is_detailed: AtomicBool,
    on_line: Option<OnLine>,
    label: AtomicU64,
    stretch: AtomicU32,
    hits: &'static Hits,
    /// The names of the nodes, once the run is over.
    nodes: OnceLock<Vec<String>>,
}

struct Site {
    lines: Vec<Line>,
    hits: AtomicU32,
}

/// This memory is shared with the copies of the run. All zeros are a valid value.
struct Hits {
    count: AtomicUsize,
    all: [Hit; HITS_MAX],
}

struct Hit {
    label: AtomicU64,
    at: AtomicU64,
    site: AtomicU32,
    stretch: AtomicU32,
    thread: AtomicU32,
    node: AtomicU32,
}

pub(crate) fn begin(
    wanted: Wanted<'_>,
    detailed: Vec<Range<u64>>,
    on_line: Option<OnLine>,
) -> Result<(), &'static str> {
    let sites = line_breakpoints::install(wanted, on_line.is_some(), at_site)?;
    let (access, flags) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_SHARED | libc::MAP_ANONYMOUS);
    // SAFETY: a new mapping, which is zeroed, aligned to a page, and never removed.
    let hits = unsafe {
        let memory = libc::mmap(std::ptr::null_mut(), size_of::<Hits>(), access, flags, -1, 0);
        (memory != libc::MAP_FAILED).then(|| &*memory.cast::<Hits>()).ok_or("there is too little memory")?
    };
    let recorder = Recorder {
        reached: sites.iter().map(|_| AtomicUsize::new(0)).collect(),
        sites: sites.into_iter().map(|lines| Site { lines, hits: AtomicU32::new(0) }).collect(),
        reached_count: AtomicUsize::new(0),
        is_detailed: AtomicBool::new(detailed.iter().any(|range| range.contains(&0))),
        detailed,
        on_line,
        label: AtomicU64::new(0),
        stretch: AtomicU32::new(0),
        hits,
        nodes: OnceLock::new(),
    };
    let recorder = RECORDER.get_or_init(|| recorder);
    recorder.set_all(on_line.is_none() || recorder.is_detailed.load(Relaxed));
    Ok(())
}

impl Recorder {
    fn set_all(&self, armed: bool) {
        self.reached_count.store(0, Relaxed);
        (0..self.sites.len()).for_each(|site| line_breakpoints::set(site, armed));
    }

    /// Arms again the sites that the last stretch has reached.
    fn begin_stretch(&self) {
        self.stretch.fetch_add(1, Relaxed);
        for site in self.reached.iter().take(self.reached_count.swap(0, Relaxed)).map(|it| it.load(Relaxed)) {
            let is_rare = self.on_line.is_none() && self.sites[site].hits.load(Relaxed) < RARE;
            if self.is_detailed.load(Relaxed) || is_rare {
                line_breakpoints::set(site, true);
            }
        }
    }
}

/// Called whenever a thread gives up its turn.
#[inline]
pub(super) fn begin_stretch() {
    if let Some(recorder) = RECORDER.get() {
        recorder.begin_stretch();
    }
}

#[inline]
pub(crate) fn checkpoint(label: u64) {
    let Some(recorder) = RECORDER.get().filter(|it| it.nodes.get().is_none()) else { return };
    // A copy of the run keeps the label of the moment at which it was made.
    if Thread::current().is_some_and(|thread| thread.runtime.end_of_copy.get().is_none()) {
        recorder.label.store(label, Relaxed);
        let is_detailed = recorder.detailed.iter().any(|range| range.contains(&label.min(u64::MAX - 1)));
        if !recorder.is_detailed.swap(is_detailed, Relaxed) && is_detailed {
            recorder.set_all(true);
        }
    }
    recorder.begin_stretch();
}

/// Runs in a signal handler, on the thread that has reached the site.
fn at_site(site: usize) {
    let (Some(recorder), Some(thread)) = (RECORDER.get(), Thread::current()) else { return };
    if let Some(slot) = recorder.reached.get(recorder.reached_count.fetch_add(1, Relaxed)) {
        slot.store(site, Relaxed);
    }
    recorder.sites[site].hits.fetch_add(1, Relaxed);
    let in_copy = thread.runtime.end_of_copy.get().is_some();
    // The watchdog must not stop the thread while it has borrowed the scheduler.
    let inside = Inside::enter();
    let Ok(scheduler) = thread.runtime.scheduler.try_borrow() else { return };
    let needs_details = in_copy || recorder.on_line.is_some();
    if thread.quiet.get() > 0 || needs_details && !recorder.is_detailed.load(Relaxed) {
        return;
    }
    let Some(hit) = recorder.hits.all.get(recorder.hits.count.fetch_add(1, Relaxed)) else { return };
    hit.label.store(recorder.label.load(Relaxed), Relaxed);
    hit.at.store(scheduler.now(), Relaxed);
    hit.site.store(site as u32, Relaxed);
    hit.stretch.store(recorder.stretch.load(Relaxed), Relaxed);
    hit.thread.store(thread.id.0, Relaxed);
    hit.node.store(if in_copy { IN_COPY } else { scheduler.thread(thread.id).node.0 }, Relaxed);
    drop(scheduler);
    drop(inside);
    if let Some(on_line) = recorder.on_line.filter(|_| !in_copy) {
        let _quiet = Scope::observe();
        on_line(&recorder.sites[site].lines);
    }
}

/// Removes all breakpoints when the run is over.
pub(crate) fn stop(runtime: &Runtime) {
    let (Some(recorder), Ok(scheduler)) = (RECORDER.get(), runtime.scheduler.try_borrow()) else { return };
    recorder.set_all(false);
    let nodes = recorder.hits().iter().map(|hit| hit.node.load(Relaxed)).filter(|node| *node != IN_COPY);
    let names = (0..=nodes.max().unwrap_or(0)).map(|node| scheduler.node(NodeId(node)).name.clone());
    recorder.nodes.get_or_init(|| names.collect());
}

impl Recorder {
    fn hits(&self) -> &[Hit] {
        &self.hits.all[..self.hits.count.load(Relaxed).min(HITS_MAX)]
    }
}

pub(crate) fn result() -> Result<Coverage, &'static str> {
    let recorder = RECORDER.get().ok_or("no lines were recorded")?;
    let nodes = recorder.nodes.get().ok_or("the run was stopped inside the simulation")?;
    if recorder.hits.count.load(Relaxed) > HITS_MAX {
        return Err("the run has executed too many lines");
    }
    let key = |hit: &Hit| [&hit.stretch, &hit.node].map(|it| it.load(Relaxed));
    let stretch = |hits: &[Hit]| {
        let mut lines = Vec::new();
        for line in hits.iter().flat_map(|hit| &recorder.sites[hit.site.load(Relaxed) as usize].lines) {
            if !lines.contains(line) {
                lines.push(*line);
            }
        }
        let label = hits[0].label.load(Relaxed);
        Stretch {
            label,
            at: Duration::from_nanos(hits[0].at.load(Relaxed)),
            thread: hits[0].thread.load(Relaxed),
            node: nodes.get(hits[0].node.load(Relaxed) as usize).cloned(),
            is_complete: recorder.detailed.iter().any(|range| range.contains(&label)),
            lines,
        }
    };
    Ok(Coverage {
        lines: recorder.sites.iter().flat_map(|site| &site.lines).copied().collect(),
        stretches: recorder.hits().chunk_by(|one, next| key(one) == key(next)).map(stretch).collect(),
    })
}
