//! The configuration that Pacemaker should have according to the spec.

use super::{adopted, desired_fencing, desired_services};
use crate::desired::saved_spec::SavedSpec;
use crate::model::PacemakerConfig;
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;

pub(super) fn desired_config(
    cx: &PlanContext<'_>,
    pacemaker: Option<&PacemakerState>,
    found: &mut Assessment,
) -> PacemakerConfig {
    let saved = cx.of_spec(|spec| SavedSpec::new(spec).text());
    let mut config = PacemakerConfig { saved_services: Some(String::clone(&saved)), ..PacemakerConfig::default() };
    desired_fencing::add(cx, pacemaker, &mut config);
    desired_services::add(cx, pacemaker, &mut config, found);
    if let Some(pacemaker) = pacemaker {
        adopted::reduce(cx.spec, pacemaker, &mut config);
        for name in config.properties.keys().copied().collect::<Vec<_>>() {
            if let Some(new_name) = pacemaker.cib.new_name(name) {
                // An empty value removes a property.
                let value = config.properties.insert(name, String::new()).unwrap_or_default();
                config.properties.insert(new_name, value);
            }
        }
    }
    config
}
