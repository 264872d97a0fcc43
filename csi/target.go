package main

// What the kernel knows about a target path.

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

type mountState int

const (
	bare     mountState = iota // a directory of the host, or nothing
	covered                    // only the file system of cover()
	dead                       // a mount that has lost its process
	readOnly                   // a working mount
	writable                   // a working mount
)

// stateOf uses statfs(), which needs no cluster and is never cached.
func stateOf(target string) (mountState, error) {
	var s unix.Statfs_t
	err := unix.Statfs(target, &s)
	for err == unix.EINTR {
		err = unix.Statfs(target, &s)
	}
	switch isReadOnly := s.Flags&unix.ST_RDONLY != 0; {
	case err == unix.ENOTCONN || err == unix.ECONNABORTED:
		return dead, nil
	case err != nil && err != unix.ENOENT:
		return bare, fmt.Errorf("cannot examine %s: %w", target, err)
	case s.Type == unix.FUSE_SUPER_MAGIC && isReadOnly:
		return readOnly, nil
	case s.Type == unix.FUSE_SUPER_MAGIC:
		return writable, nil
	case s.Type == unix.TMPFS_MAGIC && isReadOnly:
		return covered, nil
	}
	return bare, nil
}

// cover puts a read-only file system on a bare target. Otherwise a container that restarts after its
// mount has ended would write to the host's disk, and take that for the bucket.
func cover(target string) error {
	if state, err := stateOf(target); err != nil || state != bare {
		return err
	}
	if err := os.Mkdir(target, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := unix.Mount("orlop-not-mounted", target, "tmpfs", unix.MS_RDONLY, "mode=0,size=4k"); err != nil {
		return fmt.Errorf("cannot mount at %s: %w", target, err)
	}
	return nil
}

func unmountAll(target string) error {
	var err error
	for err == nil {
		err = unix.Unmount(target, unix.UMOUNT_NOFOLLOW)
	}
	if err != unix.EINVAL && err != unix.ENOENT {
		return fmt.Errorf("cannot unmount %s: %w", target, err)
	}
	return nil
}

// A fileSystem identifies a FUSE mount by its entry in sysfs, which exists for as long as any
// container has that mount. The kernel reuses the entry's name, but not its inode number.
type fileSystem struct {
	Entry string `json:"entry"`
	Inode uint64 `json:"inode"` // 0: sysfs did not show it
}

// fileSystemAt sends no request to the mount, so it also works for a dead one.
func fileSystemAt(target string) fileSystem {
	var root unix.Statx_t
	var entry unix.Stat_t
	if unix.Statx(unix.AT_FDCWD, target, unix.AT_STATX_DONT_SYNC, 0, &root) != nil {
		return fileSystem{}
	}
	path := fmt.Sprintf("/sys/class/bdi/%d:%d", root.Dev_major, root.Dev_minor)
	if unix.Stat(path, &entry) != nil {
		return fileSystem{}
	}
	return fileSystem{path, entry.Ino}
}

// isReleased is false if that is unknown.
func (f fileSystem) isReleased() bool {
	var entry unix.Stat_t
	err := unix.Stat(f.Entry, &entry)
	return f.Inode != 0 && (err == unix.ENOENT || (err == nil && entry.Ino != f.Inode))
}
