//! Renders the forms with which people decide. All of them work the same way: select an option, say who you are, submit.

use std::collections::BTreeMap;

use baton_client::view::{Danger, OutlinedParam, RunView, StepView};
use baton_client::{DecisionKind, Error};
use maud::{Html, html};

use crate::decision;
use crate::rights::Rights;
use crate::text::prose;

/// The most values that are suggested for a parameter.
const MAX_SUGGESTIONS: usize = 100;

/// The submitted fields of a form. The field `form` has its id.
pub(crate) type Fields = BTreeMap<String, String>;

/// What the forms of a page depend on.
#[derive(Debug, Clone, Default)]
pub(crate) struct FormOptions {
    /// Visitors enter their name.
    pub(crate) asks_name: bool,
    /// Visitors select their role if a step requires one.
    pub(crate) asks_role: bool,
    pub(crate) rights: Rights,
    pub(crate) draft: Option<Draft>,
}

/// Input with which a form is filled in.
#[derive(Debug, Clone)]
pub(crate) struct Draft {
    pub(crate) fields: Fields,
    pub(crate) notice: Notice,
}

/// A message in a form.
#[derive(Debug, Clone)]
pub(crate) enum Notice {
    Refusal(String),
    Hint(String),
    /// The request was not sent, because these regions must be confirmed by name.
    Dangers(Vec<Danger>),
    /// The request was refused, until it is sent again with this number as `question`.
    Warning(String, u64),
}

impl From<Error> for Notice {
    fn from(error: Error) -> Notice {
        // The cluster's messages name the flags of commands.
        Notice::Refusal(error.to_string().replace("`--reason`", "the field “Reason”"))
    }
}

impl Notice {
    /// `autofocus` scrolls to the notice, even without JavaScript.
    fn render(&self, more: Html) -> Html {
        html! {
            @match self {
                Notice::Refusal(why) => p class="alert" id="notice" role="alert" tabindex="-1" autofocus { b { "The request failed: " } (prose(why)) (more) },
                Notice::Hint(text) => p class="hint" id="notice" tabindex="-1" autofocus { (text) },
                Notice::Warning(text, number) => div class="alert" id="notice" role="alert" tabindex="-1" autofocus {
                    p { b { "Nothing has been done yet: " } (prose(text)) "." }
                    label { input type="checkbox" name="question" value=(number); " I have looked at that run, and want to continue" }
                },
                Notice::Dangers(dangers) => div class="alert" id="notice" role="alert" tabindex="-1" autofocus {
                    @for Danger { region, text } in dangers {
                        p { b { "Nothing has been done yet: " } (prose(text)) "." }
                        div class="fields" {
                            label { "Type " (region) " to continue" input type="text" name={ "confirm." (region) } autocomplete="off"; }
                        }
                    }
                },
            }
        }
    }
}

impl FormOptions {
    /// The offers that the visitor's roles allow.
    pub(super) fn allowed(
        &self,
        mut offers: Vec<Offer>,
        run: &RunView,
        step: Option<&StepView>,
    ) -> Vec<Offer> {
        let can_decide = |decision| self.rights.can_decide(decision, run, step);
        offers.retain(|offer| match offer.value.as_str() {
            decision::ACCEPT_LOSS => can_decide(DecisionKind::Finish) && can_decide(DecisionKind::Override),
            name => DecisionKind::from_name(name).is_some_and(can_decide),
        });
        offers
    }

    /// The notice, unless it is in `content` already. Its form can be gone because somebody else answered first.
    pub(crate) fn unplaced_notice(&self, content: &str) -> Html {
        let Some(draft) = self.draft.as_ref().filter(|_| !content.contains("id=\"notice\"")) else {
            return html! {};
        };
        let reason = draft.fields.get("reason").filter(|reason| !reason.is_empty());
        draft.notice.render(html! { @if let Some(reason) = reason { br; "Your reason was: " (reason) } })
    }
}

/// One option of a form.
#[derive(Debug)]
pub(super) struct Offer {
    pub(super) value: String,
    pub(super) label: String,
    /// What happens if it is submitted.
    pub(super) effect: Html,
    pub(super) is_preselected: bool,
}

impl Offer {
    pub(super) fn new(value: &str, label: &str, effect: &str) -> Offer {
        Offer {
            value: value.to_owned(),
            label: label.to_owned(),
            effect: html! { (effect) },
            is_preselected: false,
        }
    }

    pub(super) fn decision(decision: DecisionKind, effect: &str) -> Offer {
        Offer::new(&decision.to_string(), decision::label(decision, None), effect)
    }
}

#[derive(Debug, Default)]
pub(super) struct Form<'a> {
    pub(super) id: String,
    /// The address of the page that shows the form.
    pub(super) action: String,
    pub(super) hidden: Vec<(&'static str, &'a str)>,
    /// The number of the question that it answers.
    pub(super) question: Option<u64>,
    pub(super) params: &'a [OutlinedParam],
    pub(super) offers: Vec<Offer>,
    /// One of these roles is required.
    pub(super) roles: &'a [String],
    /// The request has no reason to record.
    pub(super) omits_reason: bool,
    /// The form takes a note instead of a reason.
    pub(super) is_note: bool,
    pub(super) is_disabled: bool,
}

impl Form<'_> {
    pub(super) fn new(id: impl Into<String>, action: impl Into<String>, offers: Vec<Offer>) -> Self {
        Form { id: id.into(), action: action.into(), offers, ..Form::default() }
    }

    fn draft<'a>(&self, context: &'a FormOptions) -> Option<&'a Draft> {
        context.draft.as_ref().filter(|draft| draft.fields.get("form") == Some(&self.id))
    }

    pub(super) fn has_draft(&self, context: &FormOptions) -> bool {
        self.draft(context).is_some()
    }

    /// Renders the form collapsed. A click on `summary` expands it.
    pub(super) fn render_collapsed(&self, context: &FormOptions, summary: Html) -> Html {
        html! { details id={ (self.id) "-details" } open[self.has_draft(context)] { summary { (summary) } (self.render(context)) } }
    }

    pub(super) fn render(&self, context: &FormOptions) -> Html {
        let draft = self.draft(context);
        let input = |name: &str| draft.and_then(|draft| draft.fields.get(name));
        let is_selected =
            |offer: &Offer| input("choice").map_or(offer.is_preselected, |value| *value == offer.value);
        let selected = self.offers.iter().find(|offer| is_selected(offer));
        html! {
            form class="decision" id=(self.id) method="post" action=(self.action) {
                fieldset disabled[self.is_disabled] {
                    legend class="hide" { "Options" }
                    input type="hidden" name="form" value=(self.id);
                    @for (name, value) in &self.hidden { input type="hidden" name=(name) value=(value); }
                    @if let Some(number) = self.question { input type="hidden" name="question" value=(number); }
                    @if !self.params.is_empty() {
                        div class="fields params" { @for param in self.params { (render_param(param, input(&format!("param.{}", param.name)))) } }
                    }
                    div class="choices" {
                        @for offer in &self.offers {
                            label class="choice" {
                                input type="radio" name="choice" value=(offer.value) required checked[is_selected(offer)];
                                b { (offer.label) } span class="effect" { (offer.effect) }
                            }
                        }
                    }
                    @if let Some(draft) = draft { (draft.notice.render(html! {})) }
                    div class="fields" {
                        @if context.asks_name {
                            label { "Your name" input type="text" name="operator" value=[input("operator")] autocomplete="username" required; }
                        }
                        @if context.asks_role && !self.roles.is_empty() {
                            label {
                                "Your role"
                                select name="role" required {
                                    option value="" { "Select…" }
                                    @for role in self.roles { option value=(role) selected[input("role") == Some(role)] { (role) } }
                                }
                            }
                        }
                        @if self.is_note {
                            label class="wide" { "Note" input type="text" name="note" value=[input("note")] autocomplete="off" required; }
                        } @else if !self.omits_reason {
                            label class="wide" { "Reason (recorded)" input type="text" name="reason" value=[input("reason")] autocomplete="off"; }
                        }
                        button class="button solid" { (selected.map_or(if self.is_note { "Add the note" } else { "Submit" }, |offer| &offer.label)) }
                    }
                }
            }
        }
    }
}

fn render_param(param: &OutlinedParam, input: Option<&String>) -> Html {
    let suggestions = format!("choices-{}", param.name);
    // Only the cluster can work out a default that refers to other values.
    let formula = param.default.as_ref().filter(|default| default.contains("${"));
    let value = input.or(param.default.as_ref().filter(|_| formula.is_none()));
    html! {
        @if formula.is_some() { input type="hidden" name={ "derived." (param.name) }; }
        label {
            (param.name)
            input type="text" name={ "param." (param.name) } value=[value] placeholder=[formula] list=(suggestions) required[param.default.is_none()];
            @if let Some(text) = &param.description { small { (text) } }
        }
        datalist id=(suggestions) { @for choice in param.choices.iter().take(MAX_SUGGESTIONS) { option value=(choice) {} } }
    }
}
