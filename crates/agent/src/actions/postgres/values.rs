//! Converts PostgreSQL's values to text and back.

use std::error::Error;

use tokio_postgres::types::private::BytesMut;
use tokio_postgres::types::{Format, FromSql, IsNull, PgLsn, ToSql, Type, to_sql_checked};

type Result<T> = std::result::Result<T, Box<dyn Error + Sync + Send>>;

/// A parameter as text, as the plan has it. The server converts it to the parameter's type.
#[derive(Debug)]
pub(super) struct TextParam<'a>(pub(super) &'a str);

impl ToSql for TextParam<'_> {
    fn to_sql(&self, _: &Type, out: &mut BytesMut) -> Result<IsNull> {
        out.extend_from_slice(self.0.as_bytes());
        Ok(IsNull::No)
    }

    fn accepts(_: &Type) -> bool {
        true
    }

    fn encode_format(&self, _: &Type) -> Format {
        Format::Text
    }

    to_sql_checked!();
}

/// A value formatted as the server would print it.
#[derive(Debug)]
pub(super) struct TextValue(pub(super) String);

impl<'a> FromSql<'a> for TextValue {
    fn from_sql(of: &Type, raw: &'a [u8]) -> Result<Self> {
        let text = match *of {
            Type::BOOL => if bool::from_sql(of, raw)? { "t" } else { "f" }.to_owned(),
            Type::INT2 => i16::from_sql(of, raw)?.to_string(),
            Type::INT4 => i32::from_sql(of, raw)?.to_string(),
            Type::INT8 => i64::from_sql(of, raw)?.to_string(),
            Type::OID => u32::from_sql(of, raw)?.to_string(),
            Type::FLOAT4 => f32::from_sql(of, raw)?.to_string(),
            Type::FLOAT8 => f64::from_sql(of, raw)?.to_string(),
            Type::PG_LSN => PgLsn::from_sql(of, raw)?.to_string(),
            Type::VOID => String::new(),
            // A version byte precedes the text.
            Type::JSONB => std::str::from_utf8(raw.get(1..).unwrap_or_default())?.to_owned(),
            _ => std::str::from_utf8(raw)?.to_owned(),
        };
        Ok(TextValue(text))
    }

    fn accepts(of: &Type) -> bool {
        let is_text = <&str as FromSql>::accepts(of);
        let others = [
            Type::BOOL,
            Type::INT2,
            Type::INT4,
            Type::INT8,
            Type::OID,
            Type::FLOAT4,
            Type::FLOAT8,
            Type::PG_LSN,
            Type::VOID,
            Type::JSON,
            Type::JSONB,
        ];
        is_text || others.contains(of)
    }
}
