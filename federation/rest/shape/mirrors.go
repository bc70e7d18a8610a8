package shape

// RedundancyChange says whether a host's videos are carried here.
type RedundancyChange struct {
	Allowed *bool `json:"redundancyAllowed" doc:"Required."`
}

// MirrorRules say whose copies of this instance's videos players may use.
type MirrorRules struct {
	Accept string   `json:"accept" rule:"required" enum:"nobody,followings,chosen,anybody" doc:"Which instances can mirror local videos: none, followed instances, those listed in hosts, or all."`
	Hosts  []string `json:"hosts" rule:"required,max=100" item:"line,min=1,max=255" doc:"Hostnames of the allowed instances."`
}
