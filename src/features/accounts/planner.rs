//! Creates accounts before the packages, which would choose the next free ids.

use std::collections::{BTreeMap, BTreeSet};

use super::commands::{self, AccountEntry, AccountIds, NodeAccounts, Principal};
use super::{conflicts, lookups};
use crate::desired::database::DatabaseFiles;
use crate::desired::{Account, subjects};
use crate::model::{
    AbsPath, AccountName, Blocked, Cause, Condition, Difference, NodeName, Observed, Place, Sentence, Step, Subject,
    SubjectKind, SubjectState, UnknownReason, Verb,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;

fn subject(name: &str, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Account, name, node)
}

fn created(name: &str, node: &NodeName) -> Condition {
    subject(name, node).is(SubjectState::Created)
}

fn joined(name: &str, node: &NodeName) -> Condition {
    subject(name, node).is(SubjectState::Joined)
}

/// The conditions that `node` has the section `accounts`.
pub(super) fn in_place(cx: &PlanContext<'_>, node: &NodeName) -> impl Iterator<Item = Condition> {
    cx.spec.accounts.keys().flat_map(|name| [created(name.as_str(), node), joined(name.as_str(), node)])
}

pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    for node in cx.spec.nodes.keys() {
        let installation = subjects::node(node).step_id(Verb::Install);
        let packages = found.steps.iter().find(|step| step.id == installation).map(|step| step.provides.clone());
        let mut first: Vec<Condition> = cx.spec.accounts.keys().map(|name| created(name.as_str(), node)).collect();
        match lookups::observed(cx, node) {
            Some(Observed::Known(there)) => {
                let planner = AccountPlanner { cx, node, there: &there };
                planner.assess_declared(packages.as_deref().unwrap_or_default(), found);
                for (account, entry) in packages.iter().flat_map(|_| planner.inherited()) {
                    first.push(created(account.name(), node));
                    found.add_step(planner.create(&account, &entry));
                }
                found.steps.extend(planner.obstacles());
            }
            Some(Observed::Unknown(why)) if why != UnknownReason::NotAsked && !first.is_empty() && cx.answers(node) => {
                let summary = format!("query the accounts of {node}");
                let step = Blocked::new(Cause::Unknown, why.to_string(), "").step(
                    &subject("all", node),
                    Verb::Observe,
                    summary,
                );
                found.add_step(in_place(cx, node).fold(step, Step::provides));
            }
            _ => {}
        }
        for condition in &first {
            found.delay(condition, |step| step.id == installation);
        }
    }
}

pub(super) fn obstacles(cx: &PlanContext<'_>) -> Vec<Step> {
    let on_node = |node| Some(AccountPlanner { cx, node, there: lookups::observed(cx, node)?.known()? }.obstacles());
    cx.spec.nodes.keys().filter_map(on_node).flatten().collect()
}

struct AccountPlanner<'a> {
    cx: &'a PlanContext<'a>,
    node: &'a NodeName,
    there: &'a NodeAccounts,
}

impl AccountPlanner<'_> {
    fn obstacles(&self) -> Vec<Step> {
        let Self { cx, node, there } = *self;
        let of_ids = |(account, ids, _)| {
            conflicts::of_ids(cx.spec, node, there, &account, ids).map(|blocked| (account, blocked))
        };
        let mut by_name = BTreeMap::new();
        for (account, blocked) in
            lookups::declared(cx.spec).filter_map(of_ids).chain(conflicts::undefined(cx, node, there))
        {
            let (name, summary) = (account.name(), Sentence::new(format!("check {account}")).on(node));
            let step = blocked.step(&subject(name, node), Verb::Check, summary).provides(created(name, node));
            by_name.entry(name.to_owned()).or_insert(step);
        }
        by_name.into_values().collect()
    }

    /// `packages` are the conditions for those that are missing, and can bring further groups.
    fn assess_declared(&self, packages: &[Condition], found: &mut Assessment) {
        let Self { cx, node, there } = *self;
        for (account, ids, settings) in lookups::declared(cx.spec) {
            let name = account.name();
            if there.ids(&account) == Some(ids) {
                found.met(created(name, node));
            } else if conflicts::of_ids(cx.spec, node, there, &account, ids).is_none() {
                found.add_step(self.create(&account, &self.entry(name, ids, settings)));
            }
            let is_member = |group: &str| there.members.get(group).is_some_and(|all| all.iter().any(|it| it == name));
            let groups: Vec<&str> =
                settings.groups.iter().map(AccountName::as_str).filter(|it| !is_member(it)).collect();
            if groups.is_empty() {
                found.met(joined(name, node));
            } else {
                found.add_step(packages.iter().cloned().fold(self.join(name, &groups), Step::requires));
            }
        }
    }

    fn entry(&self, name: &str, ids: AccountIds, settings: &Account) -> AccountEntry {
        let database = self.cx.spec.databases::<dyn DatabaseFiles>().find(|(_, database)| database.user() == name);
        let of_database = database.zip(self.cx.node_facts(self.node).known()).map(|((_, it), facts)| it.login(facts));
        let (home, shell) = of_database.unwrap_or(("/nonexistent", "/usr/sbin/nologin"));
        let text = |path: &Option<AbsPath>, default: &str| path.as_ref().map_or(default, AbsPath::as_str).to_owned();
        AccountEntry { ids, home: text(&settings.home, home), shell: text(&settings.shell, shell) }
    }

    /// The accounts that packages have created on the nodes that run services, and that this node can get too.
    fn inherited(&self) -> BTreeMap<Principal, AccountEntry> {
        let Self { cx, node, there } = *self;
        let mut all = BTreeMap::new();
        for (name, service) in cx.spec.present_services().filter(|(_, it)| cx.spec.eligible_nodes(it).contains(&node)) {
            let pacemaker = PacemakerState::observed(cx);
            let owner = pacemaker.known().and_then(|it| cx.spec.nodes.get_key_value(it.state.owner(name.as_str())?));
            let Some(Observed::Known(active)) = owner.and_then(|(it, _)| lookups::observed(cx, it)) else { continue };
            let owners = lookups::owners(cx.spec, service, &active);
            all.extend(owners.iter().filter_map(|it| Some((it.clone(), active.entries.get(it)?.clone()))));
        }
        // Creating a user also creates its group.
        let mut names: BTreeSet<String> = cx.spec.accounts.keys().map(ToString::to_string).collect();
        all.retain(|account, entry| {
            there.ids(account).is_none()
                && conflicts::of_ids(cx.spec, node, there, account, entry.ids).is_none()
                && names.insert(account.name().to_owned())
        });
        all
    }

    fn create(&self, account: &Principal, entry: &AccountEntry) -> Step {
        let (name, node) = (account.name(), self.node);
        let summary = Sentence::new(format!("create {account}")).on(node);
        Step::run(&subject(name, node), Verb::Create, summary, Place::On(node.clone()), commands::create(name, entry))
            .because(Difference::new("ids", entry.ids.to_string()))
            .provides(created(name, node))
    }

    fn join(&self, user: &str, groups: &[&str]) -> Step {
        let (node, command) = (self.node, commands::join(user, &groups.join(",")));
        let summary = Sentence::new(format!("add user {user} to {}", groups.join(", "))).on(node);
        let step = Step::run(&subject(user, node), Verb::Join, summary, Place::On(node.clone()), command)
            .because(Difference::new("groups", groups.join(", ")))
            .provides(joined(user, node));
        let declared = groups.iter().chain([&user]).filter(|name| self.cx.spec.accounts.contains_key(**name));
        declared.map(|name| created(name, node)).fold(step, Step::requires)
    }
}
