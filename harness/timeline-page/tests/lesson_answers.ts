// For each lesson: where it goes wrong, and where its picture shows the right answer. picture_in_words.ts has the rows' form.

export interface Expected {
  /** The move with the mark, and the party that runs the mutant's changed line in it. */
  mark: [move: number, party: number | string];
  /** The beginning of the right choice. */
  answer: string;
  /** Each pattern matches a row of the picture after this move, without the rule. */
  after: number;
  rows: RegExp[];
}

const lesson = (mark: Expected["mark"], answer: string, after: number, ...rows: RegExp[]): Expected => ({ mark, answer, after, rows });

export const EXPECTED: Record<string, Expected> = {
  "candidate-yields": lesson([4, 1], "Only server 0, but term 1 will not last", 5, /^S1 leader term 2/, /^S0 follower term 2/),
  "commit-bound": lesson([8, 0], "Accept it, keep x, and leave its commitIndex at 0", 8, /^S0 .* commit 1 applied 1 .* log 1:x$/),
  "commit-index": lesson([3, 0], "At index 2", 8, /^S0 .* applied 2 .* 2:x$/, /^S1 .* applied 2 .* 2:y$/),
  "commit-majority": lesson([5, 0], "None", 10, /^S0 leader .* commit 1 .* 1:x$/, /^S1 follower .* 1:x$/, /^S2 leader .* commit 1 .* 1:y$/),
  "conflicting-entries": lesson([12, 0], "Servers 0 and 4", 16, /^S0 follower term 3 vote 1 .* 1:y 2:b$/, /^S4 follower term 3 vote 1 /),
  "election-restriction": lesson([7, 1], "At index 1", 9, /^S1 .* log 1:y$/),
  "election-timeout": lesson([8, 1], "Server 1, as now", 9, /^S1 .* log 1:x$/, /^S2 .* log$/),
  "entries-after-snapshot": lesson([14, 1], "Only y", 14, /^S1 .* snapshot 1 .*log 2:-y$/, /^S2 .* log 1:x$/),
  "figure-8": lesson([10, 0], "y:", 16, /^S2 .* log 1:y /),
  "heartbeats": lesson([5, 0], "Term 4 or later", 5, /leader term 4 /),
  "late-append": lesson([6, 1], "Only server 0", 6, /^S0 .* log 1:x$/, /^S1 .* log 1:-x$/, /^S2 .* log$/),
  "leader-commit": lesson([5, 1], "In its log", 6, /^S1 .* applied 0 .* log 1:x$/),
  "majority": lesson([6, 0], "None", 6, /^S0 leader term 2 vote 0 /, /^S1 leader term 2 vote 1 /),
  "match-index": lesson([5, 0], "One", 5, /^S0 .* commit 1 .* log 1:x$/, /^S1 .* log$/, /^S2 .* log$/),
  "new-term": lesson([3, 1], "Both", 4, /^S0 leader term 1 /, /^S1 leader term 1 /),
  "next-index": lesson([8, 1], "Still server 1, in term 2", 10, /^S1 leader term 2 /),
  "one-vote": lesson([4, 2], "Still the leader of term 1", 4, /^S0 leader term 1 /, /^S1 leader term 1 /),
  "own-vote": lesson([1, 0], "Two each", 4, /^S0 leader term 1 vote 1 /, /^S1 leader term 1 /),
  "prev-log-index": lesson([8, 2], "At index 1", 10, /^S2 .* log 1:y$/, /^S1 .* log 1:x 2:y$/),
  "prev-log-term": lesson([10, 0], "x:", 13, /^S0 .* applied [12] .* log 1:x 2:z$/),
  "repeated-append": lesson([7, 1], "x:", 10, /^S1 .* applied 2 .* log 1:x 2:x 3:y$/),
  "replaced-log": lesson([10, 0], "None", 13, /^S0 .* applied 1 snapshot 1 .*log 2:b$/),
  "reset-match-index": lesson([13, 0], "Three and two", 15, /^S0 .* 2:z$/, /^S3 .* match 2 .* 2:z$/, /^S1 .* match 2 .* 2:b$/),
  "restored-state": lesson([6, 2], "Only y", 9, /^S2 .* applied 2 snapshot 1 .*log 2:y$/),
  "saved-log": lesson([5, 1], "Server 2", 8, /^S2 leader /, /^S1 follower term 2 vote 2 .* log$/),
  "saved-snapshot": lesson([7, 2], "Success at once", 9, /^S2 .* snapshot lost .*match 2 log 2:y$/),
  "saved-term": lesson([8, 2], "x:", 9, /^S2 follower term 1 .* log 1:x$/),
  "saved-vote": lesson([3, 2], "Term 1", 5, /^S1 leader term 1 /),
  "split-vote": lesson([4, 1], "None", 4, /^S0 candidate term 1 /, /^S1 candidate term 1 /, /^S2 candidate term 1 /),
  "stale-candidate": lesson([6, 1], "A follower in term 2", 6, /^S0 follower term 2 /),
  "stale-leader": lesson([9, 2], "x:", 9, /^S2 .* log 1:x$/),
  "stale-snapshot": lesson([11, 1], "Its leadership, but no command", 11, /^S1 follower term 2 .* log 1:x$/),
  "step-down": lesson([5, 0], "Servers 0 and 1", 5, /^S0 leader term 2 /, /^S1 leader term 2 /),

  "answer-after-apply": lesson([1, 2], '`"xz"`', 6, /\(S0 S1 S2\): k = "xz"/),
  "dead-controller": lesson([5, "controller Y"], "Group 2", 5, /^group 2 .*k = "x", version 1 frozen/, /^group 1 .*no keys/, /assigns k to 1/),
  "delete-after-commit": lesson([7, 7], "None", 9, /^group 100 \(S3 S4 S5\): no keys/, /^group 101 \(S6 S7 S8\): no keys/),
  "late-shard": lesson([8, 7], '`"xz"`', 10, /^group 101 .*k = "xz"/),
  "losing-controller": lesson([5, "controller Y"], "At group 1, but the configuration says group 2", 5, /^group 1 .*k = "x"/, /configuration 3 [^;]*assigns k to 2$/),
  "maybe": lesson([2, "clerk A"], '`"x"` with version 1', 2, /k = "x", version 1/),
  "repeated-requests": lesson([5, 1], '`"yxy"`', 5, /k = "yxy"/),
  "same-configuration": lesson([1, 2], "Four, as before", 3, /\(S1\): configuration 1 100: shards 3–6 /),
  "silent-group": lesson([7, 8], "10", 8, /^S8 of group 101 leader term 2 commit 10 .* 11:install shard 7$/),
  "skipped-configuration": lesson([9, 7], '`"x"`', 10, /^group 101 .*j = "x".*waits for the shard with k/, /^group 100 .*no keys/),
  "stale-reads": lesson([6, 2], '`"old"`', 6, /\(S2\): k = "old"/, /\(S0 S1\): k = "new"/),
  "table-in-snapshot": lesson([4, 0], "Once", 6, /k = "xyx"/),
  "table-moves": lesson([5, 7], '`"xyx"`', 6, /^group 101 .*k = "xyx"/),
  "two-owners": lesson([5, 5], '`"xz"`', 9, /^group 101 .*k = "xz"/, /^group 100 .*no keys/),
  "versions": lesson([4, 1], '`"x"` with version 3', 4, /k = "x", version 3/),
};
