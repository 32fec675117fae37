//! The glyphs, and the export of pictures as standalone SVG files.

use maud::{Html, html};

/// Paths instead of characters, because some fonts would turn those into emoji.
const GLYPHS: [(&str, &str); 10] = [
    ("done", "M6.4 12.6 2.2 8.4l1.5-1.5 2.7 2.7 5.9-6 1.5 1.5z"),
    (
        "failed",
        "m4.2 2.8 3.8 3.8 3.8-3.8 1.4 1.4L9.4 8l3.8 3.8-1.4 1.4L8 9.4l-3.8 3.8-1.4-1.4L6.6 8 2.8 4.2z",
    ),
    ("running", "M4.5 2.5 13 8l-8.5 5.5z"),
    ("doubt", "M8 .8a7.2 7.2 0 1 0 0 14.4A7.2 7.2 0 0 0 8 .8zM7 4h2v5H7zm0 6.2h2v2H7z"),
    ("asks", "M4 3h3v10H4zm5 0h3v10H9z"),
    (
        "probing",
        "M5 5.8C5 4 6.3 3 8 3s3 1 3 2.6c0 2-2.2 2.1-2.2 4H7.2c0-2.6 2.1-2.7 2.1-3.9 0-.7-.5-1.2-1.3-1.2s-1.4.5-1.4 1.3zM7.1 11h1.8v1.8H7.1z",
    ),
    ("skip", "M3 7h10v2H3z"),
    ("wait", "M8 5.5a2.5 2.5 0 1 1 0 5 2.5 2.5 0 0 1 0-5z"),
    ("risk", "M8 1.5 15.2 14H.8zM7.2 6v4h1.6V6zm0 5v1.5h1.6V11z"),
    ("person", "M8 8a3 3 0 1 0 0-6 3 3 0 0 0 0 6zm-5.5 6c0-3 2.2-4.8 5.5-4.8s5.5 1.8 5.5 4.8z"),
];

/// The definitions of all glyphs.
pub(super) fn sprite() -> Html {
    html! {
        @for (name, path) in GLYPHS {
            symbol id={ "g-" (name) } viewBox="0 0 16 16" { path d=(path) fill-rule="evenodd" {} }
        }
    }
}

/// Adds the styles and the glyphs to a picture, so that it needs neither the console nor a network.
pub(super) fn render_standalone(picture: &str) -> String {
    let stylesheet = include_str!("../console.css");
    let variables = stylesheet.split("/* basics */").next().unwrap_or_default();
    let pictures = stylesheet.split("/* pictures */").nth(1).unwrap_or_default();
    let pictures = pictures.split("/* end of pictures */").next().unwrap_or_default();
    let (tag, content) = picture.split_once('>').unwrap_or((picture, ""));
    let style = format!("{variables}{pictures}svg {{ background: var(--paper) }}");
    format!(
        "{tag} xmlns=\"http://www.w3.org/2000/svg\"><style>{style}</style><defs>{}</defs>{content}",
        sprite().into_string()
    )
}
