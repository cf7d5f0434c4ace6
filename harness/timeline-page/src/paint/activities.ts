// Draws what the lab says of its cast as bars: a task, a held lock, the owner of a shard.
import { GUTTER, THIN } from "../lanes.ts";
import { Pen } from "./pen.ts";
import { SMALL } from "./theme.ts";

export class ActivityPen extends Pen {
  /** Returns the names of the bars in view. */
  activities(): string[] {
    const { g, look, scale, width, app } = this, names: string[] = [];
    for (const { party, top, height, group } of this.lanes.lanes) {
      g.fillStyle = look.lane;
      if (typeof party === "string") g.fillRect(GUTTER, top, width - GUTTER, height);
      let drawn = -Infinity;
      for (const { name, colour, from, to } of group ? [] : app.run.activities.get(party) ?? []) {
        if (to < scale.from || from > scale.to) continue;
        const a = Math.max(scale.x(from), GUTTER), b = Math.min(scale.x(to), width);
        // If several bars fall on the same pixel, draw only one.
        if (b - drawn < 0.5) continue;
        drawn = b;
        g.fillStyle = look.term(colour);
        g.fillRect(a, top, Math.max(b - a - 1, 2), THIN);
        this.label(name, a + 3, top + THIN / 2 + 0.5, b - a - 6, look.oncolour, SMALL);
        names.push(name);
      }
    }
    return names;
  }
}
