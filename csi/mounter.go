package main

// Both ends of the protocol between the driver and the mounter. A mounter stays for as long as its
// node has pods, so later drivers must keep this protocol.

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"
)

const (
	defaultState  = "/run/orlop-csi"
	mounterSocket = "mounter.sock"
	messageMax    = 64 << 10
	startTimeout  = 90 * time.Second // the kubelet waits for two minutes
)

// A connection carries one request and one result.
type mountRequest struct {
	Label string   `json:"label"` // for the log
	Args  []string `json:"args"`  // of orlop-mount
}

type mountResult struct {
	Status  int    `json:"status"` // 0: mounted; otherwise the exit code of orlop-mount, or -1
	Message string `json:"message"`
}

func requestMount(ctx context.Context, state string, request mountRequest) (mountResult, error) {
	var result mountResult
	conn, err := new(net.Dialer).DialContext(ctx, "unix", filepath.Join(state, mounterSocket))
	if err != nil {
		return result, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if err = json.NewEncoder(conn).Encode(request); err == nil {
		err = json.NewDecoder(conn).Decode(&result)
	}
	return result, err
}

// mountLog logs a mount's messages, and retains the first ones for the result.
type mountLog struct {
	label string
	first bytes.Buffer
}

func (l *mountLog) Write(p []byte) (int, error) {
	if l.first.Len() < messageMax {
		l.first.Write(p)
	}
	for line := range strings.Lines(string(p)) {
		log.Printf("%s: %s", l.label, line)
	}
	return len(p), nil
}

// serveMount returns when the mount's process has exited.
func serveMount(ctx context.Context, conn net.Conn, program, scratch string) {
	defer conn.Close()
	reply := func(status int, message string) {
		_ = json.NewEncoder(conn).Encode(mountResult{status, strings.TrimSpace(message)})
		conn.Close()
	}
	var request mountRequest
	_ = conn.SetReadDeadline(time.Now().Add(startTimeout))
	if err := json.NewDecoder(io.LimitReader(conn, messageMax)).Decode(&request); err != nil {
		reply(-1, fmt.Sprintf("cannot read the request: %v", err))
		return
	}

	messages := &mountLog{label: request.Label}
	cmd := exec.CommandContext(ctx, program, append(request.Args, "--foreground", "--scratch="+scratch)...)
	cmd.Env = []string{"HOME=/nonexistent"} // no credentials of this process
	cmd.Stderr = messages
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		reply(-1, err.Error())
		return
	}

	// If the driver stops waiting, its next attempt must not find this one in progress.
	var starting sync.Once
	go func() {
		_, _ = io.Copy(io.Discard, conn)
		starting.Do(func() { _ = cmd.Process.Kill() })
	}()
	line, err := bufio.NewReader(stdout).ReadString('\n')
	mounted := false
	starting.Do(func() { mounted = err == nil })
	if mounted {
		log.Printf("%s: %s", request.Label, line)
		reply(0, "")
	}
	err = cmd.Wait()
	log.Printf("%s: orlop-mount has ended: %v", request.Label, cmd.ProcessState)
	if !mounted {
		status := cmd.ProcessState.ExitCode()
		if status <= 0 {
			status = -1
			fmt.Fprintf(&messages.first, "orlop-mount was stopped before it had mounted: %v", err)
		}
		reply(status, messages.first.String())
	}
}

func runMounter(ctx context.Context, flags *flag.FlagSet, args []string) error {
	state := flags.String("state", defaultState, "`directory` that is shared with the driver")
	scratch := flags.String("scratch", "/var/tmp", "`directory` for files that are being written")
	program := flags.String("program", "/usr/bin/orlop-mount", "`path` of orlop-mount")
	parse(flags, args, "state", "scratch", "program")
	for _, path := range []string{*scratch, *program} {
		if _, err := os.Stat(path); err != nil {
			return err
		}
	}
	listener, err := listen(filepath.Join(*state, mounterSocket))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { listener.Close() })
	log.Printf("mounter %s is ready", version)
	var mounts sync.WaitGroup
	for {
		conn, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			mounts.Wait()
			return nil
		}
		if err != nil { // exiting would end all mounts
			log.Print(err)
			time.Sleep(time.Second)
			continue
		}
		mounts.Add(1)
		go func() {
			defer mounts.Done()
			serveMount(ctx, conn, *program, *scratch)
		}()
	}
}
