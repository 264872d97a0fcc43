package main

// The driver's process: its options, its identity, and its registration with the kubelet.
// There is no controller service, so no call can create or delete a bucket.

import (
	"context"
	"flag"
	"log"
	"os"
	"path/filepath"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	registration "k8s.io/kubelet/pkg/apis/pluginregistration/v1"
)

type identity struct {
	csi.UnimplementedIdentityServer
	registration.UnimplementedRegistrationServer
	name, socket string
}

func (i *identity) GetPluginInfo(context.Context, *csi.GetPluginInfoRequest) (*csi.GetPluginInfoResponse, error) {
	return &csi.GetPluginInfoResponse{Name: i.name, VendorVersion: version}, nil
}

func (i *identity) GetPluginCapabilities(context.Context, *csi.GetPluginCapabilitiesRequest) (*csi.GetPluginCapabilitiesResponse, error) {
	return &csi.GetPluginCapabilitiesResponse{}, nil
}

func (i *identity) Probe(context.Context, *csi.ProbeRequest) (*csi.ProbeResponse, error) {
	return &csi.ProbeResponse{}, nil
}

func (i *identity) GetInfo(context.Context, *registration.InfoRequest) (*registration.PluginInfo, error) {
	return &registration.PluginInfo{
		Type: registration.CSIPlugin, Name: i.name, Endpoint: i.socket, SupportedVersions: []string{"1.0.0"},
	}, nil
}

// After a failure the process exits, so that its pod shows the failure and tries again.
func (i *identity) NotifyRegistrationStatus(_ context.Context, s *registration.RegistrationStatus) (*registration.RegistrationStatusResponse, error) {
	if !s.GetPluginRegistered() {
		log.Fatalf("the kubelet has refused the driver: %s", s.GetError())
	}
	log.Printf("the kubelet has registered %s", i.name)
	return &registration.RegistrationStatusResponse{}, nil
}

func logFailure(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	response, err := handle(ctx, request)
	if err != nil {
		log.Printf("%s: %v", info.FullMethod, err)
	}
	return response, err
}

func runDriver(ctx context.Context, flags *flag.FlagSet, args []string) error {
	i, n := &identity{}, &node{}
	flags.StringVar(&i.name, "name", "csi.orlop", "`name` of the CSIDriver")
	flags.StringVar(&i.socket, "socket", "", "`path` of a socket in the kubelet's plugins_registry, as the kubelet sees it")
	flags.StringVar(&n.id, "node", "", "`name` of this Kubernetes node")
	flags.StringVar(&n.state, "state", defaultState, "`directory` for tokens, which is shared with the mounter")
	endpoint := flags.String("endpoint", "", "`URL` of the Orlop cluster")
	caFile := flags.String("ca-file", "", "`file` with the CA certificate of that cluster")
	parse(flags, args, "name", "socket", "node", "state", "endpoint")

	n.options = []string{"--endpoint=" + *endpoint}
	if err := os.MkdirAll(n.state, 0o700); err != nil {
		return err
	}
	if *caFile != "" { // the mounter's pod has only the state directory
		ca, err := os.ReadFile(*caFile)
		copied := filepath.Join(n.state, "ca.crt")
		if err == nil {
			err = replaceFile(copied, string(ca))
		}
		if err != nil {
			return err
		}
		n.options = append(n.options, "--ca-file="+copied)
	}

	server := grpc.NewServer(grpc.UnaryInterceptor(logFailure))
	csi.RegisterIdentityServer(server, i)
	csi.RegisterNodeServer(server, n)
	registration.RegisterRegistrationServer(server, i)
	listener, err := listen(i.socket)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, server.GracefulStop)
	log.Printf("driver %s is ready", version)
	return server.Serve(listener)
}
