//! The settings, units, logs, networks and images that a removed service can have on a node.

use std::time::Duration;

use super::record::StorageRecord;
use super::storage::{absent_services, stays};
use crate::desired::MountState;
use crate::desired::rules::services::all_resources;
use crate::features::containers::images::wanted::{application_repository, container_repository};
use crate::features::{mariadb, nfs, proxy, samba};
use crate::model::{
    Command, Difference, NodeName, Output, Program, Query, ReadError, Script, ServiceName, human_size, script,
};
use crate::observed::PlanContext;
use crate::plan::roles::PlanRoles;
use crate::tools::node::installation::UNITS;
use crate::tools::pacemaker::Cib;
use crate::tools::xml::Element;
use crate::tools::{field, node, rows, succeeded};

const QUERY: Script = script!("query-leftovers", "scripts/images.sh", "scripts/query-leftovers.sh");
const REMOVE: Script = script!("remove-leftovers", "scripts/images.sh", "scripts/remove-leftovers.sh");
const NETWORK_PREFIX: &str = "bricklayer-";

#[derive(Clone, Debug, Default)]
pub(super) struct Leftovers {
    /// Each with its kind, as the scripts name it, in the order of deletion.
    items: Vec<(String, String)>,
    /// Each image that nothing else uses, with its size.
    images: Vec<String>,
}

impl Leftovers {
    /// `record` is that of its storage, if that is deleted too. `None` while they are unknown.
    pub(super) fn observed(
        cx: &PlanContext<'_>,
        cib: &Cib,
        (service, node): (&ServiceName, &NodeName),
        record: Option<&StorageRecord>,
    ) -> Option<Self> {
        let is_removed = |id: &str| absent_services(cx.spec).any(|it| it.as_str() == id && !stays(cib, it));
        let groups = cib.configuration.child("resources").into_iter().flat_map(|it| &it.children);
        let kept: Vec<&Element> = groups.filter(|it| !is_removed(it.id())).collect();
        let mut candidates: Vec<(&str, String)> = Vec::new();
        let mut generated = Vec::from(mariadb::paths_of(service));
        candidates.extend(PlanRoles::get().leftovers.iter().flat_map(|source| source(service, record.is_some())));
        for server in [samba::single_server(service), nfs::single_server(cx.spec, service), proxy::single_server()] {
            let is_own = cx.query(node, &node::text_of(&server.owner.0));
            let is_own = is_own.known().and_then(Option::as_ref).is_some_and(|text| text.contains(&server.owner.1));
            let mut users = all_resources(cx.spec).filter(|it| (server.is_resource)(it.resource));
            if is_own
                && !has_unit(&kept, &server.paths[0])
                && !users.any(|it| cx.spec.eligible_nodes(it.service).contains(&node))
            {
                generated.extend(server.paths);
            }
        }
        let files = traces_of_files(service, &generated).into_iter().chain(generated);
        candidates.extend(files.map(|it| ("file", it)));
        candidates.extend(record.into_iter().flat_map(|it| of_storage(cx, service, it)));
        candidates.extend(containers_that_stay(cx, &kept).map(|it| ("keep", container_repository(it))));
        let arguments = [service.to_string(), application_repository(service)].into_iter();
        let arguments = arguments.chain(candidates.into_iter().map(|(kind, path)| format!("{kind}:{path}")));
        let query = Query { command: Command::reads(Program::Script(QUERY), arguments), read: Self::read };
        let mut found = cx.query(node, &query).known()?.clone();

        let services = cx.spec.present_services().map(|(name, _)| name.as_str());
        let others: Vec<&str> = services.chain(kept.iter().map(|it| it.id())).collect();
        found.items.retain(|(kind, name)| kind != "network" || !others.iter().any(|other| is_network_of(other, name)));
        Some(found)
    }

    fn read(output: &Output) -> Result<Self, ReadError> {
        succeeded(output, "coreutils")?;
        let mut found = Self::default();
        for [kind, name, source, bytes] in rows(&output.stdout)? {
            found.items.push((kind.to_owned(), name.to_owned()));
            found.images.extend(field(bytes)?.map(|bytes| format!("{source} ({})", human_size(bytes))));
        }
        Ok(found)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// What a plan lists. It omits what the next boot would delete anyway.
    pub(super) fn differences(&self) -> Vec<Difference> {
        let of_kinds = |kinds: &[&str]| {
            let items =
                self.items.iter().filter(|(kind, name)| kinds.contains(&kind.as_str()) && !name.starts_with("/run/"));
            items.map(|(_, name)| name.as_str()).collect::<Vec<_>>().join(", ")
        };
        let lists = [
            ("files", of_kinds(&["file"])),
            ("logs", of_kinds(&["log"])),
            ("mount point", of_kinds(&["folder"])),
            ("containers", of_kinds(&["container"])),
            ("networks", of_kinds(&["network"])),
            ("images", self.images.join(", ")),
        ];
        let listed = lists.into_iter().filter(|(_, list)| !list.is_empty());
        let listed = listed.map(|(field, list)| Difference::removed(field, list));
        listed.chain([Difference::ended("leftovers", "present")]).collect()
    }

    pub(super) fn remove(&self) -> Command {
        let arguments = self.items.iter().map(|(kind, name)| format!("{kind}:{name}"));
        Command::changes(Program::Script(REMOVE), arguments).within(Duration::from_secs(1800))
    }
}

/// The names of the resources `container` in the spec and in these groups. A removed service may no longer list its own.
fn containers_that_stay<'a>(cx: &PlanContext<'a>, groups: &'a [&Element]) -> impl Iterator<Item = &'a str> {
    let units = groups.iter().flat_map(|it| &it.children).filter_map(|it| it.get("type"));
    let deployed = units.filter_map(|it| {
        it.strip_prefix("bricklayer-container-")
            .or_else(|| Some(it.strip_prefix("bricklayer-compose-")?.split_once('@')?.1))
    });
    all_resources(cx.spec).filter_map(|it| Some(it.resource.short_form()?.name.as_str())).chain(deployed)
}

/// Whether one of these groups or resources in the CIB has the unit at `path`.
fn has_unit(groups: &[&Element], path: &str) -> bool {
    let name = path.trim_start_matches(UNITS).trim_end_matches(".service");
    let mut resources = groups.iter().flat_map(|group| group.children.iter().chain([*group]));
    resources.any(|it| it.get("type").is_some_and(|unit| unit.trim_end_matches(".service") == name))
}

/// What writing the `generated` files, and starting their units, has left. `containers` deletes those of an application.
fn traces_of_files(service: &ServiceName, generated: &[String]) -> Vec<String> {
    let of_application =
        [format!("/etc/bricklayer/compose/{service}"), format!("{UNITS}bricklayer-compose-{service}.service")];
    let mut traces = Vec::new();
    for path in generated.iter().chain(&of_application) {
        traces.push(format!("/var/backups/bricklayer{path}"));
        traces.extend(path.strip_prefix(UNITS).map(|unit| format!("/run/systemd/system/{unit}.d")));
    }
    for kind in ["compose", "mariadb", "nfs", "proxy", "samba"] {
        let note = |action| format!("/run/bricklayer/changed/{service}-{kind}.{action}");
        traces.extend(["nothing", "reload", "restart"].map(note));
    }
    traces
}

/// The network `a_b_c` can be `b_c` of service `a`, or `c` of service `a_b`.
fn is_network_of(service: &str, network: &str) -> bool {
    let rest = network.strip_prefix(NETWORK_PREFIX).and_then(|it| it.strip_prefix(service));
    rest.is_some_and(|it| it.is_empty() || it.starts_with('_'))
}

/// The volume has the name of the service.
fn of_storage(cx: &PlanContext<'_>, volume: &ServiceName, record: &StorageRecord) -> Vec<(&'static str, String)> {
    let dashed = |path: &str| path[1..].replace('/', "-");
    let below_image = format!("/run/bricklayer/image-{volume}");
    let mut logs = vec![format!("image-{volume}"), format!("lockstep-{volume}"), format!("glfsheal-{volume}")];
    logs.push(format!("{}-volume", dashed(&below_image)));
    logs.extend(record.brick.iter().map(|brick| format!("bricks/{}", dashed(brick.as_str()))));
    if !cx.spec.volumes.contains_key(format!("{volume}-repairs").as_str()) {
        logs.push(format!("image-{volume}-repairs"));
    }
    let mut all: Vec<_> = logs.into_iter().map(|it| ("log", format!("/var/log/glusterfs/{it}.log"))).collect();
    let state =
        [below_image, format!("/run/bricklayer/lockstep-{volume}"), format!("/var/lib/bricklayer/lockstep/{volume}")];
    all.extend(state.map(|it| ("file", it)));
    all.push(("file", format!("/run/bricklayer-lockstep-{volume}.version")));
    let of_gluster =
        ["/run/gluster/shd", "/run/gluster/vols", "/var/log/glusterfs/gfproxy", "/var/log/glusterfs/snaps"];
    all.extend(of_gluster.map(|folder| ("file", format!("{folder}/{volume}"))));
    all.push(("attribute", format!("healgate-{volume}")));
    let mut mounted = cx.spec.mounts.values().filter(|it| it.state == MountState::Mounted);
    if !mounted.any(|it| record.mount.contains(&it.path)) {
        // A path of the user's choice can be older than the service.
        let kind = if record.mount.as_str() == format!("/srv/{volume}") { "folder" } else { "immutable" };
        all.push((kind, record.mount.to_string()));
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_can_belong_to_each_service_whose_name_it_begins_with() {
        let owners = |network| ["wiki", "wiki_old", "wiki2"].map(|service| is_network_of(service, network));
        assert_eq!(owners("bricklayer-wiki_default"), [true, false, false]);
        assert_eq!(owners("bricklayer-wiki_old_default"), [true, true, false]);
        assert_eq!(owners("bricklayer-wiki2"), [false, false, true]);
        assert_eq!(owners("wiki_default"), [false; 3]);
    }
}
