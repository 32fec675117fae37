//! A TCP connection, with TLS or without.

use std::fmt::Debug;

use tokio::io::{AsyncRead, AsyncWrite};

pub(crate) type Wire = Box<dyn ByteStream>;

pub(crate) trait ByteStream: AsyncRead + AsyncWrite + Debug + Unpin + Send + Sync {}

impl<S: AsyncRead + AsyncWrite + Debug + Unpin + Send + Sync> ByteStream for S {}
