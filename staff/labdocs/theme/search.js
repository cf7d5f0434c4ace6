// The search of the Chinese edition.
//
// mdbook's index has only words that stand between spaces, but it also has the whole text of each section. So we look
// for the query in these texts, and leave the search box and the list of results to mdbook. Pagefind can search Chinese
// too, but not in a book that is opened from files.

/** @typedef {{ title: string, body: string, breadcrumbs: string }} Section */

/** A word in a heading counts as much as this many in the text. */
const TITLE_WEIGHT = 20;
/** The characters that a result shows before and after its first match. */
const BEFORE = 30, AFTER = 70;
/** These words make a query a question, and say nothing about its subject. */
const QUESTION_WORDS = /怎么[办样]?|怎样|如何|为什么|什么是|是?什么/g;

const occurrences = (/** @type {string} */ text, /** @type {string} */ word) => text.toLowerCase().split(word).length - 1;

/**
 * mdbook emphasises a match only if it stands between spaces.
 * @param {string} body
 * @param {string} word
 */
function excerpt(body, word) {
  const start = body.toLowerCase().indexOf(word), end = start + word.length;
  if (start < 0) return body.slice(0, BEFORE + AFTER);
  return [body.slice(Math.max(start - BEFORE, 0), start), body.slice(start, end), body.slice(end, end + AFTER)].join(" ");
}

/**
 * The sections that have all of the words, with the best first.
 * @param {Record<string, Section>} sections
 * @param {string[]} words
 */
function sectionsWith(sections, words) {
  const results = Object.entries(sections).map(([ref, section]) => {
    const counts = words.map(word => TITLE_WEIGHT * occurrences(section.title, word) + occurrences(section.body, word));
    return { ref, score: Math.min(...counts), doc: { ...section, body: excerpt(section.body, words[0] ?? "") } };
  });
  return results.filter(({ score }) => words.length > 0 && score > 0).sort((one, other) => other.score - one.score);
}

/**
 * If no section has the query as it was typed, the browser's dictionary splits it into words. If no section has all of
 * those either, the last words are left out.
 * @param {Record<string, Section>} sections
 * @param {string} query
 */
function searchChinese(sections, query) {
  const typed = query.toLowerCase(), exact = sectionsWith(sections, typed.split(/\s+/));
  if (exact.length > 0) return exact;
  const subject = typed.replace(QUESTION_WORDS, " ");
  const segments = [...new Intl.Segmenter("zh", { granularity: "word" }).segment(subject)];
  // In Firefox, `isWordLike` is false for some Chinese words.
  const words = segments.map(({ segment }) => segment).filter(word => /[\p{Letter}\p{Number}]/u.test(word));
  // A single character would match unrelated words.
  while (words.slice(0, -1).join("").length > 1 && sectionsWith(sections, words).length === 0) words.pop();
  return sectionsWith(sections, words);
}

/** Runs after mdbook's index has arrived, and before mdbook reads it. */
function replaceSearch() {
  const { elasticlunr } = /** @type {any} */ (window);
  elasticlunr.Index.load = (/** @type {{ documentStore: { docs: Record<string, Section> } }} */ { documentStore }) =>
    ({ search: (/** @type {string} */ query) => searchChinese(documentStore.docs, query) });
  document.getElementById("mdbook-searchbar")?.setAttribute("placeholder", "搜索本书……");

  // mdbook has its English sentence in its script.
  const header = /** @type {HTMLElement} */ (document.getElementById("mdbook-searchresults-header"));
  new MutationObserver(() => {
    const [, count, query] = /^(No|\d+) search results? for '(.*)'[.:]$/.exec(header.textContent ?? "") ?? [];
    if (count) header.textContent = count === "No" ? `没有找到“${query}”。` : `“${query}”的 ${count} 条结果：`;
  }).observe(header, { childList: true });
}

if (document.documentElement.lang === "zh") {
  document.addEventListener("load", ({ target }) => {
    if (target instanceof Element && target.id === "mdbook-search-index") replaceSearch();
  }, { capture: true });
}
