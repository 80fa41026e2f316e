//! Finds volume options that contradict `tls`.

use crate::desired::Spec;
use crate::model::{Findings, SpecPath};
use crate::tools::gluster_options::special::{TLS, TLS_FILES};

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for (name, volume) in spec.present_volumes().filter(|_| spec.tls.is_some()) {
        for option in TLS.into_iter().chain(TLS_FILES).filter(|option| volume.options.contains_key(*option)) {
            let path = SpecPath::of(["volumes", name.as_str(), "options", option]);
            let hint = "remove the option; to install the certificates yourself, remove `tls` instead";
            findings.error(path, "tls-twice", format!("`tls` already decides about `{option}`"), hint);
        }
    }
}
