package main

// The driver's process: its options, its identity, and its registration with the kubelet.
// There is no controller service, so no call can create or delete a bucket.

import (
	"context"
	"flag"
	"log"
	"os"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	registration "k8s.io/kubelet/pkg/apis/pluginregistration/v1"
)

type identity struct {
	csi.UnimplementedIdentityServer
	registration.UnimplementedRegistrationServer
	name, socket, state string
}

func (i *identity) GetPluginInfo(context.Context, *csi.GetPluginInfoRequest) (*csi.GetPluginInfoResponse, error) {
	return &csi.GetPluginInfoResponse{Name: i.name, VendorVersion: version}, nil
}

func (i *identity) GetPluginCapabilities(context.Context, *csi.GetPluginCapabilitiesRequest) (*csi.GetPluginCapabilitiesResponse, error) {
	return &csi.GetPluginCapabilitiesResponse{}, nil
}

func (i *identity) Probe(ctx context.Context, _ *csi.ProbeRequest) (*csi.ProbeResponse, error) {
	if err := pingMounter(ctx, i.state); err != nil {
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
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
	flags.StringVar(&i.socket, "socket", "", "`path` of a socket in the kubelet's plugins_registry, as the kubelet sees it (default: from CSI_ENDPOINT)")
	flags.StringVar(&n.id, "node", "", "`name` of this Kubernetes node")
	flags.StringVar(&n.state, "state", defaultState, "`directory` for tokens, which is shared with the mounter")
	endpoint := flags.String("endpoint", "", "`URL` of the Orlop cluster")
	flags.StringVar(&n.caFile, "ca-file", "", "`file` with the CA certificate of that cluster")
	flags.StringVar(&n.events.api, "kubernetes-api", "", "`URL` of the API server, for warnings as events of pods (default: they are only logged)")
	flags.StringVar(&n.events.account, "service-account", "/var/run/secrets/kubernetes.io/serviceaccount", "`directory` with the token and ca.crt for that server")
	parse(flags, args, "name", "node", "state", "endpoint")
	i.socket, i.state = driverSocket(flags, i.socket), n.state

	n.options = []string{"--endpoint=" + *endpoint}
	if err := os.MkdirAll(n.state, 0o700); err != nil {
		return err
	}
	if err := n.copyCA(); err != nil {
		return err
	}
	if n.caFile != "" {
		n.options = append(n.options, "--ca-file="+n.caCopy())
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
