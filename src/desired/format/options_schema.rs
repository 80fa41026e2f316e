//! The JSON Schema for maps of free-form options, such as volume options and agent parameters.

use schemars::{Schema, SchemaGenerator, json_schema};

/// The schema of a map of options. All values are strings, but an editor must also accept `20` and `true` without
/// quotes.
pub(crate) fn schema(_: &mut SchemaGenerator) -> Schema {
    json_schema!({ "type": "object", "additionalProperties": { "type": ["string", "number", "boolean"] } })
}
