package shape

// RedundancyChange enables or disables mirroring of a host's videos.
type RedundancyChange struct {
	Allowed *bool `json:"redundancyAllowed" doc:"Required."`
}

// MirrorRules control which instances may mirror local videos.
type MirrorRules struct {
	Accept string   `json:"accept" rule:"required" enum:"nobody,followings,chosen,anybody" doc:"Which instances can mirror local videos: none, followed instances, those listed in hosts, or all."`
	Hosts  []string `json:"hosts" rule:"required,max=100" item:"line,min=1,max=255" doc:"Hostnames of the allowed instances."`
}
