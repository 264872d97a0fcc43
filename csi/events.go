package main

// Warnings about a volume that works. CSI can only fail a call, so the driver creates these events itself.

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const eventTimeout = 20 * time.Second // the pod's start waits for it

type pod struct{ namespace, name, uid string }

func (p pod) String() string { return p.namespace + "/" + p.name }

type events struct {
	api     string // the API server's URL; "": warnings are only logged
	account string // the directory with the service account's token and ca.crt
}

func (e events) warn(ctx context.Context, p pod, message string) {
	log.Printf("%s: warning: %s", p, message)
	if e.api == "" || p.name == "" {
		return
	}
	if err := e.create(ctx, p, message); err != nil {
		log.Printf("%s: cannot create an event for that warning: %v", p, err)
	}
}

// create reads the account's files each time, because the kubelet renews them.
func (e events) create(ctx context.Context, p pod, message string) error {
	token, err := os.ReadFile(filepath.Join(e.account, "token"))
	if err != nil {
		return err
	}
	ca, err := os.ReadFile(filepath.Join(e.account, "ca.crt"))
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)

	type object = map[string]any
	now := time.Now().UTC().Format(time.RFC3339)
	body, err := json.Marshal(object{
		"metadata":       object{"generateName": "orlop-csi-"},
		"involvedObject": object{"apiVersion": "v1", "kind": "Pod", "namespace": p.namespace, "name": p.name, "uid": p.uid},
		"source":         object{"component": "orlop-csi"},
		"type":           "Warning",
		"reason":         "VolumeWarning",
		"message":        message,
		"count":          1,
		"firstTimestamp": now,
		"lastTimestamp":  now,
	})
	if err != nil {
		return err
	}
	address := e.api + "/api/v1/namespaces/" + url.PathEscape(p.namespace) + "/events"
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	request.Header.Set("Content-Type", "application/json")
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}
	response, err := (&http.Client{Transport: transport, Timeout: eventTimeout}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusCreated {
		cause, _ := io.ReadAll(io.LimitReader(response.Body, 1024))
		return fmt.Errorf("%s: %s", response.Status, cause)
	}
	return nil
}
