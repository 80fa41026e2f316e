//! Simulates the checks of the proxy. Caddy itself is not simulated, so each page loads.

use crate::program::{Call, failed, printed};
use crate::{NodeName, Output, World};

pub const PROGRAM: &str = "/usr/local/lib/bricklayer/proxy";

/// Simulates `proxy probe NAME...`. Each name has its DNS record, unless a test lists it in `/run/missing-records`.
pub fn probe(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let ["probe", names @ ..] = call.args else { return failed(2, "proxy: the simulator runs only probes\n") };
    let missing = world.nodes[at].files.get("/run/missing-records").map_or("", |file| &file.text);
    let record = |name: &str| if missing.lines().any(|it| it == name) { "missing" } else { "ok" };
    printed(names.iter().flat_map(|name| [name, "\t", record(name), "\t-\t-\n"]).collect::<String>())
}

/// Simulates `check-proxy-certificate NAME...`. It sees only which parts the file has.
pub fn check_certificate(_: &mut World, _: &NodeName, call: &Call<'_>) -> Output {
    printed(match ["PRIVATE KEY-----", "CERTIFICATE-----"].map(|it| call.stdin.contains(it)) {
        [false, _] => "has no key without a passphrase\n",
        [_, false] => "has no certificate\n",
        _ => "",
    })
}
