//! [`CommandOutline`]: the grader's command line as data, so that `cargo lab completions` can complete it too.

use clap::builder::ValueParser;
use clap::{Arg, ArgAction, Command, ValueHint};
use serde::{Deserialize, Serialize};

/// As much of a command as a shell needs to complete it.
#[derive(Debug, Serialize, Deserialize)]
pub struct CommandOutline {
    name: String,
    about: String,
    arguments: Vec<ArgumentOutline>,
    subcommands: Vec<CommandOutline>,
}

#[derive(Debug, Serialize, Deserialize)]
struct ArgumentOutline {
    name: String,
    /// `None` for a positional argument.
    long: Option<String>,
    help: String,
    takes_value: bool,
    is_path: bool,
    /// Empty if any value is possible.
    choices: Vec<String>,
}

impl CommandOutline {
    /// The outline of a command, without its hidden arguments.
    pub fn of(command: &Command) -> CommandOutline {
        let shown = command.get_arguments().filter(|argument| !argument.is_hide_set());
        CommandOutline {
            name: command.get_name().to_owned(),
            about: command.get_about().map(ToString::to_string).unwrap_or_default(),
            arguments: shown.map(ArgumentOutline::of).collect(),
            subcommands: command.get_subcommands().map(CommandOutline::of).collect(),
        }
    }

    /// Leaks the names, because clap takes only static ones.
    pub fn into_command(self) -> Command {
        Command::new(&*self.name.leak())
            .about(self.about)
            .args(self.arguments.into_iter().map(ArgumentOutline::into_argument))
            .subcommands(self.subcommands.into_iter().map(CommandOutline::into_command))
    }
}

impl ArgumentOutline {
    fn of(argument: &Arg) -> ArgumentOutline {
        ArgumentOutline {
            name: argument.get_id().to_string(),
            long: argument.get_long().map(str::to_owned),
            help: argument.get_help().map(ToString::to_string).unwrap_or_default(),
            takes_value: argument.get_action().takes_values(),
            is_path: argument.get_value_hint() == ValueHint::AnyPath,
            choices: argument.get_possible_values().iter().map(|value| value.get_name().to_owned()).collect(),
        }
    }

    fn into_argument(self) -> Arg {
        let argument = Arg::new(&*self.name.leak()).help(self.help);
        let argument = match self.long {
            Some(long) => argument.long(&*long.leak()),
            None => argument,
        };
        if !self.takes_value {
            argument.action(ArgAction::SetTrue)
        } else if self.is_path {
            argument.value_parser(ValueParser::path_buf())
        } else if self.choices.is_empty() {
            argument
        } else {
            argument.value_parser(Vec::from_iter(self.choices.into_iter().map(|choice| &*choice.leak())))
        }
    }
}
