//! The JSON Schemas of what Squall writes.

use schemars::JsonSchema;
use schemars::generate::SchemaSettings;

/// Returns the JSON Schema of a serialized `T`.
pub fn schema_of<T: JsonSchema>() -> serde_json::Value {
    let generator = SchemaSettings::draft2020_12().for_serialize().into_generator();
    generator.into_root_schema_for::<T>().to_value()
}
