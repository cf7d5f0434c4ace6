//! Reads Jepsen's EDN histories of register operations: maps, one after the other or in a vector or list.
//!
//! ```text
//! {:process 0, :type :invoke, :f :write, :value 3, :index 0}
//! ```
//!
//! The fields `:process`, `:type`, `:f` and `:value` matter. If all values are pairs `[key value]`, as in
//! Jepsen's independent tests, each key has its own register. Events whose process is not a number (the
//! nemesis) become marks.

use super::edn_syntax::{Datum, Form, Reader};
use super::error::ReadError;
use super::events::Events;
use super::parsed::Parsed;

pub(super) fn parse(text: &str) -> Result<Parsed, ReadError> {
    let mut reader = Reader::new(text, (1, 1));
    let mut events = Events::default();
    while let Some(form) = reader.form()? {
        match form.datum {
            Datum::Sequence(forms) => forms.iter().try_for_each(|form| add(&mut events, form))?,
            _ => add(&mut events, &form)?,
        }
    }
    Ok(events.finish())
}

fn add(events: &mut Events, event: &Form) -> Result<(), ReadError> {
    let Datum::Map(pairs) = &event.datum else { return event.error("an event is a map") };
    let get = |name: &str| {
        let is_it = |key: &Form| matches!(&key.datum, Datum::Keyword(key) if key == name);
        pairs.iter().find(|(key, _)| is_it(key)).map(|(_, value)| value)
    };
    let need = |name: &str| get(name).map_or_else(|| event.error(format!("an event has a :{name}")), Ok);
    let (process, f) = (need("process")?, need("f")?);
    if !matches!(process.datum, Datum::Integer(_)) {
        events.mark(format!("{}: {}", process.keyword()?, f.keyword()?));
        return Ok(());
    }
    let value = get("value").map_or(&Datum::Nil, |value| &value.datum);
    events.add(event.at, [process, need("type")?, f], value)
}

#[cfg(test)]
mod tests {
    use crate::history::History;
    use crate::models::{CasInput, CasOutput};

    use super::*;

    const HISTORY: &str = r##"
; a register
{:process 0, :type :invoke, :f :write, :value 3, :index 0, :time 1.5e3}
#jepsen.history.Op{:process :nemesis :type :info :f :start-partition :value {:grudge #{"a" \b}}}
{:process 1, :type :invoke, :f :cas, :value [3 4]} {:process 0, :type :ok, :f :write, :value 3}
#_ {:ignored true}
{:process 1, :type :fail, :f :cas, :value [3 4], :error "not now"}
{:process 2, :type :invoke, :f :read, :value nil}
{:process 2, :type :info, :f :read, :value :timed-out}
{:process 3, :type :invoke, :f :read}
{:process 3, :type :ok, :f :read, :value 3 ; comment
}"##;

    #[test]
    fn maps_in_a_row_and_maps_in_a_vector_are_read() {
        for text in [HISTORY.to_string(), format!("[{HISTORY}\n]"), format!("({HISTORY})")] {
            let h = register(&text);
            let got: Vec<_> = h.operations().iter().map(|op| (op.input, op.output().copied())).collect();
            assert_eq!(
                got,
                [
                    (CasInput::Write(Some(3)), Some(CasOutput::Done)),
                    (CasInput::Read, None),
                    (CasInput::Read, Some(CasOutput::Value(Some(3)))),
                ],
                "{text}"
            );
            assert_eq!(h.marks()[0].text, "nemesis: start-partition");
        }
    }

    fn register(text: &str) -> History<CasInput, CasOutput> {
        let Ok(Parsed::Register(history)) = parse(text) else { panic!("it is about one register: {text}") };
        history
    }

    #[test]
    fn each_key_has_a_register() {
        let text = r#"
{:process 0, :type :invoke, :f :write, :value [5 3]}
{:process 1, :type :invoke, :f :cas, :value [:x [3 4]]}
{:process 0, :type :ok, :f :write, :value [5 3]}
{:process 1, :type :info, :f :cas, :value [:x [3 4]], :error :timeout}
{:process 0, :type :invoke, :f :read, :value ["5" nil]}
{:process 0, :type :ok, :f :read, :value ["5" 7]}
{:process 0, :type :invoke, :f :read, :value [5 nil]}
{:process 0, :type :fail, :f :read, :value :timed-out}
"#;
        let Ok(Parsed::Registers(history)) = parse(text) else { panic!("it has keys") };
        let got: Vec<_> = history
            .operations()
            .iter()
            .map(|op| (op.input.key.as_str(), op.input.input, op.output().copied()))
            .collect();
        assert_eq!(
            got,
            [
                ("5", CasInput::Write(Some(3)), Some(CasOutput::Done)),
                (":x", CasInput::Cas(Some(3), Some(4)), None),
                ("\"5\"", CasInput::Read, Some(CasOutput::Value(Some(7)))),
            ]
        );
    }

    #[test]
    fn all_operations_or_none_have_a_key_that_does_not_change() {
        let at = |text: &str| {
            let e = parse(text).unwrap_err();
            (e.line, e.column, e.message)
        };
        let write = "{:process 0 :type :invoke :f :write :value [1 2]}\n";
        let mixed = at(&format!("{write}{{:process 1 :type :invoke :f :write :value 2}}"));
        assert_eq!((mixed.0, mixed.1), (2, 1));
        assert!(mixed.2.contains("name a key"), "{}", mixed.2);
        let other = at(&format!("{write}{{:process 0 :type :ok :f :write :value [3 2]}}"));
        assert_eq!((other.0, other.2.contains("another key")), (2, true), "{}", other.2);
        let none = at(&format!("{write}{{:process 0 :type :ok :f :write :value 2}}"));
        assert!(none.2.contains("another key"), "{}", none.2);
        assert_eq!(at("{:process 0 :type :invoke :f :read :value [[1] 2]}").1, 44);
    }

    #[test]
    fn mistakes_are_located() {
        let at = |text: &str| {
            let e = parse(text).unwrap_err();
            (e.line, e.column)
        };
        assert_eq!(at("{:process 0\n :type :invoke :f}"), (1, 1));
        assert_eq!(at("\n  [{:process 0"), (2, 4));
        assert_eq!(at("}"), (1, 1));
        assert_eq!(at("{:process 0 :type :invoke}"), (1, 1));
        assert_eq!(at("{:process 0 :type :begin :f :read}"), (1, 19));
        assert_eq!(at("{:process -1 :type :invoke :f :read}"), (1, 11));
        assert_eq!(at("[3]"), (1, 2));
        assert_eq!(at("{:process 0 :type :ok :f :read :value 1}"), (1, 1));
        assert_eq!(at("{:process 0 :type :invoke :f :cas :value [1]}"), (1, 1));
        assert_eq!(at("{:f \"abc"), (1, 5));
        assert_eq!(at("#_"), (1, 3));
        assert_eq!(at(&"[".repeat(100_000)).0, 1);
        assert_eq!(at(&"#_".repeat(100_000)).0, 1);
    }
}
