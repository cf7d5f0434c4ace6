// The connection to `cargo lab play`, which makes the moves. lab/src/commands/play/session.rs defines the view.
import { type Bilingual, tr } from "../language.ts";

export interface Waiting { id: number; words: string; content: string; is_aside: boolean }
export interface Position { servers: string; messages: Waiting[]; goal: { task: string; reached: string | null } | null }
export interface Snapshot {
  title: string; moves: string[]; done: number; position: Position | null; report: string | null;
  notice: string; is_refused: boolean; output: string; log: string;
  undone: string; setup: number; next_exercise: string | null; kept_rule: Bilingual | null; builds: number;
}

/** An event log without events. */
export const NO_LOG = '{"schema":"raft-labs-event-log","version":1}';

export class Session {
  private queue: Promise<unknown> = Promise.resolve();
  private open = 0;

  constructor(private readonly show: (view: Snapshot) => void, private readonly complain: (why: string) => void) {}

  /**
   * Sends a line when all earlier ones are answered. `line` is called only then, so that a quick second key acts on the
   * result of the first. It returns `undefined` if there is nothing to send. Resolves to whether the line was accepted.
   * If so, the line of `sequel` follows before any other.
   */
  send(line: () => string | undefined, sequel?: () => string | undefined): Promise<boolean> {
    const post = async (body: string | undefined): Promise<boolean> => body !== undefined && this.exchange({ method: "POST", body });
    return this.enqueue(async () => {
      const isAccepted = await post(line());
      if (isAccepted) await post(sequel?.());
      return isAccepted;
    });
  }

  /** Gets the present view. Moves may have been made at the prompt. */
  refresh(): Promise<boolean> { return this.enqueue(() => this.exchange({})); }

  private enqueue(job: () => Promise<boolean>): Promise<boolean> {
    this.count(1);
    const done = this.queue.then(job).catch((error: unknown) => { this.complain(String(error)); return false; });
    this.queue = done.finally(() => this.count(-1));
    return done;
  }

  private count(more: number): void {
    this.open += more;
    document.body.setAttribute("aria-busy", String(this.open > 0));
  }

  private async exchange(request: RequestInit): Promise<boolean> {
    const answer = await fetch("view", request).catch(() => undefined);
    if (!answer?.ok) {
      this.complain(await answer?.text() ?? tr`cargo lab play has ended. Your moves are in target/lab-reports/last-play.txt.`);
      return false;
    }
    const view = await answer.json() as Snapshot;
    this.show(view);
    return !view.is_refused;
  }
}
