//! Finds the sets of states in which a fair execution can stay for ever: deadlocks and livelocks.

use crate::event::{Class, Event};
use crate::state::Side;

/// A set of events, each on a side. It has no room for faults.
#[derive(Clone, Copy, Default)]
pub struct Events(u64);

const _: () = assert!(Event::LosesPower as u32 * 2 <= u64::BITS);

impl Events {
    pub const ALL: Self = Self(u64::MAX);

    pub fn insert(&mut self, event: Event, side: Side) {
        self.0 |= 1 << (event as u8 * 2 + side as u8);
    }
}

#[derive(Clone, Copy)]
pub struct Edge {
    pub target: u32,
    pub event: Event,
    pub side: Side,
}

/// The states that need the same number of faults. No cycle leaves them, because only a fault leads to a later level.
#[derive(Default)]
pub struct Graph {
    edges: Vec<Edge>,
    /// For each state, the end of its edges.
    ends: Vec<u32>,
    /// For each state, the possible events that a fair execution cannot put off for ever.
    due: Vec<Events>,
}

const UNSEEN: u32 = 0;
const DONE: u32 = u32::MAX;

impl Graph {
    pub fn add_edge(&mut self, edge: Edge) {
        self.edges.push(edge);
    }

    /// Ends the edges of the next state.
    pub fn add_state(&mut self, due: Events) {
        self.ends.push(u32::try_from(self.edges.len()).expect("the graph fits in memory"));
        self.due.push(due);
    }

    fn edges(&self, state: usize) -> &[Edge] {
        let start = state.checked_sub(1).map_or(0, |previous| self.ends[previous]);
        &self.edges[start as usize..self.ends[state] as usize]
    }

    /// Returns a trap that consists of `inside` states and contains a `bad` one.
    pub fn find_trap(
        &self,
        with_repairs: bool,
        inside: impl Fn(usize) -> bool,
        bad: impl Fn(usize) -> bool,
    ) -> Option<Vec<usize>> {
        let inside: Vec<bool> = (0..self.ends.len()).map(inside).collect();
        let follows =
            |edge: &Edge| inside[edge.target as usize] && (with_repairs || edge.event.class() != Class::Repair);
        // Repairs come last among the events.
        let counted = if with_repairs { u64::MAX } else { (1 << (Event::Boots as u8 * 2)) - 1 };
        // Tarjan's algorithm for strongly connected components, without recursion.
        let mut low = vec![UNSEEN; inside.len()];
        let (mut stack, mut path) = (Vec::new(), Vec::new());
        for root in (0..inside.len()).filter(|&state| inside[state]) {
            if low[root] == UNSEEN {
                path.push((root, 0, 0));
            }
            while let Some((state, visited, position)) = path.last_mut() {
                let state = *state;
                if low[state] == UNSEEN {
                    stack.push(state);
                    *position = u32::try_from(stack.len()).expect("the graph fits in memory");
                    low[state] = *position;
                }
                if let Some(edge) = self.edges(state).get(*visited) {
                    let target = edge.target as usize;
                    if follows(edge) && low[target] == UNSEEN {
                        path.push((target, 0, 0));
                        continue;
                    } else if follows(edge) {
                        low[state] = low[state].min(low[target]);
                    }
                    *visited += 1;
                    continue;
                }
                if low[state] == *position {
                    let start = *position as usize - 1;
                    let component = &stack[start..];
                    let stays = |edge: &Edge| follows(edge) && low[edge.target as usize] != DONE;
                    if self.neglected(component, stays) & counted == 0 && component.iter().any(|&state| bad(state)) {
                        return Some(component.to_vec());
                    }
                    stack.drain(start..).for_each(|state| low[state] = DONE);
                }
                path.pop();
            }
        }
        None
    }

    /// The events that are due in all states of a component, and always leave it.
    fn neglected(&self, component: &[usize], stays: impl Fn(&Edge) -> bool) -> u64 {
        let (mut always_due, mut taken) = (u64::MAX, Events::default());
        for &state in component {
            always_due &= self.due[state].0;
            for edge in self.edges(state).iter().filter(|edge| stays(edge)) {
                taken.insert(edge.event, edge.side);
            }
        }
        always_due & !taken.0
    }
}
