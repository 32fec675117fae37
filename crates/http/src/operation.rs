//! One method on one path, with its handler and the schemas of the handler's types.

use baton_client::Error;
use baton_plan::shell::quoted;
use futures::future::BoxFuture;
use http::{Method, Response, StatusCode};
use percent_encoding::percent_decode_str;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::problem::Problem;
use crate::session::Call;

/// The paths of all operations begin with this.
pub(crate) const BASE_PATH: &str = "/api/v1";

pub(crate) type HandlerResult<T> = Result<Response<T>, Problem>;

/// Takes the query of a GET, or the body of a POST.
type Handler = Box<dyn Fn(Call, Vec<u8>) -> BoxFuture<'static, HandlerResult<String>> + Send + Sync>;

/// What an operation is, apart from its method and its handler.
pub(crate) struct Route {
    /// After [`BASE_PATH`], with at most one `{parameter}`.
    pub(crate) path: &'static str,
    /// The name in generated clients.
    pub(crate) id: &'static str,
    pub(crate) summary: &'static str,
    /// The command that helps after an error. `{}` stands for the path's parameter.
    pub(crate) command: &'static str,
}

/// A route with its handler.
pub(crate) struct Operation {
    pub(crate) route: Route,
    pub(crate) method: Method,
    /// The status of a success.
    pub(crate) status: StatusCode,
    pub(crate) max_body_bytes: usize,
    /// Whether it takes an `Idempotency-Key`.
    pub(crate) is_write: bool,
    pub(crate) input: fn(&mut SchemaGenerator) -> Schema,
    pub(crate) output: fn(&mut SchemaGenerator) -> Schema,
    pub(crate) handler: Handler,
}

impl Route {
    /// The operation whose handler takes the query of a GET.
    pub(crate) fn get<I, O, F>(self, handler: fn(Call, I) -> F) -> Operation
    where
        I: DeserializeOwned + JsonSchema + Send + 'static,
        O: Serialize + JsonSchema,
        F: Future<Output = HandlerResult<O>> + Send + 'static,
    {
        let parse = |query: &[u8]| {
            serde_path_to_error::deserialize(serde_urlencoded::Deserializer::new(form_urlencoded::parse(
                query,
            )))
            .map_err(|error| format!("the query is invalid: {error}"))
        };
        // A query becomes single parameters, so its schema must not be a reference.
        self.operation(Method::GET, I::json_schema, parse, handler)
    }

    /// The operation whose handler takes the body of a POST.
    pub(crate) fn post<I, O, F>(self, handler: fn(Call, I) -> F) -> Operation
    where
        I: DeserializeOwned + JsonSchema + Send + 'static,
        O: Serialize + JsonSchema,
        F: Future<Output = HandlerResult<O>> + Send + 'static,
    {
        let parse = |body: &[u8]| {
            let mut json = serde_json::Deserializer::from_slice(body);
            let input = serde_path_to_error::deserialize(&mut json).map_err(|error| error.to_string());
            let whole = input.and_then(|input| json.end().map(|()| input).map_err(|error| error.to_string()));
            whole.map_err(|error| format!("the body is invalid: {error}"))
        };
        self.operation(Method::POST, SchemaGenerator::subschema_for::<I>, parse, handler)
    }

    /// Takes the schemas from the handler's signature, so that the two cannot differ.
    fn operation<I: Send + 'static, O: Serialize + JsonSchema, F>(
        self,
        method: Method,
        input: fn(&mut SchemaGenerator) -> Schema,
        parse: fn(&[u8]) -> Result<I, String>,
        handler: fn(Call, I) -> F,
    ) -> Operation
    where
        F: Future<Output = HandlerResult<O>> + Send + 'static,
    {
        let handler: Handler = Box::new(move |call, bytes| {
            Box::pin(async move {
                let (head, output) =
                    handler(call, parse(&bytes).map_err(Problem::malformed)?).await?.into_parts();
                let json = serde_json::to_string(&output).map_err(|error| Error::Other(error.to_string()))?;
                Ok(Response::from_parts(head, json + "\n"))
            })
        });
        let (status, output) = (StatusCode::OK, SchemaGenerator::subschema_for::<O>);
        Operation {
            route: self,
            method,
            status,
            max_body_bytes: 1 << 20,
            is_write: false,
            input,
            output,
            handler,
        }
    }
}

impl Operation {
    /// The command that helps after an error about this run or plan.
    pub(crate) fn command_for(&self, name: &str) -> String {
        self.route.command.replace("{}", &quoted(name))
    }

    /// The decoded parameter, or an empty text, if the path is that of this operation.
    fn match_path(&self, path: &str) -> Option<String> {
        let path = path.strip_prefix(BASE_PATH)?;
        let Some((before, rest)) = self.route.path.split_once('{') else {
            return (path == self.route.path).then(String::new);
        };
        let name = path.strip_prefix(before)?.strip_suffix(rest.split_once('}')?.1)?;
        let is_segment = !name.is_empty() && !name.contains('/');
        is_segment.then(|| percent_decode_str(name).decode_utf8_lossy().into_owned())
    }
}

/// The operation for a request, and the parameter in its path.
pub(crate) fn find<'a>(
    operations: &'a [Operation],
    method: &Method,
    path: &str,
) -> Result<(&'a Operation, String), Problem> {
    let mut allowed = Vec::new();
    for operation in operations {
        match operation.match_path(path) {
            Some(name) if operation.method == method => return Ok((operation, name)),
            Some(_) => allowed.push(operation.method.clone()),
            None => {}
        }
    }
    if allowed.is_empty() {
        return Err(
            Error::NotFound(format!("there is no {path}; {BASE_PATH}/openapi.json lists the paths")).into()
        );
    }
    Err(Problem::wrong_method(&allowed))
}
