// Makes the pictures of the documentation, from logs of real runs: `make screenshots`.
//
// The pictures in docs/log-replication.md show the run that the guide describes, docs/runs/rejoin_2B.ndjson. The others show failures.
//
// The logs in tests/logs were written by the labs' own tests, with one of the known bugs each:
//
//   vote-never-saved          staff/mutants/41, vote_kept_2C
//   commit-by-counting        staff/mutants/19, figure8_2C
//   commit-to-own-last-index  staff/mutants/24, commit_bound_2B
//   installed-twice           a group that installs a late copy of a shard, late_calls_5A
//   counted-twice             a coordinator that counts both reports of a task, late_map_report_MR1
//   passed                    the solution, basic_agree_2B
//   passed-2015               the solution, add_and_remove_of_2015_2E with seed 1
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { type Page, chromium } from "playwright-core";
import type { Timeline } from "../src/hooks.ts";
import { press, start } from "./player.ts";
import { pageOf } from "./script.ts";

declare const window: { timeline: Timeline };

interface Picture {
  name: string;
  log: string;
  dark?: boolean;
  /** The position in the page's address. */
  at?: string;
  /** Prepares the page before the picture is taken. */
  act?: (page: Page) => Promise<void>;
  /** The last element in the picture, which begins at the top of the page. If absent, the picture shows the whole page. */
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

const PICTURES: Picture[] = [
  // The picture in the README has the width that GitHub shows, so that its text is readable there, and is sharp on any screen.
  { name: "timeline", log: "vote-never-saved", at: "#n=291&from=828000&to=1125000", width: 838, scale: 2, height: 600, downTo: "#overview" },
  { name: "replicated", log: "rejoin_2B", at: "#n=29&from=599600&to=602400", height: 985 },
  { name: "conflict", log: "rejoin_2B", at: "#n=227&from=2527000&to=2534500", height: 880 },
  { name: "repaired", log: "rejoin_2B", at: "#n=233&from=2527000&to=2534500", height: 1000, only: "#logs" },
  { name: "voted-twice", log: "vote-never-saved", height: 670 },
  { name: "figure-8", log: "commit-by-counting", height: 1000, downTo: "#overview" },
  { name: "figure-8-logs", log: "commit-by-counting", height: 1070, only: "#logs" },
  { name: "own-last-index", log: "commit-to-own-last-index", dark: true, height: 900, downTo: "#overview" },
  { name: "own-last-index-logs", log: "commit-to-own-last-index", dark: true, height: 1070, only: "#logs" },
  { name: "service", log: "installed-twice", width: 1300, height: 930 },
  { name: "members-2015", log: "passed-2015", at: "#n=370&from=600000&to=2450000&kinds=vote+append", height: 864 },
  {
    name: "hover", log: "passed", height: 660,
    act: async page => {
      // Go to the moment when one follower has acknowledged the second command.
      for (let i = 0; i < 60 && await page.evaluate(() => Number(window.timeline.servers[0]?.commit ?? 0)) < 2; i++) await page.keyboard.press("ArrowRight");
      await page.evaluate(() => new Promise(done => requestAnimationFrame(done)));
      await hover(page, arrow => arrow.type === "AppendEntries" && arrow.kind === "append");
    },
  },
];

const WIDTH = 1180;
const program = process.env["CHROMIUM"], [target, ...names] = process.argv.slice(2);
if (!program || !target) throw new Error("usage: CHROMIUM=program node build/pictures.mjs DIRECTORY [NAME...]");
const folder = mkdtempSync(join(tmpdir(), "pictures-"));
const browser = await chromium.launch({ executablePath: program, args: ["--no-sandbox", "--disable-lcd-text", "--font-render-hinting=none"] });
try {
  for (const { name, log, dark, at, act, downTo, only, height, width = WIDTH, scale = 1 } of PICTURES) {
    if (names.length > 0 && !names.includes(name)) continue;
    const file = join(folder, `${name}.html`);
    const recorded = log === "rejoin_2B" ? readFileSync(`../../docs/runs/${log}.ndjson`) : gunzipSync(readFileSync(`tests/logs/${log}.ndjson.gz`));
    writeFileSync(file, pageOf(recorded.toString()));
    const page = await browser.newPage({ viewport: { width, height: height ?? 780 }, deviceScaleFactor: scale, colorScheme: dark ? "dark" : "light" });
    await page.goto(`file://${file}${at ?? ""}`);
    await page.waitForFunction(() => window.timeline !== undefined);
    await act?.(page);
    // The next frame shows the change.
    await page.evaluate(() => new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done))));
    const path = join(target, `${name}.png`);
    const down = downTo === undefined ? undefined : await page.locator(downTo).boundingBox();
    const picture = only !== undefined ? await page.locator(only).screenshot({ path })
      : await page.screenshot(down ? { path, clip: { x: 0, y: 0, width, height: down.y + down.height } } : { path });
    console.log(`${path}: ${Math.ceil(picture.length / 1000)} kB`);
    await page.close();
  }
  // Figure 7: server 1 is repaired, and the leader has just gone back for server 6.
  const player = await start(browser, process.env["CARGO_LAB"]!, "--exercise", "figure-7");
  await press(player.page, ["d", "append 0 -> 1"], ["d"], ["d"], ["d"], ["d", "append 0 -> 3"], ["d"], ["d", "append 0 -> 2"], ["d"], ["d", "append 0 -> 6"], ["d"]);
  await player.page.screenshot({ path: join(target, "play.png") });
  await player.close();
} finally {
  await browser.close();
  rmSync(folder, { recursive: true });
}
