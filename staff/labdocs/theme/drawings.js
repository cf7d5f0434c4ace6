// Marks the text blocks whose lines must not wrap, and tells the style sheet how wide they are.

/** Two spaces inside a line align a column. */
const ALIGNED = /\S {2,}\S/;
/** With more columns, the letters on a phone are smaller than 9 pixels. */
const LEGIBLE_COLUMNS = 58;

for (const block of document.querySelectorAll("pre > code.language-text")) {
  const text = block.textContent ?? "";
  if (!(block instanceof HTMLElement) || !ALIGNED.test(text)) continue;
  // A Chinese character is as wide as two letters.
  const widths = text.replace(/[\u3000-\u9fff\uff00-\uffef]/g, "..").split("\n").map(line => line.length);
  block.classList.add("drawing");
  block.style.setProperty("--columns", String(Math.max(...widths)));
  if (Math.max(...widths) <= LEGIBLE_COLUMNS) continue;
  block.classList.add("wide");
  block.parentElement?.addEventListener("click", () => block.classList.toggle("enlarged"));
}
