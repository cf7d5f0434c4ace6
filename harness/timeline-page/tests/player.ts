// Starts `cargo lab play` on this repository's Raft, and drives its page by clicks or by keys.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import type { Browser, Page } from "playwright-core";

/** The top of the repository. Scripts run in the directory of the page. */
export const ROOT = "../..";

export interface Player { page: Page; address: string; process: ChildProcess; complaints: string[]; close(): Promise<void> }

/** `program` is the path of `cargo-lab`. */
export async function start(browser: Browser, program: string, ...options: string[]): Promise<Player> {
  // Without a terminal, a lesson or a file would only be run. The program `script` provides one.
  const words = ["play", "--no-browser", ...options], needsTerminal = options.some(option => /^--lesson$|\.txt$/.test(option));
  const process = needsTerminal ? spawn("script", ["-qfc", `exec "${program}" ${words.join(" ")}`, "/dev/null"], { cwd: ROOT })
    : spawn(program, words, { cwd: ROOT, stdio: ["ignore", "pipe", "pipe"] });
  const address = await new Promise<string>((found, failed) => {
    let said = "";
    for (const stream of [process.stdout, process.stderr]) stream.on("data", text => {
      const address = /http:\S+\/\r?\n/.exec(said += text)?.[0];
      if (address) found(address.trim());
    });
    process.on("error", failed).on("exit", () => failed(new Error(said)));
  });
  const page = await browser.newPage({ viewport: { width: 1366, height: 768 } });
  const complaints: string[] = [];
  page.on("console", message => complaints.push(message.text())).on("pageerror", error => complaints.push(error.message));
  await page.goto(address);
  await idle(page);
  const close = async (): Promise<void> => {
    await page.close();
    if (process.exitCode !== null) return;
    if (process.stdin) process.stdin.write("\x03"); else process.kill("SIGINT");
    await once(process, "exit");
  };
  return { page, address, process, complaints, close };
}

export async function idle(page: Page): Promise<void> { await page.waitForSelector("body[aria-busy=false]"); }

/** A key alone, or a key for a server's number or for the beginning of a message's words. */
export type Move = [key: string, target?: number | string];

export const waiting = (page: Page): Promise<string[]> =>
  page.locator("#messages button").evaluateAll(all => all.map(button => button.dataset["words"]!));

async function positionOf(page: Page, words: string): Promise<number> {
  const all = await waiting(page), position = all.findIndex(selector => selector.startsWith(words));
  if (position < 0) throw new Error(`no ${words} among: ${all.join(", ")}`);
  return position;
}

export async function click(page: Page, ...moves: Move[]): Promise<void> {
  for (const [key, target] of moves) {
    if (target !== undefined) await page.click(typeof target === "number" ? `#node-${target}` : `#message-${await positionOf(page, target)}`);
    await page.click(target === undefined ? `[id="all-${key}"]` : `#menu [data-key="${key}"]`);
    await idle(page);
  }
}

export async function press(page: Page, ...moves: Move[]): Promise<void> {
  for (const [key, target] of moves) {
    const up = Array<string>((await waiting(page)).length).fill("ArrowUp");
    const choice = target === undefined ? [] : typeof target === "number" ? [String(target)]
      : [...up, ...Array<string>(await positionOf(page, target)).fill("ArrowDown")];
    for (const it of [...choice, key]) await page.keyboard.press(it);
    await idle(page);
  }
}

export async function type(page: Page, ...lines: string[]): Promise<void> {
  for (const line of lines) {
    await page.keyboard.press(":");
    await page.fill("#line", line);
    await page.keyboard.press("Enter");
    await idle(page);
    await page.keyboard.press("Escape");
  }
}

/** A way to the goal of each exercise. The last move reaches it. */
export const SOLUTIONS: Record<string, Move[]> = {
  "split-vote": [["t", 0], ["t", 1], ["d", "vote 0 -> 2"], ["d", "vote 1 -> 3"]],
  "lost-entry": [["t", 0], ["s"], ["i", 0], ["c", 0], ["t", 1], ["s"], ["c", 1], ["s"], ["i", 0], ["t", 1], ["s"]],
  "figure-7": [["s"], ["c", 0], ["s"]],
  "figure-8d": [["i", 0], ["i", 4], ["t", 4], ["s"], ["t", 4], ["s"]],
  "figure-8e": [["c", 0], ["s"]],
  "figure-8": [
    ["t", 0], ["s"], ["p", 0], ["p", 1], ["c", 0], ["s"], ["t", 4], ["s"], ["i", 4], ["c", 4],
    ["p", 2], ["p", 3], ["t", 0], ["s"], ["t", 0], ["s"],
  ],
};
