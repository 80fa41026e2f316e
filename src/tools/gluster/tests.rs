//! Tests the parsers with recorded output of glusterfs 10.3.

use super::*;
use crate::tools::recorded_output::read as sample;

#[test]
fn a_stopped_glusterd_is_an_error_and_not_an_empty_pool() {
    let pool = read_pool(&sample("10-glusterd-not-running/pool-list.txt"));
    assert_eq!(pool, Err(ReadError::Off(DAEMON)));
    let volumes = read_volumes(&sample("10-glusterd-not-running/volume-info.txt"));
    assert_eq!(volumes, Err(ReadError::Off(DAEMON)));
}

#[test]
fn a_missing_program_is_reported_as_a_missing_package() {
    let missing = Output { status: 127, stdout: String::new(), stderr: "gluster: not found".into() };
    assert_eq!(read_pool(&missing), Err(ReadError::NotInstalled(PACKAGE)));
}

#[test]
fn parses_the_pool_from_both_nodes() {
    let pool = read_pool(&sample("13-probed/pool-list.txt")).unwrap();
    assert!(!pool.own.is_empty() && pool.peers.len() == 1);
    let peer = pool.peers.values().next().unwrap();
    assert!(peer.connected && peer.state == PeerState::InCluster);
    assert!(peer.hostnames.contains(&"node02".to_owned()), "{peer:?}");
    let pool_of_peer = read_pool(&sample("13-probed/node02.pool-list.txt")).unwrap();
    assert!(pool_of_peer.peers.contains_key(&pool.own) && pool.peers.contains_key(&pool_of_peer.own));
}

#[test]
fn a_peer_whose_uuid_is_a_path_is_an_error() {
    let mut output = sample("13-probed/pool-list.txt");
    let pool = read_pool(&output).unwrap();
    output.stdout = output.stdout.replace(pool.peers.keys().next().unwrap(), "../../../etc/cron.d/x");
    assert!(matches!(read_pool(&output), Err(ReadError::Garbled(_))));
}

#[test]
fn a_peer_whose_glusterd_is_stopped_is_not_connected() {
    let pool = read_pool(&sample("43-peer-glusterd-stopped/pool-list.txt")).unwrap();
    assert!(pool.peers.values().any(|peer| !peer.connected && peer.state == PeerState::InCluster));
}

#[test]
fn parses_every_type_of_volume() {
    let shape = |file: &str| {
        let volumes = read_volumes(&sample(&format!("60-shapes/{file}"))).unwrap();
        let volume = volumes.into_values().next().unwrap();
        (volume.replica, volume.arbiter, volume.disperse, volume.redundancy, volume.bricks.len())
    };
    assert_eq!(shape("volume-info-rep2x2.txt"), (2, 0, 0, 0, 4));
    assert_eq!(shape("volume-info-rep3.txt"), (3, 0, 0, 0, 3));
    assert_eq!(shape("volume-info-arb.txt"), (3, 1, 0, 0, 6));
    assert_eq!(shape("volume-info-disp.txt"), (1, 0, 3, 1, 3));
    let (replica, arbiter, disperse, ..) = shape("volume-info-dist.txt");
    assert_eq!((replica, arbiter, disperse), (1, 0, 0));
}

#[test]
fn a_disperse_count_means_nothing_for_a_replicated_volume() {
    let clean = sample("22-started/volume-info.txt");
    let stale = Output { stdout: clean.stdout.replace("<disperseCount>0", "<disperseCount>6"), ..clean.clone() };
    assert!(stale != clean && read_volumes(&stale) == read_volumes(&clean));
}

#[test]
fn parses_the_host_the_path_and_the_host_uuid_of_a_brick() {
    let volumes = read_volumes(&sample("22-started/volume-info.txt")).unwrap();
    let volume = volumes.values().next().unwrap();
    assert!(volume.started && volume.options.contains_key("transport.address-family"));
    let brick = &volume.bricks[0];
    assert_eq!((brick.host.as_str(), brick.path.as_str()), ("node01", "/glvol00/brick"));
    assert_eq!(brick.host_id.len(), 36);
}

#[test]
fn the_heal_count_of_an_offline_brick_is_unknown_and_not_zero() {
    let heal = read_heal(&sample("43-peer-glusterd-stopped/volume-heal-vol-info-summary.txt")).unwrap();
    let (_, count) = heal.pending.iter().find(|(name, _)| name.starts_with("node02")).unwrap();
    assert_eq!(count, &None);
    assert_eq!(heal.split_brain, 0);
}

#[test]
fn results_of_changes_are_done_busy_or_refused() {
    for done in ["12-probe/peer-probe-node02.txt", "12-probe/peer-probe-self.txt", "20-create/volume-create.txt"] {
        assert_eq!(judge(&stop("vol"), &sample(done)), Judgement::Done, "{done}");
    }
    for busy in ["31-busy/volume-set-busy.txt", "46-node-off-unnoticed/volume-set-node-back.txt"] {
        assert!(matches!(judge(&stop("vol"), &sample(busy)), Judgement::Busy(_)), "{busy}");
    }
    for refused in ["20-create/volume-create-root-partition.txt", "20-create/volume-create-exists.txt"] {
        assert!(matches!(judge(&stop("vol"), &sample(refused)), Judgement::Refused(_)), "{refused}");
    }
}

#[test]
fn truncated_output_is_always_an_error() {
    let complete = sample("22-started/volume-info.txt");
    let end = complete.stdout.rfind("</cliOutput>").unwrap();
    for length in (0..end).step_by(7).filter(|length| complete.stdout.is_char_boundary(*length)) {
        let output = Output { stdout: complete.stdout[..length].to_owned(), ..complete.clone() };
        assert!(read_volumes(&output).is_err(), "truncated to {length} bytes");
    }
}

#[test]
fn the_result_of_a_heal_is_parsed_from_plain_text() {
    assert_eq!(judge(&heal_now("vol"), &sample("42-healing/volume-heal.txt")), Judgement::Done);
    let refused = Output { status: 1, stderr: "Volume vol is not started.\n".to_owned(), ..Output::default() };
    assert!(matches!(judge(&heal_now("vol"), &refused), Judgement::Refused(why) if why.contains("not started")));
    let busy = Output { stderr: "Another transaction is in progress for vol.\n".to_owned(), ..refused };
    assert!(matches!(crate::tools::judge(&resume_heal("vol"), &busy), Judgement::Busy(_)));
}
