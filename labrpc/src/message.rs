//! [`Message`]: any type that can be encoded. [`AnyMessage`]: a message whose type the reader does not know
//! in advance. [`Method`]: a procedure and the types of its messages.

use std::any::Any;
use std::fmt;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::fields::{self, Field};

/// A type for the arguments or the reply of a call. It is implemented for every type that fits.
pub trait Message: Serialize + DeserializeOwned + fmt::Debug + Send + 'static {}

impl<T: Serialize + DeserializeOwned + fmt::Debug + Send + 'static> Message for T {}

/// A message of unknown type, for observers: print it, or downcast it to a type.
pub trait AnyMessage: Any + fmt::Debug + Send {
    /// The message as [`Any`].
    fn as_any(&self) -> &dyn Any;

    /// The values in the message, in the order in which they are encoded.
    fn fields(&self) -> Vec<Field> {
        Vec::new()
    }
}

impl<T: Message> AnyMessage for T {
    fn as_any(&self) -> &dyn Any {
        self
    }

    fn fields(&self) -> Vec<Field> {
        fields::of(self)
    }
}

impl dyn AnyMessage {
    /// The message, if it is a `T`.
    pub fn downcast_ref<T: Message>(&self) -> Option<&T> {
        self.as_any().downcast_ref()
    }
}

type DecodeAny = fn(&[u8]) -> Option<Box<dyn AnyMessage>>;

/// One remote procedure: its names and the types of its messages. [`service!`](crate::service!) generates one
/// per procedure.
pub struct Method {
    /// The name of the service, such as `raft`.
    pub service: &'static str,
    /// The name of the procedure, such as `append_entries`.
    pub method: &'static str,
    pub(crate) decode_args: DecodeAny,
    pub(crate) decode_reply: DecodeAny,
}

impl Method {
    /// A procedure that takes an `A` and replies with an `R`.
    pub const fn new<A: Message, R: Message>(service: &'static str, method: &'static str) -> Self {
        Method { service, method, decode_args: decode_any::<A>, decode_reply: decode_any::<R> }
    }
}

fn decode_any<T: Message>(bytes: &[u8]) -> Option<Box<dyn AnyMessage>> {
    labcodec::decode::<T>(bytes).ok().map(|message| Box::new(message) as _)
}

impl fmt::Display for Method {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.service, self.method)
    }
}

impl fmt::Debug for Method {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Method({self})")
    }
}
