# query-runtime FOLDER: prints the state of a version of the Python package, or nothing if it is missing or damaged.
runtime_state "$1"
