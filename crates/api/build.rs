//! Compiles `proto/` without a system protoc.

use std::path::PathBuf;
use std::{env, fs};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let proto = "../../proto";
    let files = ["operator.proto", "agent.proto", "peer.proto", "keeper.proto"];
    println!("cargo:rerun-if-changed={proto}");
    let descriptors = protox::compile(files, [proto])?;
    tonic_prost_build::configure().btree_map(".").compile_fds(descriptors)?;
    let generated = PathBuf::from(env::var("OUT_DIR")?).join("baton.v1.rs");
    fs::write(&generated, with_defaults(&fs::read_to_string(&generated)?))?;
    Ok(())
}

/// Gives the unary methods of the service traits a body, so that a new one breaks no program that implements a trait.
/// tonic's `generate_default_stubs` would also remove the associated types of the streaming methods.
fn with_defaults(code: &str) -> String {
    let body =
        r#" { drop(request); Err(tonic::Status::unimplemented("this server does not know the request")) }"#;
    let with_default = |method: &str| match method.split_once(';') {
        Some((signature, rest)) if is_unary_declaration(signature) => format!("{signature}{body}{rest}"),
        _ => method.to_owned(),
    };
    code.split_inclusive("async fn ").map(with_default).collect()
}

fn is_unary_declaration(signature: &str) -> bool {
    signature.contains("&self")
        && !["{", "Self::", "tonic::Streaming"].iter().any(|text| signature.contains(text))
}
