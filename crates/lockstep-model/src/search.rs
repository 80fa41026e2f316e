//! The breadth-first search. It visits all states that need no fault, then all that need one, and so on.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::hash::BuildHasher;
use std::ops::Range;

use crate::event::{Class, Transition};
use crate::hash::FastHash;
use crate::liveness::{Edge, Events, Graph};
use crate::model::Model;
use crate::properties::{broken_promise, is_healthy, is_writing};
use crate::scenario::Scenario;
use crate::state::State;
use crate::trace::Counterexample;

/// Checks everything that a scenario demands, and returns the number of states.
///
/// # Errors
///
/// A counterexample with the fewest faults.
pub fn check(model: &mut Model, scenario: Scenario) -> Result<usize, Counterexample> {
    search(model, scenario, false)
}

/// Checks only that no write is lost, no stale data is read, and clean replicas are equal.
///
/// # Errors
///
/// A counterexample with the fewest faults.
pub fn check_safety(model: &mut Model, scenario: Scenario) -> Result<usize, Counterexample> {
    search(model, scenario, true)
}

fn search(model: &mut Model, scenario: Scenario, only_safety: bool) -> Result<usize, Counterexample> {
    let (states, parents, ids) = Default::default();
    let mut search = Search { model, scenario, only_safety, states, parents, ids };
    for mut state in scenario.initial_states(search.model.omitted_safeguard) {
        state.normalize();
        search.visit(&state, None)?;
    }
    let mut level = 0..0;
    for _ in 0..=scenario.faults() {
        search.inject_faults(level.clone())?;
        let graph = search.complete_level(level.end)?;
        level = level.end..search.states.len();
        if !only_safety {
            search.check_liveness(&graph, level.start)?;
        }
    }
    Ok(search.states.len())
}

struct Search<'a> {
    model: &'a mut Model,
    scenario: Scenario,
    only_safety: bool,
    states: Vec<State>,
    /// An initial state is its own parent.
    parents: Vec<u32>,
    /// The keys are fingerprints, which need less memory than states.
    ids: HashMap<u64, u32, FastHash>,
}

fn narrow(id: usize) -> u32 {
    u32::try_from(id).expect("the states fit in memory")
}

impl Search<'_> {
    fn visit(&mut self, state: &State, parent: Option<usize>) -> Result<usize, Counterexample> {
        let id = self.states.len();
        match self.ids.entry(FastHash::default().hash_one(state)) {
            Entry::Occupied(known) => {
                let known = *known.get() as usize;
                assert!(self.states[known] == *state, "two states have the same fingerprint; change the hash");
                return Ok(known);
            }
            Entry::Vacant(new) => new.insert(narrow(id)),
        };
        self.states.push(*state);
        self.parents.push(narrow(parent.unwrap_or(id)));
        match broken_promise(state).or_else(|| self.scenario.violation(state).filter(|_| !self.only_safety)) {
            Some(problem) => Err(self.counterexample(problem, id, &[])),
            None => Ok(id),
        }
    }

    fn prompt_transition(&self, from: &State, found: &[Transition]) -> Option<Transition> {
        found.iter().find(|transition| self.scenario.is_prompt(from, transition) && transition.next != *from).copied()
    }

    fn inject_faults(&mut self, level: Range<usize>) -> Result<(), Counterexample> {
        let mut found = Vec::new();
        for id in level {
            let state = self.states[id];
            if self.scenario.counts_disturbances() {
                self.model.add_ordinary_transitions(&state, &mut found);
                if self.prompt_transition(&state, &found).is_some() {
                    found.clear();
                    continue;
                }
                found.retain(|transition| matches!(transition.event.class(), Class::Disturbance | Class::Timer));
            }
            self.model.add_faults(&state, &mut found);
            for transition in found.drain(..) {
                if transition.next != state && self.scenario.allows(&state, &transition) {
                    self.visit(&transition.next, Some(id))?;
                }
            }
        }
        Ok(())
    }

    /// Follows everything but faults from the states since `start`.
    fn complete_level(&mut self, start: usize) -> Result<Graph, Counterexample> {
        let (mut graph, mut found) = (Graph::default(), Vec::new());
        let mut id = start;
        while let Some(&state) = self.states.get(id) {
            self.model.add_ordinary_transitions(&state, &mut found);
            found.retain(|transition| transition.next != state && self.scenario.allows(&state, transition));
            let prompt = self.prompt_transition(&state, &found);
            if let Some(transition) = prompt {
                found.clear();
                found.push(transition);
            }
            let is_stalled = found.iter().all(|transition| transition.event.class() != Class::Progress);
            // A switch or a prompt event postpones other events. That must not excuse them.
            let is_switching = state.nodes.iter().any(|node| node.pending.is_some());
            let mut due = if is_switching || prompt.is_some() { Events::ALL } else { Events::default() };
            for Transition { event, side, next } in found.drain(..) {
                match event.class() {
                    Class::Progress | Class::Repair => due.insert(event, side),
                    Class::Timer if is_stalled => due.insert(event, side),
                    Class::Load => {}
                    _ if self.scenario.counts_disturbances() => continue,
                    _ => {
                        self.visit(&next, Some(id))?;
                        continue;
                    }
                }
                if let Some(target) = self.visit(&next, Some(id))?.checked_sub(start) {
                    graph.add_edge(Edge { target: narrow(target), event, side });
                }
            }
            graph.add_state(due);
            id += 1;
        }
        Ok(graph)
    }

    fn check_liveness(&mut self, graph: &Graph, start: usize) -> Result<(), Counterexample> {
        let states = &self.states[start..];
        let unhealthy = graph.find_trap(true, |_| true, |id| !is_healthy(&states[id]));
        let (problem, trap) = if let Some(trap) = unhealthy {
            ("the cluster never recovers, although all faults are repaired", trap)
        } else if let Some(trap) =
            graph.find_trap(false, |id| !is_writing(&states[id]), |id| self.scenario.demands_service(&states[id]))
        {
            ("the service stays down until a repair, although it could run", trap)
        } else {
            return Ok(());
        };
        let entry = trap.iter().min().expect("a trap has a state") + start;
        let trap: Vec<State> = trap.into_iter().map(|id| states[id]).collect();
        Err(self.counterexample(problem, entry, &trap))
    }

    fn counterexample(&mut self, problem: &'static str, last: usize, trap: &[State]) -> Counterexample {
        let parent = |&id: &usize| Some(self.parents[id] as usize).filter(|&parent| parent != id);
        let mut path: Vec<State> = std::iter::successors(Some(last), parent).map(|id| self.states[id]).collect();
        path.reverse();
        Counterexample::new(self.model, problem, &path, trap)
    }
}
