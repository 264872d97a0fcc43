package main

// Both ends of the protocol between the driver and the mounter. A mounter stays for as long as its
// node has pods, so later drivers must keep this protocol. An older orlop-mount would refuse a new option, so the
// mounter adds those, and a request has them as fields that an older mounter ignores.

import (
	"bufio"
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
	"slices"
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
	Label   string   `json:"label"` // for the log
	Args    []string `json:"args"`  // of orlop-mount
	AnyUser bool     `json:"anyUser"`
}

type mountResult struct {
	Status   int      `json:"status"` // 0: mounted; otherwise the exit code of orlop-mount, or -1
	Message  string   `json:"message"`
	Warnings []string `json:"warnings"`
}

func askMounter(ctx context.Context, state string, request any) (mountResult, error) {
	var result mountResult
	conn, err := new(net.Dialer).DialContext(ctx, "unix", filepath.Join(state, mounterSocket))
	if err == nil {
		defer conn.Close()
		defer context.AfterFunc(ctx, func() { conn.Close() })()
		err = json.NewEncoder(conn).Encode(request)
	}
	if err == nil {
		err = json.NewDecoder(conn).Decode(&result)
	}
	if err != nil {
		return result, fmt.Errorf("the mounter on this node does not respond; check its pod: %w", err)
	}
	return result, nil
}

// pingMounter sends something that is no request. Mounters of all releases refuse it without starting a process.
func pingMounter(ctx context.Context, state string) error {
	_, err := askMounter(ctx, state, "ping")
	return err
}

// logUntil logs a mount's output up to the line for which isLast is true, and reports whether there was one.
func logUntil(output *bufio.Reader, label string, isLast func(line string) bool) bool {
	for {
		line, err := output.ReadString('\n')
		if line != "" {
			log.Printf("%s: %s", label, line)
		}
		if last := isLast(line); last || err != nil {
			return last
		}
	}
}

// serveMount returns when the mount's process has exited.
func serveMount(ctx context.Context, conn net.Conn, program string, options []string) {
	defer conn.Close()
	var warnings []string
	reply := func(status int, message string) {
		_ = json.NewEncoder(conn).Encode(mountResult{status, strings.TrimSpace(message), warnings})
		conn.Close()
	}
	var request mountRequest
	_ = conn.SetReadDeadline(time.Now().Add(startTimeout))
	if err := json.NewDecoder(io.LimitReader(conn, messageMax)).Decode(&request); err != nil {
		reply(-1, fmt.Sprintf("cannot read the request: %v", err))
		return
	}

	if len(request.Args) == 0 {
		reply(-1, "the request names no bucket")
		return
	}

	args := slices.Concat(request.Args, options)
	if request.AnyUser {
		args = append(args, "--any-user")
	}
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = []string{"HOME=/nonexistent"} // no credentials of this process
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		cmd.Stderr = cmd.Stdout // one pipe keeps the warnings before the line that reports the mount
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
	output, messages := bufio.NewReader(stdout), ""
	reported := logUntil(output, request.Label, func(line string) bool {
		if len(messages) < messageMax {
			messages += line
			if warning, found := strings.CutPrefix(line, "orlop-mount: warning: "); found {
				warnings = append(warnings, strings.TrimSpace(warning))
			}
		}
		return strings.HasPrefix(line, args[0]+" mounted at ")
	})
	mounted := false
	starting.Do(func() { mounted = reported })
	if mounted {
		reply(0, "")
	}
	logUntil(output, request.Label, func(string) bool { return false })
	err = cmd.Wait()
	log.Printf("%s: orlop-mount has ended: %v", request.Label, cmd.ProcessState)
	if !mounted {
		status := cmd.ProcessState.ExitCode()
		if status <= 0 {
			status = -1
			messages += fmt.Sprintf("orlop-mount was stopped before it had mounted: %v", err)
		}
		reply(status, messages)
	}
}

func runMounter(ctx context.Context, flags *flag.FlagSet, args []string) error {
	state := flags.String("state", defaultState, "`directory` that is shared with the driver")
	scratch := flags.String("scratch", "/var/tmp", "`directory` for files that are being written")
	program := flags.String("program", "/usr/bin/orlop-mount", "`path` of orlop-mount")
	limit := flags.String("scratch-limit", "10%", "`size`, or share of the disk, that all mounts together may use there")
	// By default, the kubelet evicts pods when less than 15% of a disk with images is free.
	reserve := flags.String("scratch-reserve", "16%", "`size`, or share of the disk, that the mounts leave free")
	parse(flags, args, "state", "scratch", "program", "scratch-limit", "scratch-reserve")
	options := []string{"--foreground", "--auth-exit-codes", "--scratch=" + *scratch, "--scratch-limit=" + *limit, "--scratch-reserve=" + *reserve}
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
		mounts.Go(func() {
			serveMount(ctx, conn, *program, options)
		})
	}
}
