// Creates elements. Text always becomes a text node, never markup, because it may come from the code under test.
export type Child = Node | string | false | undefined;
type Attributes = Record<string, string | number | boolean | ((event: Event) => void)>;

/** Creates an element with attributes and children. Attributes that are functions become event listeners. */
export function h<K extends keyof HTMLElementTagNameMap>(tag: K, attributes: Attributes = {}, ...children: Child[]): HTMLElementTagNameMap[K] {
  return filled(document.createElement(tag), attributes, children);
}

/** Like `h`, for a part of a drawing. The page must contain no address, so the template's `svg` gives the namespace. */
export function svg(tag: string, attributes: Attributes = {}, ...children: Child[]): Element {
  return filled(document.createElementNS(byId("symbols").namespaceURI, tag), attributes, children);
}

/** Replaces the children of an element. The keyboard's focus stays with the element of the same id. */
export function refill(element: HTMLElement, ...children: Child[]): void {
  const focused = element.contains(document.activeElement) ? document.activeElement?.id : undefined;
  element.replaceChildren(...children.filter(child => child !== false && child !== undefined));
  if (focused) document.getElementById(focused)?.focus({ preventScroll: true });
}

/** A sentence in which `code` stands between backticks. */
export function withCode(text: string): Child[] {
  return text.split(/`([^`]+)`/).map((part, position) => position % 2 === 1 ? h("code", {}, part) : part);
}

function filled<T extends Element>(element: T, attributes: Attributes, children: Child[]): T {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name, value);
    else if (typeof value === "boolean") element.toggleAttribute(name, value);
    else element.setAttribute(name, String(value));
  }
  element.append(...children.filter(child => child !== false && child !== undefined));
  return element;
}

export function byId<T extends HTMLElement = HTMLElement>(id: string): T {
  const element = document.getElementById(id);
  if (!element) throw new Error(`the document has no element ${id}`);
  return element as T;
}

/** Gives a canvas this size in CSS pixels, and returns a context that uses the same units. */
export function prepare(canvas: HTMLCanvasElement, width: number, height: number): CanvasRenderingContext2D {
  const ratio = window.devicePixelRatio || 1;
  const w = Math.max(1, Math.round(width * ratio)), hh = Math.max(1, Math.round(height * ratio));
  if (canvas.width !== w || canvas.height !== hh) {
    canvas.width = w;
    canvas.height = hh;
    canvas.style.width = `${width}px`;
    canvas.style.height = `${height}px`;
  }
  const g = canvas.getContext("2d")!;
  g.setTransform(ratio, 0, 0, ratio, 0, 0);
  return g;
}

/** Whether a dialog or a popover has the keyboard. Inside `:is`, an older browser ignores an unknown selector. */
export function isCovered(): boolean {
  return document.querySelector(":is(dialog[open], :popover-open)") !== null;
}

/** Changes the page's address, unless the browser refuses. WebKit does so after 100 changes in quick succession. */
export function rewriteAddress(address: string): void {
  try {
    history.replaceState(null, "", address);
  } catch (error) {
    if (!(error instanceof DOMException && error.name === "SecurityError")) throw error;
  }
}
