//! A serializer that writes nothing and adds up sizes.

use std::fmt::Error;

use serde::{Serialize, Serializer, ser};

/// What an element takes in memory besides its text, roughly. Without it, a list of empty texts would have no size.
const ELEMENT_BYTES: usize = 32;

pub(super) struct Counter(pub(super) usize);

macro_rules! without_size {
    ($($method:ident($($argument:ty),*) -> $result:tt;)*) => {$(
        without_size!(@one $method($($argument),*) $result);
    )*};
    (@one $method:ident($($argument:ty),*) Self) => {
        fn $method(self, $(_: $argument),*) -> Result<Self, Error> {
            Ok(self)
        }
    };
    (@one $method:ident($($argument:ty),*) ()) => {
        fn $method(self, $(_: $argument),*) -> Result<(), Error> {
            Ok(())
        }
    };
}

macro_rules! wrapped {
    ($($method:ident($($argument:ty),*);)*) => {$(
        fn $method<T: Serialize + ?Sized>(self, $(_: $argument,)* value: &T) -> Result<(), Error> {
            value.serialize(self)
        }
    )*};
}

macro_rules! parts {
    ($($kind:ident { $($method:ident($($key:ty)?) + $bytes:expr),* })*) => {$(
        impl ser::$kind for &mut Counter {
            type Ok = ();
            type Error = Error;

            $(fn $method<T: Serialize + ?Sized>(&mut self, $(_: $key,)? value: &T) -> Result<(), Error> {
                self.0 += $bytes;
                value.serialize(&mut **self)
            })*

            fn end(self) -> Result<(), Error> {
                Ok(())
            }
        }
    )*};
}

impl Serializer for &mut Counter {
    type Ok = ();
    type Error = Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    fn serialize_str(self, text: &str) -> Result<(), Error> {
        self.serialize_bytes(text.as_bytes())
    }

    fn serialize_bytes(self, bytes: &[u8]) -> Result<(), Error> {
        self.0 += bytes.len();
        Ok(())
    }

    wrapped! {
        serialize_some();
        serialize_newtype_struct(&'static str);
        serialize_newtype_variant(&'static str, u32, &'static str);
    }

    without_size! {
        serialize_bool(bool) -> ();
        serialize_i8(i8) -> ();
        serialize_i16(i16) -> ();
        serialize_i32(i32) -> ();
        serialize_i64(i64) -> ();
        serialize_u8(u8) -> ();
        serialize_u16(u16) -> ();
        serialize_u32(u32) -> ();
        serialize_u64(u64) -> ();
        serialize_f32(f32) -> ();
        serialize_f64(f64) -> ();
        serialize_char(char) -> ();
        serialize_none() -> ();
        serialize_unit() -> ();
        serialize_unit_struct(&'static str) -> ();
        serialize_unit_variant(&'static str, u32, &'static str) -> ();
        serialize_seq(Option<usize>) -> Self;
        serialize_tuple(usize) -> Self;
        serialize_tuple_struct(&'static str, usize) -> Self;
        serialize_tuple_variant(&'static str, u32, &'static str, usize) -> Self;
        serialize_map(Option<usize>) -> Self;
        serialize_struct(&'static str, usize) -> Self;
        serialize_struct_variant(&'static str, u32, &'static str, usize) -> Self;
    }
}

parts! {
    SerializeSeq { serialize_element() + ELEMENT_BYTES }
    SerializeMap { serialize_key() + ELEMENT_BYTES, serialize_value() + 0 }
    SerializeTuple { serialize_element() + 0 }
    SerializeTupleStruct { serialize_field() + 0 }
    SerializeTupleVariant { serialize_field() + 0 }
    SerializeStruct { serialize_field(&'static str) + 0 }
    SerializeStructVariant { serialize_field(&'static str) + 0 }
}
