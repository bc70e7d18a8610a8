package provision

import (
	"cmp"
	"errors"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/crypto/ssh"
)

// Requests for the USB disk.
const (
	diskUse    = "use"
	diskFormat = "format"
)

// defaultClusterPort is the default port of the node's cluster.listen setting.
const defaultClusterPort = "4433"

var (
	// tokenPattern is a rough check that detects a token that was cut short or pasted wrongly. The
	// node validates the token fully.
	tokenPattern = regexp.MustCompile(`(?i)^SHOAL1-[A-Z2-7]+-[A-Z2-7]{8}-[A-Z2-7]{32}$`)
	hostPattern  = regexp.MustCompile(`^[\w.:%-]+$`)
)

// fieldKeys converts the field of a FieldError to a key of the setup file. For example,
// accessPoint.name becomes access_point_name.
var fieldKeys = strings.NewReplacer("accessPoint.mode", "access_point", "accessPoint", "access_point", ".", "_")

// setup is the result of applying a setup file to the stored state.
type setup struct {
	state
	formatDisk bool // format the USB disk; not stored, so that a later disk is not erased
}

// applyEntries returns the state that results from the entries, and the mistakes in their values.
func applyEntries(old state, entries []entry) (setup, []lineError) {
	values, lines := map[string][]string{}, map[string]int{}
	for _, e := range entries {
		values[e.key] = append(values[e.key], e.value)
		lines[e.key] = cmp.Or(lines[e.key], e.line) // the key's first line
	}
	var lineErrors []lineError
	s := setup{state: old}
	if v := values["factory_reset"]; v != nil {
		switch strings.ToLower(v[0]) {
		case "yes", "true":
			// Drop all stored settings. The reset also erases the USB disk's backups if the board uses one,
			// or if an earlier reset could not erase them.
			s.state = state{Resetting: true, ResetDisk: old.USBDisk || old.ResetDisk}
		case "no", "false", "":
		default:
			lineErrors = append(lineErrors, lineError{lines["factory_reset"], "factory_reset must be yes or no"})
		}
	}
	s.clearReplaced(values)
	for _, e := range entries {
		if err := s.set(e.key, e.value); err != nil {
			lineErrors = append(lineErrors, lineError{e.line, e.key + " " + err.Error()})
		}
	}
	return s, append(lineErrors, s.checkCombinations(values, lines)...)
}

// clearReplaced clears the stored values that the file's values make obsolete. Replacing a value
// also clears the values that depend on it, and a new list replaces the old one.
func (s *setup) clearReplaced(values map[string][]string) {
	if v := values["wifi_name"]; v != nil && v[0] != s.Network.WiFi.Name {
		s.Network.WiFi.Password = ""
	}
	if v := values["address"]; v != nil && (v[0] == "" || strings.EqualFold(v[0], "dhcp")) {
		s.Network.Gateway = ""
	}
	if values["join_token"] != nil {
		s.Tasks.JoinAddresses = nil
	}
	if values["dns"] != nil {
		s.Network.DNS = nil
	}
	if values["ssh_key"] != nil {
		s.SSHKeys = nil
	}
}

// checkCombinations returns the mistakes that show only once all values are set. values and lines
// hold the file's values and first line number for each key.
func (s *setup) checkCombinations(values map[string][]string, lines map[string]int) (lineErrors []lineError) {
	hasJoinAddress := slices.ContainsFunc(values["join_address"], func(v string) bool { return v != "" })
	if hasJoinAddress && values["join_token"] == nil {
		lineErrors = append(lineErrors, lineError{lines["join_address"], "join_address requires a join_token in the same file"})
	}
	// A board cannot both join a cluster and be a relay. A relay task with Stop set only turns the
	// relay off, so it does not conflict with a join.
	if s.Tasks.JoinToken != "" && s.Tasks.Relay != nil && !s.Tasks.Relay.Stop {
		line := cmp.Or(lines["join_token"], lines["relay_invitation"], lines["relay_upload_limit"])
		const message = "a board cannot both join a cluster and be a relay; set join_token or relay_invitation to none"
		lineErrors = append(lineErrors, lineError{line, message})
	}
	// A stored value can become invalid through a change to another key, such as a stored gateway
	// that is outside a new address's network. The invalid key then has no line in the file, so
	// relatedKey names the other key, on whose line the error is reported.
	relatedKey := map[string]string{"wifi_name": "wifi_password", "gateway": "address"}
	for _, e := range s.Network.FieldErrors() {
		key := fieldKeys.Replace(e.Field)
		lineErrors = append(lineErrors, lineError{cmp.Or(lines[key], lines[relatedKey[key]]), key + " " + e.Problem})
	}
	return lineErrors
}

// set stores one value. Network values are validated later, together.
func (s *setup) set(key, value string) error {
	n, lower := &s.Network, strings.ToLower(value)
	switch key {
	case "name":
		n.Name = strings.TrimSuffix(lower, ".local")
	case "wifi_name":
		n.WiFi.Name = value
	case "wifi_password":
		n.WiFi.Password = value
	case "wifi_country":
		n.WiFi.Country = strings.ToUpper(value)
		if lower == "uk" { // the ISO code of the United Kingdom is GB
			n.WiFi.Country = "GB"
		}
	case "address":
		n.Address = value
		if lower == "dhcp" {
			n.Address = ""
		}
	case "gateway":
		n.Gateway = value
	case "dns":
		n.DNS = append(n.DNS, splitList(value)...)
	case "access_point":
		synonyms := map[string]string{
			"on":    AccessPointAlways,
			"yes":   AccessPointAlways,
			"true":  AccessPointAlways,
			"no":    AccessPointOff,
			"false": AccessPointOff,
			"":      AccessPointOff, // the file says "none"
		}
		n.AccessPoint.Mode = cmp.Or(synonyms[lower], lower)
	case "access_point_name":
		n.AccessPoint.Name = value
	case "access_point_password":
		n.AccessPoint.Password = value
	case "admin_password":
		length := utf8.RuneCountInString(value)
		isValid := length >= 8 && length <= 255 && printable(value)
		if value != "" && !isValid {
			return errors.New("must have 8 to 255 characters, without tabs")
		}
		s.Tasks.AdminPassword = value
	case "join_token":
		if value != "" && !tokenPattern.MatchString(value) {
			return errors.New("is not a complete token; copy it again from Admin > System > Servers, starting with SHOAL1-")
		}
		s.Tasks.JoinToken = value
	case "join_address":
		return s.addJoinAddresses(value)
	case "relay_invitation", "relay_upload_limit":
		return s.setRelay(key, value)
	case "ssh_key":
		return s.addSSHKey(value)
	case "usb_disk":
		if !slices.Contains([]string{diskUse, diskFormat, "", "off", "no"}, lower) {
			return errors.New("must be format (erases the disk), use or none")
		}
		s.USBDisk = lower == diskUse || lower == diskFormat
		s.formatDisk = lower == diskFormat
		// DiskMarked is the value of USBDisk that the node has been told; at boot, markDisk passes on
		// a difference. Make them differ, so that the node is told even if the user has entered the
		// same value again.
		s.DiskMarked = !s.USBDisk
	}
	return nil
}

// splitList splits "a, b", "a b" and "[a, b]".
func splitList(s string) []string {
	if strings.HasPrefix(s, "[") && strings.HasSuffix(s, "]") {
		s = s[1 : len(s)-1]
	}
	return strings.FieldsFunc(s, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`,;"'“”‘’`, r) })
}

func (s *setup) addJoinAddresses(value string) error {
	for _, address := range splitList(value) {
		host, port, err := net.SplitHostPort(address)
		if err != nil {
			host, port = address, defaultClusterPort
		}
		invalid := errors.New("must be the address of a cluster node, such as 192.168.1.11:4433")
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil {
			return invalid
		}
		if n == 0 || !hostPattern.MatchString(host) {
			return invalid
		}
		s.Tasks.JoinAddresses = append(s.Tasks.JoinAddresses, net.JoinHostPort(host, port))
	}
	return nil
}

func (s *setup) addSSHKey(value string) error {
	if value == "" {
		return nil
	}
	invalid := errors.New("must be one public key, without options: the line in a file such as ~/.ssh/id_ed25519.pub")
	key, _, options, _, err := ssh.ParseAuthorizedKey([]byte(value))
	if err != nil {
		return invalid
	}
	if len(options) > 0 {
		return invalid
	}
	s.SSHKeys = append(s.SSHKeys, strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key))))
	return nil
}
