//! The JSON Schema of plan files, generated from the table of keys. Editors use it to complete and check what `check`
//! accepts.

use serde_json::{Map, Value, json};

use crate::keys::{
    DATASET, DRILL, Key, NOTIFICATION, Object, PERFORMED, PLAN, PROBE, SERVICE, STEP, STEP_TEMPLATE, Shape,
    TEMPLATE_SPEC, TRIGGER, UNDO, UNTIL, VARIANT,
};

const NAME: &str = "^[a-z0-9][a-z0-9-]{0,62}$";
const DURATION: &str = "^([0-9]+(ms|s|m|h))+$";
/// A number that comes from a parameter.
const PARAM: &str = r"^\$\{ *params\..+\}$";
const REGION: &str = r"^[a-z0-9-]{1,63}$|\$\{.+\}";

/// The schema (draft 2020-12) of all kinds of files. It has only the keys that this build supports, because `check`
/// refuses all others.
pub fn schema() -> Value {
    let mut known = Map::new();
    define(&PLAN, &mut known);
    let mut schema = reference(&PLAN);
    for (kind, object) in [
        ("Drill", &DRILL),
        ("Notification", &NOTIFICATION),
        ("Trigger", &TRIGGER),
        ("Service", &SERVICE),
        ("Dataset", &DATASET),
        ("StepTemplate", &STEP_TEMPLATE),
    ] {
        define(object, &mut known);
        let has_kind = json!({"properties": {"kind": {"const": kind}}, "required": ["kind"]});
        schema = json!({"if": has_kind, "then": reference(object), "else": schema});
    }
    schema["$schema"] = json!("https://json-schema.org/draft/2020-12/schema");
    schema["$id"] = json!("https://baton/v1/plan");
    schema["title"] = json!("Baton plan");
    schema["$defs"] = Value::Object(known);
    schema
}

/// The name of a mapping among the definitions: `approval` for `an approval`.
fn definition_name(object: &'static Object) -> String {
    let name = ["a ", "an ", "the "].iter().find_map(|article| object.name.strip_prefix(article));
    name.unwrap_or(object.name).replace(' ', "-")
}

fn reference(object: &'static Object) -> Value {
    json!({"$ref": format!("#/$defs/{}", definition_name(object))})
}

/// Adds a mapping and all mappings below it. Recursive, but the table has only a few levels.
fn define(object: &'static Object, known: &mut Map<String, Value>) {
    if known.contains_key(&definition_name(object)) {
        return;
    }
    known.insert(definition_name(object), mapping(object));
    object.keys.iter().filter_map(|key| key.shape.object()).for_each(|inner| define(inner, known));
}

fn mapping(object: &'static Object) -> Value {
    let properties: Map<String, Value> =
        object.keys.iter().map(|key| (key.name.to_owned(), property(key))).collect();
    let required: Vec<&str> = object.keys.iter().filter(|key| key.required).map(|key| key.name).collect();
    let mut schema = json!({
        "type": "object",
        "description": object.doc,
        "properties": properties,
        "required": required,
        "additionalProperties": false,
    });
    let is = |other: &'static Object| std::ptr::eq(object, other);
    if [&STEP, &UNDO, &TEMPLATE_SPEC, &PROBE, &UNTIL].into_iter().any(is) {
        schema["oneOf"] = object.actions().map(|action| json!({"required": [action]})).collect();
    }
    if [&STEP, &UNDO, &TEMPLATE_SPEC, &VARIANT].into_iter().any(is) {
        let must_say = PERFORMED.iter().map(|key| ((*key).to_owned(), json!(["idempotent"])));
        schema["dependentRequired"] = Value::Object(must_say.collect());
    }
    if is(&STEP) {
        schema["if"] = json!({"required": ["lasts"]});
        schema["else"] = json!({"dependentRequired": schema["dependentRequired"].take()});
        schema["dependentRequired"] = json!({"with": ["uses"]});
    }
    schema
}

fn property(key: &'static Key) -> Value {
    let mut schema = shape(&key.shape);
    schema["description"] = json!(key.doc);
    schema
}

/// The place where the agent reads a value.
fn secret() -> Value {
    let place = json!({"type": "string", "pattern": "^(env:.+|file:.+)$"});
    json!({
        "type": "object",
        "properties": {"secret": place},
        "required": ["secret"],
        "additionalProperties": false,
    })
}

fn shape(shape: &'static Shape) -> Value {
    let scalar = json!({"type": ["string", "number", "boolean"]});
    let duration = json!({"type": "string", "pattern": DURATION});
    let open = json!({"type": "string", "pattern": PARAM});
    let value = || json!({"oneOf": [scalar, {"type": "array", "items": scalar, "maxItems": crate::params::check::MAX_ITEMS}]});
    match shape {
        Shape::Text | Shape::Template => scalar,
        Shape::Texts => json!({"type": "array", "items": scalar, "uniqueItems": true}),
        Shape::Condition => json!({"type": ["string", "boolean"]}),
        Shape::Exactly(text) => json!({"const": text}),
        Shape::Name => json!({"type": "string", "pattern": NAME}),
        // Tools for YAML 1.1 read `off` as `false`.
        Shape::Word(["off"]) => json!({"enum": ["off", false]}),
        Shape::Word(words) => json!({"enum": words}),
        Shape::Words(words) => {
            json!({"type": "array", "items": {"enum": words}, "minItems": 1, "uniqueItems": true})
        }
        Shape::Flag => json!({"type": "boolean"}),
        Shape::Whole(least, most) => json!({"type": "integer", "minimum": least, "maximum": most}),
        Shape::Duration => duration,
        Shape::OpenDuration => json!({"oneOf": [duration, open]}),
        Shape::OpenWhole(least, most) => {
            json!({"oneOf": [{"type": "integer", "minimum": least, "maximum": most}, open]})
        }
        Shape::Share(most) => json!({"oneOf": [
            {"type": "integer", "minimum": 1, "maximum": most},
            {"type": "string", "pattern": r"^[0-9]{1,3}%$"},
            open,
        ]}),
        Shape::Bound => json!({"oneOf": [{"type": "integer"}, duration]}),
        Shape::Region => json!({"type": "string", "pattern": REGION}),
        Shape::Command => json!({"oneOf": [
            {"type": "string", "minLength": 1},
            {"type": "array", "items": scalar, "minItems": 1, "maxItems": 1000},
        ]}),
        Shape::Secret => json!({"oneOf": [scalar, secret()]}),
        Shape::Json => json!({}),
        Shape::ListOf(inner) => json!({"type": "array", "items": self::shape(inner), "maxItems": 1000}),
        Shape::ByName(inner) => json!({"type": "object", "additionalProperties": self::shape(inner)}),
        Shape::Codes => json!({"type": "array", "items": {"type": "integer", "minimum": 1, "maximum": 255}}),
        Shape::Names => {
            json!({"type": "array", "items": {"type": "string", "pattern": NAME}, "uniqueItems": true, "maxItems": 1000})
        }
        Shape::Labels => json!({"type": "object", "additionalProperties": scalar}),
        Shape::Counts => {
            let count = json!({"oneOf": [{"type": "integer", "minimum": 1, "maximum": 10_000}, open]});
            json!({"type": "object", "additionalProperties": count, "propertyNames": {"pattern": NAME}})
        }
        Shape::Values => json!({"type": "object", "additionalProperties": value()}),
        Shape::Value => value(),
        Shape::Nothing => {
            json!({"oneOf": [{"type": "object", "maxProperties": 0}, {"type": "null"}, {"const": true}]})
        }
        Shape::Or(other, object) => json!({"oneOf": [self::shape(other), reference(object)]}),
        Shape::Object(inner) => reference(inner),
        Shape::Map(inner) => json!({"type": "object", "additionalProperties": reference(inner)}),
        Shape::List(inner) => {
            json!({"type": "array", "items": reference(inner), "minItems": 1, "maxItems": 10_000})
        }
    }
}
