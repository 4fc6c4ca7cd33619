package access

// MayKnowAlias reports whether the asker is told the name of this device, which multicast tells only to its own subnet.
func (a Asker) MayKnowAlias() bool { return a.isLocal() && !a.IsOutsider }
