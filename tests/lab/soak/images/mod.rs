//! Tests images on real nodes.

mod faults;
mod large;
mod moves;
mod posix;
mod shapes;

use crate::lab::harness::Lab;

/// Makes files with all that a copy can lose.
const MAKE_FILES: &str = r#"mkdir /gldata00/files && cd /gldata00/files && python3 -c "
import os
for n in range(500):
    os.makedirs(f'{n // 100}', exist_ok=True)
    open(f'{n // 100}/{n}', 'wb').write(os.urandom(n))
open(b'\xff \n', 'w').write('odd')
os.link('0/7', 'hard'); os.symlink('0/8', 'soft'); os.mkfifo('fifo'); os.chown('0/9', 12, 34); os.chmod('0/9', 0o4751)
os.setxattr('0/10', 'user.note', b'kept')
" && truncate -s 40M sparse && head -c 70M /dev/urandom >large && sync -f ."#;

/// A digest of the names, contents and metadata in the folder `files` below `root`.
fn digest(lab: &Lab, node: &str, root: &str) -> String {
    let list = "find . ! -type d -printf '%p %y %m %U:%G %n %s %l\\n' | sort; getfattr -R -h -d . | sort";
    let digest = lab.sh(
        node,
        &format!("cd {root}/files && {{ {list}; find . -type f -print0 | sort -z | xargs -0 cat; }} | cksum"),
    );
    let bytes: u64 = digest.split_whitespace().last().unwrap().parse().unwrap();
    assert!(bytes > 100 << 20, "the digest covers only {bytes} bytes");
    digest
}
