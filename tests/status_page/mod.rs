//! Opens the status page of `watch` in Chromium while simulated clusters fail. Needs `chromium` on the `PATH`, or its
//! path in `CHROME`. Leaves screenshots in `target/tmp/screenshots`.

pub mod browser;
mod office;

use std::fs::{self, File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::json;
use tempfile::TempDir;

use crate::watch::{BackgroundProcess, listening_address};
use browser::{Browser, TIMEOUT};

const HOST: &str = "127.0.0.1";
const TOKEN: &str = "s3cret";
const LONG_NAME: &str = "accountingdatabaseoftheheadofficeinamsterdam";

/// A folder with the specs of simulated clusters.
struct Fleet(TempDir);

impl Fleet {
    fn new() -> Self {
        let spec = |name| include_str!("../specs/quickstart.yaml").replace("quickstart", name);
        Self::of(&[("shop", &spec("shop")), (LONG_NAME, &spec(LONG_NAME))])
    }

    /// Deploys specs, each with the name of its file.
    fn of(specs: &[(&str, &str)]) -> Self {
        let fleet = Self(tempfile::tempdir().unwrap());
        for (name, spec) in specs {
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
        let mut command = Command::new(env!("CARGO_BIN_EXE_bricklayer"));
        command.current_dir(self.0.path()).args(args.split(' '));
        command
    }

    fn run(&self, args: &str) {
        let output = self.command(args).output().unwrap();
        assert!(output.status.success(), "{args}: {}", String::from_utf8_lossy(&output.stderr));
    }

    /// Starts `watch` with an address and further options, and returns the address that it listens at.
    fn watch(&self, arguments: &str) -> (BackgroundProcess, String) {
        let mut command = self.command(&format!("watch --interval 1s --listen {arguments} --token-file token ."));
        let watch = BackgroundProcess(command.stderr(File::create(self.file("log")).unwrap()).spawn().unwrap());
        (watch, listening_address(&self.file("log")))
    }
}

/// Waits until the first element that matches `selector` contains `text`.
pub fn wait_for(page: &mut Browser, selector: &str, text: &str) {
    let deadline = Instant::now() + TIMEOUT;
    while !page.evaluate(&format!("document.querySelector('{selector}')?.textContent")).contains(text) {
        let shown = page.evaluate("document.body.innerText");
        assert!(Instant::now() < deadline, "{selector} never contained {text:?}:\n{shown}");
        sleep(Duration::from_millis(100));
    }
}

/// The visible text of the first element that matches `selector`.
pub fn text_of(page: &mut Browser, selector: &str) -> String {
    page.evaluate(&format!("document.querySelector('{selector}').innerText"))
}

/// Checks that the title has the `word` for the state, that the icon is its mark, and that no term of the cluster's
/// programs is visible above the details.
pub fn check_first_screen(page: &mut Browser, word: &str) {
    wait_for(page, "title", &format!("{word} · "));
    let icon = page.evaluate("atob(document.querySelector('link[rel=icon]').href.split(',')[1])");
    assert_eq!(icon, page.evaluate("document.querySelector('.effect .mark').outerHTML"));
    let text = text_of(page, "main");
    let above = text.split("Details for administrators").next().unwrap().to_lowercase();
    for term in ["quor", "fenc", "heal ", "brick ", "replica", "pacemaker", "corosync", "gluster", "lockstep", " dc"] {
        assert!(!above.contains(term), "`{term}` is in:\n{above}");
    }
}

/// Presses the button of the command, and returns the text that the browser then pastes.
pub fn copy_command(page: &mut Browser) -> String {
    page.call("Emulation.setFocusEmulationEnabled", &json!({"enabled": true}));
    // The label changes only for a moment, which polling can miss.
    let click = "new Promise(resolve => {
        const button = () => document.querySelector('.command button');
        new MutationObserver(() => resolve(button().textContent)).observe(button(), {childList: true});
        button().click();
    })";
    let label = page.call("Runtime.evaluate", &json!({"expression": click, "userGesture": true, "awaitPromise": true}));
    assert_eq!(label["result"]["value"], "Copied");
    page.evaluate("document.body.appendChild(document.createElement('textarea')).focus()");
    page.call("Input.dispatchKeyEvent", &json!({"type": "keyDown", "commands": ["paste"]}));
    page.evaluate("document.body.removeChild(document.querySelector('textarea')).value")
}

/// Checks the page's layout at phone and desktop width, in both colour schemes, and saves screenshots.
pub fn check_layout(page: &mut Browser, name: &str, host: &str) {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("screenshots");
    fs::create_dir_all(&folder).unwrap();
    for width in [390, 1280] {
        let screen = json!({"width": width, "height": 1200, "deviceScaleFactor": 1, "mobile": false});
        page.call("Emulation.setDeviceMetricsOverride", &screen);
        let overflow = "document.documentElement.scrollWidth - document.documentElement.clientWidth";
        assert_eq!(page.evaluate(overflow), "0", "{name} scrolls sideways at {width} px");
        for scheme in ["light", "dark"] {
            let media = json!({"features": [{"name": "prefers-color-scheme", "value": scheme}]});
            page.call("Emulation.setEmulatedMedia", &media);
            let background = "getComputedStyle(document.body).backgroundColor.match(/\\d+/) > 127 ? 'light' : 'dark'";
            assert_eq!(page.evaluate(background), scheme);
            let screenshot = page.call("Page.captureScreenshot", &json!({}));
            let png = BASE64_STANDARD.decode(screenshot["data"].as_str().unwrap()).unwrap();
            fs::write(folder.join(format!("{name}-{width}-{scheme}.png")), png).unwrap();
        }
    }
    let hosts = "[...new Set(performance.getEntriesByType('resource').map(file => new URL(file.name).hostname))]";
    assert_eq!(page.evaluate(hosts), host);
}

/// Follows the link that matches `selector`, and marks the new document. A reload would remove the mark.
fn follow(page: &mut Browser, selector: &str) {
    let link = page.evaluate(&format!("document.querySelector('{selector}').href"));
    page.open(&link);
    wait_for(page, "#connection", "Live");
    page.evaluate("window.mark = 'same document'");
}

fn check_failover(fleet: &Fleet, page: &mut Browser) {
    follow(page, "#cluster-shop a");
    wait_for(page, "#node-node01", "service db started");
    check_layout(page, "healthy", HOST);
    fleet.run("simulate cut node01 shop.yaml");
    wait_for(page, "#node-node01", "no answer");
    check_layout(page, "degraded", HOST);
    fleet.run("simulate pass 1m shop.yaml");
    wait_for(page, "#node-node02", "service db started");
    wait_for(page, "#outages", "node01 was offline for");
    wait_for(page, "#outages", "db was down for");
    wait_for(page, ".word", "healthy");
    assert_eq!(page.evaluate("document.querySelector('#reasons')"), "null");
    check_layout(page, "recovered", HOST);
    assert_eq!(page.evaluate("window.mark"), "same document");
}

fn check_list(fleet: &Fleet, page: &mut Browser) {
    follow(page, ".back");
    wait_for(page, ".entry", LONG_NAME);
    fleet.run("simulate cut node01 shop.yaml");
    fleet.run("simulate cut node02 shop.yaml");
    wait_for(page, ".entry", "shop");
    fs::write(fleet.file(&format!("{LONG_NAME}.yaml")), "cluster: [").unwrap();
    wait_for(page, "#specs", "cannot be used");
    check_layout(page, "list", HOST);
    assert_eq!(page.evaluate("window.mark"), "same document");
    follow(page, ".tile a");
    check_layout(page, "long-name", HOST);
}

#[test]
#[ignore = "needs Chromium, see CONTRIBUTING.md"]
fn a_failover_appears_without_a_reload_and_every_page_fits_a_phone() {
    let fleet = Fleet::new();
    let (watch, address) = fleet.watch("127.0.0.1:0");
    let page = &mut Browser::start(Command::new("sh"), &fleet.file("chromium"), HOST);
    page.open(&format!("http://anyone:{TOKEN}@{address}/"));
    wait_for(page, "h1", "All 2 clusters are healthy");
    check_failover(&fleet, page);
    check_list(&fleet, page);

    drop(watch);
    wait_for(page, "#connection", "outdated");
    assert_eq!(page.evaluate("document.title"), format!("not connected · {LONG_NAME}"));
    assert!(text_of(page, "main").starts_with("The current state is unknown"));
    check_layout(page, "outdated", HOST);
    let _restarted = fleet.watch(&address);
    wait_for(page, "#connection", "Live");
}
