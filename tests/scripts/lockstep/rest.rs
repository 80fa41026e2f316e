//! Tests when the daemon idles, and what ends that.

use super::run;
use crate::scripts::sandbox::Sandbox;

const CALM: &str = r#"action=wait brick=up has_room=true has_guest=false started=5 gate=true
    report=r published_report=r open=1 published_gate=1 run=a client=mounted permanent_for=a.mounted
    has_failed_start=false now_ms=9000 probed_at=8000 peer=member mode=together checkpoints=true link=ok peer_link=ok
    peer_brick=up firewall=rules has_volfile=true
    is_calm_with() (eval "$1"; is_calm)
"#;

#[test]
fn the_daemon_is_calm_only_with_nothing_to_do() {
    let commands = r#"off='peer=off mode=alone peer_link=closed peer_brick=down checkpoints=false'
        for facts in : "$off" "$off mode=together client=none permanent_for=a.none"; do
          is_calm_with "$facts" || echo "not calm: $facts"
        done
        for facts in action=yield brick=failing has_room=false has_guest=true published_report=- published_gate=0 \
          permanent_for= firewall= has_volfile=false peer=unknown peer_link=silent repairer=1 "probe=$$ probed_at=0" \
          "$off link=closed" "$off mode=together" "$off job=1"; do
          ! is_calm_with "$facts" || echo "calm: $facts"
        done"#;
    assert_eq!(run(&Sandbox::new(), &[CALM, commands].concat()), "");
}

#[test]
fn a_signal_ends_a_nap_and_none_gets_lost_before_it() {
    let commands = r#"trap wake USR1
        woken=false
        (sleep 0.1; kill -s USR1 $$) &
        nap 9000000 && nap 9000000
        echo "$woken""#;
    assert_eq!(run(&Sandbox::new(), commands), "true\n");
}

#[test]
fn idling_ends_after_a_signal_a_change_a_silent_sentinel_or_a_minute() {
    let commands = r#"mkdir -p "$volatile"; echo 0 >"$volatile/heartbeat"
        for name in read_clock check_rarely read_links read_checkpoint keep_repairs keep_checkpoints; do eval "$name() { :; }"; done
        keep_generation() { probed_at=$now_ms; }
        report() { echo "$$ $1 $2" >"$volatile/sentinel"; }
        nap() { now_ms=$((now_ms + $1)) naps=$((naps + 1)); report 0 "$now_ms"; eval "$event"; }
        for event in : woken=true link=silent firewall= 'report 1 $now_ms' 'report 0 0' sentinel=8; do
          (sentinel=$$ woken=false naps=0; report 0 "$now_ms"; note_changes; idle; printf '%s ' "$naps")
        done"#;
    assert_eq!(run(&Sandbox::new(), &[CALM, commands].concat()), "13 1 1 1 1 1 1 ");
}
