package main

// The driver's files in the state directory. They outlast the driver, and a reboot removes them with the mounts.

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// A publication describes the volume at a target path.
type publication struct {
	VolumeID   string            `json:"volumeId"`
	Attributes map[string]string `json:"attributes"`
	Mount      fileSystem        `json:"mount"`
	Lost       []fileSystem      `json:"lost"` // dead mounts that a container may still have
}

func (n *node) stateFile(target, kind string) string {
	return filepath.Join(n.state, fmt.Sprintf("%x.%s", sha256.Sum256([]byte(target)), kind))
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

// load returns nil if the target has no publication.
func (n *node) load(target string) (*publication, error) {
	path := n.stateFile(target, "json")
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var p publication
	if err == nil {
		err = json.Unmarshal(text, &p)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read %s: %w", path, err)
	}
	return &p, nil
}

func (n *node) save(target string, p *publication) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return replaceFile(n.stateFile(target, "json"), string(text))
}

func (n *node) caCopy() string {
	return filepath.Join(n.state, "ca.crt")
}

// copyCA gives the mounts the current CA certificate. The mounter's pod has only the state directory.
func (n *node) copyCA() error {
	if n.caFile == "" {
		return nil
	}
	n.copying.Lock()
	defer n.copying.Unlock()
	ca, err := os.ReadFile(n.caFile)
	if err != nil {
		return err
	}
	return replaceFile(n.caCopy(), string(ca))
}
