package floating

// Status is the floating IP as one node sees it.
type Status struct {
	Setting
	Holder string // node ID; "" if no reachable node holds the address
	nodes  reports
}

// Setting returns the value of the last call to Set.
func (k *Keeper) Setting() Setting {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.setting
}

// Status returns the holder and the nodes' reports as of the latest election round, at most 1 s
// ago.
func (k *Keeper) Status() Status {
	k.mu.Lock()
	defer k.mu.Unlock()
	return Status{k.setting, k.lastReports.holder(), k.lastReports}
}

// Problem returns the reason why a node cannot hold the address, or the zero Problem. Even the
// current holder can have a problem, such as an address conflict.
func (s Status) Problem(node string) Problem {
	r, ok := s.nodes[node]
	switch {
	case !ok:
		return Problem{Code: NoStatus}
	case r.Problem.Code == "" && s.Holder != "" && r.Ports != s.nodes[s.Holder].Ports:
		return Problem{Code: Ports}
	}
	return r.Problem
}

// publish makes the nodes' reports available to Status, and logs a new problem.
func (k *Keeper) publish(all reports) {
	k.mu.Lock()
	if k.setting.Address == k.currentSetting.Address {
		k.lastReports = all
	}
	k.mu.Unlock()
	// k.sent is the previous report, so each problem is logged once. Being a witness is no fault.
	if p := all[k.opts.Self].Problem; p.Code != k.sent.Problem.Code && p.Code != "" && p.Code != Witness {
		k.opts.Log.Warn("floating IP has a problem on this node", "address", k.currentSetting.Address, "error", p)
	}
}
