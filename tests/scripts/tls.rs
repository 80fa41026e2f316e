//! Tests the check of a user's certificate authority with the real `openssl`.

use std::process::Command;

use super::catalog;
use super::sandbox::Sandbox;

const MAKE_FILES: &str = "new() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \"$@\"; }
new -subj /CN=root -keyout root.key -out root
new -subj /CN=own -keyout key -out own -CA root -CAkey root.key
new -subj /CN=leaf -keyout leaf.key -out leaf -addext basicConstraints=CA:FALSE
openssl pkey -in key -aes128 -passout pass:secret -out locked";

#[test]
#[ignore = "needs openssl"]
fn check_authority_accepts_files_as_people_save_them_and_names_what_is_wrong() {
    let sandbox = Sandbox::new();
    assert!(
        Command::new("sh").args(["-ec", MAKE_FILES]).current_dir(sandbox.path("")).output().unwrap().status.success()
    );
    let joined = |names: &str| names.split(' ').map(|name| sandbox.read(name)).collect::<String>();
    let check =
        |text: &str| String::from_utf8(sandbox.run(catalog::script("check-authority"), &[], text).stdout).unwrap();
    let clean = joined("key own root");
    assert!(check(&clean).starts_with("fingerprint\t"), "{}", check(&clean));
    for same in
        [joined("own root key"), clean.replace('\n', "\r\n"), clean.replace("-\n-", "--"), format!("Our CA\n{clean}")]
    {
        assert_eq!(check(&same), check(&clean));
    }
    for (files, problem) in [
        ("key", "no certificate"),
        ("own root", "no private key"),
        ("locked own root", "passphrase"),
        ("key root own", "does not belong"),
        ("leaf.key leaf", "not that of an authority"),
        ("key own", "lacks a valid certificate of its root"),
    ] {
        assert!(check(&joined(files)).contains(problem), "{files}: {}", check(&joined(files)));
    }
}
