//! Formats disk sizes for people.

/// Formats `bytes` with a binary unit, rounded down: `5.1 GiB`.
#[must_use]
pub fn human_size(bytes: u64) -> String {
    let (mut whole, mut remainder) = (bytes, 0);
    let mut units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"].into_iter();
    let mut unit = units.next().unwrap_or_default();
    while whole >= 1024 {
        let Some(next) = units.next() else { break };
        (whole, remainder, unit) = (whole / 1024, whole % 1024, next);
    }
    if whole < 10 && unit != "B" {
        format!("{whole}.{} {unit}", remainder * 10 / 1024)
    } else {
        format!("{whole} {unit}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_formatted_with_binary_units() {
        let formatted = [0, 1023, 1024, 1536, 10 * 1024, 5_583_457_485, u64::MAX].map(human_size);
        assert_eq!(formatted, ["0 B", "1023 B", "1.0 KiB", "1.5 KiB", "10 KiB", "5.1 GiB", "15 EiB"]);
    }
}
