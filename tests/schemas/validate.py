#!/usr/bin/python3
"""Usage: validate.py SCHEMA < DOCUMENT

Prints a line for each error in a YAML or JSON document. Needs Debian's python3-jsonschema and python3-ruamel.yaml.
A validator in Rust would add seventy crates to the build of the tests.
"""

import json
import sys

from jsonschema import Draft202012Validator
from ruamel.yaml import YAML

with open(sys.argv[1], encoding="utf-8") as file:
    schema = json.load(file)
Draft202012Validator.check_schema(schema)
# Only the pure parser reads YAML 1.2, as editors do.
document = YAML(typ="safe", pure=True).load(sys.stdin.buffer)
for error in Draft202012Validator(schema).iter_errors(document):
    print(f"{error.message} at {error.json_path}")
