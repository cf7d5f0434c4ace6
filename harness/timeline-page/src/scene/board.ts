// The middle of the page: the picture of a service, or the ring of a cluster above its logs or its clerks' operations.
import { h, refill } from "../dom.ts";
import { firstFolds } from "../folds.ts";
import { tr } from "../language.ts";
import { grid } from "../panels/grid.ts";
import { isService } from "../service/lab.ts";
import { drawService } from "../service/picture.ts";
import { faultyServer } from "../witness.ts";
import { type Picture, drawCluster } from "./cluster.ts";
import { drawnIn } from "./frames.ts";
import { operations } from "./operations.ts";

/** The least height of the picture for a few nodes and for many, and its greatest height, in pixels. */
const STAGE_MIN = 230, CROWDED_STAGE_MIN = 290, STAGE_MAX = 400;
/** Room for the legend and the caption below the logs. They vary between frames, and the picture must not. */
const BELOW_LOGS = 72;
/** Below this width the ring has no room at its sides, so it takes more height, if the board can grow. */
const NARROW = 480;

export class Board {
  private readonly stage = h("div", { class: "stage", role: "group", "aria-label": tr`The cluster` });
  private readonly below = h("div", { class: "below" });
  readonly element = h("section", { class: "board", "aria-label": tr`The cluster and its logs` }, this.stage, this.below);
  /** Takes a message's card that has no room in the ring. It lies outside the board, so that the logs stay in place. */
  private readonly spare = h("div", { class: "spare" });
  /** The first index of the fold that is open in the logs. */
  private opened: number | undefined;

  /** The element must be in a scene of the document, because the layout depends on its size. */
  show(picture: Picture): void {
    this.element.after(this.spare);
    refill(this.spare);
    if (this.stage.classList.toggle("service", isService(picture.run))) drawService(this.stage, this.below, picture); else this.showCluster(picture);
    // A part that scrolls needs the keyboard's focus, unless it contains a button.
    this.element.tabIndex = !picture.controls && this.element.scrollHeight > this.element.clientHeight ? 0 : -1;
  }

  private showCluster(picture: Picture): void {
    const { run, frame, frames } = picture, width = this.stage.clientWidth;
    const showsLogs = run.raft && !firstFolds(run).has("raft");
    this.element.classList.toggle("many", run.servers.length > 5);
    if (showsLogs) this.showLogs(picture, width); else refill(this.below, ...operations(run, frame, frames));
    const used = showsLogs ? this.below.firstElementChild!.clientHeight + BELOW_LOGS : 190;
    const least = run.servers.length > 5 || !showsLogs ? CROWDED_STAGE_MIN : STAGE_MIN;
    const canGrow = getComputedStyle(this.element).overflowY === "visible";
    const left = width < NARROW && canGrow ? least + 90 : this.element.clientHeight - used - 24;
    refill(this.spare, drawCluster(this.stage, { width, height: Math.min(Math.max(left, least), STAGE_MAX) }, picture));
  }

  private showLogs(picture: Picture, width: number): void {
    const { run, frame, controls } = picture, isWrong = frame.kind === "wrong", index = run.failure?.line.index;
    const open = (first: number | undefined): void => {
      this.opened = first;
      this.show({ ...picture, isNew: false });
    };
    const rafts = run.servers.filter(server => server.raft).map(server => server.number);
    grid(this.below, run, width, {
      step: frame.step, since: frame.since, selected: controls?.chosen.message ?? drawnIn(frame)[0], opened: this.opened,
      peer: rafts.find(server => server === faultyServer(run)) ?? rafts[0] ?? 0,
      wrong: isWrong && index !== undefined ? Number(index) : undefined, faulty: frame.faulty,
      ...controls && { open },
    });
  }
}
