//! The text output of `bench`: a table that compares the volume with a local disk, and advice.

use super::status::write_table;
use super::text::{Paint, TextStyle, WrappedText, count};
use crate::model::{Benchmark, Bottleneck, Comparison, Effort, LoadTool, Side, Spread, Workload, WriteLatency};

#[must_use]
pub fn benchmark(benchmark: &Benchmark, style: TextStyle) -> String {
    let Benchmark { cluster, service, node, at: _, tool, size_mib, effort, results, write_latency, notes, advice } =
        benchmark;
    let Effort { runs, clients, seconds } = *effort;
    let load = match tool {
        LoadTool::Pgbench | LoadTool::Mariadb => format!("{tool}, {} for {seconds} s", count(clients.into(), "client")),
        LoadTool::Fio | LoadTool::Coreutils => tool.to_string(),
    };
    let mut page = WrappedText::new(style);
    page.paragraph(0, 2, &[(Paint::Strong, &format!("{cluster}: service {service} on {node}"))]);
    page.paragraph(0, 2, &[(Paint::Dim, &format!("{load}, {size_mib} MiB, median of {}", count(runs.into(), "run")))]);
    let rows = results.iter().map(|result| row(result, runs).map(|text| (Paint::Plain, text)));
    write_table(&mut page, ["WORKLOAD", "UNIT", "REPLICATED", "LOCAL DISK", "RATIO", "LIMIT"], rows);
    page.blank_line();
    page.paragraph(0, 0, &[(Paint::Plain, &latency(write_latency))]);
    if advice.is_empty() {
        page.paragraph(0, 0, &[(Paint::Plain, "No change of the spec is known to make this service faster.")]);
    }
    for note in notes {
        page.paragraph(0, 2, &[(Paint::Dim, "note:"), (Paint::Plain, note)]);
    }
    for advice in advice {
        page.paragraph(0, 2, &[(Paint::Help, "hint:"), (Paint::Plain, advice)]);
    }
    page.finish()
}

/// The progress line that `bench` prints after each measurement.
#[must_use]
pub fn progress((run, runs): (u16, u16), side: Side, workload: Workload, rate: f64) -> String {
    format!("run {run} of {runs}  {side:<10}  {:<18}  {:>7} {}\n", name(workload), number(rate), workload.unit())
}

fn row(Comparison { workload, unit, replicated, local, ratio, limit }: &Comparison, runs: u16) -> [String; 6] {
    let rate = |Spread { median, min, max }: &Spread| match runs {
        1 => number(*median),
        _ => format!("{} ±{:.0}%", number(*median), (max - median).max(median - min) / median * 100.0),
    };
    let limit = match limit {
        Bottleneck::Processor => "processor",
        Bottleneck::Network => "network",
        Bottleneck::Disk => "disk",
        Bottleneck::Fuse => "FUSE",
    };
    [name(*workload), (*unit).to_owned(), rate(replicated), rate(local), format!("{ratio:.2}"), limit.to_owned()]
}

fn name(workload: Workload) -> String {
    workload.to_string().replace('-', " ")
}

fn number(rate: f64) -> String {
    format!("{rate:.*}", usize::from(rate < 100.0))
}

fn latency(latency: &WriteLatency) -> String {
    let WriteLatency { total_ms, disk_ms, network_ms } = latency;
    let network = network_ms.map_or_else(|| "network,".to_owned(), |ms| format!("network {ms:.2},"));
    let fuse_ms = latency.fuse_ms();
    format!("A synced write takes {total_ms:.2} ms: disk {disk_ms:.2}, {network} FUSE and GlusterFS {fuse_ms:.2}.")
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::model::{ClusterName, NodeName, ServiceName};

    pub fn sample_benchmark() -> Benchmark {
        let result = |workload: Workload, replicated: f64, local: f64, limit| Comparison {
            workload,
            unit: workload.unit(),
            replicated: Spread { median: replicated, min: replicated * 0.75, max: replicated },
            local: Spread { median: local, min: local, max: local * 1.125 },
            ratio: replicated / local,
            limit,
        };
        Benchmark {
            cluster: ClusterName::new("shop").unwrap(),
            service: ServiceName::new("db").unwrap(),
            node: NodeName::new("node01").unwrap(),
            at: jiff::Timestamp::UNIX_EPOCH,
            tool: LoadTool::Pgbench,
            size_mib: 512,
            effort: Effort { runs: 3, clients: 8, seconds: 30 },
            results: vec![
                result(Workload::Load, 8.0, 80.0, Bottleneck::Fuse),
                result(Workload::ReadAfterRestart, 180_000.0, 200_000.0, Bottleneck::Processor),
            ],
            write_latency: WriteLatency { total_ms: 0.9, disk_ms: 0.2, network_ms: Some(0.1) },
            notes: vec!["the data fits into shared_buffers (2048 MiB)".to_owned()],
            advice: vec!["write `profile: postgresql` for volume data, which makes commits faster".to_owned()],
        }
    }

    #[test]
    fn a_benchmark_shows_medians_with_their_spread_and_the_limits() {
        insta::assert_snapshot!(benchmark(&sample_benchmark(), TextStyle::plain()));
    }
}
