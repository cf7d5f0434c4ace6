// Explains the words of a lesson that the introduction has not taught.
import { h } from "../dom.ts";
import { tr } from "../language.ts";
import type { Run } from "../model.ts";
import { isService } from "../service/lab.ts";
import type { Lesson } from "./contents.ts";

interface Term {
  /** Finds the term in the English texts of a lesson. */
  pattern: RegExp;
  name: string;
  meaning: string;
}

/** The terms that the pictures use, whatever the lesson is about. */
const IN_RAFT = "candidate RequestVote AppendEntries commitIndex nextIndex matchIndex apply", IN_SERVICE = "clerk append";

const TERMS: Term[] = [
  { pattern: /candidate/i, name: tr`candidate`, meaning: tr`A server that has started an election, and waits for votes.` },
  { pattern: /RequestVote/, name: "RequestVote", meaning: tr`The message in which a candidate asks for a vote.` },
  { pattern: /votedFor/, name: "votedFor", meaning: tr`The candidate that has got a server's vote in the current term.` },
  { pattern: /AppendEntries/, name: "AppendEntries", meaning: tr`The message in which a leader sends entries. Without any, it is a heartbeat.` },
  { pattern: /index/i, name: tr`index`, meaning: tr`The position of an entry in a log. The first entry has index 1.` },
  { pattern: /commitIndex/, name: "commitIndex", meaning: tr`The last index that a server knows to be committed. The column "commit" shows it.` },
  { pattern: /nextIndex/, name: "nextIndex", meaning: tr`The index from which the leader will send to a follower. The column "next" shows it.` },
  { pattern: /matchIndex/, name: "matchIndex", meaning: tr`The last index that a follower has confirmed to the leader. The column "match" shows it.` },
  { pattern: /state machine|\bappl[iy]/i, name: tr`state machine`, meaning: tr`The program that executes the commands, such as a key/value store. Each server runs a copy.` },
  { pattern: /\bappl[iy]/i, name: tr`apply`, meaning: tr`To give an entry's command to the state machine. That cannot be undone.` },
  { pattern: /snapshot/i, name: tr`snapshot`, meaning: tr`A saved copy of the service's state. It replaces the beginning of the log.` },
  { pattern: /clerk/i, name: "clerk", meaning: tr`A client of the service. It repeats its request until it gets an answer.` },
  { pattern: /\bappend\b/, name: "put, append, get", meaning: tr`These requests set a key's value, add to its end, and read it.` },
  { pattern: /shard/i, name: tr`shard`, meaning: tr`A part of the keys. One group of servers is responsible for it at a time.` },
  { pattern: /configuration/i, name: tr`configuration`, meaning: tr`A numbered table that assigns each shard to a group.` },
  {
    pattern: /(figure|section) \d/i, name: tr`figures and sections`,
    meaning: tr`Those of the Raft paper, "In Search of an Understandable Consensus Algorithm" (extended version). Its figure 2 lists the rules.`,
  },
];

/** The terms in a lesson's texts and in its picture. */
export function glossary(lesson: Lesson, run: Run, isOpen: boolean): HTMLElement {
  const { rule, paper, flaw, question, choices, explanation, harm, outcome } = lesson;
  const texts = [rule, paper, flaw, question, ...choices, explanation, harm, outcome].map(({ text }) => text);
  const all = [...texts, isService(run) ? IN_SERVICE : IN_RAFT].join("\n");
  const rows = TERMS.filter(({ pattern }) => pattern.test(all)).flatMap(({ name, meaning }) => [h("dt", {}, name), h("dd", {}, meaning)]);
  return h("details", { class: "box glossary", open: isOpen }, h("summary", {}, tr`Words in this lesson`), h("dl", {}, ...rows));
}
