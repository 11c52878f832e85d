//! Turns a request's parameters into typed values, whether they were sent by position or by name.

use serde::de::DeserializeOwned;
use serde_json::{Map, Value};
use tally_primitives::parsing::printable::quoted;

use crate::error::{INVALID_PARAMETER, INVALID_PARAMS, RpcError, TYPE_ERROR, shorten_reason};
use crate::jsonrpc::Params;
use crate::methods::Method;

/// The parameters of one request, in the order in which the method's table entry names them.
#[derive(Clone, Debug)]
pub struct Arguments {
    method: &'static Method,
    values: Vec<Value>,
}

impl Arguments {
    /// Puts parameters in the method's order. Error -32602 if one is missing, unknown, given twice or too many.
    pub fn new(method: &'static Method, params: Params) -> Result<Arguments, RpcError> {
        let refuse = |what: String| RpcError::new(INVALID_PARAMS, format!("{what}; usage: {}", method.usage()));

        let values = match params {
            Params::Positional(values) => values,
            Params::Named(named) => order_by_position(method, named).map_err(refuse)?,
        };
        if values.len() > method.params.len() {
            let max = method.params.len();
            return Err(refuse(format!("{} takes at most {max} parameters, not {}", method.name, values.len())));
        }

        let arguments = Arguments { method, values };
        for (index, param) in method.params.iter().enumerate() {
            if param.required && arguments.value(index).is_none() {
                return Err(refuse(format!("parameter {:?} is missing", param.name)));
            }
        }
        Ok(arguments)
    }

    /// The method's entry in the table.
    pub fn method(&self) -> &'static Method {
        self.method
    }

    /// A parameter that must be there (else -32602).
    pub fn required<T: DeserializeOwned>(&self, name: &str) -> Result<T, RpcError> {
        self.optional(name)?.ok_or_else(|| {
            let usage = self.method.usage();
            let message = format!("parameter {name:?} is missing; usage: {usage}");
            RpcError::new(INVALID_PARAMS, message)
        })
    }

    /// A parameter that may be missing or null. Error -3 if it has the wrong JSON type, -8 if it is still no `T`.
    pub fn optional<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, RpcError> {
        let position = self.method.params.iter().position(|p| p.name == name);
        debug_assert!(position.is_some(), "{} has no {name}", self.method.name);
        let Some(value) = position.and_then(|index| self.value(index)) else {
            return Ok(None);
        };
        serde_json::from_value(value.clone()).map(Some).map_err(|error| {
            let reason = shorten_reason(&error.to_string());
            // Only the text distinguishes the two.
            let code = if reason.starts_with("invalid type") { TYPE_ERROR } else { INVALID_PARAMETER };
            RpcError::new(code, format!("parameter {name:?}: {reason}"))
        })
    }

    fn value(&self, index: usize) -> Option<&Value> {
        self.values.get(index).filter(|value| !value.is_null())
    }
}

/// Puts named parameters in the method's order, or says what is wrong with them. As in Bitcoin Core, `args` may list the
/// first ones by position.
fn order_by_position(method: &Method, mut named: Map<String, Value>) -> Result<Vec<Value>, String> {
    let mut values = match named.remove("args") {
        None => Vec::new(),
        Some(Value::Array(first)) => first,
        Some(_) => return Err("\"args\" must be a list".to_owned()),
    };

    for (index, param) in method.params.iter().enumerate() {
        for name in [param.name].into_iter().chain(param.alias) {
            let Some(value) = named.remove(name) else { continue };
            if index < values.len() {
                return Err(format!("parameter {:?} is given twice", param.name));
            }
            values.resize(index, Value::Null);
            values.push(value);
        }
    }

    match named.keys().next() {
        Some(name) => Err(format!("{} has no parameter {:?}", method.name, quoted(name))),
        None => Ok(values),
    }
}

/// The parameters that take a text, which may look like a number: `558890e0` is the start of an id.
const TEXT_PARAMS: [&str; 10] =
    ["address", "blockhash", "command", "hexdata", "hexstring", "node", "output", "subnet", "text", "txid"];

/// A longer text of digits is a hash or an encoded transaction.
const MAX_NUMBER_LENGTH: usize = 20;

/// Reads the parameters of a call from a command line. JSON stays JSON, and everything else is a text. A number is a
/// text too where the method takes one.
pub fn from_command_line(method: &str, words: &[String]) -> Vec<Value> {
    let params = Method::find(method).map_or(&[][..], |method| method.params);

    let mut values = Vec::new();
    for (index, word) in words.iter().enumerate() {
        let takes_text = params.get(index).is_some_and(|param| TEXT_PARAMS.contains(&param.name));
        let may_be_number = !takes_text && word.len() <= MAX_NUMBER_LENGTH;

        let json = serde_json::from_str::<Value>(word).ok().filter(|json| may_be_number || !json.is_number());
        values.push(json.unwrap_or_else(|| word.as_str().into()));
    }
    values
}

#[cfg(test)]
mod tests;
