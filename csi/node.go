package main

// CSI's node service. It has no state of its own: the kernel knows what is mounted.

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// By the exit code of orlop-mount.
var exitCodes = map[int]codes.Code{2: codes.InvalidArgument, 3: codes.NotFound, 5: codes.Unavailable}

type node struct {
	csi.UnimplementedNodeServer
	id, state string
	options   []string // of every mount
	busy      sync.Map // the target paths of the calls in progress
}

func (n *node) NodeGetInfo(context.Context, *csi.NodeGetInfoRequest) (*csi.NodeGetInfoResponse, error) {
	return &csi.NodeGetInfoResponse{NodeId: n.id}, nil
}

func (n *node) NodeGetCapabilities(context.Context, *csi.NodeGetCapabilitiesRequest) (*csi.NodeGetCapabilitiesResponse, error) {
	return &csi.NodeGetCapabilitiesResponse{}, nil
}

// exclusively runs one call at a time for each target path.
func (n *node) exclusively(volumeID, target string, call func() error) error {
	if volumeID == "" || !filepath.IsAbs(target) {
		return status.Error(codes.InvalidArgument, "the request requires a volume ID and an absolute target path")
	}
	if _, busy := n.busy.LoadOrStore(target, true); busy {
		return status.Errorf(codes.Aborted, "another call for %s is in progress", target)
	}
	defer n.busy.Delete(target)
	err := call()
	if _, hasCode := status.FromError(err); !hasCode {
		return status.Error(codes.Internal, err.Error())
	}
	return err
}

func (n *node) tokenFile(target string) string {
	return filepath.Join(n.state, fmt.Sprintf("%x.token", sha256.Sum256([]byte(target))))
}

// replaceFile never lets a reader see a part of the text.
func replaceFile(path, text string) error {
	if old, err := os.ReadFile(path); err == nil && string(old) == text {
		return nil
	}
	if err := os.WriteFile(path+".new", []byte(text), 0o600); err != nil {
		return err
	}
	return os.Rename(path+".new", path)
}

// The kubelet repeats this call while the pod runs. The mount reads the new token when its old one is refused.
func (n *node) NodePublishVolume(ctx context.Context, r *csi.NodePublishVolumeRequest) (*csi.NodePublishVolumeResponse, error) {
	target := r.GetTargetPath()
	return &csi.NodePublishVolumeResponse{}, n.exclusively(r.GetVolumeId(), target, func() error {
		v, err := parseVolume(r)
		if err != nil {
			return status.Error(codes.InvalidArgument, err.Error())
		}
		// statfs() needs no cluster, and fails for a dead mount, which orlop-mount removes.
		var s unix.Statfs_t
		mounted := unix.Statfs(target, &s) == nil && s.Type == unix.FUSE_SUPER_MAGIC
		if mounted && (s.Flags&unix.ST_RDONLY != 0) != v.readOnly {
			return status.Errorf(codes.AlreadyExists, "%s is mounted with another value of readOnly", target)
		}
		if err := replaceFile(n.tokenFile(target), v.token); err != nil || mounted {
			return err
		}
		if err = n.mount(ctx, r, v); err != nil { // the kubelet may never unpublish it
			_ = os.Remove(n.tokenFile(target))
			_ = unix.Rmdir(target)
		}
		return err
	})
}

func (n *node) mount(ctx context.Context, r *csi.NodePublishVolumeRequest, v volume) error {
	target, about := r.GetTargetPath(), r.GetVolumeContext()
	if err := os.Mkdir(target, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	args := []string{v.uri, target, "-o", "allow_other", "--token-file=" + n.tokenFile(target)}
	result, err := requestMount(ctx, n.state, mountRequest{
		Label: about[kubeletPrefix+"pod.namespace"] + "/" + about[kubeletPrefix+"pod.name"],
		Args:  append(append(args, n.options...), v.options...),
	})
	if err != nil {
		return status.Errorf(codes.Unavailable, "the mounter on this node does not respond; check its pod: %v", err)
	}
	if result.Status == 0 {
		return nil
	}
	code, known := exitCodes[result.Status]
	if !known {
		code = codes.FailedPrecondition
	}
	return status.Error(code, result.Message)
}

// The mount's process exits by itself, after it has completed its changes.
func (n *node) NodeUnpublishVolume(_ context.Context, r *csi.NodeUnpublishVolumeRequest) (*csi.NodeUnpublishVolumeResponse, error) {
	target := r.GetTargetPath()
	return &csi.NodeUnpublishVolumeResponse{}, n.exclusively(r.GetVolumeId(), target, func() error {
		var err error
		for err == nil {
			err = unix.Unmount(target, unix.UMOUNT_NOFOLLOW)
		}
		if err != unix.EINVAL && err != unix.ENOENT {
			return fmt.Errorf("cannot unmount %s: %w", target, err)
		}
		for _, path := range []string{n.tokenFile(target), target} { // never recursively
			if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return nil
	})
}
