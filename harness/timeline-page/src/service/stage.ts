// The upper part of a service's picture: its clients, its groups with their servers, and the calls between them.
import { type Child, h, refill } from "../dom.ts";
import { inferredLegend, marked, shown, spokenText } from "../inferred.ts";
import { tr } from "../language.ts";
import type { GroupAnswer, Party } from "../log.ts";
import type { Run, Server } from "../model.ts";
import { condition, groupOf, serverAt, termOf } from "../moment.ts";
import type { Picture } from "../scene/cluster.ts";
import { type Frame, drawnIn, faultLabel } from "../scene/frames.ts";
import { callOf, content, party, ranges, shortened } from "../words.ts";
import { arrows } from "./arrows.ts";
import { type Call, callsOf, mainCalls } from "./calls.ts";
import { resultText } from "./history.ts";
import { sightingOf } from "./keys.ts";
import { type Team, activityAt, hasStarted, ownerOf, shardOfKey, shardsOf, teamsOf } from "./lab.ts";
import { stores } from "./stores.ts";
import { type Subject, hasStopped, isOpenAt } from "./subject.ts";

/** What a click does, in `cargo lab play`. Each function gets the element that was clicked. */
export interface ServiceControls {
  /** The clients that can be given an operation. */
  clients: string[];
  client: (name: string, at: Element) => void;
  server: (server: number, at: Element) => void;
  team: (team: Team, at: Element) => void;
}

/** Beyond this number, only the clients that act in the frame have a box. */
const CLIENTS_MAX = 4;
/** The keys that a group's box has room for. */
const KEYS_MAX = 3;
/** The number of calls whose messages can be opened. The timeline has all of them. */
const RAW_MAX = 12;

export const clientName = (name: string): string => name.startsWith("controller ") ? tr`controller ${name.slice(11)}` : name;

/** The peers that a server can reach, with itself. */
function sideOf(run: Run, frame: Frame, team: Team, server: number): number[] {
  const side = groupOf(run, server, frame.step);
  const reaches = (peer: number): boolean => side >= 0 && side === groupOf(run, peer, frame.step)
    && !frame.cut.some(pair => pair.includes(server) && pair.includes(peer));
  // The test disconnects a server that it crashes, which does not cut the others off.
  const isDown = (peer: number): boolean => !run.servers[peer]!.alive.at(frame.step) && side >= 0 && !isCutByMove(frame, team, server);
  return team.servers.map(({ number }) => number).filter(peer => peer === server || reaches(peer) || isDown(peer));
}

export const isCutByMove = (frame: Frame, team: Team, server: number): boolean =>
  team.servers.length > 1 && frame.cut.filter(pair => pair.includes(server)).length >= team.servers.length - 1;

class Stage {
  private readonly elements = new Map<Party, HTMLElement>();
  private readonly calls: Call[];
  private readonly main: Call[];

  constructor(private readonly picture: Picture, private readonly subject: Subject) {
    this.calls = callsOf(picture.run, picture.frame).filter(({ request }) => !hasStopped(picture.run, request.from, picture.frame.step));
    this.main = mainCalls(picture.run, this.calls, picture.frame);
  }

  draw(stage: HTMLElement): Team[] {
    const teams = this.teams();
    refill(stage, h("div", { class: "clients" }, ...this.clients().map(name => this.client(name))),
      h("div", { class: "teams" }, ...teams.map(team => this.team(team))), this.unplacedKeys(teams), this.rawMessages());
    if (stage.querySelector(".inferred")) stage.append(h("p", { class: "legend" }, inferredLegend()));
    stage.prepend(arrows(stage, this.elements, this.main));
    return teams;
  }

  /** It has the clients of all frames if they fit, so that the picture stands still. */
  private clients(): string[] {
    const { run, frame, frames, moves } = this.picture, { tasks, suspects } = this.subject;
    const callers = (all: { from: Party }[]): string[] => all.map(({ from }) => from).filter(name => typeof name === "string");
    const told = tasks.filter(task => run.moves.length > 0 || task.operation && suspects.has(task.operation));
    const acting = [...callers(this.main.map(call => call.request)), ...told.filter(task => isOpenAt(task, frame.step)).map(task => task.client)];
    const every = new Set([...acting, ...told.map(task => task.client), ...callers(frames.flatMap(drawnIn))]);
    return [...new Set(moves ? [...moves.clients, ...acting] : every.size <= CLIENTS_MAX ? every : acting)].sort();
  }

  private client(name: string): HTMLElement {
    const { run, frame, moves } = this.picture, calls = this.main.filter(({ request }) => request.from === name);
    const isStopped = hasStopped(run, name, frame.step), isFaulty = frame.faultyClient === name;
    const task = isStopped ? undefined
      : this.subject.tasks.findLast(({ client, from, to }) => client === name && from <= frame.step && (to ?? Infinity) > frame.since);
    const kind = isStopped ? " stopped" : isFaulty ? " faulty" : task || calls.length > 0 ? " busy" : "";
    const element = h(moves ? "button" : "div", { id: `client-${name.split(" ").at(-1)}`, class: `client${kind}` },
      h("b", {}, shortened(clientName(name), 24)), task && h("code", {}, task.call), ...calls.map(call => this.caption(call)),
      task && calls.length === 0 && isOpenAt(task, frame.step) && h("small", {}, tr`waits`),
      isStopped && h("small", {}, tr`has stopped`), isFaulty && h("span", { class: "note wrong" }, faultLabel(frame)));
    element.addEventListener("click", () => moves?.client(name, element));
    this.elements.set(name, element);
    return element;
  }

  /** The call of an operation needs no name, because its clerk's box has it. */
  private caption({ request, fate, isTroubled }: Call): HTMLElement {
    const name = request.operation ? "" : `${shortened(request.method, 20)} `;
    return h("small", { class: isTroubled ? "troubled" : "" }, tr`${name}→ S${request.to}: ${fate}`);
  }

  /** A failure without a counterexample shows only the groups that have its shard, or that its calls reach. */
  private teams(): Team[] {
    const { run, frame, frames } = this.picture, started = teamsOf(run).filter(team => hasStarted(team, frame.step));
    if (run.moves.length > 0 || this.subject.keys.length === 0) return started;
    const ends = new Set(frames.flatMap(told => [told.faulty, ...drawnIn(told).flatMap(({ from, to }) => [from, to])]));
    const shard = shardOfKey(run, this.subject.keys[0]!);
    if (shard === undefined) return started;
    const owners = frames.map(({ step }) => ownerOf(run, shard, step));
    return started.filter(team => team.isKeeper || owners.includes(team.id) || team.servers.some(server => ends.has(server.number)));
  }

  private team(team: Team): HTMLElement {
    const { run, frame, moves } = this.picture, numbers: Party[] = team.servers.map(server => server.number);
    const id = `team-${numbers[0]}`, title = shortened(team.name, 24);
    const name = moves && numbers.length > 1 ? h("button", { id, class: "title", click: event => moves.team(team, event.target as Element) }, title)
      : run.groups.length > 0 && h("b", {}, title);
    // A controller may have reported a configuration that it has not stored.
    const configuration = team.isKeeper ? activityAt(run, "configuration", frame.step)?.name : undefined;
    const shards = shardsOf(run).filter(shard => ownerOf(run, shard, frame.step) === team.id);
    const isFaulty = numbers.includes(frame.faulty!);
    return h("div", { class: `team${team.isKeeper ? " keeper" : ""}${isFaulty ? " faulty" : ""}`, role: "group", "aria-label": team.name },
      h("div", { class: "replicas" }, ...team.servers.map(server => this.server(team, server))),
      ...run.log.head.probed ? [h("div", { class: "about" }, name), ...stores(run, team, frame.step, this.subject.keys)] : [
        h("div", { class: "about" }, name, configuration !== undefined && h("small", {}, tr`reported: configuration ${configuration}`),
          team.id !== undefined && h("small", {}, shards.length === 0 ? tr`no shards` : shards.length === 1 ? tr`shard ${shards[0]!}` : tr`shards ${ranges(shards)}`)),
        ...this.keys(team),
      ],
      ...this.main.filter(({ request }) => numbers.includes(request.from)).map(call => this.caption(call)),
      isFaulty && h("span", { class: "note wrong" }, faultLabel(frame), numbers.length > 1 && ` (S${frame.faulty})`));
  }

  private server(team: Team, server: Server): HTMLElement {
    const { run, frame, moves } = this.picture, now = serverAt(run, server, frame.step), { number, alive, role, raft } = now;
    const side = sideOf(run, frame, team, number), isCut = isCutByMove(frame, team, number) || alive && raft && side.length === 1;
    // A larger side is named by its servers. A server that only lacks those that are cut off needs no remark.
    const others = team.servers.map(peer => peer.number).filter(peer => !side.includes(peer));
    const isApart = alive && !isCut && others.some(peer => sideOf(run, frame, team, peer).length > 1);
    const label = [party(run, number), spokenText(condition(now)), ...raft ? [spokenText(termOf(now))] : []].join(", ");
    const disc = h(moves && raft ? "button" : "span", {
      id: `node-${number}`, class: `disc ${alive ? raft ? role : "" : "dead"}${frame.faulty === number ? " faulty" : ""}`,
      title: label, "aria-label": `S${number}: ${label}`, ...!(moves && raft) && { role: "img" },
    }, `S${number}`);
    if (moves && raft) disc.addEventListener("click", () => moves.server(number, disc));
    this.elements.set(number, disc);
    const hasRestarted = server.alive.steps.some((step, position) => position > 0 && server.alive.values[position] && frame.since < step && step <= frame.step);
    // A server that is down may be the only one that knew of a commit.
    const showsCommit = run.log.head.probed && raft && !team.isKeeper;
    const remarks = !alive ? [tr`down`, ...showsCommit ? [tr`had commit ${now.commit}`] : []] : [
      ...role === "leader" ? [marked(shown(tr`leader`, now.inferred.role)), marked(termOf(now))] : [], ...hasRestarted ? [tr`restart`] : [], ...isApart ? [`{${side.join(",")}}`] : [],
      ...showsCommit ? [`commit ${now.commit}`] : [],
    ];
    return h("div", { class: `replica${isCut ? " cut" : ""}` }, disc, ...remarks.map(text => h("small", {}, text)),
      isCut && h("small", { class: "troubled" }, tr`cut off`));
  }

  /** The keys that have a box in no group. A counterexample has none, because it asks every group. */
  private unplacedKeys(teams: Team[]): Child {
    const { run, frame, moves } = this.picture, { keys, tasks } = this.subject;
    const isUsed = (key: string): boolean => tasks.some(({ operation, from }) => operation?.line.key === key && from <= frame.step);
    const unplaced = keys.filter(key => isUsed(key) && !teams.some(team => this.key(team, key)));
    return (moves !== undefined || run.moves.length === 0) && run.groups.length > 0 && unplaced.length > 0
      && h("div", { class: "unplaced" }, tr`Place unknown until a group answers: ${unplaced.map(key => shortened(key, 16)).join(", ")}`);
  }

  private keys(team: Team): Child[] {
    const boxes = this.subject.keys.map(key => this.key(team, key)).filter(Boolean);
    return [...boxes.slice(0, KEYS_MAX), boxes.length > KEYS_MAX && h("small", {}, tr`${boxes.length - KEYS_MAX} more`)];
  }

  /** A key in a group's box: what a new clerk has got from the group, or else the group's last answer to a clerk. */
  private key(team: Team, key: string): Child {
    if (team.isKeeper) return false;
    const { run, frame, frames } = this.picture, shard = shardOfKey(run, key), name = shortened(key, 16);
    const title = shard !== undefined && h("div", {}, tr`key ${name}, in shard ${shard}`);
    const answerIn = (at: Frame | undefined): GroupAnswer | undefined =>
      at?.reading?.answers.find(answer => answer.key === key && answer.group?.toString() === team.id);
    const answer = answerIn(frame), earlier = answerIn(frames[frames.indexOf(frame) - 1])?.result;
    if (!answer) {
      const seen = sightingOf(run, key, frame.step);
      return seen !== undefined && seen.group === team.id && h("div", { class: "holding owned" }, title,
        h("div", {}, h("small", {}, tr`last answer:`), " ", h("code", {}, `${callOf(seen.operation, 16)} \u2192 ${resultText(run, seen.operation)}`)));
    }
    const isNew = earlier != null && earlier !== answer.result, isWrong = frame.reading?.impossible === true;
    return h("div", { class: `holding${answer.result === null ? "" : " owned"}` }, answer.result !== null && title,
      h("div", {}, h("small", {}, tr`a new clerk's get(${name}):`), " ",
        isNew && h("code", {}, `${shortened(earlier, 30)} \u2192 `),
        answer.result === null ? h("i", {}, tr`no result`) : h("code", { class: isWrong ? "troubled" : "" }, shortened(answer.result, 40))));
  }

  private rawMessages(): Child {
    const { run } = this.picture, others = this.calls.filter(call => !this.main.includes(call) && typeof call.request.from === "string");
    const listed = [...this.main, ...others.slice(-RAW_MAX)].slice(0, RAW_MAX).sort((a, b) => a.request.place - b.request.place);
    const row = ({ request, reply, fate }: Call): HTMLElement => h("li", {},
      h("b", {}, tr`${party(run, request.from)} → ${party(run, request.to)}: ${fate}`),
      h("pre", {}, content(request), reply && `\n\u21a9 ${content(reply)}`));
    return listed.some(({ request }) => request.line.text !== undefined) && h("div", { class: "raw" }, h("button", { id: "raw-offer", class: "line", popovertarget: "raw" }, tr`Raw messages`),
      h("div", { id: "raw", popover: "auto", tabindex: 0, role: "group", "aria-label": tr`Raw messages` }, h("ul", {}, ...listed.map(row))));
  }
}

/** Returns the groups that it has drawn. */
export const drawStage = (stage: HTMLElement, picture: Picture, subject: Subject): Team[] => new Stage(picture, subject).draw(stage);
