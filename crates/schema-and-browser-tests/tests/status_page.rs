//! Opens the status page of `watch` in Chromium while simulated clusters fail. Needs `chromium` on the `PATH`, or its
//! path in `CHROME`. Leaves screenshots in `target/tmp/screenshots`.

#![cfg(test)]

use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::Duration;

use chromiumoxide::cdp::browser_protocol::emulation::{MediaFeature, SetDeviceMetricsOverrideParams};
use chromiumoxide::cdp::browser_protocol::page::CaptureScreenshotParams;
use chromiumoxide::{Browser, BrowserConfig, Page};
use futures::StreamExt;
use tempfile::TempDir;
use tokio::time::{Instant, sleep};

const TOKEN: &str = "s3cret";
const LONG_NAME: &str = "accountingdatabaseoftheheadofficeinamsterdam";
/// How long to wait for Chromium or for a text on the page. Only a failing test waits this long.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A folder with the specs of simulated clusters.
struct Fleet(TempDir);

impl Fleet {
    fn new() -> Self {
        let fleet = Self(tempfile::tempdir().unwrap());
        for name in ["shop", LONG_NAME] {
            let spec = include_str!("../../../specs/quickstart.yaml").replace("quickstart", name);
            fs::write(fleet.file(&format!("{name}.yaml")), spec).unwrap();
        }
        fs::write(fleet.file("token"), TOKEN).unwrap();
        fs::set_permissions(fleet.file("token"), Permissions::from_mode(0o600)).unwrap();
        fleet.run("apply --yes .");
        fleet
    }

    fn file(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn command(&self, args: &str) -> Command {
        let mut command = schema_and_browser_tests::bricklayer(self.0.path());
        command.args(args.split(' '));
        command
    }

    fn run(&self, args: &str) {
        let output = self.command(args).output().unwrap();
        assert!(output.status.success(), "{args}: {}", String::from_utf8_lossy(&output.stderr));
    }

    /// Starts `watch`, and returns the address that it listens at.
    async fn watch(&self, address: &str) -> (Daemon, String) {
        let mut command = self.command(&format!("watch --interval 1s --listen {address} --token-file token ."));
        let mut watch = Daemon(command.stderr(File::create(self.file("log")).unwrap()).spawn().unwrap());
        loop {
            let log = fs::read_to_string(self.file("log")).unwrap();
            if let Some((address, _)) = log.split_once("http://").and_then(|(_, rest)| rest.split_once('/')) {
                return (watch, address.to_owned());
            }
            assert!(watch.0.try_wait().unwrap().is_none(), "{log}");
            sleep(Duration::from_millis(100)).await;
        }
    }
}

/// A process that runs until it is dropped.
struct Daemon(Child);

impl Drop for Daemon {
    fn drop(&mut self) {
        self.0.kill().and_then(|()| self.0.wait()).unwrap();
    }
}

async fn start_chromium(profile: &Path) -> Browser {
    let mut config = BrowserConfig::builder()
        .user_data_dir(profile)
        .launch_timeout(TIMEOUT)
        .request_timeout(TIMEOUT)
        .args(["disable-gpu", "disable-quic", "disable-component-update", "no-proxy-server"])
        .arg(("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"));
    if rustix::process::geteuid().is_root() {
        // Chromium refuses to start as root with its sandbox.
        config = config.no_sandbox();
    }
    let (browser, messages) = Browser::launch(config.build().expect("Chromium is installed")).await.unwrap();
    tokio::spawn(messages.count());
    browser
}

async fn evaluate(page: &Page, expression: &str) -> String {
    page.evaluate_expression(format!("String({expression})")).await.unwrap().into_value().unwrap()
}

/// Waits until the first element that matches `selector` contains `text`.
async fn wait_for(page: &Page, selector: &str, text: &str) {
    let deadline = Instant::now() + TIMEOUT;
    while !evaluate(page, &format!("document.querySelector('{selector}')?.textContent")).await.contains(text) {
        let shown = evaluate(page, "document.body.innerText").await;
        assert!(Instant::now() < deadline, "{selector} never contained {text:?}:\n{shown}");
        sleep(Duration::from_millis(100)).await;
    }
}

/// Checks the page's layout at phone and desktop width, in both colour schemes, and saves screenshots.
async fn check_layout(page: &Page, name: &str) {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("screenshots");
    fs::create_dir_all(&folder).unwrap();
    for width in [390, 1280] {
        page.execute(SetDeviceMetricsOverrideParams::new(width, 1200, 1, false)).await.unwrap();
        let overflow = "document.documentElement.scrollWidth - document.documentElement.clientWidth";
        assert_eq!(evaluate(page, overflow).await, "0", "{name} scrolls sideways at {width} px");
        for scheme in ["light", "dark"] {
            page.emulate_media_features(vec![MediaFeature::new("prefers-color-scheme", scheme)]).await.unwrap();
            let background = "getComputedStyle(document.body).backgroundColor.match(/\\d+/) > 127 ? 'light' : 'dark'";
            assert_eq!(evaluate(page, background).await, scheme);
            let file = folder.join(format!("{name}-{width}-{scheme}.png"));
            page.save_screenshot(CaptureScreenshotParams::default(), file).await.unwrap();
        }
    }
    let hosts = "[...new Set(performance.getEntriesByType('resource').map(file => new URL(file.name).hostname))]";
    assert_eq!(evaluate(page, hosts).await, "127.0.0.1");
}

/// Follows the link that matches `selector`, and marks the new document. A reload would remove the mark.
async fn follow(page: &Page, selector: &str) {
    page.goto(evaluate(page, &format!("document.querySelector('{selector}').href")).await).await.unwrap();
    wait_for(page, "#connection", "Live").await;
    evaluate(page, "window.mark = 'same document'").await;
}

async fn check_failover(fleet: &Fleet, page: &Page) {
    follow(page, "#cluster-shop a").await;
    wait_for(page, "#node-node01", "service db started").await;
    check_layout(page, "healthy").await;
    fleet.run("simulate cut node01 shop.yaml");
    wait_for(page, "#node-node01", "no answer").await;
    check_layout(page, "degraded").await;
    fleet.run("simulate pass 1m shop.yaml");
    wait_for(page, "#node-node02", "service db started").await;
    wait_for(page, "#recoveries", "node01 was offline for").await;
    wait_for(page, "#recoveries", "db was down for").await;
    wait_for(page, "h1", "healthy").await;
    assert_eq!(evaluate(page, "document.querySelector('#reasons')").await, "null");
    check_layout(page, "recovered").await;
    assert_eq!(evaluate(page, "window.mark").await, "same document");
}

async fn check_list(fleet: &Fleet, page: &Page) {
    follow(page, ".back").await;
    wait_for(page, ".entry", LONG_NAME).await;
    fleet.run("simulate cut node01 shop.yaml");
    fleet.run("simulate cut node02 shop.yaml");
    wait_for(page, ".entry", "shop").await;
    fs::write(fleet.file(&format!("{LONG_NAME}.yaml")), "cluster: [").unwrap();
    wait_for(page, "#specs", "cannot be used").await;
    check_layout(page, "list").await;
    assert_eq!(evaluate(page, "window.mark").await, "same document");
    follow(page, ".tile a").await;
    check_layout(page, "long-name").await;
}

#[tokio::test]
async fn a_failover_appears_without_a_reload_and_every_page_fits_a_phone() {
    let fleet = Fleet::new();
    let (watch, address) = fleet.watch("127.0.0.1:0").await;
    let mut browser = start_chromium(&fleet.file("chromium")).await;
    let page = browser.new_page("about:blank").await.unwrap();
    page.goto(format!("http://anyone:{TOKEN}@{address}/")).await.unwrap();
    wait_for(&page, "h1", "All 2 clusters are healthy").await;
    check_failover(&fleet, &page).await;
    check_list(&fleet, &page).await;

    drop(watch);
    wait_for(&page, "#connection", "outdated").await;
    check_layout(&page, "outdated").await;
    let _restarted = fleet.watch(&address).await;
    wait_for(&page, "#connection", "Live").await;
    browser.close().await.unwrap();
    browser.wait().await.unwrap();
}
