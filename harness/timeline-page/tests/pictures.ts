// Takes the pictures of the documentation in both languages: `make screenshots`.
//
// They show real runs. staff/mutants/picture_logs records their logs in docs/runs, and says which
// test, seed and known bug each log has. A new recording has other times, so positions are found by their events.
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { type Page, chromium } from "playwright-core";
import type { Timeline } from "../src/hooks.ts";
import { type Line, type LineOf, parse } from "../src/log.ts";
import { animate } from "./animation.ts";
import { ROOT, idle, press, start } from "./player.ts";
import { savePng } from "./png.ts";
import { pageOf } from "./script.ts";

declare const window: { timeline: Timeline };

interface Picture {
  name: string;
  log: string;
  /** The folder of the log, if it is not docs/runs. */
  folder?: string;
  /** The position, as it is written in the address. If absent, the picture shows the first view. */
  at?: (lines: Line[]) => string;
  /** A selector for the parts that the picture leaves out to stay small. */
  without?: string;
  /** Whether it shows the first tab of a failure, and not the timeline. */
  isOfFailure?: boolean;
  /** Prepares the page before the picture is taken. */
  act?: (page: Page) => Promise<void>;
  /** The last element in the picture, which begins at the top. If absent, it shows everything. */
  downTo?: string;
  /** The only element in the picture. */
  only?: string;
  height?: number;
  /** Width of the page in pixels, `WIDTH` if absent. */
  width?: number;
  /** Number of pixels in the picture for each pixel of the page, 1 if absent. */
  scale?: number;
}

async function hover(page: Page, which: (arrow: Timeline["drawn"]["arrows"][number]) => boolean): Promise<void> {
  const arrows = await page.evaluate(() => window.timeline.drawn.arrows), arrow = arrows.find(which);
  const canvas = await page.locator("#timeline").boundingBox();
  if (!arrow || !canvas) throw new Error("there is no such arrow");
  await page.mouse.move(canvas.x + arrow.x, canvas.y + arrow.y);
}

/** Waits until the page shows the last change. */
async function nextFrame(page: Page): Promise<void> {
  await page.evaluate(() => new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done))));
}

/** The first line of a kind that meets a condition. */
function first<K extends Line["kind"]>(lines: Line[], kind: K, meets = (_: LineOf<K>) => true): LineOf<K> {
  const found = lines.find((line): line is LineOf<K> => line.kind === kind && meets(line as LineOf<K>));
  if (!found) throw new Error(`the run has no such "${kind}": record it with another seed`);
  return found;
}

/** Puts the cursor on an event, and shows the time between `from` and `to`, in microseconds. */
const view = (cursor: Line, from: number, to: number): string => `#n=${cursor.n}&from=${from}&to=${to}`;

/** From the first election to the second vote of term 2. */
function bothVotes(lines: Line[]): string {
  const failure = first(lines, "failure");
  return view(failure, first(lines, "send").t - 20_000, failure.t + 20_000);
}

/** From the first change of the members to the refusal of the second. */
function refusedChange(lines: Line[]): string {
  const refused = first(lines, "refuse");
  return `${view(refused, first(lines, "ask").t - 90_000, refused.t + 200_000)}&kinds=vote+append`;
}

/** The last message before the failure, from its sending on. */
function lastMessage(lines: Line[]): string {
  const arrived = lines.findLast(line => line.kind === "deliver")!;
  const sent = first(lines, "send", line => "id" in arrived && line.id === arrived.id);
  return view(arrived, sent.t - 400, arrived.t + 400);
}

/** Only lanes and logs, as wide as a page of the manual, so that their text keeps its size there. */
const LANES_AND_LOGS = {
  without: "#head, #tools, #overview, #progress, #detail, #list", downTo: "#logs", width: 838, scale: 2,
};

const PICTURES: Picture[] = [
  { name: "voted-twice", log: "vote-never-saved", at: bothVotes, height: 900, downTo: "#overview" },
  { name: "figure-8", log: "commit-by-counting", height: 1000, downTo: "#overview" },
  { name: "figure-8-logs", log: "commit-by-counting", ...LANES_AND_LOGS, only: "#logs" },
  { name: "own-last-index", log: "commit-to-own-last-index", at: lastMessage, height: 1000, downTo: "#overview" },
  { name: "own-last-index-logs", log: "commit-to-own-last-index", ...LANES_AND_LOGS, only: "#logs" },
  { name: "service", log: "4b-requests-stay", folder: "harness/timeline-page/tests/logs/services", isOfFailure: true, width: 1366, height: 768 },
  { name: "counterexample", log: "counterexample", isOfFailure: true, width: 1366, height: 768 },
  { name: "members-2015", log: "passed-2015", at: refusedChange, height: 886 },
  {
    name: "hover", log: "passed", height: 720,
    act: async page => {
      // Go to the moment when one follower has acknowledged the second command.
      for (let i = 0; i < 60 && await page.evaluate(() => Number(window.timeline.servers[0]?.commit ?? 0)) < 2; i++) await page.keyboard.press("ArrowRight");
      await page.evaluate(() => new Promise(done => requestAnimationFrame(done)));
      await hover(page, arrow => arrow.type === "AppendEntries" && arrow.kind === "append");
    },
  },
];

const WIDTH = 1180;
const DIST = "harness/timeline-page/dist";
const program = process.env["CHROMIUM"], [target, ...names] = process.argv.slice(2);
if (!program || !target) throw new Error("usage: CHROMIUM=program node build/pictures.mjs DIRECTORY [NAME...]");
const editions = { en: target, zh: join(target, "../zh/images") };
const isWanted = (name: string): boolean => names.length === 0 || names.includes(name);

/** Notes the files from which a picture was made, so that a test of labdocs sees when one changes. */
function noteSources(list: string, picture: string, sources: string[]): void {
  const digest = (file: string) => execFileSync("git", ["hash-object", file], { cwd: ROOT }).toString().trim();
  const earlier = existsSync(list) ? readFileSync(list, "utf8").trimEnd().split("\n").slice(1) : [];
  const rows = earlier.filter(row => !row.startsWith(`${picture} `))
    .concat(sources.map(file => `${picture} ${file} ${digest(file)}`));
  const title = "# Written by `make screenshots`: a picture, a file from which it was made, and git's digest of it.";
  writeFileSync(list, [title, ...rows.sort(), ""].join("\n"));
}

const folder = mkdtempSync(join(tmpdir(), "pictures-")), sourceList = join(target, "sources.txt");
const browser = await chromium.launch({ executablePath: program, args: ["--no-sandbox", "--disable-lcd-text", "--font-render-hinting=none"] });
try {
  for (const picture of PICTURES) for (const [language, edition] of Object.entries(editions)) {
    const { name, log, folder: logs = "docs/runs", at, isOfFailure, without, act, downTo, only, height, width = WIDTH, scale = 1 } = picture;
    if (!isWanted(name)) continue;
    const file = join(folder, `${name}.html`);
    const plain = `${logs}/${log}.ndjson`, source = existsSync(join(ROOT, plain)) ? plain : `${plain}.gz`;
    const stored = readFileSync(join(ROOT, source));
    const recorded = (source === plain ? stored : gunzipSync(stored)).toString();
    writeFileSync(file, pageOf(recorded));
    const page = await browser.newPage({ viewport: { width, height: height ?? 780 }, deviceScaleFactor: scale });
    await page.goto(`file://${file}?lang=${language}${at?.(parse(recorded).lines) ?? ""}`);
    await page.waitForSelector("#view > *");
    if (!isOfFailure && await page.isVisible(".scene")) await page.click("#tab-timeline");
    if (!isOfFailure) await page.waitForFunction(() => window.timeline !== undefined);
    if (without) await page.locator(without).evaluateAll(parts => parts.forEach(part => part.style.display = "none"));
    await act?.(page);
    await nextFrame(page);
    const down = downTo && await page.locator(downTo).boundingBox();
    const screenshot = only !== undefined ? await page.locator(only).screenshot()
      : await page.screenshot(down ? { clip: { x: 0, y: 0, width, height: down.y + down.height } } : {});
    savePng(join(edition, `${name}.png`), screenshot);
    noteSources(sourceList, `${name}.png`, [source, `${DIST}/page.html`]);
    if (name === "counterexample" && language === "en") {
      await page.setViewportSize({ width: WIDTH, height: 700 });
      await nextFrame(page);
      await animate(page, join(target, `${name}.gif`));
      noteSources(sourceList, `${name}.gif`, [source, `${DIST}/page.html`]);
    }
    await page.close();
  }
  if (isWanted("play")) {
    // Figure 7: server 1 is repaired, and the leader has just gone back for server 6.
    const player = await start(browser, process.env["CARGO_LAB"]!, "--exercise", "figure-7");
    await press(player.page, ["d", "append 0 -> 1"], ["d"], ["d"], ["d"]);
    for (const follower of [3, 2, 6]) await press(player.page, ["d", `append 0 -> ${follower}`], ["d"]);
    savePng(join(editions.en, "play.png"), await player.page.screenshot({ animations: "disabled" }));
    await player.page.goto(`${player.address}?lang=zh`);
    await idle(player.page);
    savePng(join(editions.zh, "play.png"), await player.page.screenshot({ animations: "disabled" }));
    noteSources(sourceList, "play.png", [`${DIST}/play.html`]);
    await player.close();
  }
} finally {
  await browser.close();
  rmSync(folder, { recursive: true });
}
