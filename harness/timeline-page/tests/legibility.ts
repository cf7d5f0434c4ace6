// Two checks of a page that is open in a browser: no text overlaps or is cut, and axe finds no barrier.
import { readFileSync } from "node:fs";
import type { AxeResults } from "axe-core";
import type { Frame, Page } from "playwright-core";

/** Runs in the page. Returns a sentence for each text that overlaps another, leaves its box, or is cut. */
export function findIllegible(): string[] {
  /** The boxes that must contain their text. */
  const BOXES = ".cell, .snapshot, .node, .token, .note, .message, .client, .team, .holding, .disc, .slot, button";
  /** These lie above the page on purpose, or are only for screen readers. */
  const LAYERS = "[popover], dialog, #tip, .footer, .now, .grid .label";
  const TOLERANCE = 1.5;
  interface Piece { text: string; box: DOMRect; layer: Element | null }
  const problems: string[] = [], pieces: Piece[] = [];
  const meet = (a: DOMRect, b: DOMRect): boolean =>
    Math.min(a.right, b.right) - Math.max(a.left, b.left) > TOLERANCE && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > TOLERANCE;
  const fitsAcross = (inner: DOMRect, outer: DOMRect): boolean => inner.left >= outer.left - TOLERANCE && inner.right <= outer.right + TOLERANCE;
  const fits = (inner: DOMRect, outer: DOMRect): boolean =>
    fitsAcross(inner, outer) && inner.top >= outer.top - TOLERANCE && inner.bottom <= outer.bottom + TOLERANCE;

  /** The part of a text that its scrolling ancestors show. */
  function visiblePart(text: string, whole: DOMRect, parent: Element): DOMRect | undefined {
    let box = whole;
    for (let outer: Element | null = parent; outer && outer !== document.body; outer = outer.parentElement) {
      const { overflowX, position } = getComputedStyle(outer), frame = outer.getBoundingClientRect();
      if (overflowX === "hidden" && !fitsAcross(box, frame)) problems.push(`"${text}" is cut`);
      if (overflowX !== "visible") {
        if (!meet(box, frame)) return undefined;
        const left = Math.max(box.left, frame.left), top = Math.max(box.top, frame.top);
        box = new DOMRect(left, top, Math.min(box.right, frame.right) - left, Math.min(box.bottom, frame.bottom) - top);
      }
      if (position === "fixed") break;
    }
    return box;
  }

  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const parent = texts.currentNode.parentElement!, text = texts.currentNode.textContent!.trim().slice(0, 40);
    const isOnlySpoken = (parent.closest(".now") ?? parent).clientWidth === 1;
    if (text === "" || !parent.checkVisibility() || isOnlySpoken) continue;
    const range = document.createRange();
    range.selectNodeContents(texts.currentNode);
    for (const line of range.getClientRects()) {
      // A line's box is higher than its letters.
      const letters = new DOMRect(line.x, line.y + line.height * 0.15, line.width, line.height * 0.7);
      const container = parent.closest(BOXES)?.getBoundingClientRect();
      if (container && !fits(letters, container)) problems.push(`"${text}" leaves its box`);
      const box = visiblePart(text, letters, parent);
      if (box) pieces.push({ text, box, layer: parent.closest(LAYERS) });
    }
  }
  pieces.forEach((one, position) => {
    const other = pieces.slice(position + 1).find(later => later.layer === one.layer && meet(one.box, later.box));
    if (other) problems.push(`"${one.text}" overlaps "${other.text}"`);
  });
  const opaque = [...document.querySelectorAll<HTMLElement>(".stage > :is(.node, .token, .note, .message), .client, .team, .raw > button")];
  opaque.forEach((one, position) => {
    const isRound = (element: Element): boolean => element.classList.contains("round");
    const hides = (other: Element): boolean => {
      const a = one.getBoundingClientRect(), b = other.getBoundingClientRect();
      return isRound(one) && isRound(other) ? Math.hypot(a.x - b.x, a.y - b.y) < a.width : meet(a, b);
    };
    const other = opaque.slice(position + 1).find(hides);
    if (other) problems.push(`the box of "${one.textContent}" overlaps that of "${other.textContent}"`);
  });
  for (const scroller of [document.documentElement, ...document.querySelectorAll(".board, .aside, .sentences")]) {
    if (scroller.scrollWidth > scroller.clientWidth + 1) problems.push(`${scroller.className || "the page"} is too wide`);
  }
  return [...new Set(problems)];
}

export const illegible = (page: Page): Promise<string[]> => page.evaluate(findIllegible);

/** The rows of the logs that the reader must scroll to, by their names. */
export const hiddenLogs = (page: Page): Promise<string[]> => page.locator(".board .grid .server").evaluateAll(rows => rows
  .filter(row => row.getBoundingClientRect().bottom > row.closest(".board")!.getBoundingClientRect().bottom)
  .map(row => row.querySelector(".label")!.textContent!));

/** Runs in the page. Returns the servers, clerks, logs and marks that are partly off the screen, or covered. */
export function findHidden(board: Element): string[] {
  const isSeen = (part: Element): boolean => {
    const { left, right, top, bottom } = part.getBoundingClientRect();
    return [top + 1, bottom - 1].every(y => board.contains(document.elementFromPoint((left + right) / 2, y)));
  };
  const parts = [...board.querySelectorAll(".node, .team, .client, .note, .grid .server")];
  const lacksLabel = board.querySelector(".node.faulty") !== null && board.querySelector(".note.wrong") === null;
  return [...parts.filter(part => !isSeen(part)).map(part => `"${part.textContent}" is hidden`), ...lacksLabel ? ["the mark has no label"] : []];
}

export const hiddenParts = (page: Page | Frame): Promise<string[]> => page.locator(".board").evaluate(findHidden);

const AXE = readFileSync("node_modules/axe-core/axe.min.js", "utf8");

/** The violations of WCAG 2.2 at level AA, and of axe's own advice. */
export async function barriers(page: Page): Promise<string[]> {
  // The page's policy allows no further script element, but the debugger may evaluate any.
  await page.evaluate(`if (!window.axe) { ${AXE} }`);
  const tags = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"];
  const { violations } = await page.evaluate<AxeResults>(`axe.run({ runOnly: ${JSON.stringify(tags)}, resultTypes: ["violations"] })`);
  return violations.map(({ id, nodes }) => `${id}: ${nodes.slice(0, 3).map(node => node.target.join(" ")).join(", ")}`);
}

/** The number of buttons, links and fields that are on the screen. */
export const controls = (page: Page): Promise<number> =>
  page.locator(":is(button, a[href], input, select, summary, [role=listbox]):visible").count();
