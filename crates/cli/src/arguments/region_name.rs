//! Checks names of regions on the command line.

use baton_plan::params::is_region;

/// The name of a region for a new coordinator or agent. Plans must be able to use it.
pub(crate) fn new(text: &str) -> Result<String, String> {
    if is_region(text) {
        return Ok(text.to_owned());
    }
    let near = text.trim().to_lowercase();
    let near = if is_region(&near) { format!("; write `{near}`?") } else { String::new() };
    Err(format!(
        "`{text}` cannot be the name of a region: use lower-case letters, digits and dashes, 63 at most{near}"
    ))
}

/// The name of an existing region. Upper case and surrounding blanks are corrected.
pub(crate) fn parse_existing(text: &str) -> Result<String, String> {
    new(&text.trim().to_lowercase())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_region_has_one_name() {
        assert_eq!((new("east"), parse_existing(" East")), (Ok("east".into()), Ok("east".into())));
        assert!(new("East").unwrap_err().ends_with("write `east`?"));
        assert!(new(" east").unwrap_err().ends_with("write `east`?"));
        for wrong in ["", "us east", "süd", &"e".repeat(64)] {
            assert!(parse_existing(wrong).unwrap_err().contains("cannot be the name of a region"), "{wrong}");
        }
    }
}
