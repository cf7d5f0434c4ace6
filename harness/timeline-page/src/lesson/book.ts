// The player in a frame of the book. staff/labdocs/theme/lesson.js makes that frame, and receives these messages.

export const isInBook = new URLSearchParams(location.search).has("book");

/** The book's page puts a position into its own address, or goes to the page of another lesson. */
export function tellBook(message: { position: string } | { lesson: string }): void {
  // A page that is a file has no origin to name.
  if (isInBook) parent.postMessage(message, "*");
}
