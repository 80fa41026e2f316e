//! The databases of services: their servers, their data on each brick, and settings that are not in force.

use std::collections::{BTreeMap, BTreeSet};

use super::encryption;
use super::lookups::{self, access_file, settings_file};
use super::server::{self, Catalog, PortOwner, ServerPrograms, ServerState, Tuning};
use super::upgrade::platform::{self, StoredDatabase};
use crate::desired::resources::postgresql::Postgresql;
use crate::desired::{Mount, Resource, Service, Spec, pacemaker_ids};
use crate::model::{Difference, Next, NodeName, Observed, Query, Risk, ServiceName, UnknownReason};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::tools::pacemaker;

/// The `PostgreSQL` database of one service in the spec, with methods that query its state on the nodes.
pub(crate) struct Database<'a> {
    pub(crate) cx: &'a PlanContext<'a>,
    /// The name of the service that owns the database.
    pub(crate) name: &'a ServiceName,
    pub(crate) desired: &'a Postgresql,
    /// The nodes that may run the database.
    pub(crate) nodes: Vec<&'a NodeName>,
}

impl<'a> Database<'a> {
    pub(crate) fn all(cx: &'a PlanContext<'a>) -> impl Iterator<Item = Self> {
        let databases = lookups::all(cx.spec);
        databases.map(move |(name, service, desired)| Self {
            cx,
            name,
            desired,
            nodes: cx.spec.eligible_nodes(service),
        })
    }

    /// The ID of the server's resource in Pacemaker.
    pub(crate) fn resource_id(&self) -> String {
        resource_id(self.name, &self.cx.spec.services[self.name])
    }

    pub(crate) fn of_service(cx: &'a PlanContext<'a>, service: &ServiceName) -> Option<Self> {
        Self::all(cx).find(|database| database.name == service)
    }

    /// The package and paths of the `PostgreSQL` binaries on `node`, if known. Until a database is converted, it
    /// keeps those of its own version.
    pub(crate) fn programs(&self, node: &NodeName) -> Option<ServerPrograms> {
        let (seen, stored) = (self.cx.node_facts(node), StoredDatabase::observed(self.cx, self.name));
        let facts = seen.known()?;
        let awaits_release = || platform::awaits_release(self.cx, (self.name, self.desired), facts);
        stored
            .and_then(|stored| ServerPrograms::installed(facts, stored.version))
            .or_else(|| ServerPrograms::newest(facts).filter(|_| awaits_release()))
            .or_else(|| ServerPrograms::of(facts, self.desired.version))
    }

    /// The programs with which Pacemaker runs the database: those of its own version, if a node has them.
    pub(crate) fn own_programs(&self) -> Option<ServerPrograms> {
        let version = StoredDatabase::observed(self.cx, self.name).map(|stored| stored.version);
        self.nodes.iter().filter_map(|node| self.programs(node)).min_by_key(|programs| programs.version != version)
    }

    /// The mount that holds the data directory, and the rest of the path below it.
    pub(crate) fn mount(&self) -> Option<(&'a Mount, &'a str)> {
        self.cx.spec.data_mount(&self.desired.data_dir)
    }

    /// The state of the `PostgreSQL` server on `node`, if known.
    pub(crate) fn server(&self, node: &NodeName) -> Option<ServerState> {
        let programs = self.programs(node)?;
        let mut files = vec![settings_file(self.name), access_file(self.name)];
        files.extend(encryption::file(self.cx));
        let query = server::server(&programs, self.desired.port, &self.desired.data_dir, &files);
        self.cx.query(node, &query).known().cloned()
    }

    /// Why the server would not start on `node` with `text` as its `postgresql.conf`.
    pub(crate) fn settings_error(
        &self,
        node: &NodeName,
        programs: &ServerPrograms,
        text: &str,
    ) -> Observed<Option<String>> {
        let replica = self.mount().and_then(|(mount, below)| {
            // Without redundancy, a file can be on any brick.
            let volume = self.cx.spec.volumes.get(&mount.volume).filter(|it| it.bricks.len() == it.set_size())?;
            let brick = volume.bricks.iter().find(|brick| brick.node == *node && !mount.uses_image())?;
            Some(mount.on_brick(&brick.path, below))
        });
        self.cx.query(node, &server::settings_error(programs, text, replica.as_deref()))
    }

    /// The settings, roles and databases that the server on `node` reports.
    pub(crate) fn catalog(&self, node: &NodeName, programs: &ServerPrograms) -> Observed<Catalog> {
        let (desired, file) = (self.desired, settings_file(self.name));
        self.cx.query(node, &server::catalog(programs, desired.port, &desired.data_dir, &file))
    }

    /// The inputs for automatic `PostgreSQL` tuning, from the eligible node with the least memory per database. Fails
    /// until all eligible nodes have answered.
    pub(crate) fn tuning(&self) -> Result<Tuning, UnknownReason> {
        let has_prewarm = self.nodes.iter().all(|node| self.programs(node).is_some_and(|it| it.has_prewarm()));
        let on_node = |node: &&NodeName| {
            let memory_mb = match self.cx.node_facts(node) {
                Observed::Known(facts) => facts.memory_kib / 1024,
                Observed::Pending(condition) => return Err(UnknownReason::Unavailable(condition.to_string())),
                Observed::Unknown(why) => return Err(why),
            };
            let databases = Self::all(self.cx).filter(|database| database.nodes.contains(node)).count() as u64;
            Ok(Tuning { node: (*node).clone(), memory_mb, databases, has_prewarm })
        };
        let candidates: Vec<Tuning> = self.nodes.iter().map(on_node).collect::<Result<_, _>>()?;
        let smallest = candidates.into_iter().min_by_key(Tuning::share_mb);
        smallest.ok_or_else(|| UnknownReason::Unavailable(format!("no node may run service {}", self.name)))
    }

    /// A message that suggests tuned values for settings of the running server that are far from them. Skips settings
    /// that the spec sets.
    pub(crate) fn suggested_settings(&self) -> Option<String> {
        let is_owner = |node: &&&NodeName| self.server(node).is_some_and(|server| server.runs == PortOwner::Ours);
        let node = self.nodes.iter().find(is_owner)?;
        let catalog = self.catalog(node, &self.programs(node)?);
        let Catalog { sizes_mb, settings, .. } = catalog.known()?;
        let libraries = settings.get(server::PRELOAD_LIBRARIES).map(|setting| setting.in_force.as_str());
        let mut suggestions = self.tuning().ok()?.suggestions(sizes_mb, libraries);
        suggestions.retain(|setting| !self.desired.sets(setting.name));
        let settings: Vec<String> = suggestions.iter().map(|it| format!("{}: {}", it.name, it.value)).collect();
        (!settings.is_empty()).then(|| {
            let (name, settings) = (self.name, settings.join(", "));
            format!("the database of service {name} is not tuned for its nodes; add to its `settings`: {{{settings}}}")
        })
    }

    /// The `PostgreSQL` system identifier saved in the CIB. `None` if none is saved, or while Pacemaker is off.
    pub(crate) fn saved_identifier(&self) -> Result<Option<String>, UnknownReason> {
        match PacemakerState::observed(self.cx) {
            Observed::Known(pacemaker) => {
                Ok(pacemaker.cib.meta(self.name.as_str(), pacemaker::DATABASE).map(str::to_owned))
            }
            Observed::Pending(_) => Ok(None),
            Observed::Unknown(why) => Err(why),
        }
    }
}

/// The ID in Pacemaker of the server of a service with a database.
pub(crate) fn resource_id(name: &ServiceName, service: &Service) -> String {
    let is_server = |resource: &Resource| matches!(resource, Resource::Postgresql(_));
    let index = service.resources.iter().position(is_server).unwrap_or_default();
    pacemaker_ids::members(name, service).swap_remove(index)
}

/// The state of a `PostgreSQL` data directory on each brick of its volume.
pub(crate) struct DataOnBricks {
    pub(crate) dirs: Vec<(NodeName, server::DataDir)>,
    /// Why the `PostgreSQL` data directory could not be inspected on some brick, if so.
    pub(crate) unknown: Option<UnknownReason>,
}

/// Inspects the data directory at the relative path `below` on each brick of `mount`. `None` while queries are
/// pending.
pub(crate) fn data_on_bricks(cx: &PlanContext<'_>, mount: &Mount, below: &str) -> Option<DataOnBricks> {
    let mut dirs = Vec::new();
    let mut unknown = None;
    let mut is_queried = false;
    let queries = cx.of_spec(queries);
    for brick in &cx.spec.volumes.get(&mount.volume)?.bricks {
        match cx.query(&brick.node, &queries[&brick.node]) {
            Observed::Known(seen) => match seen.get(&mount.on_brick(&brick.path, below)) {
                Some(dir) => dirs.push((brick.node.clone(), dir.clone())),
                None => {
                    unknown = Some(UnknownReason::Unreadable(
                        brick.node.clone(),
                        format!("no information about {}", brick.path),
                    ));
                }
            },
            Observed::Pending(condition) => unknown = Some(UnknownReason::Unavailable(format!("not yet: {condition}"))),
            Observed::Unknown(UnknownReason::NotAsked) => is_queried = true,
            Observed::Unknown(why) => unknown = Some(why),
        }
    }
    (!is_queried).then_some(DataOnBricks { dirs, unknown })
}

/// For each node, the query that inspects all `PostgreSQL` data directories on its bricks.
fn queries(spec: &Spec) -> BTreeMap<NodeName, Query<BTreeMap<String, server::DataDir>>> {
    let mut paths: BTreeMap<NodeName, BTreeSet<String>> = BTreeMap::new();
    for (.., database) in lookups::all(spec) {
        let Some((mount, below)) = spec.data_mount(&database.data_dir) else { continue };
        for brick in spec.volumes.get(&mount.volume).into_iter().flat_map(|volume| &volume.bricks) {
            paths.entry(brick.node.clone()).or_default().insert(mount.on_brick(&brick.path, below));
        }
    }
    paths.into_iter().map(|(node, paths)| (node, server::databases(paths))).collect()
}

/// The identifier of the database of `service`: the one that Pacemaker's configuration keeps, or else the one on the
/// bricks. A saved identifier is never replaced by that of another database on the bricks.
pub(crate) fn identifier(cx: &PlanContext<'_>, service: &ServiceName) -> Option<String> {
    let database = Database::of_service(cx, service)?;
    if let Ok(Some(saved)) = database.saved_identifier() {
        return Some(saved);
    }
    let (mount, below) = database.mount()?;
    let data = data_on_bricks(cx, mount, below)?;
    let mut identifiers = data.dirs.into_iter().filter_map(|(_, dir)| dir.identifier);
    let first = identifiers.next()?;
    identifiers.all(|identifier| identifier == first).then_some(first)
}

/// The `PostgreSQL` settings that await a server restart, with their running and configured values. `changes` are
/// planned edits that are not in the settings file yet.
pub(crate) fn settings_awaiting_restart(catalog: &Catalog, changes: &[Difference]) -> Vec<Difference> {
    let mut waiting = BTreeMap::new();
    for (name, setting) in &catalog.settings {
        if let Some(value) = &setting.waiting {
            waiting.insert(name.clone(), value.as_str());
        }
    }
    for Difference { field, to, .. } in changes {
        let name = field.to_ascii_lowercase();
        if catalog.settings.contains_key(&name) {
            waiting.insert(name, to.as_deref().unwrap_or("default"));
        }
    }
    let in_force = |name: &String| catalog.settings[name].in_force.as_str();
    let differs = waiting.into_iter().filter(|(name, value)| in_force(name) != *value);
    differs.map(|(name, value)| Difference::changed(&name, in_force(&name), value)).collect()
}

/// A message for each setting of a running server that is not in force.
pub(crate) fn settings_not_in_force(cx: &PlanContext<'_>) -> Vec<String> {
    let mut messages = Vec::new();
    for database in Database::all(cx) {
        for node in &database.nodes {
            let Some(programs) = database.programs(node) else { continue };
            if database.server(node).is_none_or(|server| server.runs != PortOwner::Ours) {
                continue;
            }
            let catalog = database.catalog(node, &programs);
            if let Some(reason) = catalog.known().and_then(|catalog| catalog.rejected.as_ref()) {
                messages.push(format!("the database of service {} cannot start again: {reason}", database.name));
            }
            for (name, value) in catalog.known().into_iter().flat_map(|catalog| &catalog.overridden) {
                messages.push(format!(
                    "ALTER SYSTEM has set {name} of the database of service {} to `{value}`: to use the value of the \
                     spec, run `ALTER SYSTEM RESET {name}` and reload the server",
                    database.name
                ));
            }
            let awaiting_restart = catalog.known().map(|catalog| settings_awaiting_restart(catalog, &[]));
            for Difference { field, from, to, .. } in awaiting_restart.unwrap_or_default() {
                let (from, to) = (from.unwrap_or_default(), to.unwrap_or_default());
                messages.push(format!(
                    "{field} of the database of service {} is {from}, not {to}: {apply} restarts it",
                    database.name,
                    apply = cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]))
                ));
            }
        }
    }
    messages
}
