//! The text output about comparisons of replicas.

use super::text::{Paint, TextStyle, WrappedText, clean, count};
use crate::model::{ReplicaDifference, ReplicaDifferenceKind, Verification, VerifyReport, human_size};

const MOST_FILES: usize = 5;

#[must_use]
pub fn report(VerifyReport { volume, saved, verification, .. }: &VerifyReport, style: TextStyle) -> String {
    let Verification { ended, contents, entries, bytes, different, differences, unreadable, .. } = verification;
    let mut page = WrappedText::new(style);
    let (paint, verdict) = verdict(verification);
    page.paragraph(0, 2, &[(Paint::Strong, &format!("volume {volume}:")), (paint, &verdict)]);
    for difference in differences {
        // A paragraph would merge the spaces in a name.
        page.line(2, &[(Paint::Strong, &clean(&difference.path))]);
        page.paragraph(4, 4, &[(Paint::Plain, &describe(difference))]);
        for (node, blocks) in &difference.failed_checksums {
            let text = format!("{node} has {} with a wrong checksum", count(*blocks, "block"));
            page.paragraph(4, 4, &[(Paint::Plain, &text)]);
        }
        list_image_files(&mut page, difference);
    }
    if *different > differences.len() {
        page.paragraph(2, 2, &[(Paint::Plain, &format!("and {} more", different - differences.len()))]);
    }
    for node in unreadable {
        let still_fails = differences.iter().any(|it| {
            it.kind == ReplicaDifferenceKind::Unreadable && it.nodes.first().is_some_and(|group| group.contains(node))
        });
        let problem = if still_fails { "cannot read some blocks" } else { "could not read some blocks at first" };
        page.paragraph(0, 2, &[(Paint::Plain, &format!("{node} {problem}; check its disk with `dmesg` there"))]);
    }
    let data = if *contents { format!("with {}", human_size(*bytes)) } else { "without contents".to_owned() };
    page.paragraph(0, 2, &[(Paint::Plain, &format!("compared {} {data} at {ended}", count(*entries, "file")))]);
    if let Some(saved) = saved {
        page.paragraph(0, 2, &[(Paint::Plain, "the versions that differed are saved in"), (Paint::Strong, saved)]);
    }
    page.finish()
}

fn list_image_files(page: &mut WrappedText, difference: &ReplicaDifference) {
    let text = match difference.image_files.as_deref() {
        _ if difference.image_ranges.is_empty() => return,
        None => "in the image; the file is unknown, because the image is not mounted or has too many files",
        Some([]) => {
            "in the image, but in no file's blocks: in unused space, or in the file system's own data, where btrfs \
             also keeps files of up to 2 KiB"
        }
        Some(files) => {
            for file in files.iter().take(MOST_FILES) {
                page.line(4, &[(Paint::Plain, "in "), (Paint::Strong, &clean(file))]);
            }
            if files.len() <= MOST_FILES {
                return;
            }
            &format!("and in {} more", files.len() - MOST_FILES)
        }
    };
    page.paragraph(4, 4, &[(Paint::Plain, text)]);
}

pub(super) fn verdict(verification: &Verification) -> (Paint, String) {
    let (paint, found) = match verification.different {
        0 => (Paint::Good, "no differences".to_owned()),
        different => (Paint::Bad, count(different, "difference")),
    };
    match verification.busy {
        0 => (paint, found),
        busy => (paint, format!("{found}, {} too busy", count(busy, "file"))),
    }
}

fn describe(ReplicaDifference { kind, nodes, .. }: &ReplicaDifference) -> String {
    let groups: Vec<String> = nodes.iter().map(|group| group.join(" and ")).collect();
    let first = groups.first().map_or("", String::as_str);
    let property = match kind {
        ReplicaDifferenceKind::Missing => return format!("only on {first}"),
        ReplicaDifferenceKind::ExtraLink => return format!("only on {first}, as a hard link to another file"),
        ReplicaDifferenceKind::Unreadable => return format!("cannot be read on {first}"),
        ReplicaDifferenceKind::Type => "types",
        ReplicaDifferenceKind::Id => "ids",
        ReplicaDifferenceKind::Target => "targets",
        ReplicaDifferenceKind::Owner => "owners",
        ReplicaDifferenceKind::Mode => "modes",
        ReplicaDifferenceKind::Attributes => "ACLs or attributes",
        ReplicaDifferenceKind::Size => "sizes",
        ReplicaDifferenceKind::Contents => "contents",
    };
    format!("the {property} differ: {}", groups.join(" versus "))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::model::{ClusterName, VolumeName};

    pub fn sample_report() -> VerifyReport {
        let result = r#"{"ended": "2026-01-04T00:00:10Z", "contents": true, "entries": 9, "bytes": 2048, "busy": 1,
            "different": 3, "differences": [
                {"path": "/a  b", "kind": "extraLink", "nodes": [["node01"], ["node02", "node03"]]},
                {"path": "/c", "kind": "mode", "nodes": [["node01", "node03"], ["node02"]]}]}"#;
        VerifyReport {
            cluster: ClusterName::new("cluster01").unwrap(),
            volume: VolumeName::new("www").unwrap(),
            saved: Some("node01:/saved".to_owned()),
            verification: serde_json::from_str(result).unwrap(),
        }
    }

    #[test]
    fn a_report_names_the_files_and_counts_the_rest() {
        insta::assert_snapshot!(report(&sample_report(), TextStyle::plain()));
    }
}
