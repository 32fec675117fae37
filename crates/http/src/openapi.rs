//! Renders the OpenAPI document from the operations and their types.

use schemars::generate::SchemaSettings;
use schemars::{Schema, SchemaGenerator};
use serde_json::{Map, Value, json};

use crate::guard::MAX_NAME_CHARS;
use crate::operation::{BASE_PATH, Operation};
use crate::problem::{self, Problem};

const DESCRIPTION: &str = "Starts, reads and decides about recovery runs. A coordinator with certificates identifies callers \
    by their client certificate. A console that printed a key takes it as a bearer token.";

const ERROR_RESPONSES: [(&str, &str); 10] = [
    ("307", "Another coordinator leads. Only callers with a certificate are redirected."),
    ("400", "The query, the body or a header is malformed."),
    ("401", "The key of the console is missing or wrong."),
    ("403", "The caller lacks a certificate or a role, or is a page of another site."),
    ("404", "The run, the step, the plan, the dataset or the service does not exist."),
    ("409", "The present state does not allow it."),
    (
        "422",
        "The fields conflict with the plan, the run or each other, or the idempotency key was used for another request.",
    ),
    ("4XX", "The body is too large (413), too slow (408) or not JSON (415)."),
    ("500", "A defect, or a coordinator of another version."),
    ("503", "No leader answered. Repeat the request with the same idempotency key."),
];

/// The document, as JSON.
pub(crate) fn render(operations: &[Operation]) -> String {
    let settings = SchemaSettings::draft2020_12()
        .with(|settings| settings.definitions_path = "/components/schemas".into());
    // A field that may be left out of a request is always present in a response.
    let mut inputs = settings.clone().for_deserialize().into_generator();
    let mut outputs = settings.for_serialize().into_generator();
    let mut paths = json!({});
    for operation in operations {
        paths[format!("{BASE_PATH}{}", operation.route.path)][operation.method.as_str().to_lowercase()] =
            describe(operation, &mut inputs, &mut outputs);
    }
    let mut schemas = outputs.take_definitions(true);
    schemas.extend(inputs.take_definitions(true));
    schemas.values_mut().for_each(merge_constants);
    let document = json!({
        "openapi": "3.1.0",
        "info": {"title": "Baton", "version": env!("CARGO_PKG_VERSION"), "description": DESCRIPTION},
        "paths": paths,
        "components": {"schemas": schemas},
    });
    // The descriptions are the comments of Rust types.
    format!("{document:#}\n").replace("`None`", "`null`")
}

/// Turns a `oneOf` of constants into an `enum`, because client generators make a type only of that.
fn merge_constants(schema: &mut Value) {
    let Some(variants) = schema.get("oneOf").and_then(Value::as_array) else { return };
    let names: Option<Vec<_>> = variants.iter().map(|variant| variant["const"].as_str()).collect();
    let Some(names) = names else { return };
    let text = |schema: &Value| schema["description"].as_str().unwrap_or_default().to_owned();
    let meanings: Vec<_> =
        names.iter().zip(variants).map(|(name, variant)| format!("- `{name}`: {}", text(variant))).collect();
    let description = format!("{}\n\n{}", text(schema), meanings.join("\n"));
    *schema = json!({"type": "string", "enum": names, "description": description});
}

fn describe(operation: &Operation, inputs: &mut SchemaGenerator, outputs: &mut SchemaGenerator) -> Value {
    let route = &operation.route;
    let problem = json!({problem::MEDIA_TYPE: {"schema": outputs.subschema_for::<Problem>()}});
    let mut responses: Map<_, _> = ERROR_RESPONSES
        .iter()
        .map(|(status, meaning)| ((*status).to_owned(), json!({"description": meaning, "content": problem})))
        .collect();
    let content = json!({"application/json": {"schema": (operation.output)(outputs)}});
    let success = json!({"description": operation.status.canonical_reason(), "content": content});
    responses.insert(operation.status.as_str().to_owned(), success);

    let mut described = json!({"operationId": route.id, "summary": route.summary, "responses": responses});
    let mut parameters = Vec::new();
    if let Some(name) = route.path.split(['{', '}']).nth(1) {
        parameters.push(json!({"name": name, "in": "path", "required": true, "schema": {"type": "string", "minLength": 1}}));
    }
    if operation.is_write {
        parameters.push(json!({
            "name": "Idempotency-Key",
            "in": "header",
            "description": "The request ID. Requests with the same key take effect once. The cluster keeps a key for 24 hours.",
            "schema": {"type": "string", "pattern": "^[!-~]([ -~]*[!-~])?$", "minLength": 1, "maxLength": MAX_NAME_CHARS},
        }));
    }
    let input = (operation.input)(inputs);
    match operation.method == http::Method::GET {
        true => parameters.extend(query_parameters(&input)),
        false => {
            let content = json!({"application/json": {"schema": input}});
            described["requestBody"] = json!({"required": operation.is_write, "content": content});
        }
    }
    described["parameters"] = parameters.into();
    described
}

/// One parameter for each field. A query cannot say `null`: it leaves the parameter out.
fn query_parameters(query: &Schema) -> impl Iterator<Item = Value> {
    let fields = query.get("properties").and_then(Value::as_object).into_iter().flatten();
    fields.map(|(name, schema)| {
        let mut schema = schema.as_object().cloned().unwrap_or_default();
        let description = schema.remove("description");
        schema.retain(|_, value| !value.is_null());
        if let Some(Value::Object(first)) = schema.remove("anyOf").map(|mut kinds| kinds[0].take()) {
            schema.extend(first);
        }
        if let Some(kind) = schema.get("type").and_then(|kinds| kinds.get(0)).cloned() {
            schema.insert("type".into(), kind);
        }
        let is_required = query.get("required").and_then(Value::as_array).is_some_and(|names| names.contains(&json!(name)));
        json!({"name": name, "in": "query", "required": is_required, "description": description, "schema": schema})
    })
}
