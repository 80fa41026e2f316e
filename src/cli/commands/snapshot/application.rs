//! Finds and deploys the version of the spec with which a Compose application ran at the time of a snapshot.

use std::path::{Path, PathBuf};

use super::target::SnapshotTarget;
use crate::cli::change::ChangeArgs;
use crate::cli::cluster::session::OpenCluster;
use crate::cli::cluster::spec_copy::record_base;
use crate::cli::cluster::specs::read_with_secrets;
use crate::cli::commands::apply::apply_with_progress;
use crate::cli::commands::versions;
use crate::cli::stored_files::Checkout;
use crate::cli::{CliError, Interrupt};
use crate::desired::Spec;
use crate::features::containers::compose::{settings, update};
use crate::features::controls::state::ClusterControls;
use crate::model::{Allow, Report, ServiceName, Snapshot, Verdict, VersionName};
use crate::run::cluster::Cluster;
use crate::view::{RunView, StepStream, Ui};

pub(super) struct EarlierVersion {
    file: PathBuf,
    /// `None` if the spec has that application already. The nodes may still have another one.
    stored: Option<(VersionName, Checkout)>,
    latest: Vec<VersionName>,
}

impl EarlierVersion {
    /// `None` unless the service has an application, and has had one then.
    pub(super) async fn find(
        target: &SnapshotTarget,
        snapshot: &Snapshot,
        file: &Path,
        cluster: &OpenCluster,
    ) -> Result<Option<Self>, CliError> {
        let (service, spec) = (&target.service, cluster.spec());
        let Some((then, now)) = snapshot.settings.as_ref().zip(settings::checksum(spec, service)) else {
            return Ok(None);
        };
        if *then == now {
            return Ok(Some(Self { file: file.to_owned(), stored: None, latest: Vec::new() }));
        }
        let by_hand = "put the earlier Compose files back yourself, and repeat the command; to run the current version on the \
                       earlier files, add `--keep-spec`";
        let list = cluster.query(|cx| Some(ClusterControls::observed(cx)?.list())).await;
        for (list, version) in list.iter().flat_map(|list| list.versions.iter().map(move |it| (list, &it.name))) {
            // A version can lack a password that the application has never needed.
            let Ok(checkout) = versions::checkout((list, version), cluster, file).await else { continue };
            if settings::checksum(&checkout.spec, service).as_ref() != Some(then) {
                continue;
            }
            if all_but(&checkout.spec, service) != all_but(spec, service) {
                let message = format!(
                    "service {service} ran with version {version} of the spec, which also differs in other parts"
                );
                return Err(CliError::new(message).hint(by_hand));
            }
            let stored = Some((version.clone(), checkout));
            return Ok(Some(Self { file: file.to_owned(), stored, latest: list.latest.clone() }));
        }
        let message = format!(
            "service {service} had other settings at {}, and no stored version of the spec has them",
            snapshot.taken
        );
        Err(CliError::new(message).hint(by_hand))
    }

    pub(super) fn action(&self) -> Option<String> {
        let (version, checkout) = self.stored.as_ref()?;
        let paths: Vec<_> = checkout.paths().map(|it| it.display().to_string()).collect();
        Some(format!("restore {} from version {version} of the spec", paths.join(" and ")))
    }

    /// Applies the safe steps of that version. Returns whether the nodes have its application then.
    pub(super) async fn deploy(
        self,
        service: &ServiceName,
        options: &ChangeArgs,
        ui: &mut Ui,
        cluster: &mut OpenCluster,
        interrupt: &Interrupt,
    ) -> Result<(Report, bool), CliError> {
        if let Some((_, checkout)) = &self.stored {
            for earlier in checkout.write()? {
                ui.message(&format!("the replaced text is in {}\n", earlier.display()));
            }
            if let [latest] = &self.latest[..] {
                record_base(cluster.state_folder(), &self.file, latest);
            }
        }
        cluster.replace_spec(read_with_secrets(ui, &self.file)?).await.map_err(CliError::new)?;
        let progress = RunView::on(ui, StepStream::Messages);
        let report =
            apply_with_progress(options.timeout, (ui, progress), cluster, (&Allow::default(), None), interrupt).await?;
        // A change elsewhere that waits for `--allow` must not keep the service down.
        let is_deployed = report.verdict == Verdict::UpToDate
            || (report.verdict == Verdict::Blocked && cluster.query(|cx| update::is_on_nodes(cx, service)).await);
        Ok((report, is_deployed))
    }
}

/// The spec without the resources of `service`. Another application must not go back without its files.
fn all_but(spec: &Spec, service: &ServiceName) -> (serde_json::Value, Vec<Option<String>>) {
    let mut rest = serde_json::json!(spec);
    rest["services"][service.as_str()]["resources"].take();
    (rest, spec.services.keys().filter(|it| *it != service).map(|it| settings::checksum(spec, it)).collect())
}
