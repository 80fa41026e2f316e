//! The keys of the spec and the fields of JSON output, with their types and fixed values.

use std::process::Command;

use clap::Arg;
use serde_json::Value;

use super::Surface;

/// Adds all formats that `bricklayer schema` describes.
pub fn add_schemas(surface: &mut Surface) {
    let commands = bricklayer::cli::commands();
    let formats = commands.find_subcommand("schema").unwrap().get_positionals().flat_map(Arg::get_possible_values);
    for format in formats {
        let format = format.get_name();
        let output = Command::new(env!("CARGO_BIN_EXE_bricklayer")).args(["schema", format]).output().unwrap();
        let schema: Value = serde_json::from_slice(&output.stdout).unwrap();
        let prefix = if format == "cluster" { "spec ".to_owned() } else { format!("json {format} ") };
        add_schema(&prefix, &schema, &schema, surface);
    }
}

fn add_schema(path: &str, schema: &Value, root: &Value, surface: &mut Surface) {
    if let Some(reference) = schema["$ref"].as_str() {
        add_schema(path, root.pointer(&reference[1..]).unwrap(), root, surface);
    }
    for alternative in ["oneOf", "anyOf", "allOf"].iter().flat_map(|keyword| one_or_many(&schema[keyword])) {
        add_schema(path, alternative, root, surface);
    }
    // Output that is no longer null breaks no program.
    let types = one_or_many(&schema["type"]).iter().filter_map(Value::as_str).filter(|name| *name != "null");
    surface.extend(types.map(|name| typed(path, name)));
    let values = one_or_many(&schema["enum"]).iter().chain(schema.get("const")).filter(|value| !value.is_null());
    surface.extend(values.map(|value| format!("{path} = {value}")));
    for (key, field) in schema["properties"].as_object().into_iter().flatten() {
        add_schema(&format!("{path}.{key}"), field, root, surface);
    }
    let patterns = schema["patternProperties"].as_object().into_iter().flat_map(|patterns| patterns.values());
    for entry in patterns.chain(schema.get("additionalProperties")).chain(schema.get("propertyNames")) {
        add_schema(&format!("{path}.*"), entry, root, surface);
    }
    if let Some(items) = schema.get("items") {
        add_schema(&format!("{path}[]"), items, root, surface);
    }
}

fn one_or_many(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(values) => values,
        value => std::slice::from_ref(value),
    }
}

/// Adds the fields of the JSON documents in `text`, for a format that has no schema.
pub fn add_documents(format: &str, text: &str, surface: &mut Surface) {
    for document in serde_json::Deserializer::from_str(text).into_iter() {
        add_value(&format!("json {format} "), &document.unwrap(), surface);
    }
}

fn add_value(path: &str, value: &Value, surface: &mut Surface) {
    let name = match value {
        Value::Null => return,
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(items) => {
            for item in items {
                add_value(&format!("{path}[]"), item, surface);
            }
            "array"
        }
        Value::Object(fields) => {
            for (key, field) in fields {
                add_value(&format!("{path}.{key}"), field, surface);
            }
            "object"
        }
    };
    surface.insert(typed(path, name));
}

fn typed(path: &str, name: &str) -> String {
    format!("{}: {name}", path.trim_end())
}
