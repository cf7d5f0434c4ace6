// Measures how long a move and an undo take in `cargo lab play`, from the key to the next picture, in a run of at least
// 2,000 events with five servers. CHROMIUM and CARGO_LAB name the programs. Prints a line of JSON.
import { chromium } from "playwright-core";
import { press, start } from "./player.ts";

const EVENTS = 2_000, ROUNDS = 30;

const browser = await chromium.launch({ executablePath: process.env["CHROMIUM"]! });
const { page, address, close } = await start(browser, process.env["CARGO_LAB"]!);

async function size(): Promise<{ events: number; moves: number }> {
  const { log, done } = await (await fetch(address + "view")).json() as { log: string; done: number };
  return { events: (JSON.parse(log.trim().split("\n").at(-1)!) as { events: number }).events, moves: done };
}

/** The time in milliseconds until the answer to a key is drawn. */
const timed = (key: string): Promise<number> => page.evaluate(key => new Promise<number>(done => {
  const begun = performance.now();
  new MutationObserver((_, observer) => {
    if (document.body.ariaBusy !== "false") return;
    observer.disconnect();
    requestAnimationFrame(() => setTimeout(() => done(performance.now() - begun)));
  }).observe(document.body, { attributeFilter: ["aria-busy"] });
  dispatchEvent(new KeyboardEvent("keydown", { key }));
}), key);

await press(page, ["t", 0], ["s"]);
while ((await size()).events < EVENTS) await press(page, ["c", 0], ["n"], ["n"], ["n"], ["s"], ["s"]);
const [moves, undos]: [number[], number[]] = [[], []];
for (let i = 0; i < ROUNDS; i++) {
  moves.push(await timed("n"));
  undos.push(await timed("u"));
}
const figures = (times: number[]): object => {
  const sorted = times.map(Math.round).sort((a, b) => a - b);
  return { median_ms: sorted[ROUNDS / 2], max_ms: sorted.at(-1) };
};
console.log(JSON.stringify({ ...await size(), move: figures(moves), undo: figures(undos) }));
await close();
await browser.close();
