//! The answers of a sentinel in both versions of the protocol. The client library can only read them.

#[derive(Debug, Clone)]
pub(super) enum Reply {
    Status(&'static str),
    Error(&'static str),
    NoList,
    NoText,
    Number(usize),
    Text(String),
    List(Vec<Reply>),
    Map(Vec<(&'static str, Reply)>),
    /// A message to a subscriber.
    Push(Vec<Reply>),
}

pub(super) fn text(words: impl ToString) -> Reply {
    Reply::Text(words.to_string())
}

impl Reply {
    pub(super) fn encode(&self, is_resp3: bool) -> String {
        let join = |items: &[Reply]| String::from_iter(items.iter().map(|item| item.encode(is_resp3)));
        match self {
            Reply::Status(word) => format!("+{word}\r\n"),
            Reply::Error(why) => format!("-{why}\r\n"),
            Reply::NoList | Reply::NoText if is_resp3 => "_\r\n".to_owned(),
            Reply::NoList => "*-1\r\n".to_owned(),
            Reply::NoText => "$-1\r\n".to_owned(),
            Reply::Number(number) => format!(":{number}\r\n"),
            Reply::Text(words) => format!("${}\r\n{words}\r\n", words.len()),
            Reply::Push(items) if is_resp3 => format!(">{}\r\n{}", items.len(), join(items)),
            Reply::List(items) | Reply::Push(items) => format!("*{}\r\n{}", items.len(), join(items)),
            Reply::Map(fields) => {
                let items =
                    Vec::from_iter(fields.iter().flat_map(|(name, value)| [text(name), value.clone()]));
                if is_resp3 {
                    format!("%{}\r\n{}", fields.len(), join(&items))
                } else {
                    Reply::List(items).encode(false)
                }
            }
        }
    }
}
