//! [`Metered`]: a deserializer that passes every call on, and charges memory and depth to the [`Input`].
//!
//! `bincode` limits only the number of bytes. With that alone, eight bytes could announce 2^60 values of size
//! zero, which takes for ever; 1 MB of nested boxes would overflow the stack; and the 4 bytes of an enum could
//! become kilobytes in memory.

use std::fmt;

use serde_core::de::{
    DeserializeSeed, Deserializer, EnumAccess, Error, MapAccess, SeqAccess, VariantAccess, Visitor,
};

use crate::input::{Input, StopReason, cost};

type Name = &'static str;
type Names = &'static [&'static str];

/// A deserializer, or a seed or variant that leads to one.
pub(crate) struct Metered<'a, 'de, T> {
    inner: T,
    input: &'a Input<'de>,
}

impl<'a, 'de, T> Metered<'a, 'de, T> {
    #[inline]
    pub(crate) fn new(inner: T, input: &'a Input<'de>) -> Self {
        Metered { inner, input }
    }
}

/// Methods for values without parts. [`Input`] charges strings, because only it learns their length.
macro_rules! plain {
    ($($method:ident($($arg:ident: $type:ty)?))*) => {$(
        #[inline]
        fn $method<V: Visitor<'de>>(self, $($arg: $type,)? visitor: V) -> Result<V::Value, D::Error> {
            self.inner.$method($($arg,)? visitor)
        }
    )*};
}

/// Methods for values with parts. Each is a level.
macro_rules! with_parts {
    ($($method:ident($($arg:ident: $type:ty),*) $shape:expr;)*) => {$(
        #[inline]
        fn $method<V: Visitor<'de>>(self, $($arg: $type,)* visitor: V) -> Result<V::Value, D::Error> {
            self.input.enter(cost::<V::Value>())?;
            let value = self.inner.$method($($arg,)* Compound { visitor, input: self.input, shape: $shape });
            self.input.leave();
            value
        }
    )*};
}

impl<'de, D: Deserializer<'de>> Deserializer<'de> for Metered<'_, 'de, D> {
    type Error = D::Error;

    plain! {
        deserialize_i8() deserialize_i16() deserialize_i32() deserialize_i64() deserialize_i128()
        deserialize_u8() deserialize_u16() deserialize_u32() deserialize_u64() deserialize_u128()
        deserialize_f32() deserialize_f64() deserialize_bool() deserialize_char() deserialize_str()
        deserialize_bytes() deserialize_unit() deserialize_unit_struct(name: Name) deserialize_any()
    }

    with_parts! {
        deserialize_option() Shape::Fields;
        deserialize_newtype_struct(name: Name) Shape::Fields;
        deserialize_tuple(len: usize) Shape::Fields;
        deserialize_tuple_struct(name: Name, len: usize) Shape::Fields;
        deserialize_struct(name: Name, fields: Names) Shape::Fields;
        deserialize_seq() Shape::Elements;
        deserialize_map() Shape::Elements;
        deserialize_enum(name: Name, variants: Names) Shape::Enum(name);
    }

    serde_core::forward_to_deserialize_any! { identifier ignored_any }

    // Borrowed, so that `Input` sees the type that it charges, and invalid text.
    #[inline]
    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.inner.deserialize_str(visitor)
    }

    #[inline]
    fn deserialize_byte_buf<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, D::Error> {
        self.inner.deserialize_bytes(visitor)
    }

    fn is_human_readable(&self) -> bool {
        self.inner.is_human_readable()
    }
}

impl<'de, S: DeserializeSeed<'de>> DeserializeSeed<'de> for Metered<'_, 'de, S> {
    type Value = S::Value;

    #[inline]
    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<S::Value, D::Error> {
        self.inner.deserialize(Metered::new(deserializer, self.input))
    }
}

#[derive(Clone, Copy)]
enum Shape {
    /// The parts are charged with the value that contains them.
    Fields,
    /// The input says how many parts there are, and each is charged.
    Elements,
    Enum(Name),
}

/// The visitor of a value with parts.
struct Compound<'a, 'de, V> {
    visitor: V,
    input: &'a Input<'de>,
    shape: Shape,
}

impl<'de, V: Visitor<'de>> Visitor<'de> for Compound<'_, 'de, V> {
    type Value = V::Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.visitor.expecting(formatter)
    }

    #[inline]
    fn visit_none<E: Error>(self) -> Result<V::Value, E> {
        self.visitor.visit_none()
    }

    #[inline]
    fn visit_some<D: Deserializer<'de>>(self, deserializer: D) -> Result<V::Value, D::Error> {
        self.visitor.visit_some(Metered::new(deserializer, self.input))
    }

    #[inline]
    fn visit_newtype_struct<D: Deserializer<'de>>(self, deserializer: D) -> Result<V::Value, D::Error> {
        self.visitor.visit_newtype_struct(Metered::new(deserializer, self.input))
    }

    #[inline]
    fn visit_seq<A: SeqAccess<'de>>(self, inner: A) -> Result<V::Value, A::Error> {
        let count = if let Shape::Elements = self.shape { inner.size_hint().unwrap_or(0) } else { 0 };
        self.visitor.visit_seq(Parts { inner, input: self.input, uncharged: count, uncharged_values: 0 })
    }

    #[inline]
    fn visit_map<A: MapAccess<'de>>(self, inner: A) -> Result<V::Value, A::Error> {
        let count = inner.size_hint().unwrap_or(0);
        self.visitor.visit_map(Parts { inner, input: self.input, uncharged: count, uncharged_values: count })
    }

    #[inline]
    fn visit_enum<A: EnumAccess<'de>>(self, inner: A) -> Result<V::Value, A::Error> {
        let name = if let Shape::Enum(name) = self.shape { name } else { "" };
        self.visitor.visit_enum(Enum { inner, input: self.input, name })
    }
}

/// The parts of a struct, tuple, sequence or map.
struct Parts<'a, 'de, A> {
    inner: A,
    input: &'a Input<'de>,
    /// The number of elements or keys, and of a map's values, that are still to be charged.
    uncharged: usize,
    uncharged_values: usize,
}

/// Charges all parts of a type when the first one is requested. So decoding fails here if the length is too
/// large, and at most one container at a time has reserved memory without being charged.
#[inline]
fn charge_all<E: Error>(input: &Input<'_>, count: &mut usize, cost: usize) -> Result<(), E> {
    if *count == 0 { Ok(()) } else { input.charge(cost.saturating_mul(std::mem::take(count))) }
}

impl<'de, A: SeqAccess<'de>> SeqAccess<'de> for Parts<'_, 'de, A> {
    type Error = A::Error;

    #[inline]
    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        charge_all(self.input, &mut self.uncharged, cost::<S::Value>())?;
        self.inner.next_element_seed(Metered::new(seed, self.input))
    }

    /// At most the number of remaining bytes, because serde reserves up to 1 MiB based on this hint alone.
    fn size_hint(&self) -> Option<usize> {
        Some(self.inner.size_hint()?.min(self.input.bytes_left()))
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for Parts<'_, 'de, A> {
    type Error = A::Error;

    #[inline]
    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        charge_all(self.input, &mut self.uncharged, cost::<S::Value>())?;
        self.inner.next_key_seed(Metered::new(seed, self.input))
    }

    #[inline]
    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        charge_all(self.input, &mut self.uncharged_values, cost::<S::Value>())?;
        self.inner.next_value_seed(Metered::new(seed, self.input))
    }

    fn size_hint(&self) -> Option<usize> {
        Some(self.inner.size_hint()?.min(self.input.bytes_left()))
    }
}

/// An enum whose variant is read next.
struct Enum<'a, 'de, A> {
    inner: A,
    input: &'a Input<'de>,
    name: Name,
}

impl<'a, 'de, A: EnumAccess<'de>> EnumAccess<'de> for Enum<'a, 'de, A> {
    type Error = A::Error;
    type Variant = Metered<'a, 'de, A::Variant>;

    #[inline]
    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self::Variant), A::Error> {
        let offset = self.input.offset();
        match self.inner.variant_seed(seed) {
            Ok((index, variant)) => Ok((index, Metered::new(variant, self.input))),
            Err(error) => {
                // If nothing was read, the input ends within the variant's index.
                if self.input.offset() > offset {
                    self.input.note(StopReason::UnknownVariant { offset, name: self.name });
                }
                Err(error)
            }
        }
    }
}

impl<'de, A: VariantAccess<'de>> VariantAccess<'de> for Metered<'_, 'de, A> {
    type Error = A::Error;

    #[inline]
    fn unit_variant(self) -> Result<(), A::Error> {
        self.inner.unit_variant()
    }

    #[inline]
    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, A::Error> {
        self.inner.newtype_variant_seed(Metered::new(seed, self.input))
    }

    #[inline]
    fn tuple_variant<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, A::Error> {
        self.inner.tuple_variant(len, Compound { visitor, input: self.input, shape: Shape::Fields })
    }

    #[inline]
    fn struct_variant<V: Visitor<'de>>(self, fields: Names, visitor: V) -> Result<V::Value, A::Error> {
        self.inner.struct_variant(fields, Compound { visitor, input: self.input, shape: Shape::Fields })
    }
}
