# query-node-agent FOLDER: prints the node's processor, and then `complete` unless this version of the agent is
# missing or damaged.
printf 'machine\t%s\n' "$(uname -m)"
agent_state "$1"
