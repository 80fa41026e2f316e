//! Parses the arguments that `gluster volume create` and `add-brick` have in common.

const LOOPBACK: &str = "Please provide a valid hostname/ip other than localhost, 127.0.0.1 or loopback address \
    (0.0.0.0 to 0.255.255.255).\n";

/// The layout and bricks in the arguments of `gluster volume create` or `add-brick`.
pub struct BrickArguments<'a> {
    pub replica: Option<usize>,
    pub arbiter: usize,
    pub disperse: usize,
    pub redundancy: usize,
    pub bricks: Vec<(&'a str, &'a str)>,
    pub force: bool,
}

/// Parses the arguments after the name of the volume. Returns the error that `gluster` prints if they are invalid.
pub fn parse<'a>(words: &[&'a str]) -> Result<BrickArguments<'a>, String> {
    let mut arguments =
        BrickArguments { replica: None, arbiter: 0, disperse: 0, redundancy: 0, bricks: Vec::new(), force: false };
    let mut words = words.iter().peekable();
    while let Some(&word) = words.next() {
        let mut count = || words.next().and_then(|number| number.parse::<usize>().ok()).ok_or_else(String::new);
        match word {
            "replica" => match count()? {
                0 | 1 => return Err("replica count should be greater than 1\n".to_owned()),
                replica => arguments.replica = Some(replica),
            },
            "arbiter" => arguments.arbiter = count()?,
            "disperse" => match count()? {
                // The real program also prints the second line, although it is wrong.
                0..=2 => return Err("disperse count must be greater than 2\ndisperse option given twice\n".to_owned()),
                disperse => arguments.disperse = disperse,
            },
            "redundancy" => arguments.redundancy = count()?,
            "transport" => _ = words.next(),
            "force" if words.peek().is_none() => arguments.force = true,
            _ => match word.find(":/").map(|colon| (&word[..colon], &word[colon + 1..])) {
                Some((host, _)) if ["localhost", "127.0.0.1"].contains(&host) || host.starts_with("0.") => {
                    return Err(LOOPBACK.to_owned());
                }
                Some((host, path)) if !host.is_empty() => arguments.bricks.push((host, path)),
                _ => return Err(format!("Wrong brick type: {word}, use <HOSTNAME>:<export-dir-abs-path>\n")),
            },
        }
    }
    check(arguments)
}

fn check(mut arguments: BrickArguments<'_>) -> Result<BrickArguments<'_>, String> {
    if arguments.disperse > 0 {
        arguments.redundancy = arguments.redundancy.max(1);
        let limit = arguments.disperse.div_ceil(2);
        if arguments.redundancy >= limit {
            return Err(format!(
                "redundancy must be greater than or equal to 1 and less than {limit} for a disperse {} volume\n",
                arguments.disperse
            ));
        }
    }
    if arguments.bricks.is_empty() {
        return Err(String::new());
    }
    let mut seen = std::collections::BTreeSet::new();
    match arguments.bricks.iter().find(|brick| !seen.insert(**brick)) {
        Some((host, path)) => Err(format!("Found duplicate exports {host}:{path}\n")),
        None => Ok(arguments),
    }
}
