package main

// The translation of a kubelet's request into options of orlop-mount. The author of a pod controls
// the attributes of an inline volume, so none of them names an endpoint or a file.

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/container-storage-interface/spec/lib/go/csi"
)

const (
	kubeletPrefix = "csi.storage.k8s.io/"
	tokensKey     = kubeletPrefix + "serviceAccount.tokens"
)

type attribute struct {
	option   string
	pattern  *regexp.Regexp
	expected string
}

var (
	duration = regexp.MustCompile(`^[0-9][0-9a-z.]*$`)
	id       = regexp.MustCompile(`^[0-9]{1,9}$`)
	mode     = regexp.MustCompile(`^0?[0-7]{3}$`)

	attributes = map[string]attribute{
		"bucket":   {"", regexp.MustCompile(`^([a-z0-9]+://)?[\w@#][\w@#./-]*$`), "a name such as train or s3://train"},
		"prefix":   {"--prefix", regexp.MustCompile(`^([^/\x00][^\x00]*)?$`), "a folder such as images/2026"},
		"cache":    {"--cache", duration, "a duration such as 30s"},
		"wait":     {"--wait", duration, "a duration such as 5m"},
		"frozen":   {"--frozen", regexp.MustCompile(`^(true|false)$`), "true or false"},
		"uid":      {"--uid", id, "a number"},
		"gid":      {"--gid", id, "a number"},
		"fileMode": {"--file-mode", mode, "an octal mode such as 644"},
		"dirMode":  {"--dir-mode", mode, "an octal mode such as 755"},
	}
)

type volume struct {
	uri      string
	options  []string
	readOnly bool
	token    string
	anyUser  bool              // the volume names no owner and no permissions
	given    map[string]string // its attributes, without those of the kubelet
	pod      pod
	warnings []string
}

func parseVolume(r *csi.NodePublishVolumeRequest) (volume, error) {
	var v volume
	mount := r.GetVolumeCapability().GetMount()
	if mount == nil {
		return v, errors.New("the volume requires the mode Filesystem: a bucket cannot be a block device")
	}
	v.readOnly = r.GetReadonly()
	for _, option := range mount.GetMountFlags() {
		if option != "ro" {
			return v, fmt.Errorf("the mount option %q is not supported: use volumeAttributes", option)
		}
		v.readOnly = true
	}
	access := r.GetVolumeCapability().GetAccessMode().GetMode()
	if !v.readOnly && (access == csi.VolumeCapability_AccessMode_MULTI_NODE_READER_ONLY ||
		access == csi.VolumeCapability_AccessMode_SINGLE_NODE_READER_ONLY) {
		v.readOnly = true
		v.warnings = append(v.warnings, "it is read-only, because Kubernetes passes only the first of a PersistentVolume's accessModes, "+
			"which is ReadOnlyMany. To write, put ReadWriteMany first. Otherwise set readOnly: true in the pod's persistentVolumeClaim")
	}

	about := r.GetVolumeContext()
	v.pod = pod{about[kubeletPrefix+"pod.namespace"], about[kubeletPrefix+"pod.name"], about[kubeletPrefix+"pod.uid"]}
	v.given = maps.Clone(about)
	maps.DeleteFunc(v.given, func(name, _ string) bool { return strings.HasPrefix(name, kubeletPrefix) })
	v.anyUser = v.given["uid"]+v.given["gid"]+v.given["fileMode"]+v.given["dirMode"] == ""

	// Only its pod can reach the mount, and that pod can have any user ID.
	values := map[string]string{"fileMode": "666", "dirMode": "777"}
	maps.Copy(values, v.given)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		a, known := attributes[name]
		switch value := values[name]; {
		case !known:
			return v, fmt.Errorf("unknown volume attribute %q: choose from %s", name,
				strings.Join(slices.Sorted(maps.Keys(attributes)), ", "))
		case !a.pattern.MatchString(value):
			return v, fmt.Errorf("volume attribute %s: expected %s, not %q", name, a.expected, value)
		case name == "bucket" && strings.Contains(value, "://"):
			v.uri = value
		case name == "bucket":
			v.uri = "ais://" + value
		case name != "frozen":
			v.options = append(v.options, a.option+"="+value)
		case value == "true":
			v.options = append(v.options, a.option)
		}
	}
	if v.uri == "" {
		return v, errors.New("the volume attribute bucket is required")
	}
	if v.readOnly {
		v.options = append(v.options, "--read-only")
	}
	var err error
	v.token, err = tokenOf(r)
	return v, err
}

// tokenOf prefers the volume's Secret to the pod's service account. Its errors contain no secret.
func tokenOf(r *csi.NodePublishVolumeRequest) (string, error) {
	if secret := r.GetSecrets(); len(secret) > 0 {
		value := func(key string) string { return strings.TrimSpace(secret[key]) }
		if token := value("token"); token != "" {
			return token, nil
		}
		if key, password := value("AWS_ACCESS_KEY_ID"), value("AWS_SECRET_ACCESS_KEY"); key != "" && password != "" {
			return key + ":" + password, nil
		}
		return "", errors.New("the volume's Secret requires the key token, or AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	var audiences map[string]struct{ Token string }
	if json.Unmarshal([]byte(r.GetVolumeContext()[tokensKey]), &audiences) == nil && len(audiences) == 1 {
		for _, account := range audiences {
			if account.Token != "" {
				return account.Token, nil
			}
		}
	}
	return "", errors.New("the kubelet has sent no service account token: the CSIDriver requires one entry in tokenRequests")
}
