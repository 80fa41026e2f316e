//! Measures whether time and memory grow in proportion to the input. Each benchmark has a large real size, and ten
//! times that. So its second line should show about ten times the figures of its first.

use std::hint::black_box;

use bricklayer::model::{Facts, Intent, Source};
use bricklayer::{SecretFiles, import_files, plan, spec};
use divan::{AllocProfiler, Bencher};

#[global_allocator]
static ALLOCATOR: AllocProfiler = AllocProfiler::system();

/// The numbers of services or volumes.
const COUNTS: [usize; 2] = [100, 1_000];

const HEAD: &str = "\
apiVersion: bricklayer/v1
cluster: bench
transport: ssh
nodes: {n1: {id: 1}, n2: {id: 2}, n3: {id: 3}}
fenceDevices:
  hv: {agent: fence_virsh, options: {ip: 192.0.2.1, username: root}, plugs: {n1: a, n2: b, n3: c}}
";

fn repeated(count: usize, line: impl Fn(usize, String) -> String) -> String {
    (0..count).map(|n| line(n, format!("10.0.{}.{}", n / 250, n % 250 + 1)) + "\n").collect()
}

fn services(count: usize) -> String {
    let service = |n, ip| format!("  s{n}: {{resources: [{{ip: {{address: {ip}/8}}}}, {{systemd: u{n}}}]}}");
    format!("{HEAD}services:\n{}", repeated(count, service))
}

fn load(bencher: Bencher, text: &str, is_valid: bool) {
    let load = || spec::from_bytes("bench.yaml", black_box(text).into());
    assert_eq!(load().spec.is_some(), is_valid);
    bencher.bench_local(load);
}

#[divan::bench(args = COUNTS, sample_count = 10)]
fn load_services(bencher: Bencher, count: usize) {
    load(bencher, &services(count), true);
}

#[divan::bench(args = COUNTS, sample_count = 10)]
fn load_volumes(bencher: Bencher, count: usize) {
    let volume = |n, _| format!("  v{n}: {{replica: 3, bricks: [n1:/b/{n}, n2:/b/{n}, n3:/b/{n}]}}");
    let mount = |n, _| format!("  m{n}: {{volume: v{n}, path: /m/{n}}}");
    load(bencher, &format!("{HEAD}volumes:\n{}mounts:\n{}", repeated(count, volume), repeated(count, mount)), true);
}

#[divan::bench(args = COUNTS, sample_count = 10)]
fn load_mistakes(bencher: Bencher, count: usize) {
    load(bencher, &services(count).replace("address", "adress"), false);
}

#[divan::bench(args = COUNTS, sample_count = 10)]
fn load_mistyped_names(bencher: Bencher, count: usize) {
    let volume = |n, _| format!("  volume{n}: {{bricks: [n1:/b/{n}]}}");
    let mount = |n, _| format!("  m{n}: {{volume: volmue{n}, path: /m/{n}}}");
    load(bencher, &format!("{HEAD}volumes:\n{}mounts:\n{}", repeated(count, volume), repeated(count, mount)), false);
}

#[divan::bench(args = COUNTS, sample_count = 10)]
fn first_queries_of_services(bencher: Bencher, count: usize) {
    let spec = spec::from_bytes("bench.yaml", services(count).into()).spec.expect("the spec is valid");
    bencher.bench_local(|| plan::draft(black_box(&spec), &Facts::default(), &Intent::default()));
}

fn import(bencher: Bencher, text: String) {
    let files = [Source { name: "bench.xml".to_owned(), text }];
    bencher.bench_local(|| import_files(black_box(&files), SecretFiles::new("secrets")).expect("the file is valid"));
}

#[divan::bench(args = COUNTS, sample_count = 10)]
fn import_cluster_conf(bencher: Bencher, count: usize) {
    let nodes = "<clusternodes><clusternode name='a' nodeid='1'/><clusternode name='b' nodeid='2'/></clusternodes>";
    let service =
        |n, ip| format!("<service name='s{n}'><ip address='{ip}'/><script file='/etc/init.d/u{n}'/></service>");
    import(bencher, format!("<cluster name='bench'>{nodes}<rm>{}</rm></cluster>", repeated(count, service)));
}

#[divan::bench(args = COUNTS, sample_count = 10)]
fn import_fence_devices(bencher: Bencher, count: usize) {
    let nodes = repeated(count, |n, _| {
        let method = format!("<method name='1'><device name='f{n}' port='{n}'/></method>");
        format!("<clusternode name='n{n}'><fence>{method}</fence></clusternode>")
    });
    let devices = repeated(count, |n, ip| format!("<fencedevice name='f{n}' agent='fence_apc' ipaddr='{ip}'/>"));
    let sections = format!("<clusternodes>{nodes}</clusternodes><fencedevices>{devices}</fencedevices>");
    import(bencher, format!("<cluster name='bench'>{sections}</cluster>"));
}

#[divan::bench(args = COUNTS, sample_count = 10)]
fn import_cib(bencher: Bencher, count: usize) {
    let nodes = "<nodes><node id='1' uname='a'/><node id='2' uname='b'/></nodes>";
    let groups =
        repeated(count, |n, _| format!("<group id='s{n}'><primitive id='u{n}' class='systemd' type='u{n}'/></group>"));
    import(bencher, format!("<cib><configuration>{nodes}<resources>{groups}</resources></configuration></cib>"));
}

fn main() {
    divan::main();
}
