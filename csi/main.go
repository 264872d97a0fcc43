// orlop-csi mounts buckets into the pods of a Kubernetes node. It runs as two processes, so that
// the driver can restart while the mounts stay. docs/design/mount.md explains the design.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
)

const usage = `usage: orlop-csi driver|mounter|probe [OPTION...]

  driver    serves the kubelet's CSI calls
  mounter   runs the orlop-mount processes for the driver
  probe     exits with 0 if the driver or the mounter works

"orlop-csi COMMAND --help" lists the options.
`

// The build sets the version with -ldflags "-X main.version=…".
var version = "dev"

// listen replaces the socket of an earlier process.
func listen(path string) (net.Listener, error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return net.Listen("unix", path)
}

func exitWithUsage(flags *flag.FlagSet, problem string) {
	fmt.Fprintf(os.Stderr, "%s: %s\n", flags.Name(), problem)
	os.Exit(2)
}

// driverSocket prefers --socket to the variable that the CSI specification defines.
func driverSocket(flags *flag.FlagSet, option string) string {
	if option != "" {
		return option
	}
	endpoint := os.Getenv("CSI_ENDPOINT")
	if endpoint == "" {
		exitWithUsage(flags, "--socket or CSI_ENDPOINT is required")
	}
	path, isUnix := strings.CutPrefix(endpoint, "unix://")
	if !isUnix || !filepath.IsAbs(path) {
		exitWithUsage(flags, fmt.Sprintf("CSI_ENDPOINT: expected an address such as unix:///csi/csi.sock, not %q", endpoint))
	}
	return path
}

// parse exits with 2 if the arguments are wrong or a required option is empty.
func parse(flags *flag.FlagSet, args []string, required ...string) {
	_ = flags.Parse(args)
	problem := ""
	if flags.NArg() > 0 {
		problem = fmt.Sprintf("unexpected argument %q", flags.Arg(0))
	}
	for _, name := range required {
		if flags.Lookup(name).Value.String() == "" {
			problem = "--" + name + " is required"
		}
	}
	if problem != "" {
		exitWithUsage(flags, problem)
	}
}

func main() {
	command := ""
	if len(os.Args) > 1 {
		command = os.Args[1]
	}
	var run func(context.Context, *flag.FlagSet, []string) error
	switch command {
	case "driver":
		run = runDriver
	case "mounter":
		run = runMounter
	case "probe":
		run = runProbe
	case "--help":
		fmt.Print(usage)
		return
	default:
		fmt.Fprint(os.Stderr, usage)
		os.Exit(2)
	}
	syscall.Umask(0o077) // for the sockets and the tokens
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, flag.NewFlagSet("orlop-csi "+command, flag.ExitOnError), os.Args[2:]); err != nil {
		log.Fatal(err)
	}
}
