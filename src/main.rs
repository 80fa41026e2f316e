//! The `bricklayer` program. Its code is in the library, so that tests can use it.

use std::process::ExitCode;

/// A plan makes many small allocations, on which the C library spends a quarter of its time.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    bricklayer::cli::main()
}
