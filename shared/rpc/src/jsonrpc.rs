//! Requests, responses and batches of JSON-RPC 2.0. Old programs without `"jsonrpc": "2.0"` get the older answers.

use serde::ser::SerializeMap;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::{Map, Value};

use crate::error::{INVALID_REQUEST, PARSE_ERROR, RpcError};

/// The most values and names in a body. Parsed, a short one needs up to a hundred times the memory of its text. The
/// longest sensible requests, lists of ids and addresses, have half as many. The parser also refuses nesting that is
/// more than 127 levels deep.
pub(crate) const MAX_VALUES: usize = 250_000;

/// The style of a request, and so of its answer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Version {
    /// 1.0 or 1.1: the answer holds `result` and `error`, one of them null.
    One,
    /// 2.0: the answer holds `jsonrpc` and either `result` or `error`.
    #[default]
    Two,
}

impl Version {
    /// The style of a request; `None` if it names a version that does not exist.
    fn of(request: &Map<String, Value>) -> Option<Version> {
        // Version 1 has no such field. Bitcoin's clients send it all the same, in several forms.
        let is_one = |name: &str| ["1", "1.0", "1.1"].contains(&name);

        match request.get("jsonrpc") {
            None | Some(Value::Null) => Some(Version::One),
            Some(Value::String(name)) if name == "2.0" => Some(Version::Two),
            Some(Value::String(name)) if is_one(name) => Some(Version::One),
            Some(Value::Number(number)) if is_one(&number.to_string()) => Some(Version::One),
            Some(_) => None,
        }
    }

    /// The style of a body that is not JSON. A client of version 2.0 names the version in every request.
    fn of_text(body: &[u8]) -> Version {
        let mark = b"\"2.0\"";
        if body.windows(mark.len()).any(|part| part == mark) { Version::Two } else { Version::One }
    }
}

/// Parameters as they were sent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Params {
    /// By position: `[…]`
    Positional(Vec<Value>),
    /// By name: `{…}`
    Named(Map<String, Value>),
}

impl Default for Params {
    fn default() -> Params {
        Params::Positional(Vec::new())
    }
}

/// One request.
#[derive(Clone, Debug, PartialEq)]
pub struct Request {
    /// How to answer.
    pub version: Version,
    /// `None` for a notification of version 2.0, which gets no answer.
    pub id: Option<Value>,
    /// The method's name.
    pub method: String,
    /// As they were sent. [`Arguments`](crate::arguments::Arguments) puts them in order.
    pub params: Params,
}

impl Request {
    /// A request of version 2.0 with parameters by position.
    pub fn new(id: u64, method: impl Into<String>, params: Vec<Value>) -> Request {
        Request {
            version: Version::Two,
            id: Some(Value::from(id)),
            method: method.into(),
            params: Params::Positional(params),
        }
    }

    /// Reads one request out of parsed JSON. The error is the answer to give.
    // The error is an answer, created at most once for each request. So its size does not matter.
    #[allow(clippy::result_large_err)]
    pub fn from_value(value: Value) -> Result<Request, Response> {
        let refuse = |version, id: Option<Value>, problem: &str| {
            let error = RpcError::new(INVALID_REQUEST, format!("not a request: {problem}"));
            Err(Response::failure(version, id.unwrap_or_default(), error))
        };

        // Only version 2.0 defines an answer to these.
        let Value::Object(mut fields) = value else { return refuse(Version::Two, None, "it is not an object") };
        let id = fields.remove("id");
        let is_id_valid = matches!(id, None | Some(Value::Null | Value::String(_) | Value::Number(_)));
        let Some(version) = Version::of(&fields) else {
            return refuse(Version::Two, id.filter(|_| is_id_valid), "its jsonrpc is neither \"2.0\" nor \"1.0\"");
        };

        // Version 1 allows any id, and has no notifications: a request without an id is answered with a null id.
        let id = match version {
            Version::One => Some(id.unwrap_or_default()),
            Version::Two if is_id_valid => id,
            Version::Two => return refuse(version, None, "its id is not a string, a number or null"),
        };

        let Some(Value::String(method)) = fields.remove("method") else {
            return refuse(version, id, "its method is missing, or is not a string");
        };

        let params = match fields.remove("params") {
            // Version 2.0 forbids null. But Bitcoin Core accepts it, so its clients send it in calls without arguments.
            None | Some(Value::Null) => Params::default(),
            Some(Value::Array(values)) => Params::Positional(values),
            Some(Value::Object(named)) => Params::Named(named),
            Some(_) => return refuse(version, id, "its params are neither an array nor an object"),
        };
        Ok(Request { version, id, method, params })
    }

    /// The answer to this request; `None` if it is a notification.
    pub fn answer<R>(&self, outcome: Result<R, RpcError>) -> Option<Response<R>> {
        let id = self.id.clone()?;
        Some(Response { version: self.version, id, outcome })
    }
}

impl Serialize for Request {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        if self.version == Version::Two {
            map.serialize_entry("jsonrpc", "2.0")?;
        }
        if let Some(id) = &self.id {
            map.serialize_entry("id", id)?;
        }
        map.serialize_entry("method", &self.method)?;
        map.serialize_entry("params", &self.params)?;
        map.end()
    }
}

/// One answer. `R` may be any result that serde can write, so that a large one need not become a [`Value`] first.
#[derive(Clone, Debug, PartialEq)]
pub struct Response<R = Value> {
    /// The style of the request.
    pub version: Version,
    /// The request's id; null if it could not be read.
    pub id: Value,
    /// The result, or why there is none.
    pub outcome: Result<R, RpcError>,
}

impl Response {
    /// An answer with an error.
    pub fn failure(version: Version, id: Value, error: RpcError) -> Response {
        Response { version, id, outcome: Err(error) }
    }

    /// The same answer with its result in another form.
    pub fn map<R>(self, change: impl FnOnce(Value) -> R) -> Response<R> {
        Response { version: self.version, id: self.id, outcome: self.outcome.map(change) }
    }
}

impl<R: Serialize> Serialize for Response<R> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(None)?;
        let (result, error) = match &self.outcome {
            Ok(value) => (Some(value), None),
            Err(error) => (None, Some(error)),
        };
        if self.version == Version::One {
            map.serialize_entry("result", &result)?;
            map.serialize_entry("error", &error)?;
        } else {
            map.serialize_entry("jsonrpc", "2.0")?;
            if let Some(value) = result {
                map.serialize_entry("result", value)?;
            }
            if let Some(error) = error {
                map.serialize_entry("error", error)?;
            }
        }
        map.serialize_entry("id", &self.id)?;
        map.end()
    }
}

impl<'de> Deserialize<'de> for Response {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Response, D::Error> {
        #[derive(Deserialize)]
        struct Raw {
            jsonrpc: Option<String>,
            #[serde(default)]
            result: Value,
            error: Option<RpcError>,
            #[serde(default)]
            id: Value,
        }
        let raw = Raw::deserialize(deserializer)?;
        Ok(Response {
            version: match raw.jsonrpc {
                Some(_) => Version::Two,
                None => Version::One,
            },
            id: raw.id,
            outcome: match raw.error {
                Some(error) => Err(error),
                None => Ok(raw.result),
            },
        })
    }
}

/// The body of an HTTP request, or a WebSocket message.
#[derive(Debug, PartialEq)]
pub enum Incoming {
    /// One request.
    Single(Request),
    /// Several requests. For each one that makes no sense there is the answer that says so.
    Batch(Vec<Result<Request, Response>>),
}

impl Incoming {
    /// Reads a body: one request or a batch of at most `max_batch`. The error is the whole answer to give.
    #[allow(clippy::result_large_err)]
    pub fn parse(body: &[u8], max_batch: usize) -> Result<Incoming, Response> {
        // Each of these marks begins a value, except in a string.
        if count_marks(body) > MAX_VALUES {
            let error = RpcError::new(INVALID_REQUEST, format!("a request or batch holds at most {MAX_VALUES} values"));
            return Err(Response::failure(Version::of_text(body), Value::Null, error));
        }
        let value: Value = serde_json::from_slice(body).map_err(|error| {
            let error = RpcError::new(PARSE_ERROR, format!("not JSON: {error}"));
            Response::failure(Version::of_text(body), Value::Null, error)
        })?;
        let Value::Array(items) = value else {
            return Request::from_value(value).map(Incoming::Single);
        };
        if items.is_empty() || items.len() > max_batch {
            let message = format!("a batch holds 1 to {max_batch} requests, this one {}", items.len());
            return Err(Response::failure(Version::Two, Value::Null, RpcError::new(INVALID_REQUEST, message)));
        }
        Ok(Incoming::Batch(items.into_iter().map(Request::from_value).collect()))
    }
}

fn count_marks(body: &[u8]) -> usize {
    // A long request is mostly the digits of a block, and the library searches many bytes at once.
    let count = |mark: &u8| {
        let parts = body.chunks(4096).filter(|part| part.contains(mark));
        parts.flatten().filter(|byte| *byte == mark).count()
    };
    b",:[{".iter().map(count).sum()
}
