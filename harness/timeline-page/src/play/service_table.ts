// The controls for a service: its clients, servers and groups take clicks.
import { type Child, h } from "../dom.ts";
import { tr } from "../language.ts";
import type { Message } from "../model.ts";
import type { Picture } from "../scene/cluster.ts";
import { prints } from "../scene/code.ts";
import { paperRule } from "../scene/explanation.ts";
import { explanationOf } from "../scene/failure.ts";
import { route } from "../scene/messages.ts";
import { history } from "../service/history.ts";
import { type Team, hasStarted, labOf, teamsOf } from "../service/lab.ts";
import { clientName } from "../service/stage.ts";
import { isOpenAt, subjectOf } from "../service/subject.ts";
import { callOf, party } from "../words.ts";
import type { Now } from "./actions.ts";
import { progress } from "./guidance.ts";
import { helpOfService } from "./help.ts";
import { type Choice, GENERAL, firstMoveOf, groupIds, hasShards, joinsAndLeaves, lettersOf, nameOf, ofServer, ofTeam, troublesOf } from "./service_moves.ts";
import type { Session } from "./session.ts";
import { Table } from "./table.ts";

/** The number of held messages that are listed. */
const HELD_MAX = 8;

const field = (label: string, control: HTMLElement): HTMLElement => h("label", { class: "field" }, h("span", {}, label), control);
const input = (id: string, value: string): HTMLInputElement =>
  h("input", { id, value, autocomplete: "off", autocapitalize: "off", spellcheck: "false" });

/** Any other text would change the meaning of its statement. The suite refuses the other words that it does not allow. */
const isWord = (text: string): boolean => /^[^\s#]+$/.test(text);

function onEnter(control: HTMLElement, act: () => void): void {
  control.addEventListener("keydown", event => {
    if (event.key !== "Enter" || event.isComposing) return;
    event.preventDefault();
    act();
  });
}

export class ServiceTable extends Table {
  /** The key that the player has typed last. */
  private lastKey = "k";

  constructor(session: Session, now: Now) {
    super(session, now, GENERAL, helpOfService(GENERAL));
  }

  /** The moves that are made, each as its words. */
  private get made(): string[][] { return this.now.view.moves.slice(0, this.now.view.done).map(move => move.split(" ")); }

  /** The single server of lab KV2 has no faults. */
  private get hasRaft(): boolean { return labOf(this.now.run) !== "KV2"; }

  /** The letters among these that have not retired. */
  private active(letters: string): string[] {
    return [...letters].filter(letter => !this.made.some(([verb, who]) => verb === "retire" && who?.toUpperCase() === letter));
  }

  private isBusy(letter: string): boolean {
    const { run } = this.now;
    return subjectOf(run, this.frames).tasks.some(task => task.client === nameOf(run, letter) && isOpenAt(task, this.frame.step));
  }

  /** It offers the clients that have been used, and one more of each kind. */
  private clients(): string[] {
    const { run } = this.now, isUsed = (letter: string): boolean => run.moves.some(({ line }) => line.client === nameOf(run, letter));
    const offered = (letters: string[]): string[] => letters.filter(letter => isUsed(letter) || letter === letters.find(other => !isUsed(other)));
    return lettersOf(run).flatMap(letters => offered(this.active(letters))).map(letter => nameOf(run, letter));
  }

  protected picture(): Pick<Picture, "frames" | "waiting" | "moves"> {
    return {
      frames: this.frames, waiting: [],
      moves: {
        clients: this.clients(), client: (name, at) => this.openClient(name.slice(name.indexOf(" ") + 1), at),
        server: (server, at) => this.openServer(server, at), team: (team, at) => this.openTeam(team, at),
      },
    };
  }

  protected firstMove(): Child[] {
    // A put would spoil the exercise, which is about appends.
    if (this.now.view.position?.goal) return [h("p", {}, tr`The servers have started. Raft runs by itself during each move.`)];
    const [label, statement] = firstMoveOf(this.now.run);
    return [
      h("p", {}, this.hasRaft ? tr`The servers have started. Raft runs by itself during each move.` : tr`The server has started. It never fails, but messages can be lost.`),
      h("button", { id: "first-move", class: "primary", click: () => void this.send(() => statement) }, label),
    ];
  }

  protected explanation(): Child[] {
    const { run, view } = this.now, { frame, frames, explained } = this;
    const results = history({ run, frame }, subjectOf(run, frames));
    if (explained === run) return [...results, ...explanationOf(run, frame, frames)];
    const held = run.messages.filter(sent => sent.held && !sent.released && !sent.end);
    const row = (sent: Message): HTMLElement => {
      const request = run.calls.get(sent.line.call)?.request ?? sent, name = request.operation ? callOf(request.operation) : request.method;
      return h("p", {}, `${route(run, sent)} `, h("code", {}, sent.reply ? tr`${name} reply` : name));
    };
    return [
      ...progress(run), ...results, h("h2", {}, tr`Held messages`), ...held.length > 0 ? held.slice(0, HELD_MAX).map(row) : [h("p", { class: "soft" }, tr`None.`)],
      held.length > HELD_MAX && h("p", { class: "soft" }, tr`${held.length - HELD_MAX} more`),
      ...explained ? paperRule(explained) : [], ...prints(run, frame),
      view.position !== null && h("details", {}, h("summary", {}, tr`The state as text`), h("pre", {}, view.position.servers)),
    ];
  }

  private choices(all: Choice[], more: () => string = () => ""): HTMLElement[] {
    return all.map(([label, statement]) => this.choice(label, () => statement + more()));
  }

  /** `inputs` are the fields whose texts become words of the statement. */
  private choice(label: string, statement: () => string, ...inputs: HTMLInputElement[]): HTMLElement {
    return this.menu.item(label, undefined, () => {
      const line = statement(), wrong = inputs.find(({ value }) => !isWord(value));
      if (wrong) this.tell(tr`A key or a value must be one word without #. You typed “${wrong.value}”.`, true);
      else void this.send(() => line);
    });
  }

  private open(at: Element, title: string, ...items: Child[]): void {
    if (this.isRunning()) this.menu.open(at.getBoundingClientRect(), title, ...items);
  }

  private openClient(letter: string, at: Element): void {
    const { run } = this.now, [clerks] = lettersOf(run), title = clientName(nameOf(run, letter));
    const retire = labOf(run) === "5A" && letter === "X" ? [] : this.choices([[tr`Stop it for good`, `retire ${letter}`]]);
    if (this.isBusy(letter)) return this.open(at, title, ...this.choices([[tr`End its trouble`, `calm ${letter}`], [tr`Release the held messages`, "release"]]), ...retire);
    const kind = h("select", { id: "trouble" }, ...troublesOf(run).map(([label, words]) => h("option", { value: words }, label)));
    const nth = h("input", { id: "nth", type: "number", min: 1, value: 1 }), isClerk = clerks.includes(letter);
    const trouble = (): string => kind.value === "" ? "" : ` and ${kind.value}${nth.value === "1" ? "" : ` nth ${nth.value}`}`;
    // A controller of lab 5 makes many calls for one change.
    const fields = [field(tr`trouble`, kind), labOf(run)?.startsWith("5") && !isClerk && field(tr`at its call`, nth)];
    this.open(at, title, ...fields, ...isClerk ? this.operations(letter, trouble) : this.changes(letter, trouble), ...retire);
  }

  private keyInput(): HTMLInputElement {
    const element = input("key", this.lastKey);
    element.addEventListener("input", () => { if (isWord(element.value)) this.lastKey = element.value; });
    return element;
  }

  private operations(letter: string, trouble: () => string): Child[] {
    if (labOf(this.now.run) === "RSM4") return this.choices([["submit", `submit ${letter}`]], trouble);
    const used = new Set(this.made.flat()), fresh = [..."xyzuvw"].find(name => !used.has(name)) ?? `v${this.now.view.done + 1}`;
    const key = this.keyInput(), value = input("value", fresh);
    const write = (verb: string): HTMLElement => this.choice(verb, () => `${verb} ${letter} ${key.value} ${value.value}${trouble()}`, key, value);
    const get = this.choice("get", () => `get ${letter} ${key.value}${trouble()}`, key), put = write("put");
    onEnter(key, () => get.click());
    onEnter(value, () => put.click());
    return [field(tr`key`, key), field(tr`value`, value), h("div", { class: "verbs" }, get, put, !this.now.run.hasVersions && write("append"))];
  }

  private changes(letter: string, trouble: () => string): Child[] {
    const { run } = this.now, hasKeys = labOf(run) !== "4A", shard = hasKeys ? this.keyInput() : input("key", "0");
    const moves = groupIds(run).filter(id => hasShards(run, id))
      .map(id => this.choice(tr`Move that shard to group ${id}`, () => `move-shard ${letter} ${shard.value} ${id}${trouble()}`, shard));
    onEnter(shard, () => moves[0]?.focus());
    return [
      ...this.choices([...joinsAndLeaves(run, letter), [tr`Query the configuration`, `query ${letter}`]], trouble),
      moves.length > 0 && field(hasKeys ? tr`key or shard` : tr`shard`, shard), ...moves,
    ];
  }

  private openServer(number: number, at: Element): void {
    if (!this.hasRaft) return;
    const { run } = this.now, team = teamsOf(run).find(({ servers }) => servers.some(server => server.number === number))!;
    this.open(at, party(run, number), ...this.choices(ofServer(run, this.frame, team, number)));
  }

  private openTeam(team: Team, at: Element): void {
    if (!this.hasRaft) return;
    const { run } = this.now, { id } = team, letter = this.active(lettersOf(run)[1]).find(letter => !this.isBusy(letter));
    const changes: Choice[] = id === undefined || letter === undefined ? [] : [
      [tr`Move the shard with ${this.lastKey} here`, `move-shard ${letter} ${this.lastKey} ${id}`], ...joinsAndLeaves(run, letter, [id]),
    ];
    this.open(at, team.name, ...this.choices([...changes, ...ofTeam(run, team)]));
  }

  /** A capital opens the menu of its client, and a digit that of a group. */
  protected ownKey(key: string): boolean {
    const { run } = this.now, team = teamsOf(run).filter(started => hasStarted(started, this.frame.step))[Number(key) - 1];
    const element = document.getElementById(/^[A-Z]$/.test(key) ? `client-${key}` : `team-${team?.servers[0]?.number}`);
    element?.focus();
    element?.click();
    return element !== null;
  }
}
