//! The program that guards the data on each node.

fn main() {
    if std::env::args().nth(1).as_deref() == Some("version") {
        println!("{}", option_env!("AGENT_VERSION").unwrap_or("unversioned"));
    }
}
