// Tests the website's main paths in Firefox. They run only if FIREFOX names that program, and SITE the site's folder.
//
// Playwright needs its own build of Firefox. Puppeteer drives an ordinary one, through WebDriver BiDi.
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { after, afterEach, before, describe, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { type Browser, type Page, launch } from "puppeteer-core";
import type { Timeline } from "../src/hooks.ts";
import { findHidden, findIllegible } from "./legibility.ts";
import { pageOf, votedTwice } from "./script.ts";

const program = process.env["FIREFOX"], site = process.env["SITE"];
const skip = program && site ? false : "`make check ONLY=site` runs these tests";
declare const window: { timeline?: Timeline };

const SIZES = { laptop: { width: 1366, height: 768 }, phone: { width: 390, height: 844 } };

describe("in Firefox", { skip }, () => {
  let browser: Browser, page: Page, folder: string;
  const complaints: string[] = [];
  before(async () => {
    folder = mkdtempSync(`${tmpdir()}/firefox-`);
    const extraPrefsFirefox = { "ui.prefersReducedMotion": 1 };
    browser = await launch({ browser: "firefox", executablePath: program!, extraPrefsFirefox });
    page = await browser.newPage();
    page.on("pageerror", error => complaints.push(String(error)));
  });
  afterEach(() => assert.deepEqual(complaints.splice(0), []));
  after(async () => {
    await browser.close();
    rmSync(folder, { recursive: true });
  });

  async function text(selector: string): Promise<string> {
    return (await page.waitForSelector(selector))!.evaluate(element => element.textContent ?? "");
  }

  for (const [name, size] of Object.entries(SIZES)) {
    for (const [lesson, language] of [["one-vote", "en"], ["table-moves", "zh"]]) {
      test(`the lesson ${lesson} shows its whole cluster from the question to the outcome, on a ${name}`, async () => {
        const check = async (box: string): Promise<void> => {
          await page.waitForSelector(box);
          assert.deepEqual([await page.evaluate(findIllegible), await page.$eval(".board", findHidden)], [[], []], box);
        };
        await page.setViewport(size);
        await page.goto(`file://${resolve(site!)}/lessons/player.html?lesson=${lesson}&lang=${language}`);
        await page.waitForSelector(".scene");
        await page.keyboard.press("End");
        await check(".question .asked");
        await page.click(".question .choice");
        await check(".answer .right");
        await page.keyboard.press("End");
        await check(".box.harm");
        await page.click("#tab-corrected");
        await page.waitForSelector("#corrected-next");
        await page.keyboard.press("End");
        await check(".box.outcome");
      });
    }

    test(`a run's page marks the wrong move, steps through the others, and has a timeline, on a ${name}`, async () => {
      const counterexample = gunzipSync(readFileSync("../../docs/runs/counterexample.ndjson.gz")).toString();
      writeFileSync(`${folder}/${name}.html`, pageOf(votedTwice().text, counterexample));
      await page.setViewport(size);
      await page.goto(`file://${folder}/${name}.html`);
      assert.match(await text(".note.wrong"), /goes wrong/);
      const counts = new Set<string>();
      for (const key of ["Home", "ArrowRight", "End"] as const) {
        await page.keyboard.press(key);
        counts.add(await text(".count"));
        assert.deepEqual(await page.evaluate(findIllegible), [], key);
      }
      assert.equal(counts.size, 3);
      await page.click("#tab-timeline");
      await page.waitForFunction(() => window.timeline?.drawn.arrows.length);
    });
  }

  test("the search finds Chinese words, also within a longer query", async () => {
    for (const [query, word] of [["选举", /选举/], ["快照日志索引", /快照/], ["怎么安装", /安装/]] as const) {
      await page.goto(`file://${resolve(site!)}/zh/index.html?search=${query}`);
      assert.match(await text("#mdbook-searchresults li"), word);
    }
  });
});
