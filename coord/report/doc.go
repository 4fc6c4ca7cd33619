// Package report defines the values that package coord returns to its callers: pins and their replicas ([Pin],
// [Holding], [PinHealth]), a group and its members ([Status], [Member]), and the enumerations in them. Package coord has
// an alias for each type.
//
// Members also send these values to each other and store them, so the JSON names and the numbers of the enumerations
// never change.
//
// Begin with pin.go and group.go.
package report
