//! Finds the bottleneck of each benchmark workload, and suggests changes to the spec that would help.

use super::parameters::BenchSetup;
use crate::bench::testbed::Sample;
use crate::desired::Volume;
use crate::model::{Bottleneck, Comparison, Spread, Workload, WriteLatency};
use crate::tools::gluster_options;

/// The ratio of volume speed to local disk speed at or above which the volume is not the bottleneck.
const AS_FAST_AS_LOCAL: f64 = 0.8;
/// The utilization (0 to 1) at or above which a processor or a network interface counts as saturated.
const SATURATED: f64 = 0.85;
/// The fraction of processor time in iowait at or above which a workload counts as disk-bound.
const WAITS_FOR_DISK: f64 = 0.1;

pub(super) fn compare(
    workload: Workload,
    on_volume: &[Sample],
    on_disk: &[Sample],
    latency: WriteLatency,
) -> Comparison {
    let [replicated, local] = [on_volume, on_disk].map(|samples| samples.iter().map(|it| it.rate).collect::<Spread>());
    let ratio = replicated.median / local.median;
    let load = |of: fn(&Sample) -> f64| on_volume.iter().map(of).collect::<Spread>().median;
    let limit = if load(|sample| sample.network) >= SATURATED {
        Bottleneck::Network
    } else if load(|sample| sample.processor) >= SATURATED {
        Bottleneck::Processor
    } else if ratio < AS_FAST_AS_LOCAL {
        slowest_part(workload, latency)
    } else if load(|sample| sample.iowait) >= WAITS_FOR_DISK || syncs_often(workload) {
        Bottleneck::Disk
    } else {
        Bottleneck::Processor
    };
    Comparison { workload, unit: workload.unit(), replicated, local, ratio, limit }
}

/// The bottleneck of a latency-bound workload: whichever of disk, network and FUSE adds most to the write latency.
fn slowest_part(workload: Workload, latency: WriteLatency) -> Bottleneck {
    let network_ms = latency.network_ms.unwrap_or_default();
    if syncs_often(workload) && latency.disk_ms > latency.fuse_ms().max(network_ms) {
        Bottleneck::Disk
    } else if network_ms > latency.fuse_ms() {
        Bottleneck::Network
    } else {
        Bottleneck::Fuse
    }
}

fn syncs_often(workload: Workload) -> bool {
    matches!(workload, Workload::ReadWrite | Workload::SmallFiles)
}

pub(super) fn advice(setup: &BenchSetup, volume: &Volume, results: &[Comparison]) -> Vec<String> {
    let is_limit = |limit| results.iter().any(|result| result.limit == limit);
    let mut advice: Vec<String> =
        setup.suggested_settings.iter().cloned().chain(profile_advice(setup, volume)).collect();
    let can_have_image = volume.replica.is_some_and(|count| count <= 3 && volume.bricks.len() == volume.set_size());
    if let Some(mount) = setup.plain_mount.as_ref().filter(|_| can_have_image && is_limit(Bottleneck::Fuse)) {
        advice.push(format!("add `image: {{size: ...}}` to mount {mount}, which avoids most requests to FUSE"));
    }
    let cache = setup.testbed.capacity.cache_size;
    let is_slow = |result: &Comparison| result.workload == Workload::ReadAfterWrites && result.ratio < AS_FAST_AS_LOCAL;
    if let Some(setting) = setup.testbed.server.as_ref().map(|server| server.cache_setting)
        && setup.size_mib > cache
        && results.iter().any(is_slow)
    {
        advice.push(format!(
            "if your application often uses more than {cache} MiB of data, raise `{setting}` in `settings`"
        ));
    }
    if is_limit(Bottleneck::Network) {
        advice.push("use a faster network for `addresses.storage` of the nodes".to_owned());
    }
    if is_limit(Bottleneck::Disk) {
        advice.push(format!("put the `bricks` of volume {} on faster disks", setup.volume));
    }
    advice
}

fn profile_advice(setup: &BenchSetup, volume: &Volume) -> Option<String> {
    // The client of an image ignores the options of a profile.
    setup.plain_mount.as_ref()?;
    let (name, options) = (&setup.volume, volume.configured_options());
    let has = |(option, value): &(&str, &str)| {
        options.get(*option).is_some_and(|configured| gluster_options::same(option, configured, value))
    };
    if let Some((profile, faster)) = setup.testbed.server.as_ref().map(|server| server.profile) {
        let advice = format!("write `profile: {profile}` for volume {name}, which makes commits faster");
        return (!faster.iter().all(has)).then_some(advice);
    }
    let advice = format!("the `profile` of volume {name} turns off caches; remove it if the volume has no database");
    (volume.profile.is_some() && has(&("performance.write-behind", "off"))).then_some(advice)
}

#[cfg(test)]
mod tests {
    use super::*;

    const IDLE: Sample = Sample { rate: 40.0, processor: 0.3, iowait: 0.0, network: 0.1 };

    fn limit(workload: Workload, on_volume: Sample, (disk_ms, network_ms): (f64, f64)) -> Bottleneck {
        let latency = WriteLatency { total_ms: 10.0, disk_ms, network_ms: Some(network_ms) };
        compare(workload, &[on_volume], &[Sample { rate: 100.0, ..IDLE }], latency).limit
    }

    #[test]
    fn a_saturated_resource_is_the_limit() {
        assert_eq!(limit(Workload::WriteLargeFile, Sample { network: 0.94, ..IDLE }, (1.0, 1.0)), Bottleneck::Network);
        assert_eq!(limit(Workload::ReadOnly, Sample { processor: 0.99, ..IDLE }, (1.0, 1.0)), Bottleneck::Processor);
    }

    #[test]
    fn on_an_idle_node_the_slowest_part_of_a_request_is_the_limit() {
        assert_eq!(limit(Workload::ReadWrite, IDLE, (1.0, 1.0)), Bottleneck::Fuse);
        assert_eq!(limit(Workload::ReadWrite, IDLE, (1.0, 6.0)), Bottleneck::Network);
        assert_eq!(limit(Workload::ReadWrite, IDLE, (6.0, 1.0)), Bottleneck::Disk);
        assert_eq!(limit(Workload::Load, IDLE, (6.0, 1.0)), Bottleneck::Fuse, "a load rarely syncs");
    }

    #[test]
    fn the_volume_is_not_the_limit_if_the_local_disk_is_no_faster() {
        let fast = Sample { rate: 95.0, ..IDLE };
        assert_eq!(limit(Workload::ReadOnly, fast, (1.0, 1.0)), Bottleneck::Processor);
        assert_eq!(limit(Workload::ReadOnly, Sample { iowait: 0.4, ..fast }, (1.0, 1.0)), Bottleneck::Disk);
    }
}
