//! A page in parts. A change is rendered once for all browsers, and only the changed parts are sent.

use maud::{Html, html};
use serde_json::{Value, json};

use crate::text::replace_controls;

/// Marks the position of the rows in a part. Text from users is escaped, so it cannot contain this.
const ROWS_SLOT: &str = "<slot></slot>";

pub(crate) fn rows_slot() -> Html {
    Html::from_already_escaped(ROWS_SLOT.to_owned())
}

/// An element with an id, and the rows in it.
#[derive(Debug, Clone, Default)]
pub(crate) struct Part {
    pub(crate) id: &'static str,
    /// The element, with a [`rows_slot`] if it has rows.
    element: String,
    /// The id and the markup of each row.
    rows: Vec<(String, String)>,
    /// New and changed rows move to the top. Their parent has the id of the part, followed by `-list`.
    is_newest_first: bool,
}

impl Part {
    pub(crate) fn new(id: &'static str, element: Html) -> Part {
        Part { id, element: replace_controls(element.into_string()), ..Part::default() }
    }

    pub(crate) fn with_rows(self, rows: Vec<(String, String)>) -> Part {
        Part { rows: rows.into_iter().map(|(id, row)| (id, replace_controls(row))).collect(), ..self }
    }

    /// Leaves only the place for a later update.
    pub(crate) fn clear(&mut self) {
        *self = Part::new(self.id, html! { div id=(self.id) hidden {} });
    }

    pub(crate) fn newest_first(self) -> Part {
        Part { is_newest_first: true, ..self }
    }

    pub(crate) fn markup(&self) -> Html {
        let Some((before, after)) = self.element.split_once(ROWS_SLOT) else {
            return Html::from_already_escaped(self.element.clone());
        };
        let rows = self.rows.iter().map(|(_, row)| row.as_str());
        Html::from_already_escaped([before].into_iter().chain(rows).chain([after]).collect())
    }

    fn diff(&self, old: &Part, patch: &mut Patch) {
        let added = match self.is_newest_first {
            true => self.rows.iter().position(|row| old.rows.contains(row)),
            false => self.rows.iter().map(|(id, _)| id).eq(old.rows.iter().map(|(id, _)| id)).then_some(0),
        };
        let Some(added) = added.filter(|_| self.element == old.element) else {
            patch.replace.push(json!([self.id, self.markup().into_string()]));
            return;
        };
        if added > 0 {
            let rows: String = self.rows[..added].iter().map(|(_, row)| row.as_str()).collect();
            patch.prepend.push(json!([format!("{}-list", self.id), rows]));
        }
        let kept = old.rows.iter().filter(|(id, _)| self.rows[..added].iter().all(|(moved, _)| moved != id));
        let changed = self.rows[added..].iter().zip(kept).filter(|(new, old)| new.1 != old.1);
        patch.replace.extend(changed.map(|((id, row), _)| json!([id, row])));
    }
}

/// Pairs of an element's id and markup.
#[derive(Default)]
struct Patch {
    replace: Vec<Value>,
    prepend: Vec<Value>,
}

/// The parts of a page, and how they are arranged.
#[derive(Debug, Clone)]
pub(crate) struct RenderedPage {
    pub(crate) title: String,
    pub(crate) parts: Vec<Part>,
    pub(crate) arrange: fn(&[Html]) -> Html,
}

impl RenderedPage {
    /// A page with its parts below each other.
    pub(crate) fn new(title: &str, parts: Vec<Part>) -> RenderedPage {
        let arrange = |parts: &[Html]| html! { @for part in parts { (part) } };
        RenderedPage { title: format!("{title} · Baton"), parts, arrange }
    }

    pub(crate) fn markup(&self) -> Html {
        let parts: Vec<_> = self.parts.iter().map(Part::markup).collect();
        (self.arrange)(&parts)
    }

    /// Replaces a part by what one visitor has chosen to see.
    pub(crate) fn replace(&mut self, id: &str, markup: Html) {
        if let Some(part) = self.parts.iter_mut().find(|part| part.id == id) {
            part.element = markup.into_string();
        }
    }

    /// The JSON that turns `old` into this page; `None` if they are equal. Without `old`, it has all parts.
    pub(crate) fn diff(&self, old: Option<&RenderedPage>) -> Option<String> {
        let mut patch = Patch::default();
        for (at, part) in self.parts.iter().enumerate() {
            match old.and_then(|old| old.parts.get(at)) {
                Some(old) => part.diff(old, &mut patch),
                None => patch.replace.push(json!([part.id, part.markup().into_string()])),
            }
        }
        let is_same = patch.replace.is_empty() && patch.prepend.is_empty();
        let is_same = is_same && old.is_some_and(|old| old.title == self.title);
        (!is_same)
            .then(|| json!({"title": self.title, "put": patch.replace, "first": patch.prepend}).to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(rows: &[(&str, &str)], is_newest_first: bool) -> RenderedPage {
        let rows = rows.iter().map(|(id, row)| ((*id).to_owned(), (*row).to_owned())).collect();
        let part = Part::new("list", html! { ol id="list" { (rows_slot()) } }).with_rows(rows);
        RenderedPage::new("t", vec![Part { is_newest_first, ..part }])
    }

    fn patch(new: &RenderedPage, old: &RenderedPage) -> Value {
        serde_json::from_str(&new.diff(Some(old)).unwrap()).unwrap()
    }

    #[test]
    fn only_changed_rows_are_sent() {
        let old = page(&[("a", "<li>1"), ("b", "<li>2")], false);
        assert_eq!(old.markup().into_string(), "<ol id=\"list\"><li>1<li>2</ol>");
        assert_eq!(old.diff(Some(&old)), None);
        let changed = page(&[("a", "<li>1"), ("b", "<li>3")], false);
        assert_eq!(patch(&changed, &old)["put"], json!([["b", "<li>3"]]));
        let moved = patch(&page(&[("b", "<li>3"), ("a", "<li>1")], true), &old);
        assert_eq!((&moved["first"], &moved["put"]), (&json!([["list-list", "<li>3"]]), &json!([])));
        let longer = patch(&page(&[("c", "<li>0"), ("a", "<li>1"), ("b", "<li>3")], true), &old);
        assert_eq!(
            (&longer["first"], &longer["put"]),
            (&json!([["list-list", "<li>0"]]), &json!([["b", "<li>3"]]))
        );
    }

    #[test]
    fn text_from_users_cannot_act_as_the_slot() {
        let part = Part::new("x", html! { p { "<slot></slot>" } (rows_slot()) });
        assert_eq!(
            part.with_rows(vec![("r".into(), "R".into())]).markup().into_string().matches('R').count(),
            1
        );
    }
}
