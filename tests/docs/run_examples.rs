//! Runs the commands in the documentation, and compares what they print with what the pages show.
//!
//! All commands of a page run in one shell, in a folder with the example specs. Comments that readers do not see adapt
//! a page to the simulated cluster:
//!
//! - `<!-- run: COMMAND -->` runs a command that the page does not show.
//! - `<!-- not run: REASON -->` before a block skips it.
//! - `<!-- file: NAME -->` before a block stores it in a file. A spec in it gets simulated nodes.
//! - `<!-- append: NAME -->` before a block adds it to that file.
//! - `<!-- picture: COMMAND -->` before an image draws what the command prints.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::{pages, renews, root};

/// Shell functions that are defined before the commands of a documentation page run. `cargo` compiles nothing, because
/// the tests have built the program, and confirmations are answered with yes.
const PREPARE: &str = r#"
cargo() { [ "$*" = build ] || { [ "$1 $2" = "run --" ] && shift 2 && command bricklayer "$@"; }; }
bricklayer() {
    case "$* " in
        *" --yes "*) command bricklayer "$@" ;;
        "apply "* | "fence test "* | "drill "*) command bricklayer "$@" --yes ;;
        *) command bricklayer "$@" ;;
    esac
}
"#;

/// The prefix of the exit code line printed after each documentation example, which separates their outputs.
const MARK: &str = "@@exit ";

/// A shell command from a documentation page, and where the page shows its output.
#[derive(Debug)]
struct Block {
    /// The range of lines in which the documentation page shows the command's output.
    lines: std::ops::Range<usize>,
    command: String,
    kind: Kind,
}

#[derive(Debug, PartialEq, Eq)]
enum Kind {
    /// The documentation page does not show the command's output.
    Silent,
    /// The documentation page shows the output below the command.
    Output,
    /// The documentation page shows the command's output as the SVG image at this path.
    Picture(PathBuf),
}

fn comment<'a>(line: &'a str, keyword: &str) -> Option<&'a str> {
    line.strip_prefix("<!-- ")?.strip_prefix(keyword)?.strip_prefix(": ")?.strip_suffix(" -->")
}

fn blocks(page: &Path, text: &str) -> Vec<Block> {
    let lines: Vec<&str> = text.lines().collect();
    let mut blocks = Vec::new();
    let silent = |at: usize, command: String| Block { lines: at..at, command, kind: Kind::Silent };
    let (mut at, mut is_skipped, mut file) = (0, false, None);
    while at < lines.len() {
        let line = lines[at];
        at += 1;
        if let Some(command) = comment(line, "run") {
            blocks.push(silent(at, command.to_owned()));
        } else if let Some(command) = comment(line, "picture") {
            let image = lines[at..].iter().find_map(|line| line.split("](").nth(1)).expect("an image follows");
            let file = page.with_file_name(image.split(')').next().unwrap());
            blocks.push(Block { lines: at..at, command: command.to_owned(), kind: Kind::Picture(file) });
        } else if let Some(name) = comment(line, "file") {
            file = Some(format!("> {name}"));
        } else if let Some(name) = comment(line, "append") {
            file = Some(format!(">> {name}"));
        } else if comment(line, "not run").is_some() {
            is_skipped = true;
        } else if let Some(language) = line.strip_prefix("```") {
            let end = at + lines[at..].iter().position(|line| *line == "```").expect("the block ends");
            let text = lines[at..end].join("\n");
            match (language, file.take()) {
                _ if std::mem::take(&mut is_skipped) => {}
                (_, Some(redirection)) => {
                    let simulated = "s/^transport: .*/transport: simulated/";
                    blocks.push(silent(end, format!("sed '{simulated}' {redirection} <<'END'\n{text}\nEND")));
                }
                // Each command of a block has its own exit code, unless it depends on the lines around it.
                ("sh", _) if text.lines().all(|line| line.starts_with("bricklayer ") && !line.ends_with('\\')) => {
                    blocks.extend(text.lines().map(|line| silent(end, line.to_owned())));
                }
                // Only the exit code of the last command counts, and that of `export` would hide a failure before it.
                ("sh", _) => blocks.push(silent(end, text.replace("\nexport ", " && export "))),
                ("console", _) => blocks.extend(session(&lines, at, end)),
                _ => {}
            }
            at = end + 1;
        }
    }
    blocks
}

/// The commands of a block that shows a session: lines with `$ `, each followed by its output.
fn session(lines: &[&str], start: usize, end: usize) -> Vec<Block> {
    let mut blocks: Vec<Block> = Vec::new();
    for (at, line) in lines.iter().enumerate().take(end).skip(start) {
        match line.strip_prefix("$ ") {
            Some(command) => {
                blocks.push(Block { lines: at + 1..at + 1, command: command.to_owned(), kind: Kind::Output });
            }
            None => blocks.last_mut().expect("a session starts with a command").lines.end = at + 1,
        }
    }
    blocks
}

/// Runs the commands in one shell. Returns the output and the exit code of each.
fn run(blocks: &[Block]) -> Vec<(String, i32)> {
    let folder = tempfile::tempdir().unwrap();
    let specs = folder.path().join("specs");
    fs::create_dir(&specs).unwrap();
    // The folder also has the state of clusters that the README's commands have simulated.
    let entries = fs::read_dir(root().join("specs")).unwrap().map(|entry| entry.unwrap().path());
    for path in entries.filter(|path| path.is_file()) {
        fs::copy(&path, specs.join(path.file_name().unwrap())).unwrap();
    }
    let mut script = PREPARE.to_owned();
    for block in blocks {
        let color = if matches!(block.kind, Kind::Picture(_)) { " --color always" } else { "" };
        let _ = write!(script, "{}{color}\nprintf '\\n{MARK}%s\\n' $?\n", block.command);
    }
    let program = Path::new(env!("CARGO_BIN_EXE_bricklayer"));
    let path = format!("{}:{}", program.parent().unwrap().display(), std::env::var("PATH").unwrap());
    let shell = Command::new("bash")
        .args(["-c", &format!("exec 2>&1\n{script}")])
        .current_dir(folder.path())
        .env("PATH", path)
        .env("HOME", folder.path())
        .stdin(Stdio::null())
        .output()
        .unwrap();
    let text = String::from_utf8(shell.stdout).unwrap();
    let mut outputs = Vec::new();
    let mut output = String::new();
    for line in text.split_inclusive('\n') {
        match line.strip_prefix(MARK) {
            Some(code) => {
                let output = std::mem::take(&mut output);
                outputs.push((output.trim_end().to_owned(), code.trim().parse().unwrap()));
            }
            None => output += line,
        }
    }
    assert_eq!(outputs.len(), blocks.len(), "the shell ended early:\n{text}");
    outputs
}

/// Replaces times and durations, which differ between runs: `00:00:46.9`, `2026-01-01`, `7.8s`, `25.0 s`. The duration
/// after a step is only printed if it is long enough.
fn without_times(text: &str) -> String {
    let is_number = |c: char| c.is_ascii_digit() || ['.', ':', '-'].contains(&c);
    let mut result = String::new();
    let mut rest = text;
    while let Some(start) = rest.find(|c: char| c.is_ascii_digit()) {
        let number = &rest[start..];
        let (number, after) = number.split_at(number.find(|c| !is_number(c)).unwrap_or(number.len()));
        let unit = after.trim_start_matches(' ').strip_prefix(['s', 'm']);
        let is_duration = unit.is_some_and(|rest| !rest.starts_with(|c: char| c.is_alphanumeric()));
        let is_time = number.trim_end_matches(':').contains(':') || number.matches('-').count() == 2;
        result += &rest[..start];
        result += if is_duration || is_time { "#" } else { number };
        rest = after;
    }
    result += rest;
    result.trim_end_matches("  #s").to_owned()
}

/// Whether the output is what the page shows. A line `[...]` stands for any lines.
fn matches(shown: &[&str], output: &[&str]) -> bool {
    match shown.split_first() {
        None => output.is_empty(),
        Some((&"[...]", rest)) => (0..=output.len()).any(|skipped| matches(rest, &output[skipped..])),
        Some((first, rest)) => {
            output.first().is_some_and(|line| without_times(first) == without_times(line))
                && matches(rest, &output[1..])
        }
    }
}

/// Renders terminal output as an SVG image. It has its own background, so it is readable on light and dark pages.
fn draw(output: &str) -> String {
    let picture = anstyle_svg::Term::new().render_svg(output);
    let size = |name: &str| picture.split(&format!("{name}=\"")).nth(1).and_then(|rest| rest.split("px").next());
    // Without it, a page that is narrower than the picture cuts it off.
    let view = format!("<svg viewBox=\"0 0 {} {}\" ", size("width").unwrap(), size("height").unwrap());
    picture.replacen("<svg ", &view, 1)
}

/// Runs the commands of a documentation page and returns the mismatches. With `RENEW_DOCS`, also updates the page.
fn check(page: &Path) -> Vec<String> {
    let text = fs::read_to_string(page).unwrap();
    let blocks = blocks(page, &text);
    let mut lines: Vec<&str> = text.lines().collect();
    let outputs = if blocks.is_empty() { Vec::new() } else { run(&blocks) };
    let mut problems = Vec::new();
    for (block, (output, code)) in blocks.iter().zip(&outputs).rev() {
        let place = format!("{}:{}: `{}`", page.display(), block.lines.start, block.command);
        // bricklayer exits with 2 and 3 if something is left to do.
        if ![0, 2, 3].contains(code) {
            problems.push(format!("{place} exits with {code}:\n{output}"));
        }
        match &block.kind {
            Kind::Silent => {}
            Kind::Output => {
                let output: Vec<&str> = output.lines().collect();
                if !matches(&lines[block.lines.clone()], &output) {
                    problems.push(format!("{place} prints:\n{}", output.join("\n")));
                    lines.splice(block.lines.clone(), output);
                }
            }
            Kind::Picture(file) => {
                let picture = draw(&format!("$ {}\n{output}", block.command));
                if without_times(&picture) != without_times(&fs::read_to_string(file).unwrap_or_default()) {
                    problems.push(format!("{place} no longer prints what {} shows", file.display()));
                    if renews() {
                        fs::write(file, picture).unwrap();
                    }
                }
            }
        }
    }
    let renewed = lines.join("\n") + "\n";
    if renews() && renewed != text {
        fs::write(page, renewed).unwrap();
    }
    problems
}

fn assert_pages_work(pages: impl Iterator<Item = PathBuf>) {
    // A simulated cluster follows real time, so pages that competed for the processors would see a fenced node return.
    let problems: Vec<String> = pages.flat_map(|page| check(&page)).collect();
    assert!(problems.is_empty(), "{}\n\n{}", problems.join("\n\n"), super::RENEW);
}

fn first_pages() -> [PathBuf; 2] {
    ["README.md", "docs/tutorial.md"].map(|name| root().join(name))
}

#[test]
fn all_commands_in_the_readme_and_the_tutorial_work_and_print_what_they_show() {
    assert_pages_work(first_pages().into_iter());
}

#[test]
#[ignore = "a sweep; `tests/gate` runs it"]
fn all_commands_in_the_other_pages_work_and_print_what_they_show() {
    // The pages in the root folder, except for the README, are for developers.
    let is_other = |page: &PathBuf| page.starts_with(root().join("docs")) && !first_pages().contains(page);
    assert_pages_work(pages().into_iter().filter(is_other));
}

#[test]
fn times_are_ignored_and_other_numbers_are_not() {
    for (one, other) in
        [("in 18s", "in 9.2s"), ("00:00:46.9 lost", "10:01:02 lost"), ("for 25.0 s (2026-01-01", "for 3 s (2025-12-31")]
    {
        assert!(matches(&[one], &[other]), "{one}");
    }
    assert!(!matches(&["40 changes"], &["41 changes"]));
    assert!(matches(&["a", "[...]", "z"], &["a", "b", "c", "z"]) && !matches(&["a", "[...]"], &["b"]));
}
