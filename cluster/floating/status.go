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

// publish makes the nodes' reports available to Status, and logs this node's problem if it is new.
// Run calls it in each election round, before the round's report is sent.
func (k *Keeper) publish(all reports) {
	k.mu.Lock()
	// The reports are about currentSetting, the copy with which this round started. Discard them if
	// Set has changed the address since.
	if k.setting.Address == k.currentSetting.Address {
		k.lastReports = all
	}
	k.mu.Unlock()
	// k.sent still holds this node's report of the previous round, so a lasting problem is logged
	// only once. A witness never holds the address, which needs no warning.
	if p := all[k.opts.Self].Problem; p.Code != k.sent.Problem.Code && p.Code != "" && p.Code != Witness {
		k.opts.Log.Warn("floating IP has a problem on this node", "address", k.currentSetting.Address, "error", p)
	}
}
