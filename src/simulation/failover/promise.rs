//! Whenever `status` reports that a service can fail over, each failure that it names ends in a failover.

use std::sync::atomic::{AtomicU64, Ordering};

use super::cluster::Cluster;
use super::damage;
use super::shapes::SHAPES;
use crate::model::{FailoverStatus, Health, Status};
use crate::simulation::seeds::{Rng, check_seeds, for_each_number};
use crate::simulation::{failed_seeds, node};
use crate::transport::simulated::Machine;
use crate::view::{self, TextStyle};

fn verdicts(status: &Status) -> &[FailoverStatus] {
    status.manager.as_ref().map_or(&[], |manager| &manager.failover)
}

/// Causes each failure that `status` names in a copy of the cluster, for each node that it reports as ready.
fn check_promises(cluster: &Cluster, status: &Status) -> Result<(), String> {
    let Some(owner) = status.manager.as_ref().and_then(|manager| manager.services[0].owner.as_deref()) else {
        return Ok(());
    };
    let (failed, before): (Machine, _) = (node(owner), cluster.sim.world().clone());
    let mut first_choices = [None, None];
    for verdict in verdicts(status).iter().filter(|verdict| verdict.ready == Some(true)) {
        let promised = Machine::from(&verdict.node);
        for &failure in &verdict.covers {
            let first_choice = first_choices[failure as usize]
                .get_or_insert_with(|| cluster.take_over(&mut before.clone(), &failed, failure));
            let mut taker = first_choice.clone();
            if taker.as_ref().is_some_and(|taker| *taker != promised) {
                // Pacemaker prefers a third node. The promised node is next if the start fails there.
                let mut world = before.clone();
                for (_, other) in world.nodes.iter_mut().filter(|(name, _)| **name != promised) {
                    other.broken.insert("db-ip".to_owned(), "simulated failure".to_owned());
                }
                taker = cluster.take_over(&mut world, &failed, failure);
            }
            if taker.as_ref() != Some(&promised) {
                let text = view::status::status(status, None, TextStyle::plain());
                return Err(format!("{promised} did not take over after a {} of {failed}\n{text}", failure.word()));
            }
        }
    }
    Ok(())
}

#[test]
fn an_undamaged_cluster_can_fail_over_and_does() {
    for_each_number(SHAPES.len() as u64, |number| {
        let (shape, covers) = SHAPES[usize::try_from(number).expect("it is an index")];
        let cluster = shape.deployed();
        let status = cluster.status();
        let is_right = |verdict: &FailoverStatus| verdict.ready == Some(true) && verdict.covers == covers;
        let are_right = !verdicts(&status).is_empty() && verdicts(&status).iter().all(is_right);
        assert!(are_right && status.health == Health::Healthy, "{shape:?}\n{}", cluster.status_text());
        if let Err(message) = check_promises(&cluster, &status) {
            panic!("{shape:?}: {message}");
        }
    });
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_damaged_cluster_fails_over_whenever_status_reports_that_it_can() {
    static SEEDS: AtomicU64 = AtomicU64::new(0);
    static READY: AtomicU64 = AtomicU64::new(0);
    static NOT_READY: AtomicU64 = AtomicU64::new(0);
    let name = "a_damaged_cluster_fails_over_whenever_status_reports_that_it_can";
    check_seeds(20, failed_seeds::FAILOVER, name, |seed| {
        let mut rng = Rng::new(seed);
        let (shape, _) = *rng.pick(SHAPES);
        let cluster = shape.deployed();
        let damages = damage::cause(&mut rng, &cluster);
        let status = cluster.status();
        let has = |ready| u64::from(verdicts(&status).iter().any(|verdict| verdict.ready == Some(ready)));
        SEEDS.fetch_add(1, Ordering::Relaxed);
        READY.fetch_add(has(true), Ordering::Relaxed);
        NOT_READY.fetch_add(has(false), Ordering::Relaxed);
        check_promises(&cluster, &status).map_err(|message| format!("{shape:?} {damages:?}: {message}"))
    });
    // A status that never promises a failover would also pass.
    let [seeds, ready, not_ready] = [&SEEDS, &READY, &NOT_READY].map(|count| count.load(Ordering::Relaxed));
    assert!(ready.min(not_ready) >= seeds / 10, "of {seeds} clusters, {ready} are ready and {not_ready} are not");
}
