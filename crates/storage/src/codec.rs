//! The envelope around every record on disk and on the wire between members.
//!
//! `magic (1) | version (u16) | length (u32) | crc32 (u32) | body`. Integers are little-endian, and the checksum covers
//! version, length and body. The body is bincode, where a new field or a variant in the middle of an enum changes what
//! old bytes mean. Every shape that was ever written therefore keeps its version, and a version newer than this program
//! knows is refused.

use std::hash::Hasher;
use std::io::{self, BufWriter, Read, Seek, SeekFrom, Write};

use serde::Serialize;
use serde::de::DeserializeOwned;

/// Bytes before the body.
pub const HEADER_LEN: usize = 11;

/// The largest body, in bytes, that is read or written.
pub const BODY_LIMIT: usize = 256 * 1024 * 1024;

/// Bytes that are buffered before they are written and added to the checksum.
const BUFFER_BYTES: usize = 64 * 1024;
/// The same for records that are written to memory, most of which are small.
const SMALL_BUFFER_BYTES: usize = 512;

/// A type that is written in an envelope.
pub trait Record: Serialize + DeserializeOwned {
    /// Identifies the kind of record; never reused for another kind.
    const MAGIC: u8;
    /// The newest known version. Records are written in it unless [`Record::version`] returns another one.
    const VERSION: u16;

    /// The version in which this record is written.
    fn version(&self) -> u16 {
        Self::VERSION
    }

    /// Calls `act`, which writes or reads a body of this version. Records whose shape depends on the version override
    /// it.
    fn in_version<T>(version: u16, act: impl FnOnce() -> T) -> T {
        let _ = version;
        act()
    }

    /// Reads a body of an older version, whose checksum has been verified.
    ///
    /// # Errors
    /// [`Error::Unreadable`] unless the record knows how to read that version.
    fn upgrade(version: u16, body: &[u8]) -> Result<Self, Error> {
        let _ = body;
        Err(Error::Unreadable { found: version, known: Self::VERSION })
    }
}

/// Why bytes cannot be decoded as a record.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The bytes are a record of another kind.
    #[error(
        "this is not the expected kind of record: it begins with {found:#04x} where {expected:#04x} should stand"
    )]
    Magic {
        /// The first byte.
        found: u8,
        /// The expected kind's magic byte.
        expected: u8,
    },
    /// A newer Baton wrote the record.
    #[error(
        "the record has format {found}, and this Baton knows formats up to {known}: use the newer Baton that wrote it"
    )]
    Newer {
        /// The format found.
        found: u16,
        /// The newest format known.
        known: u16,
    },
    /// An older Baton wrote the record, in a version that this one does not support.
    #[error(
        "the record has format {found}, which this Baton (format {known}) can no longer read: upgrade through a version in between"
    )]
    Unreadable {
        /// The format found.
        found: u16,
        /// The newest format known.
        known: u16,
    },
    /// The bytes end before the record does.
    #[error("the record is cut off: {have} bytes are there, {need} are needed")]
    Truncated {
        /// Bytes that are available.
        have: usize,
        /// Bytes that the record needs.
        need: usize,
    },
    /// The bytes were changed after they were written.
    #[error("the record's checksum does not match: its bytes were changed after they were written")]
    Checksum,
    /// The checksum matches, but the body cannot be decoded in its version.
    #[error("the record's body cannot be read: {0}")]
    Body(String),
}

fn config() -> impl bincode::config::Config {
    bincode::config::standard().with_limit::<BODY_LIMIT>()
}

/// Writes a record with its envelope.
///
/// # Panics
/// If the body is larger than [`BODY_LIMIT`], or if bincode cannot write its type (untagged or flattened). Both are
/// bugs in this program, not in its input.
pub fn encode<R: Record>(record: &R) -> Vec<u8> {
    let mut bytes = vec![0; HEADER_LEN];
    write_body(record, &mut bytes, SMALL_BUFFER_BYTES)
        .expect("the record is of a shape that bincode can write");
    assert!(bytes.len() - HEADER_LEN <= BODY_LIMIT, "a record is larger than {BODY_LIMIT} bytes");
    fill_header::<R>(record.version(), &mut bytes);
    bytes
}

/// Writes a record with its envelope as a stream, without holding all of it in memory.
///
/// # Errors
/// Those of `out`, and a body larger than [`BODY_LIMIT`], which no reader would accept.
pub fn encode_to<R: Record>(record: &R, out: &mut (impl Write + Seek)) -> io::Result<()> {
    let begin = out.stream_position()?;
    out.write_all(&[0; HEADER_LEN])?;
    let mut body = ChecksumWriter { out, sum: crc32fast::Hasher::new(), length: 0 };
    write_body(record, &mut body, BUFFER_BYTES)?;
    let ChecksumWriter { out, sum, length } = body;
    let end = out.stream_position()?;
    out.seek(SeekFrom::Start(begin))?;
    out.write_all(&header::<R>(record.version(), length as u32, sum))?;
    out.seek(SeekFrom::Start(end))?;
    Ok(())
}

/// `out` is no type parameter, because bincode's code for all stored types would be compiled once for each writer.
fn write_body<R: Record>(record: &R, out: &mut dyn Write, buffer_bytes: usize) -> io::Result<()> {
    // bincode writes one number at a time.
    let mut out = BufWriter::with_capacity(buffer_bytes, out);
    match R::in_version(record.version(), || {
        bincode::serde::encode_into_std_write(record, &mut out, config())
    }) {
        Ok(_) => out.into_inner().map(drop).map_err(io::IntoInnerError::into_error),
        Err(bincode::error::EncodeError::Io { inner, .. }) => Err(inner),
        Err(error) => Err(io::Error::other(error)),
    }
}

/// Feeds a record's body to a hasher as a stream, without holding all of it in memory. Records with the same bytes have
/// the same hash; others differ except for collisions.
///
/// # Errors
/// Only if bincode cannot write the record's type.
pub fn hash<R: Record>(record: &R, hasher: &mut impl Hasher) -> io::Result<()> {
    write_body(record, &mut HashWriter(hasher), BUFFER_BYTES)
}

struct HashWriter<'a, H>(&'a mut H);

impl<H: Hasher> Write for HashWriter<'_, H> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Passes bytes on, and keeps their count and checksum.
struct ChecksumWriter<'a, W> {
    out: &'a mut W,
    sum: crc32fast::Hasher,
    length: usize,
}

impl<W: Write> Write for ChecksumWriter<'_, W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.out.write(bytes)?;
        self.sum.update(&bytes[..written]);
        self.length += written;
        match self.length <= BODY_LIMIT {
            true => Ok(written),
            false => Err(io::Error::other(format!("a record is larger than {BODY_LIMIT} bytes"))),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

/// Fills in the envelope's header: `bytes` has room for it, followed by the body.
fn fill_header<R: Record>(version: u16, bytes: &mut [u8]) {
    let (head, body) = bytes.split_at_mut(HEADER_LEN);
    let mut sum = crc32fast::Hasher::new();
    sum.update(body);
    head.copy_from_slice(&header::<R>(version, body.len() as u32, sum));
}

/// The envelope's header for a body with this length and checksum.
fn header<R: Record>(version: u16, length: u32, body: crc32fast::Hasher) -> [u8; HEADER_LEN] {
    let mut header = [0; HEADER_LEN];
    header[0] = R::MAGIC;
    header[1..3].copy_from_slice(&version.to_le_bytes());
    header[3..7].copy_from_slice(&length.to_le_bytes());
    let mut sum = crc32fast::Hasher::new();
    sum.update(&header[1..7]);
    sum.combine(&body);
    header[7..11].copy_from_slice(&sum.finalize().to_le_bytes());
    header
}

/// Puts any bytes into an envelope with a valid checksum.
#[cfg(feature = "fuzzing")]
pub fn seal<R: Record>(body: &[u8]) -> Vec<u8> {
    let mut bytes = vec![0; HEADER_LEN];
    bytes.extend_from_slice(body);
    fill_header::<R>(R::VERSION, &mut bytes);
    bytes
}

/// Decodes a record that fills all of `bytes`.
///
/// # Errors
/// As [`Error`].
pub fn decode<R: Record>(bytes: &[u8]) -> Result<R, Error> {
    let (record, used) = decode_first(bytes)?;
    if used != bytes.len() {
        return Err(Error::Body(format!("{} bytes follow its end", bytes.len() - used)));
    }
    Ok(record)
}

/// Decodes the record at the start of `bytes`, and returns it with the number of bytes that it takes up.
///
/// # Errors
/// As [`decode`].
pub fn decode_first<R: Record>(bytes: &[u8]) -> Result<(R, usize), Error> {
    let (version, body) = check_envelope::<R>(bytes)?;
    let used = HEADER_LEN + body.len();
    let record = match version.cmp(&R::VERSION) {
        std::cmp::Ordering::Equal => R::in_version(version, || decode_body(body))?,
        std::cmp::Ordering::Less => R::upgrade(version, body)?,
        std::cmp::Ordering::Greater => {
            return Err(Error::Newer { found: version, known: R::VERSION });
        }
    };
    Ok((record, used))
}

/// Reads the next record of a stream with its envelope, without checking it. Returns `None` if the stream ends before
/// the record does, or if the length is beyond [`BODY_LIMIT`].
///
/// # Errors
/// Those of the stream.
pub fn read_envelope(stream: &mut impl Read) -> io::Result<Option<Vec<u8>>> {
    let mut bytes = Vec::new();
    stream.by_ref().take(HEADER_LEN as u64).read_to_end(&mut bytes)?;
    let Some(length) = bytes.get(3..7) else { return Ok(None) };
    let length = u32::from_le_bytes([length[0], length[1], length[2], length[3]]) as usize;
    if bytes.len() < HEADER_LEN || length > BODY_LIMIT {
        return Ok(None);
    }
    let read = stream.take(length as u64).read_to_end(&mut bytes)?;
    Ok((read == length).then_some(bytes))
}

/// Decodes a body without its envelope, for [`Record::upgrade`].
///
/// # Errors
/// [`Error::Body`] if the bytes are not exactly one `T`.
pub fn decode_body<T: DeserializeOwned>(body: &[u8]) -> Result<T, Error> {
    let (value, used) =
        bincode::serde::decode_from_slice(body, config()).map_err(|error| Error::Body(error.to_string()))?;
    if used != body.len() {
        // bincode ignores bytes that are left over, but they mean that the body has another shape.
        return Err(Error::Body(format!("it has {} bytes, of which {used} have a meaning", body.len())));
    }
    Ok(value)
}

/// Checks that bytes are an undamaged record of this kind, without decoding the body.
///
/// # Errors
/// As [`Error`].
pub fn verify<R: Record>(bytes: &[u8]) -> Result<(), Error> {
    check_envelope::<R>(bytes).map(drop)
}

/// Checks the envelope, and returns the version and the body.
fn check_envelope<R: Record>(bytes: &[u8]) -> Result<(u16, &[u8]), Error> {
    let have = bytes.len();
    let short = |need| Error::Truncated { have, need };
    let header = bytes.get(..HEADER_LEN).ok_or(short(HEADER_LEN))?;
    if header[0] != R::MAGIC {
        return Err(Error::Magic { found: header[0], expected: R::MAGIC });
    }
    let version = u16::from_le_bytes([header[1], header[2]]);
    let length = u32::from_le_bytes([header[3], header[4], header[5], header[6]]) as usize;
    let sum = u32::from_le_bytes([header[7], header[8], header[9], header[10]]);
    if length > BODY_LIMIT {
        return Err(Error::Checksum);
    }
    let body = bytes.get(HEADER_LEN..HEADER_LEN + length).ok_or(short(HEADER_LEN + length))?;
    if checksum(&header[1..7], body) != sum {
        return Err(Error::Checksum);
    }
    Ok((version, body))
}

/// Serializes a `Vec<u8>` in one piece (`#[serde(with = "baton_storage::codec::bytes")]`): the same bytes as by
/// default, about thirty times faster.
pub mod bytes {
    use std::fmt;

    use serde::de::{Deserializer, Error, Visitor};
    use serde::ser::Serializer;

    /// Writes the bytes.
    ///
    /// # Errors
    /// Those of the serializer.
    pub fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(bytes)
    }

    /// Reads the bytes.
    ///
    /// # Errors
    /// Those of the deserializer.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
        deserializer.deserialize_byte_buf(Bytes)
    }

    struct Bytes;

    impl Visitor<'_> for Bytes {
        type Value = Vec<u8>;

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("bytes")
        }

        fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Vec<u8>, E> {
            Ok(bytes.to_vec())
        }

        fn visit_byte_buf<E: Error>(self, bytes: Vec<u8>) -> Result<Vec<u8>, E> {
            Ok(bytes)
        }
    }
}

fn checksum(head: &[u8], body: &[u8]) -> u32 {
    let mut sum = crc32fast::Hasher::new();
    sum.update(head);
    sum.update(body);
    sum.finalize()
}

#[cfg(test)]
#[path = "codec_tests.rs"]
mod tests;
