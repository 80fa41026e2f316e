//! The calls to the kernel for which no crate has a safe function. No other module may use `unsafe`.

#![expect(unsafe_code)]

use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::process::Command;

use rustix::process::{Signal, set_parent_process_death_signal};
use rustix::thread::{UnshareFlags, unshare_unsafe};

const LOOP_CLR_FD: u32 = 0x4C01;
const LOOP_SET_CAPACITY: u32 = 0x4C07;
const LOOP_CONFIGURE: u32 = 0x4C0A;
const LOOP_CTL_ADD: u32 = 0x4C80;
const LOOP_CTL_REMOVE: u32 = 0x4C81;
const FICLONERANGE: u32 = 0x4020_940D;
const FS_IOC_FIEMAP: u32 = 0xC020_660B;
const BTRFS_IOC_TREE_SEARCH: u32 = 0xD000_9411;
const BTRFS_IOC_INO_LOOKUP: u32 = 0xD000_9412;
const PR_SET_IO_FLUSHER: i32 = 57;

fn checked(result: i32) -> io::Result<u32> {
    result.try_into().map_err(|_| io::Error::last_os_error())
}

/// For the requests of a loop device that take a number.
fn ioctl_with_number(file: &File, request: u32, number: libc::c_long) -> io::Result<u32> {
    // SAFETY: no caller has a request that takes the number for an address.
    checked(unsafe { libc::ioctl(file.as_raw_fd(), request.into(), number) })
}

/// # Safety
///
/// `T` must have the layout that the request reads and writes.
unsafe fn ioctl_with<T>(file: &File, request: u32, argument: &mut T) -> io::Result<()> {
    // SAFETY: the reference is valid for the whole call, and the caller vouches for its type.
    checked(unsafe { libc::ioctl(file.as_raw_fd(), request.into(), std::ptr::from_mut(argument)) }).map(drop)
}

/// Returns the number of a new loop device. `control` is `/dev/loop-control`.
pub fn add_loop(control: &File) -> io::Result<u32> {
    ioctl_with_number(control, LOOP_CTL_ADD, -1)
}

pub fn remove_loop(control: &File, number: i32) -> io::Result<()> {
    ioctl_with_number(control, LOOP_CTL_REMOVE, number.into()).map(drop)
}

pub fn detach_loop(device: &File) -> io::Result<()> {
    ioctl_with_number(device, LOOP_CLR_FD, 0).map(drop)
}

pub fn resize_loop(device: &File) -> io::Result<()> {
    ioctl_with_number(device, LOOP_SET_CAPACITY, 0).map(drop)
}

/// Attaches `disk` with direct I/O. Programs get `label`, of at most 63 bytes, as the name of that file.
pub fn attach_loop(device: &File, disk: &File, label: &str, block_bytes: u32, detaches_itself: bool) -> io::Result<()> {
    const AUTOCLEAR: u32 = 4;
    const DIRECT_IO: u32 = 16;
    /// `struct loop_config`
    #[repr(C)]
    struct Config {
        disk: i32,
        block_bytes: u32,
        status: [u32; 13],
        flags: u32,
        file_name: [u8; 64],
        rest: [u64; 22],
    }
    const _: () = assert!(size_of::<Config>() == 304);
    let flags = if detaches_itself { DIRECT_IO | AUTOCLEAR } else { DIRECT_IO };
    let mut config =
        Config { disk: disk.as_raw_fd(), block_bytes, status: [0; 13], flags, file_name: [0; 64], rest: [0; 22] };
    config.file_name[..label.len()].copy_from_slice(label.as_bytes());
    // SAFETY: `Config` is what the request reads.
    unsafe { ioctl_with(device, LOOP_CONFIGURE, &mut config) }
}

/// A context of the kernel's asynchronous I/O, for one request at a time.
///
/// FUSE sends all pieces of such a request at once, and does not keep the file locked until the answer.
pub struct Transfers(libc::c_ulong);

impl Transfers {
    pub fn new() -> io::Result<Self> {
        let mut context: libc::c_ulong = 0;
        // SAFETY: the call writes that number.
        counted(unsafe { libc::syscall(libc::SYS_io_setup, 1_usize, &raw mut context) }).map(|_| Self(context))
    }

    pub fn read_exact_at(&mut self, file: &File, data: &mut [u8], offset: u64) -> io::Result<()> {
        // SAFETY: the kernel may write to this memory.
        unsafe { self.run(0, 0, file, data, offset) }
    }

    pub fn write_all_at(&mut self, file: &File, data: &[u8], offset: u64, is_synced: bool) -> io::Result<()> {
        const RWF_DSYNC: u64 = 2;
        let flags = if is_synced { RWF_DSYNC } else { 0 };
        // SAFETY: the kernel only reads this memory.
        unsafe { self.run(1, flags, file, std::ptr::from_ref(data).cast_mut(), offset) }
    }

    /// # Safety
    ///
    /// `data` must be valid for the operation.
    unsafe fn run(&mut self, operation: u64, flags: u64, file: &File, data: *mut [u8], offset: u64) -> io::Result<()> {
        const { assert!(cfg!(target_endian = "little")) };
        let operation = operation | u64::from(file.as_raw_fd().cast_unsigned()) << 32;
        // These are `struct iocb` and `struct io_event`.
        let mut request = [0, flags << 32, operation, data.expose_provenance() as u64, data.len() as u64, offset, 0, 0];
        let (mut requests, mut event) = ([request.as_mut_ptr()], [0_i64; 4]);
        // SAFETY: the request and its data outlive the transfer, because nothing below returns before its event.
        counted(unsafe { libc::syscall(libc::SYS_io_submit, self.0, 1_usize, &raw mut requests) })?;
        // SAFETY: the call writes one event. Only a signal makes it fail.
        while unsafe { libc::syscall(libc::SYS_io_getevents, self.0, 1_usize, 1_usize, &raw mut event, 0_usize) } != 1 {
        }
        if usize::try_from(event[2]) == Ok(data.len()) { Ok(()) } else { Err(io::Error::from_raw_os_error(libc::EIO)) }
    }
}

impl Drop for Transfers {
    fn drop(&mut self) {
        // SAFETY: it takes only a number.
        unsafe { libc::syscall(libc::SYS_io_destroy, self.0) };
    }
}

fn counted(result: libc::c_long) -> io::Result<usize> {
    result.try_into().map_err(|_| io::Error::last_os_error())
}

/// Lets the start of `target` share this range of `source` on the disk.
pub fn share_range(source: &File, offset: u64, length: u64, target: &File) -> io::Result<()> {
    let mut range = [u64::from(source.as_raw_fd().cast_unsigned()), offset, length, 0];
    // SAFETY: `struct file_clone_range` consists of these four numbers.
    unsafe { ioctl_with(target, FICLONERANGE, &mut range) }
}

/// The id of the btrfs subvolume that has this file.
pub fn subvolume_id(file: &File) -> io::Result<u64> {
    const ROOT_INODE: u64 = 256;
    let mut lookup = [0; 512];
    lookup[1] = ROOT_INODE;
    // SAFETY: `struct btrfs_ioctl_ino_lookup_args` has the id, an inode, and a name of 4,080 bytes.
    unsafe { ioctl_with(file, BTRFS_IOC_INO_LOOKUP, &mut lookup) }?;
    Ok(lookup[0])
}

/// The next items of a btrfs tree with this object and type, from this offset on. Each has its offset and its contents.
pub fn next_tree_items(file: &File, tree: u64, first: (u64, u8, u64)) -> io::Result<Vec<(u64, Vec<u8>)>> {
    /// `struct btrfs_ioctl_search_args`. Each pair is a minimum and a maximum.
    #[repr(C)]
    struct Search {
        tree: u64,
        objects: [u64; 2],
        offsets: [u64; 2],
        transactions: [u64; 2],
        kinds: [u32; 2],
        count: u32,
        unused: [u32; 9],
        items: [u8; 3992],
    }
    const _: () = assert!(size_of::<Search>() == 4096);
    let mut search = Search {
        tree,
        objects: [first.0; 2],
        offsets: [first.2, u64::MAX],
        transactions: [0, u64::MAX],
        kinds: [first.1.into(); 2],
        count: u32::MAX,
        unused: [0; 9],
        items: [0; 3992],
    };
    // SAFETY: `Search` is what the request reads and writes.
    unsafe { ioctl_with(file, BTRFS_IOC_TREE_SEARCH, &mut search) }?;
    let mut rest = &search.items[..];
    let next = |_| {
        // This is a `struct btrfs_ioctl_search_header`.
        let (header, after) = rest.split_first_chunk::<32>()?;
        let (item, after) = after.split_at_checked(u32::from_ne_bytes(*header.last_chunk()?) as usize)?;
        rest = after;
        Some((u64::from_ne_bytes(*header[16..].first_chunk()?), item.to_vec()))
    };
    (0..search.count).map(next).collect::<Option<_>>().ok_or_else(|| io::ErrorKind::InvalidData.into())
}

/// `struct fiemap_extent`
#[repr(C)]
#[derive(Clone, Copy, Debug, Default)]
pub struct Extent {
    /// In the file.
    pub offset: u64,
    /// On the device.
    pub place: u64,
    pub length: u64,
    reserved: [u64; 2],
    pub flags: u32,
    more_reserved: [u32; 3],
}

/// The next extents of a file from `start` on. Empty after the last one.
pub fn next_extents(file: &File, start: u64) -> io::Result<Vec<Extent>> {
    const MOST: u32 = 32;
    /// `struct fiemap`
    #[repr(C)]
    #[derive(Default)]
    struct Map {
        start: u64,
        length: u64,
        flags: u32,
        mapped: u32,
        room: u32,
        reserved: u32,
        extents: [Extent; MOST as usize],
    }
    let mut map = Map { start, length: i64::MAX as u64 - start, room: MOST, ..Map::default() };
    // SAFETY: `Map` is what the request reads, and it has room for as many extents as it says.
    unsafe { ioctl_with(file, FS_IOC_FIEMAP, &mut map) }?;
    Ok(map.extents[..map.mapped as usize].to_vec())
}

/// Gives the calling thread, and what it starts from now on, mounts of their own. `/proc/self` shows those of the
/// main thread, so only that should call this.
pub fn unshare_mounts() -> io::Result<()> {
    // SAFETY: only unsharing the table of descriptors could invalidate one.
    Ok(unsafe { unshare_unsafe(UnshareFlags::NEWNS) }?)
}

/// Tells the kernel that it needs this thread and its children to free memory.
pub fn become_io_flusher() -> io::Result<()> {
    let (on, unused): (libc::c_ulong, libc::c_ulong) = (1, 0);
    // SAFETY: this option takes only numbers.
    checked(unsafe { libc::prctl(PR_SET_IO_FLUSHER, on, unused, unused, unused) }).map(drop)
}

/// Like [`become_io_flusher`] and `protect_from_oom_killer`, but only for the program. A container may allow neither.
pub fn start_protected(command: &mut Command) -> &mut Command {
    use rustix::fs::{Mode, OFlags, open};

    let protect = || {
        _ = become_io_flusher();
        if let Ok(score) = open(c"/proc/self/oom_score_adj", OFlags::WRONLY | OFlags::CLOEXEC, Mode::empty()) {
            _ = rustix::io::write(score, b"-900");
        }
        Ok(())
    };
    // SAFETY: the closure makes only system calls, and allocates nothing.
    unsafe { command.pre_exec(protect) }
}

/// Has the kernel queue the ICMP errors of a socket.
pub fn keep_icmp_errors(socket: &OwnedFd, is_ipv4: bool) -> io::Result<()> {
    let (level, name) = if is_ipv4 { (libc::SOL_IP, libc::IP_RECVERR) } else { (libc::SOL_IPV6, libc::IPV6_RECVERR) };
    let on: i32 = 1;
    // SAFETY: the option reads the four bytes of that number during the call.
    checked(unsafe { libc::setsockopt(socket.as_raw_fd(), level, name, (&raw const on).cast(), 4) }).map(drop)
}

/// Ends this process after some time, also if it has become another program by then.
pub fn end_after(seconds: u32) {
    // SAFETY: it takes only a number.
    unsafe { libc::alarm(seconds) };
}

/// Has the kernel kill the program when the thread ends that has started it.
pub fn bind_to_parent(command: &mut Command) -> &mut Command {
    // SAFETY: the closure makes one system call, and allocates nothing.
    unsafe { command.pre_exec(|| Ok(set_parent_process_death_signal(Some(Signal::KILL))?)) }
}

/// Lets the program begin in the control group whose `cgroup.procs` is open as `members`.
pub fn start_in_group(command: &mut Command, members: File) -> &mut Command {
    // SAFETY: the closure makes one system call, and allocates nothing.
    unsafe { command.pre_exec(move || Ok(rustix::io::write(&members, b"0").map(drop)?)) }
}
