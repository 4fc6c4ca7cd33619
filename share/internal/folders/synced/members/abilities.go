package members

import "slices"

// The abilities of this release, by their names in the protocol. The first release has none.
const (
	canPassFields  = "unknown_fields" // see messages.FindUnknownFields
	CanReadNeeds   = "needs"          // see Change.Needs
	CanManyChanges = "many_changes"   // accepts more than FirstChangesMax changes of the members
	CanManyRuns    = "many_runs"      // accepts more than FirstRunsMax runs
	CanParts       = "index_parts"    // see index.Parts
	CanVerify      = "verify"         // answers messages.OpVerify
	CanMarks       = "marks"          // refuses a request whose messages.Summary.Mark it sees
	CanLeftOut     = "left_out"       // answers messages.OpLeftOut
	CanVersions    = "versions"       // answers messages.OpVersions
	CanSettle      = "settle"         // answers messages.OpSettle
	CanApply       = "apply"          // answers messages.OpApply, and answers messages.OpSettle even if files keep changing
)

// Abilities lists all that this release can do.
var Abilities = []string{canPassFields, CanReadNeeds, CanManyChanges, CanManyRuns, CanParts, CanVerify, CanMarks, CanLeftOut, CanVersions, CanSettle, CanApply}

const (
	// FirstChangesMax and FirstRunsMax are the limits of the first release.
	FirstChangesMax = 1024
	FirstRunsMax    = 200_000

	abilitiesMax = 64 // in one list
)

// HasAll reports whether can has each ability in needs.
func HasAll(can, needs []string) bool {
	return !slices.ContainsFunc(needs, func(name string) bool { return !slices.Contains(can, name) })
}

// IsValidAbilityList reports whether a list from another device is within the limits.
func IsValidAbilityList(list []string) bool {
	return len(list) <= abilitiesMax && !slices.ContainsFunc(list, func(name string) bool { return len(name) > NameBytesMax })
}

// FitsFirstRelease reports whether the first release would accept one more device, and then the removal of each device.
func (m Set) FitsFirstRelease() bool { return len(m.Changes)+len(m.ByPeer)+2 <= FirstChangesMax }
