//! Reads a TSIG key in the forms in which the tools of name servers write it.

use super::{Algorithm, Tsig};

/// The forms are `ALGORITHM:NAME:SECRET` of `nsupdate -y`, the output of BIND's `tsig-keygen`, and that of Knot's `keymgr -t`.
pub(super) fn parse(text: &str) -> Result<Tsig, String> {
    let text = text.trim_start_matches('\u{feff}').trim();
    let lines = text.lines().filter(|line| !line.trim_start().starts_with(['#', '/']));
    let words = lines
        .flat_map(|line| line.split([' ', '\t', '"', ';', '{', '}', ':']))
        .filter(|word| !word.is_empty());
    let words = Vec::from_iter(words);
    let after =
        |label: &str| words.iter().position(|word| *word == label).and_then(|at| words.get(at + 1).copied());
    let (algorithm, name, secret) = match words[..] {
        [algorithm, name, secret] => (Some(algorithm), Some(name), Some(secret)),
        [name, secret] => (None, Some(name), Some(secret)),
        _ => (after("algorithm"), after("id").or(after("key")), after("secret")),
    };
    let (name, secret) = name.zip(secret).ok_or(
        "the key has no name or no secret; store the output of `tsig-keygen` or `keymgr -t`, or ALGORITHM:NAME:SECRET",
    )?;
    let algorithm = match algorithm.map(str::to_lowercase).as_deref() {
        None | Some("hmac-sha256") => Algorithm::HmacSha256,
        Some("hmac-sha384") => Algorithm::HmacSha384,
        Some("hmac-sha512") => Algorithm::HmacSha512,
        Some(_) => {
            return Err("the key's algorithm must be hmac-sha256, hmac-sha384 or hmac-sha512".to_owned());
        }
    };
    Ok(Tsig { name: name.to_owned(), algorithm, key: Some(secret.to_owned()) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_files_of_all_tools_give_the_same_key() {
        for text in [
            "hmac-sha512:baton:c2Vj/+==\n",
            "\u{feff}key \"baton\" {\r\n\talgorithm HMAC-SHA512;\r\n\tsecret \"c2Vj/+==\";\r\n};\r\n",
            "# hmac-sha512:baton:c2Vj/+==\nkey:\n  - id: baton\n    algorithm: hmac-sha512\n    secret: c2Vj/+==\n",
        ] {
            let Tsig { name, algorithm, key } = parse(text).unwrap();
            assert!(
                matches!(
                    (&*name, algorithm, key.as_deref()),
                    ("baton", Algorithm::HmacSha512, Some("c2Vj/+=="))
                ),
                "{text}"
            );
        }
        assert!(["", "c2Vj/+==", "hmac-md5:baton:c2Vj"].map(parse).iter().all(Result::is_err));
    }
}
