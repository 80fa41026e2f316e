//! Scenarios with Pacemaker: new clusters, and clusters that were created from an earlier spec and damaged since.

use std::sync::Arc;
use std::time::Duration;

use super::{RunSummary, Scenario, SharedResults};
use crate::desired::{Resource, Spec};
use crate::model::{Allow, Verdict};
use crate::simulation::cluster_gen;
use crate::simulation::harness::{Interference, RecordingTransport, with_paused_clock};
use crate::simulation::pacemaker_gen::{self, Damage, Edit, SpecTemplate};
use crate::simulation::seeds::Rng;
use crate::transport::simulated::{Simulated, World};

/// The time limit of one simulated `apply`. It is longer than anything that the operator waits for.
const LIMIT: Duration = Duration::from_secs(200);

impl Scenario {
    /// Blank machines and a spec with Pacemaker.
    pub fn with_pacemaker(seed: u64) -> Self {
        let spec = SpecTemplate::random(&mut Rng::new(seed), Edit::None).spec();
        Self { world: cluster_gen::blank([&spec]), spec, allow: Allow::all(), limit: LIMIT }
    }

    /// The same scenario with services that only mount their volumes. No database delays their first start.
    pub fn without_databases(mut self) -> Self {
        for service in self.spec.services.values_mut() {
            service.resources.retain(|resource| !matches!(resource, Resource::Postgresql(_)));
        }
        self
    }

    /// A Pacemaker cluster that was created from an earlier version of the spec and damaged since.
    pub fn damaged_with_pacemaker(seed: u64) -> Self {
        let mut rng = Rng::new(seed ^ 0xc10c);
        // Some mistakes show only with a certain combination, so these are always tried.
        let (edit, damage) = match seed % 14 {
            1 => (Edit::ClusterName, Damage::PacemakerStopped),
            3 => (Edit::DatabaseSettings, Damage::PackageRemoved),
            5 => (Edit::DatabaseSettings, Damage::RestartedWithoutNode),
            7 => (Edit::NodeAdded, Damage::NodeLost),
            9 => (Edit::DomainAdded, Damage::NodeJustLost),
            10 => (Edit::None, Damage::StaleReplica),
            11 => (Edit::FenceSecret, Damage::MaintenanceMode),
            12 => (Edit::ClusterName, Damage::None),
            13 => (Edit::ClusterNameAndToken, Damage::None),
            _ => (*rng.pick(&Edit::ALL), *rng.pick(&Damage::ALL)),
        };
        Self::edited_and_damaged(rng, edit, damage)
    }

    /// A Pacemaker cluster that gets a link monitor, which needs `arping`. In the random scenarios, the programs of
    /// agents are there before Pacemaker runs, so no step has to wait for them.
    pub fn with_new_link_monitor() -> Self {
        let mut scenario = Self::edited_and_damaged(Rng::new(0), Edit::None, Damage::None);
        for resource in scenario.spec.services.values_mut().flat_map(|service| &mut service.resources) {
            if let Resource::Ip(ip) = resource {
                ip.monitor_link = true;
            }
        }
        scenario
    }

    /// A Pacemaker cluster with a link monitor, whose nodes have lost `arping` and whose fence device has failed.
    pub fn without_arping() -> Self {
        let scenario = Self::with_new_link_monitor();
        let (_, world) = with_paused_clock(scenario.converge_without_fencing()).expect("there are no faults");
        let sim = Simulated::new(world);
        pacemaker_gen::damage(&mut Rng::new(0), &sim, &scenario.spec, Damage::FenceDeviceFailed);
        let mut world = sim.world().clone();
        world.nodes.values_mut().for_each(|node| drop(node.packages.remove("iputils-arping")));
        Self { world, ..scenario }
    }

    /// A Pacemaker cluster whose nodes have lost the secret of its fence device, which has failed.
    pub fn without_fence_secret() -> Self {
        let has_secret =
            |scenario: &Self| scenario.spec.fence_devices.values().any(|device| !device.secrets.is_empty());
        let mut failed =
            (0..100).map(|seed| Self::edited_and_damaged(Rng::new(seed), Edit::None, Damage::FenceDeviceFailed));
        let mut scenario = failed.find(has_secret).expect("some specs have a secret");
        for node in scenario.world.nodes.values_mut() {
            node.files.retain(|path, _| !path.starts_with("/etc/bricklayer/secrets/"));
        }
        scenario
    }

    /// A Pacemaker cluster whose service gets a failover domain, while systemd would start its database at boot.
    pub fn with_database_enabled_at_boot() -> Self {
        Self::edited_and_damaged(Rng::new(0), Edit::DomainAdded, Damage::DatabaseEnabledAtBoot)
    }

    fn edited_and_damaged(mut rng: Rng, edit: Edit, damage: Damage) -> Self {
        let template = SpecTemplate::random(&mut rng, edit);
        let (spec, earlier) = (template.spec(), template.before(edit).spec());
        let cluster = NewCluster::create(&template.before(edit), &spec).unwrap_or_else(|message| panic!("{message}"));
        let sim = Simulated::new(cluster.world.clone());
        pacemaker_gen::damage(&mut rng, &sim, &earlier, damage);
        let world = sim.world().clone();
        Self { spec, world, allow: Allow::all(), limit: LIMIT }
    }

    /// Applies the spec without faults. Fails if any node is fenced. Also returns the cluster.
    async fn converge_without_fencing(&self) -> Result<(RunSummary, World), String> {
        let sim = self.simulate();
        let transport = RecordingTransport::new(&sim, &self.spec);
        let report = self.apply_until_stable(&transport, &Interference::None).await?;
        let fenced = sim.world().fenced.clone();
        if !fenced.is_empty() {
            let message = format!("nodes were fenced without a reason: {fenced:?}");
            return Err(self.failure(&message, &transport.log().transcript()));
        }
        let world = sim.world().clone();
        Ok((self.summarize(&transport, report.verdict)?, world))
    }
}

/// A Pacemaker cluster that was created from blank machines, without faults.
pub struct NewCluster {
    pub scenario: Scenario,
    pub summary: RunSummary,
    world: World,
}

impl NewCluster {
    pub fn random(seed: u64) -> Result<Arc<Self>, String> {
        let template = SpecTemplate::random(&mut Rng::new(seed), Edit::None);
        Self::create(&template, &template.spec())
    }

    /// Creates a cluster, unless another seed has created it before. There are machines for all nodes of `later`, which
    /// will be applied next.
    fn create(template: &SpecTemplate, later: &Spec) -> Result<Arc<Self>, String> {
        // Many seeds need the same cluster.
        static CLUSTERS: SharedResults<(SpecTemplate, usize), Result<Arc<NewCluster>, String>> = SharedResults::new();
        let create = || {
            let spec = template.spec();
            let world = cluster_gen::blank([&spec, later]);
            let scenario = Scenario { spec, world, allow: Allow::all(), limit: LIMIT };
            let (summary, world) = with_paused_clock(scenario.converge_without_fencing())?;
            if summary.verdict != Verdict::UpToDate {
                return Err(scenario.failure("the cluster is not complete", &summary.transcript));
            }
            Ok(Arc::new(Self { scenario, summary, world }))
        };
        CLUSTERS.get_or_run((template.clone(), later.nodes.len()), create)
    }
}
