// Puts the player on the page of a lesson, and keeps the page in step with it.
// harness/timeline-page/src/lesson/book.ts is the player's side.

/** The tab and the move, as the end of an address. */
const POSITION = /^#(flawed|corrected)=\d+$/;

/** @param {HTMLAnchorElement} link The page's link to its lesson in the player. */
function embedPlayer(link) {
  const frame = document.createElement("iframe"), screen = document.createElement("div"), links = document.createElement("div");
  const title = /** @type {Element} */ (document.querySelector("main h1"));
  frame.title = title.textContent ?? "";
  screen.className = "first-screen";
  links.className = "links";
  while (!links.contains(link)) links.append(/** @type {Element} */ (title.nextElementSibling));
  title.before(screen);

  // The links to the other edition and to the player itself lead to the same position.
  const name = new URL(link.href).searchParams.get("lesson");
  const sameLesson = [link, ...[...links.querySelectorAll("a")].filter(other => other.pathname.endsWith(`/${name}.html`))];
  const pointTo = (/** @type {string} */ position) => sameLesson.forEach(other => { other.hash = position; });
  if (POSITION.test(location.hash)) pointTo(location.hash);

  const player = new URL(link.href);
  player.searchParams.set("lang", document.documentElement.lang);
  player.searchParams.set("book", "1");
  frame.src = player.href;
  screen.append(title, links, frame);

  addEventListener("message", ({ source, data: { position, lesson } }) => {
    if (source !== frame.contentWindow) return;
    if (lesson !== undefined) return location.assign(`${encodeURIComponent(lesson || "index")}.html`);
    pointTo(position);
    history.replaceState(null, "", position);
  });
}

// A host may serve a page without its ending.
const pageName = location.pathname.replace(/^.*\/|\.html$/g, "");
const playerLink = [...document.links].find(({ pathname, search }) =>
  pathname.endsWith("/player.html") && new URLSearchParams(search).get("lesson") === pageName);
if (playerLink instanceof HTMLAnchorElement) embedPlayer(playerLink);
