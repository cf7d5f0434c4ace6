// Takes the still picture of each lesson in both languages: the state at its question. `make lessons` runs it.
//
// The arguments are the folder with the player, and the names of the lessons. Without names, it takes all.
import { join, resolve } from "node:path";
import { chromium } from "playwright-core";
import { savePng } from "./png.ts";

const [folder = ".", ...wanted] = process.argv.slice(2);
const player = `file://${resolve(folder, "player.html")}`;
const editions = { en: folder, zh: join(folder, "../zh/lessons") };
const executablePath = process.env["CHROMIUM"] ?? "/usr/bin/chromium";
const browser = await chromium.launch({ executablePath, args: ["--no-sandbox", "--disable-lcd-text", "--font-render-hinting=none"] });
try {
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 }, reducedMotion: "reduce" });
  page.on("pageerror", error => { throw error; });
  await page.goto(player);
  const all = await page.locator("script[data-lesson]").evaluateAll(parts => parts.map(part => part.dataset["lesson"]!));
  const names = all.filter(name => name !== "" && (wanted.length === 0 || wanted.includes(name)));
  for (const name of names) for (const [language, edition] of Object.entries(editions)) {
    await page.goto(`${player}?lesson=${name}&lang=${language}`);
    await page.waitForSelector(".scene");
    await page.keyboard.press("End");
    await page.waitForSelector(".box.question");
    const board = (await page.locator(".board").boundingBox())!, below = (await page.locator(".below").boundingBox())!;
    const clip = { ...board, height: Math.min(board.height, below.y + below.height - board.y) };
    savePng(join(edition, `${name}.png`), await page.screenshot({ clip }));
  }
} finally {
  await browser.close();
}
