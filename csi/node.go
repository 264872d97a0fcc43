package main

// CSI's node service.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// By the exit code of orlop-mount.
var exitCodes = map[int]codes.Code{
	2: codes.InvalidArgument, 3: codes.NotFound, 5: codes.Unavailable, 6: codes.Unauthenticated, 7: codes.PermissionDenied,
}

type node struct {
	csi.UnimplementedNodeServer
	id, state string
	options   []string // of every mount
	busy      sync.Map // the target paths of the calls in progress
	caFile    string
	copying   sync.Mutex // guards the copy of caFile
	events    events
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

// The kubelet repeats this call while the pod runs, which renews the mount's token and CA certificate.
func (n *node) NodePublishVolume(ctx context.Context, r *csi.NodePublishVolumeRequest) (*csi.NodePublishVolumeResponse, error) {
	return &csi.NodePublishVolumeResponse{}, n.exclusively(r.GetVolumeId(), r.GetTargetPath(), func() error {
		v, err := parseVolume(r)
		if err != nil {
			return status.Error(codes.InvalidArgument, err.Error())
		}
		return n.publish(ctx, r.GetVolumeId(), r.GetTargetPath(), v)
	})
}

func (n *node) publish(ctx context.Context, volumeID, target string, v volume) error {
	state, err := stateOf(target)
	if err != nil {
		return err
	}
	p, err := n.load(target)
	if err != nil {
		return err
	}
	works := state == readOnly || state == writable
	if p != nil && (p.VolumeID != volumeID || !maps.Equal(p.Attributes, v.given)) {
		return status.Errorf(codes.AlreadyExists, "%s has the volume %s, with the attributes %v", target, p.VolumeID, p.Attributes)
	}
	if works && (state == readOnly) != v.readOnly {
		return status.Errorf(codes.AlreadyExists, "%s is mounted with another value of readOnly", target)
	}
	if err := n.copyCA(); err != nil {
		log.Printf("the mounts keep the previous CA certificate: %v", err)
	}
	if err := replaceFile(n.stateFile(target, "token"), v.token); err != nil {
		return err
	}

	if p == nil && !works && state != dead {
		if err := n.mount(ctx, target, v); err != nil {
			_ = n.remove(target) // the kubelet may never unpublish it
			return err
		}
		works = true
	}
	if p == nil {
		p = &publication{VolumeID: volumeID, Attributes: v.given, Mount: fileSystemAt(target)}
	}
	p.Lost = slices.DeleteFunc(p.Lost, fileSystem.isReleased)
	if works {
		p.Mount = fileSystemAt(target)
	} else if err := n.mountAgain(ctx, target, v, p); err != nil {
		return lostMount(v, "It cannot be mounted again yet: "+status.Convert(err).Message())
	}
	if err := n.save(target, p); err != nil || len(p.Lost) == 0 {
		return err
	}
	return lostMount(v, "The log of the node's mounter pod has the cause.")
}

// lostMount becomes an event of the pod. After most other codes, the kubelet assumes that there is nothing to unpublish.
func lostMount(v volume, more string) error {
	return status.Errorf(codes.Unavailable, "the mount of %s has lost its process and its unsaved data, and running containers "+
		"cannot use it any more. Delete the pod, so that it is created again. %s", v.uri, more)
}

// mountAgain serves the containers that start later. A running container keeps the dead mount.
func (n *node) mountAgain(ctx context.Context, target string, v volume, p *publication) error {
	if !slices.Contains(p.Lost, p.Mount) {
		p.Lost = append(p.Lost, p.Mount)
	}
	if err := n.save(target, p); err != nil {
		return err
	}
	if err := n.mount(ctx, target, v); err != nil {
		return err
	}
	p.Mount = fileSystemAt(target)
	return nil
}

func (n *node) mount(ctx context.Context, target string, v volume) error {
	if err := cover(target); err != nil {
		return err
	}
	args := []string{v.uri, target, "-o", "allow_other", "--token-file=" + n.stateFile(target, "token")}
	result, err := askMounter(ctx, n.state, mountRequest{Label: v.pod.String(), Args: slices.Concat(args, n.options, v.options), AnyUser: v.anyUser})
	if err != nil {
		return status.Error(codes.Unavailable, err.Error())
	}
	if result.Status != 0 {
		code, known := exitCodes[result.Status]
		if !known {
			code = codes.FailedPrecondition
		}
		return status.Error(code, result.Message)
	}
	for _, warning := range slices.Concat(v.warnings, result.Warnings) {
		n.events.warn(ctx, v.pod, fmt.Sprintf("the volume of %s: %s", v.uri, warning))
	}
	return nil
}

// The mount's process exits by itself, after it has completed its changes.
func (n *node) remove(target string) error {
	if err := unmountAll(target); err != nil {
		return err
	}
	for _, path := range []string{n.stateFile(target, "token"), n.stateFile(target, "json"), target} { // never recursively
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func (n *node) NodeUnpublishVolume(_ context.Context, r *csi.NodeUnpublishVolumeRequest) (*csi.NodeUnpublishVolumeResponse, error) {
	target := r.GetTargetPath()
	return &csi.NodeUnpublishVolumeResponse{}, n.exclusively(r.GetVolumeId(), target, func() error {
		// An unreadable publication must not keep its pod from being deleted.
		if p, _ := n.load(target); p != nil && p.VolumeID != r.GetVolumeId() {
			return nil
		}
		return n.remove(target)
	})
}
