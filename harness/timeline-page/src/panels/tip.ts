// The card that follows the pointer.
import { byId } from "../dom.ts";

export function showTip(e: MouseEvent, content: HTMLElement): void {
  const tip = byId("tip");
  tip.replaceChildren(content);
  tip.style.display = "block";
  tip.style.left = `${Math.max(4, Math.min(e.clientX + 16, innerWidth - tip.offsetWidth - 8))}px`;
  const below = e.clientY + 18;
  tip.style.top = `${Math.max(4, below + tip.offsetHeight > innerHeight ? Math.min(e.clientY - tip.offsetHeight - 12, innerHeight - tip.offsetHeight - 4) : below)}px`;
}

export function hideTip(): void { byId("tip").style.display = "none"; }
