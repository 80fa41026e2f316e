//! The parameters of the OCF agents of Debian 12.

use std::fmt::Write as _;

use crate::pacemaker::cib::config::CibPrimitive;

/// Recorded by `tests/lab/record-agents`, which describes the format.
const AGENTS: &str = include_str!("ocf_agents.txt");

fn words_of(agent: &str) -> Option<std::str::Split<'static, char>> {
    let mut lines = AGENTS.lines().map(|line| line.split(' '));
    lines.find_map(|mut words| (words.next() == Some(agent)).then_some(words))
}

/// The metadata of an agent such as `heartbeat:apache`, without its descriptions and actions.
pub(crate) fn xml(agent: &str) -> Option<String> {
    let mut text = format!(
        "<?xml version=\"1.0\"?>\n<!DOCTYPE resource-agent SYSTEM \"ra-api-1.dtd\">\n\
         <resource-agent name=\"{}\" version=\"1.0\">\n<parameters>\n",
        agent.split_once(':')?.1
    );
    for word in words_of(agent)? {
        let (name, required) = (word.trim_end_matches(['!', '=']), u8::from(word.contains('!')));
        let default = if word.ends_with('=') { "default" } else { "" };
        let content = format!("<content type=\"string\" default=\"{default}\"/>");
        let _ = writeln!(text, "<parameter name=\"{name}\" required=\"{required}\">{content}</parameter>");
    }
    Some(text + "</parameters>\n</resource-agent>\n")
}

/// The first required parameter that a resource of the provider `heartbeat` lacks.
pub(super) fn missing_parameter(primitive: &CibPrimitive) -> Option<&'static str> {
    let mut required = words_of(&format!("heartbeat:{}", primitive.kind))?.filter_map(|word| word.strip_suffix('!'));
    required.find(|name| !primitive.parameters.contains_key(*name))
}
