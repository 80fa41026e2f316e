//! The JSON Schema of a spec, which editors use for completion and checks.
//!
//! The program includes the files in `schemas/`, and tests generate them from the types.

/// The JSON Schema (draft 2020-12) of a spec.
pub const SCHEMA: &str = include_str!("../../schemas/cluster.json");

#[cfg(test)]
pub(crate) mod tests {
    use std::{env, fs};

    use schemars::Schema;
    use schemars::generate::SchemaSettings;
    use schemars::transform::RecursiveTransform;
    use serde_json::Value;

    use crate::desired::Spec;

    /// Asserts that `schemas/{name}.json` equals `schema`. With `RENEW_DOCS`, updates an outdated file before it fails.
    #[track_caller]
    pub fn assert_up_to_date(name: &str, schema: &str) {
        let path = format!("{}/schemas/{name}.json", env!("CARGO_MANIFEST_DIR"));
        if fs::read_to_string(&path).unwrap_or_default() != schema {
            if env::var_os("RENEW_DOCS").is_some() {
                fs::write(&path, schema).unwrap();
            }
            panic!("schemas/{name}.json is out of date. To renew it, run:\n  RENEW_DOCS=1 cargo test --lib schema");
        }
    }

    #[test]
    fn the_json_schema_in_the_repository_is_up_to_date() {
        let settings = SchemaSettings::draft2020_12().with_transform(RecursiveTransform(without_null));
        let mut schema = settings.into_generator().into_root_schema_for::<Spec>();
        schema.insert("title".to_owned(), "bricklayer cluster".into());
        assert_up_to_date("cluster", &(serde_json::to_string_pretty(&schema).unwrap() + "\n"));
    }

    /// Removes `null` from the types of optional keys. In a spec, a key without a value is a mistake.
    fn without_null(schema: &mut Schema) {
        let is_null = |schema: &Value| schema == "null" || schema.get("type").is_some_and(|kind| kind == "null");
        for key in ["type", "anyOf"] {
            let Some(Value::Array(choices)) = schema.get_mut(key) else { continue };
            choices.retain(|choice| !is_null(choice));
            if let [only] = choices.as_slice() {
                let only = only.clone();
                schema.remove(key);
                match only {
                    Value::Object(inner) => inner.into_iter().for_each(|(key, value)| drop(schema.insert(key, value))),
                    other => drop(schema.insert(key.to_owned(), other)),
                }
            }
        }
    }
}
