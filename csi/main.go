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
	"syscall"
)

const usage = `usage: orlop-csi driver|mounter [OPTION...]

  driver    serves the kubelet's CSI calls
  mounter   runs the orlop-mount processes for the driver

"orlop-csi driver --help" and "orlop-csi mounter --help" list the options.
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
		fmt.Fprintf(os.Stderr, "%s: %s\n", flags.Name(), problem)
		os.Exit(2)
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
