//! [`Field`]: the parts of a message, for observers that do not know its type.

use std::fmt::Error;

use serde::ser::{self, Serialize, Serializer};

/// A value in a message. Structs, tuples and options are replaced by the values in them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Field {
    /// The name of the innermost field that contains the value. Empty outside of a struct.
    pub name: &'static str,
    /// The value.
    pub value: FieldValue,
}

/// The value of a [`Field`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum FieldValue {
    /// A `bool`.
    Flag(bool),
    /// A number of any type, converted with `as`.
    Number(u64),
    /// The name of an enum's variant. Its fields follow.
    Variant(&'static str),
    /// The length of a string, in bytes.
    Text(usize),
    /// The length of a sequence, a map or a byte string. The elements are not listed.
    List(usize),
}

/// The fields of a message, up to the first one that cannot be serialized.
pub(crate) fn of(message: &impl Serialize) -> Vec<Field> {
    let mut lister = Lister { name: "", fields: Vec::with_capacity(8) };
    let _ = message.serialize(&mut lister);
    lister.fields
}

struct Lister {
    name: &'static str,
    fields: Vec<Field>,
}

type Name = &'static str;
type Listed<T = ()> = Result<T, Error>;

impl Lister {
    fn push(&mut self, value: FieldValue) -> Listed {
        self.fields.push(Field { name: self.name, value });
        Ok(())
    }
}

macro_rules! numbers {
    ($($method:ident($number:ty))*) => {
        $(fn $method(self, number: $number) -> Listed {
            self.push(FieldValue::Number(number as u64))
        })*
    };
}

impl Serializer for &mut Lister {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    numbers! {
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64) serialize_i128(i128)
        serialize_u8(u8) serialize_u16(u16) serialize_u32(u32) serialize_u64(u64) serialize_u128(u128)
        serialize_f32(f32) serialize_f64(f64) serialize_char(char)
    }

    fn is_human_readable(&self) -> bool {
        false
    }
    fn serialize_bool(self, flag: bool) -> Listed {
        self.push(FieldValue::Flag(flag))
    }
    fn serialize_str(self, text: &str) -> Listed {
        self.push(FieldValue::Text(text.len()))
    }
    fn serialize_bytes(self, bytes: &[u8]) -> Listed {
        self.push(FieldValue::List(bytes.len()))
    }
    fn serialize_none(self) -> Listed {
        Ok(())
    }
    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Listed {
        value.serialize(self)
    }
    fn serialize_unit(self) -> Listed {
        Ok(())
    }
    fn serialize_unit_struct(self, _: Name) -> Listed {
        Ok(())
    }
    fn serialize_unit_variant(self, _: Name, _: u32, variant: Name) -> Listed {
        self.push(FieldValue::Variant(variant))
    }
    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, _: Name, value: &T) -> Listed {
        value.serialize(self)
    }
    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: Name,
        _: u32,
        variant: Name,
        value: &T,
    ) -> Listed {
        self.push(FieldValue::Variant(variant))?;
        value.serialize(self)
    }
    fn serialize_seq(self, len: Option<usize>) -> Listed<Self> {
        self.push(FieldValue::List(len.ok_or(Error)?)).map(|()| self)
    }
    fn serialize_map(self, len: Option<usize>) -> Listed<Self> {
        self.serialize_seq(len)
    }
    fn serialize_tuple(self, _: usize) -> Listed<Self> {
        Ok(self)
    }
    fn serialize_tuple_struct(self, _: Name, _: usize) -> Listed<Self> {
        Ok(self)
    }
    fn serialize_struct(self, _: Name, _: usize) -> Listed<Self> {
        Ok(self)
    }
    fn serialize_tuple_variant(self, _: Name, _: u32, variant: Name, _: usize) -> Listed<Self> {
        self.push(FieldValue::Variant(variant)).map(|()| self)
    }
    fn serialize_struct_variant(self, _: Name, _: u32, variant: Name, _: usize) -> Listed<Self> {
        self.push(FieldValue::Variant(variant)).map(|()| self)
    }
}

/// Implements one of serde's traits for compound values, with methods that `skip` or `list` each part.
macro_rules! compound {
    ($compound:ident: $(skip $skips:ident)* $(list $lists:ident($($name:ident)?))?) => {
        impl ser::$compound for &mut Lister {
            type Ok = ();
            type Error = Error;

            $(fn $skips<T: Serialize + ?Sized>(&mut self, _: &T) -> Listed {
                Ok(())
            })*
            $(fn $lists<T: Serialize + ?Sized>(&mut self, $($name: Name,)? value: &T) -> Listed {
                let outer = self.name;
                $(self.name = $name;)?
                value.serialize(&mut **self).map(|()| self.name = outer)
            })?
            fn end(self) -> Listed {
                Ok(())
            }
        }
    };
}

compound!(SerializeSeq: skip serialize_element);
compound!(SerializeMap: skip serialize_key skip serialize_value);
compound!(SerializeTuple: list serialize_element());
compound!(SerializeTupleStruct: list serialize_field());
compound!(SerializeTupleVariant: list serialize_field());
compound!(SerializeStruct: list serialize_field(name));
compound!(SerializeStructVariant: list serialize_field(name));

#[cfg(test)]
mod tests {
    use super::FieldValue::*;

    #[test]
    fn nested_values_are_listed_under_their_innermost_name() {
        #[derive(serde::Serialize)]
        enum Ask {
            Vote { last: Option<(u8, bool)>, hint: Option<u64>, log: Vec<u64> },
        }
        let message = (Ask::Vote { last: Some((7, true)), hint: None, log: vec![1, 2] }, "abc");
        let fields: Vec<_> = super::of(&message).iter().map(|it| (it.name, it.value)).collect();
        assert_eq!(
            fields,
            [
                ("", Variant("Vote")),
                ("last", Number(7)),
                ("last", Flag(true)),
                ("log", List(2)),
                ("", Text(3))
            ]
        );
    }
}
