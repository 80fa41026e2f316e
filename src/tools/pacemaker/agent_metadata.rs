//! Reads the metadata of fence agents and resource agents, to check the parameters in the spec.

use std::collections::BTreeMap;

use roxmltree::Node;

use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::{error_message, xml};

/// Prints the metadata of a fence agent.
const QUERY_AGENT: Script = script!("query-agent", "query-agent.sh");

/// The metadata of an agent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    /// The parameters of the agent, and whether each one is required.
    pub parameters: BTreeMap<String, bool>,
}

/// The metadata of a fence agent.
#[must_use]
pub fn metadata(agent: &str) -> Query<Metadata> {
    Query { command: Command::reads(Program::Script(QUERY_AGENT), [agent]), read }
}

/// The metadata of a resource agent such as `heartbeat:apache`. Pacemaker need not run.
#[must_use]
pub fn ocf_metadata(agent: &str) -> Query<Metadata> {
    let args = [format!("--show-metadata=ocf:{agent}")];
    Query { command: Command::reads(Program::Tool("crm_resource"), args).within(super::DEADLINE), read: read_ocf }
}

fn read(output: &Output) -> Result<Metadata, ReadError> {
    // If a required parameter was renamed, the metadata marks the deprecated name as required too.
    parse(output, |parameter| parameter.attribute("deprecated") == Some("1") || parameter.children().any(has_default))
}

fn has_default(child: Node<'_, '_>) -> bool {
    child.attribute("default").is_some_and(|value| !value.is_empty())
}

fn read_ocf(output: &Output) -> Result<Metadata, ReadError> {
    parse(output, |parameter| {
        let agent = parameter.document().root_element().attribute("name");
        // `Filesystem` marks `fstype` as required, but lets `mount` detect the type.
        (agent, parameter.attribute("name")) == (Some("Filesystem"), Some("fstype"))
            || parameter.attribute("deprecated") == Some("1")
            || parameter.children().any(|child| child.has_tag_name("deprecated") || has_default(child))
    })
}

/// `can_be_omitted` finds the parameters that are only marked as required.
fn parse(output: &Output, can_be_omitted: fn(Node<'_, '_>) -> bool) -> Result<Metadata, ReadError> {
    if !output.success() {
        return Err(ReadError::Refused(error_message(output)));
    }
    // Most resource agents print a DOCTYPE first, which the parser refuses.
    let start = output.stdout.find("<resource-agent").unwrap_or_default();
    let document = xml::parse(&output.stdout[start..]).map_err(ReadError::Garbled)?;
    let all = document.descendants().filter(|node| node.has_tag_name("parameter"));
    let parameter = |node: Node<'_, '_>| {
        let required = node.attribute("required") == Some("1") && !can_be_omitted(node);
        Some((node.attribute("name")?.to_owned(), required))
    };
    Ok(Metadata { parameters: all.filter_map(parameter).collect() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::recorded_output;

    fn required(output: &Output) -> Vec<String> {
        let parameters = read_ocf(output).unwrap().parameters.into_iter();
        parameters.filter_map(|(name, is_required)| is_required.then_some(name)).collect()
    }

    #[test]
    fn a_resource_agent_requires_only_the_parameters_without_which_it_fails() {
        let recorded = |agent: &str| recorded_output::read(&format!("70-cluster-off/metadata-{agent}.txt"));
        assert_eq!(required(&recorded("IPaddr2")), ["ip"]);
        assert_eq!(required(&recorded("Filesystem")), ["device", "directory"]);
        assert!(read_ocf(&recorded("pgsql")).unwrap().parameters.contains_key("pgdata"));
        assert!(read_ocf(&recorded("nosuch")).is_err());
        let stdout = "<resource-agent><parameter name='a' required='1'><content default='x'/></parameter>\
                      <parameter name='b' required='1'><deprecated/></parameter>\
                      <parameter name='c' required='1'><content default=''/></parameter></resource-agent>";
        assert_eq!(required(&Output { status: 0, stdout: stdout.into(), stderr: String::new() }), ["c"]);
    }
}
