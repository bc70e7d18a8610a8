package doctor

import (
	"errors"

	"shoal/cluster/floating"
	"shoal/internal/network/listen"
)

// floatingAdvice maps the problem codes of package floating to advice for the operator.
var floatingAdvice = map[string]string{
	floating.InUse:       "Choose an unused address outside the router's DHCP range.",
	floating.NoSubnet:    "Check the node's cable, or choose an address in the nodes' subnet.",
	floating.NoPrivilege: `Run "systemctl start shoal-address.socket", or give the node CAP_NET_ADMIN and CAP_NET_RAW.`,
	floating.Listener:    "Set http and rtmp to a port without a host, such as :8080.",
	floating.Ports:       "Use the same http, https and rtmp ports on all nodes.",
	floating.NoStatus:    "Start or upgrade that node.",
}

// checkFloatingIP reports the status of the floating IP (the cluster's shared address, which one
// node holds) as the running node sees it. If no such status is available, it checks the configured
// address.
func (c *checker) checkFloatingIP() (results []result) {
	configured, parseErr := listen.ParseFloatingIP(c.cfg.Cluster.VirtualIP)
	isConfigured := parseErr == nil
	status := c.floating
	switch {
	case status == nil && !isConfigured:
		return []result{newResult(levelSkipped, "none is set")}
	case status == nil:
		if err := floating.Check(configured); err != nil {
			p, _ := errors.AsType[floating.Problem](err)
			return []result{newResult(levelFailure, "%s: %v", configured, err).withAdvice("%s", floatingAdvice[p.Code])}
		}
		return []result{newResult(levelOK, "%s is in this machine's subnet", configured)}
	case status.Holder == "":
		results = append(results, newResult(levelFailure, "no node holds %s", status.Address))
	default:
		results = append(results, newResult(levelOK, "%s holds %s (%s)", status.Holder, status.Address, status.Name))
	}
	for _, p := range status.Problems {
		results = append(results, newResult(levelWarning, "%s: %s", p.Node, p.Text).withAdvice("%s", floatingAdvice[p.Code]))
	}
	if isConfigured && configured.String() != status.Address {
		results = append(results, newResult(levelWarning, "cluster.virtual_ip is %s, but the cluster uses %s", configured, status.Address).
			withAdvice("Set the key on one node only, and restart the nodes whose configuration you changed."))
	}
	return results
}
