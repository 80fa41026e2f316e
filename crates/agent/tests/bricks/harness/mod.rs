mod changes;
mod pair;
mod resync;

pub use changes::random_changes;
pub use pair::Pair;
pub use resync::{Compare, Resync};

/// Runs a case once for each seed: 0, or those below `BRICKLAYER_SEEDS`, or only `BRICKLAYER_SEED`.
pub fn for_each_seed(case: impl Fn(&mut fastrand::Rng)) {
    let number = |name| std::env::var(name).ok().map(|it| it.parse::<u64>().expect("it is a number"));
    let seeds = number("BRICKLAYER_SEED").map_or(0..number("BRICKLAYER_SEEDS").unwrap_or(1), |seed| seed..seed + 1);
    for seed in seeds {
        println!("BRICKLAYER_SEED={seed}");
        case(&mut fastrand::Rng::with_seed(seed));
    }
}
