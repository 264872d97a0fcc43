package main

// The command that the pods' probes run. The kubelet's own gRPC probe cannot use a Unix socket.

import (
	"context"
	"flag"
	"time"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
)

const probeTimeout = 20 * time.Second

func runProbe(ctx context.Context, flags *flag.FlagSet, args []string) error {
	socket := flags.String("socket", "", "`path` of the driver's socket (default: from CSI_ENDPOINT)")
	alive := flags.Bool("alive", false, "succeed if the driver responds, even without a mounter")
	state := flags.String("mounter", "", "check the mounter with this state `directory` instead of the driver")
	parse(flags, args)
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if *state != "" {
		if *alive || *socket != "" {
			exitWithUsage(flags, "--mounter cannot be combined with --alive or --socket")
		}
		return pingMounter(ctx, *state)
	}
	conn, err := grpc.NewClient("unix:"+driverSocket(flags, *socket), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	if driver := csi.NewIdentityClient(conn); *alive {
		_, err = driver.GetPluginInfo(ctx, &csi.GetPluginInfoRequest{})
	} else {
		_, err = driver.Probe(ctx, &csi.ProbeRequest{})
	}
	return err
}
