//! Copies a file of any size from one node to another, through this computer. The nodes need no login to each other.
//!
//! A reply has a limited size, so the file travels in parts. Its reader has to check that it is complete.

use std::time::Duration;

use futures::future::join;

use super::Transport;
use crate::model::{Command, Failure, Lease, NodeName, Outcome, Output, Program, Script, Stdin, script};

const READ: Script = script!("read-part", "read-part.sh");
const WRITE: Script = script!("write-part", "write-part.sh");
const PART_MIB: u64 = 8;
/// Enough for a line with 1 Mbit/s.
const PER_PART: Duration = Duration::from_secs(150);

pub(super) struct Relay<'a> {
    pub(super) transport: &'a dyn Transport,
    pub(super) from: &'a NodeName,
    pub(super) to: &'a NodeName,
    pub(super) path: &'a str,
    pub(super) lease: Option<&'a Lease>,
}

impl Relay<'_> {
    /// Runs `writer` on one node and `reader` on the other. Returns the outcome of the first command that fails.
    pub(super) async fn run(&self, writer: &Command, reader: &Command) -> Outcome {
        let remove = Command::changes(Program::Tool("rm"), ["-f", "--", self.path]);
        let copied = self.copy(writer).await;
        _ = self.on(self.from, &remove).await;
        if let Err(outcome) = copied {
            _ = self.on(self.to, &remove).await;
            return outcome;
        }
        self.on(self.to, &Command { stdin: Stdin::Nothing, ..reader.clone() }).await.or_else(|failed| failed)
    }

    async fn copy(&self, writer: &Command) -> Result<(), Outcome> {
        self.on(self.from, writer).await?;
        let (mut offset, mut part) = (0, self.read(0).await?);
        while !part.is_empty() {
            let write = Command::changes(Program::Script(WRITE), [self.path, &offset.to_string()]);
            let write = write.within(PER_PART).with_input(part);
            offset += PART_MIB;
            let (written, next) = join(self.on(self.to, &write), self.read(offset)).await;
            part = written.and(next)?;
        }
        Ok(())
    }

    async fn read(&self, offset: u64) -> Result<String, Outcome> {
        let read = Command::reads(Program::Script(READ), [self.path, &offset.to_string(), &PART_MIB.to_string()]);
        Ok(self.on(self.from, &read.within(PER_PART)).await?.stdout)
    }

    /// The caller takes each failure for one of `to`.
    async fn on(&self, node: &NodeName, command: &Command) -> Result<Output, Outcome> {
        match self.transport.run(node, std::slice::from_ref(command), self.lease).await.pop() {
            Some(Ok(output)) if output.success() => Ok(output),
            Some(Err(failure)) if node != self.to => Err(Err(Failure::Lost(format!("{node}: {failure}")))),
            outcome => Err(outcome.unwrap_or_else(|| Err(Failure::Lost("no result".to_owned())))),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::PathBuf;

    use futures::FutureExt as _;
    use futures::future::BoxFuture;

    use super::*;
    use crate::transport::Local;

    /// Each node is a folder of this computer.
    struct FolderNodes(PathBuf);

    impl Transport for FolderNodes {
        fn run<'a>(
            &'a self,
            node: &'a NodeName,
            all: &'a [Command],
            _: Option<&'a Lease>,
        ) -> BoxFuture<'a, Vec<Outcome>> {
            let own = self.0.join(node.as_str()).display().to_string();
            let args = all[0].args.iter().map(|it| it.replace("NODE", &own)).collect();
            async move { Local.run(node, &[Command { args, ..all[0].clone() }], None).await }.boxed()
        }
    }

    #[tokio::test]
    async fn a_file_that_is_larger_than_a_reply_arrives_whole_and_no_part_is_left() {
        let folder = tempfile::tempdir().unwrap();
        let [from, to] = ["a", "b"].map(|it| NodeName::new(it).unwrap());
        let [original, first, second] = ["original", "a/file", "b/file"].map(|it| folder.path().join(it));
        let bytes: Vec<u8> = (0..=250).collect::<Vec<u8>>().repeat(70_000);
        fs::write(&original, &bytes).unwrap();
        fs::create_dir(folder.path().join("b")).unwrap();
        fs::write(&second, bytes.repeat(2)).unwrap();
        let transport = FolderNodes(folder.path().to_owned());
        let relay = Relay { transport: &transport, from: &from, to: &to, path: "NODE/file", lease: None };
        let tool =
            |name, option| Command::changes(Program::Tool(name), [option, original.to_str().unwrap(), relay.path]);
        assert!(relay.run(&tool("install", "-D"), &tool("cmp", "--")).await.unwrap().success());
        assert!(!first.exists() && second.exists());
        assert!(!relay.run(&tool("false", "--"), &tool("true", "--")).await.unwrap().success());
        assert!(!second.exists());
    }
}
