//! Keeps the resources that a change removes in the CIB until they have stopped.
//!
//! Pacemaker stops a resource that is no longer configured in no order and within 20 s, and fences its node if that fails.
//! So the removed members of a group first go to a disabled group of their own, where they keep their order and their
//! timeouts. Planners do not see these groups: [`Leaving::take`] hides them, and each push adds them again.

use crate::tools::xml::Element;

/// The ID of each group and constraint of [`Leaving`] begins with this. The programs on the nodes have it too.
pub(super) const PREFIX: &str = "bricklayer-leaving-";

/// The disabled groups of removed resources, and the constraints that order their stops.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Leaving {
    pub(super) groups: Vec<Element>,
    pub(super) orders: Vec<Element>,
}

impl Leaving {
    pub(super) fn take(configuration: &mut Element) -> Self {
        let mut take = |name: &str| {
            let sections = configuration.children.iter_mut().filter(|section| section.name == name);
            sections.flat_map(|section| section.children.extract_if(.., |it| it.id().starts_with(PREFIX))).collect()
        };
        Self { groups: take("resources"), orders: take("constraints") }
    }

    pub fn resources(&self) -> impl Iterator<Item = &str> {
        self.groups.iter().flat_map(|group| group.each("primitive")).map(Element::id)
    }
}
