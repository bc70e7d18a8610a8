package actorstest

// Give is the former name of ServeObject.
//
// Deprecated: Use [Instance.ServeObject].
func (i *Instance) Give(url string, doc any) { i.ServeObject(url, doc) }

// Asked is the former name of RequestCount.
//
// Deprecated: Use [Instance.RequestCount].
func (i *Instance) Asked(path string) int { return i.RequestCount(path) }
