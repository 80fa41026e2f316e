//! Writes the groups and constraints for the resources that are [`Leaving`].

use std::collections::BTreeSet;

use super::cib::{constraints, resource};
use super::leaving::{Leaving, PREFIX};
use super::meta::{pairs, set_meta};
use super::relations::Dependency;
use crate::model::{Relation, Role};
use crate::tools::xml::Element;

const TARGET_ROLE: &str = "target-role";

impl Leaving {
    /// The configuration to push for a change from `live` to `new`. A resource that `new` has again stops leaving.
    pub(super) fn added_to(&self, live: &Element, new: &Element) -> Element {
        let is_configured = |id: &str| new.child("resources").is_some_and(|all| resource(all, id).is_some());
        let is_removed = |member: &Element| member.name == "primitive" && !is_configured(member.id());
        let mut leaving = self.clone();
        for group in live.child("resources").into_iter().flat_map(|all| all.each("group")) {
            group.children.iter().filter(|it| is_removed(it)).for_each(|member| leaving.add(live, group.id(), member));
        }
        let Self { mut groups, mut orders } = leaving;
        for group in &mut groups {
            group.children.retain(|child| child.name != "primitive" || is_removed(child));
        }
        groups.retain(|group| group.child("primitive").is_some());
        let exists = |id: &str| is_configured(id) || groups.iter().any(|group| group.id() == id);
        let mut seen = BTreeSet::new();
        orders.retain(|order| {
            ["first", "then"].iter().all(|end| order.get(end).is_some_and(exists)) && seen.insert(order.id().to_owned())
        });
        let mut whole = new.clone();
        if !groups.is_empty() {
            whole.child_mut("resources").children.extend(groups);
            whole.child_mut("constraints").children.extend(orders);
        }
        whole
    }

    fn add(&mut self, live: &Element, service: &str, member: &Element) {
        let id = group_id(service);
        let index = self.groups.iter().position(|group| group.id() == id).unwrap_or_else(|| {
            let meta = pairs("meta_attributes", &format!("{id}-meta"), [(TARGET_ROLE, Role::Stopped.word())]);
            self.groups.push(Element::new("group").with("id", &id).with_children(meta));
            self.groups.len() - 1
        });
        let mut member = member.clone();
        // The role of a member overrides that of its group.
        set_meta(&mut member, "", &[(TARGET_ROLE, "")]);
        self.groups[index].children.push(member);
        self.orders.extend(orders(live, service));
    }
}

fn group_id(service: &str) -> String {
    format!("{PREFIX}{service}")
}

/// The removed resources stop before those that they may use, and before new ones that may need their port or address.
fn orders(live: &Element, service: &str) -> Vec<Element> {
    let id = group_id(service);
    let order = |then: &str, action: &str| {
        Element::new("rsc_order")
            .with("id", format!("{id}-before-{action}-of-{then}"))
            .with("kind", "Optional")
            .with("symmetrical", "false")
            .with("first", &id)
            .with("first-action", "stop")
            .with("then", then)
            .with("then-action", action)
    };
    let needed = constraints(live).filter_map(Dependency::of);
    let needed = needed.filter(|it| it.dependent == service && it.relation == Relation::After);
    let of_needed = needed.flat_map(|it| [order(it.other, "stop"), order(&group_id(it.other), "stop")]);
    of_needed.chain([order(service, "stop"), order(service, "start")]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::xml;

    const TIMEOUT: &str = r#"<operations><op id="stop" name="stop" timeout="90s"/></operations>"#;

    fn configuration(groups: &[(&str, &[&str])], constraints: &str) -> Element {
        let member = |id: &&str| format!(r#"<primitive id="{id}">{TIMEOUT}</primitive>"#);
        let group = |(id, members): &(&str, &[&str])| {
            format!(r#"<group id="{id}">{}</group>"#, members.iter().map(member).collect::<String>())
        };
        let resources: String = groups.iter().map(group).collect();
        let text = format!("<c><resources>{resources}</resources><constraints>{constraints}</constraints></c>");
        Element::of(xml::parse(&text).unwrap().root_element())
    }

    /// What a later query reads after a push.
    fn pushed(leaving: &Leaving, live: &Element, new: &Element) -> Leaving {
        let mut whole = leaving.added_to(live, new);
        let read = Leaving::take(&mut whole);
        assert_eq!(&whole, new);
        read
    }

    fn order_ids(leaving: &Leaving) -> Vec<String> {
        leaving.orders.iter().map(|it| it.id().replace(PREFIX, "~")).collect()
    }

    #[test]
    fn removed_resources_keep_their_order_and_timeouts_until_they_come_back() {
        let after = r#"<rsc_order id="after" first="files" then="app"/>"#;
        let live = configuration(&[("files", &["disk", "nfs", "ip"]), ("app", &["mount", "server"])], after);
        let new = configuration(&[("files", &["disk", "ip"])], "");
        let leaving = pushed(&Leaving::default(), &live, &new);
        assert_eq!(leaving.resources().collect::<Vec<_>>(), ["nfs", "mount", "server"]);
        assert!(leaving.groups.iter().all(|it| super::super::meta(it, TARGET_ROLE) == Some("Stopped")));
        assert_eq!(leaving.groups[1].to_string().matches("90s").count(), 2);
        let of_files = ["~files-before-stop-of-files", "~files-before-start-of-files"];
        assert_eq!(
            order_ids(&leaving),
            [of_files, ["~app-before-stop-of-files", "~app-before-stop-of-~files"]].concat()
        );

        assert_eq!(pushed(&leaving, &new, &new), leaving);
        assert_eq!(pushed(&leaving, &new, &live), Leaving::default());
        let with_nfs = pushed(&leaving, &new, &configuration(&[("files", &["disk", "nfs", "ip"])], ""));
        assert_eq!(order_ids(&with_nfs), ["~app-before-stop-of-files"]);
    }
}
