//! Finds the variables of figure 2 among the student's fields, by their names.

use labcluster::oracles::rules;
use labcluster::rule::Rule;
use labsim::coverage::Line;

use super::sources::Sources;
use crate::sort;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Variable {
    Term,
    Vote,
    Log,
    Commit,
    Match,
    /// The votes that a candidate has got.
    Tally,
    /// The election timer.
    Timer,
}

impl Variable {
    /// The variables by which a server keeps a rule.
    pub(super) fn behind(rule: &Rule) -> &'static [Variable] {
        use Variable::*;
        const TABLE: [(&[&Rule], &[Variable]); 6] = [
            (&[&rules::ONE_VOTE], &[Vote]),
            (&[&rules::TERMS, &rules::STALE_TERM, &rules::STEP_DOWN], &[Term]),
            (&[&rules::ELECTION_MAJORITY, &rules::ONE_LEADER], &[Tally]),
            (&[&rules::ELECTION_TIMEOUT], &[Timer, Vote]),
            (&[&rules::COMMIT, &rules::APPLY, &rules::NO_AGREEMENT], &[Commit, Match]),
            (
                &[&rules::ACKNOWLEDGED, &rules::LOG_MATCHING, &rules::APPEND_ONLY, &rules::STATE_MACHINE],
                &[Log],
            ),
        ];
        TABLE.iter().find(|(rules, _)| rules.contains(&rule)).map_or(&[], |(_, variables)| variables)
    }

    fn may_be(self, field: &str) -> bool {
        let has = |parts: &[&str]| parts.iter().any(|part| field.contains(part));
        match self {
            Variable::Term => field == "term" || field.starts_with("cur") && field.ends_with("_term"),
            Variable::Vote => field == "vote" || has(&["voted_for", "vote_for", "votedfor"]),
            Variable::Log => ["log", "logs", "entries"].contains(&field),
            Variable::Commit => field.starts_with("commit"),
            Variable::Match => field.starts_with("match"),
            Variable::Tally => has(&["votes", "vote_count"]),
            Variable::Timer => has(&["election_", "deadline", "heard", "last_contact", "last_heartbeat"]),
        }
    }
}

/// The lines of Raft's functions.
pub(super) struct Variables<'a> {
    sources: &'a Sources,
    lines: Vec<Line>,
}

impl<'a> Variables<'a> {
    pub(super) fn of(sources: &'a Sources) -> Variables<'a> {
        let functions = sources.functions.iter().filter(|it| sources.package(it.first) == "raft");
        Variables { sources, lines: functions.flat_map(|it| it.body()).collect() }
    }

    /// The variable's field, if the line writes it. A field of the same name in a message, or in a copy of what
    /// was saved, does not count.
    pub(super) fn written(&self, variable: Variable, line: Line) -> Option<&'a str> {
        const MESSAGES: [&str; 5] = ["reply", "res", "args", "req", "entry"];
        let source = self.sources.line(line);
        let (path, function) = (source.target()?, &self.sources.function_of(line).name);
        let is_state = !MESSAGES.iter().any(|it| path.starts_with(it))
            && !["save", "persist"].iter().any(|it| function.contains(it));
        source
            .written_field()
            .filter(|it| is_state && variable.may_be(it) && self.sources.package(line) == "raft")
    }

    /// The fields that may be the variable. None, if the student has given it an unusual name.
    pub(super) fn fields(&self, variable: Variable) -> Vec<&'a str> {
        let mut fields = Vec::from_iter(self.lines.iter().filter_map(|&line| self.written(variable, line)));
        sort::by(&mut fields, Ord::cmp);
        fields.dedup();
        fields
    }

    /// The lines that may give the variable a value, also as a part of its struct. Clearing the vote gives it none.
    pub(super) fn writers(&self, variable: Variable) -> Vec<Line> {
        let fields = self.fields(variable);
        let declared = self.sources.declared_fields();
        let owners =
            Vec::from_iter(declared.iter().filter(|it| fields.contains(&it.name)).map(|it| it.owner));
        let holders = declared.iter().filter(|it| it.kind.words().any(|word| owners.contains(&word)));
        let holders = Vec::from_iter(holders.map(|it| it.name));
        let writes = |line: &Line| {
            let source = self.sources.line(*line);
            fields.iter().any(|field| source.may_write(field))
                || source
                    .words()
                    .any(|word| owners.contains(&word) || word == "Self" && source.code.starts_with("*self"))
                || source.target().is_some() && source.code.contains("Default::default()")
                || source.written_field().is_some_and(|field| holders.contains(&field))
        };
        self.lines.iter().copied().filter(writes).filter(|&line| !self.clears_vote(line)).collect()
    }

    /// Whether a condition in the function of a line reads the variable.
    pub(super) fn is_tested_near(&self, variable: Variable, line: Line) -> bool {
        let mut body = self.sources.function_of(line).body().map(|it| self.sources.line(it));
        body.any(|it| it.is_condition() && it.words().any(|word| variable.may_be(word)))
    }

    pub(super) fn clears_vote(&self, line: Line) -> bool {
        let code = &self.sources.line(line).code;
        self.written(Variable::Vote, line).is_some()
            && ["= None;", "= -1;", ".take();"].iter().any(|it| code.ends_with(it))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Regression test: a leader that replaced its whole record of a follower was said to leave `matched` unchanged.
    #[test]
    fn a_field_is_also_written_with_its_struct() {
        let text = "struct Peer {\n matched: u64,\n}\nstruct State {\n pub(crate) peers: Vec<Peer>,\n}
fn f(s: &mut State) {
    s.peers[0].matched = 1;
    *peer = Peer { next, ..Peer::default() };
    s.peers.clear();
    s.peers[0].next = s.peers[0].matched + 1;
    reply.matched = 2;
}";
        let mut sources = Sources::at(Default::default());
        sources.add("raft/src/a.rs".into(), text);
        let variables = Variables::of(&sources);
        assert_eq!(
            Vec::from_iter(variables.writers(Variable::Match).iter().map(|it| it.number)),
            [8, 9, 10, 12]
        );
        assert_eq!(variables.written(Variable::Match, Line { file: 0, number: 12 }), None);
        assert!(variables.fields(Variable::Vote).is_empty());
    }
}
