package report

// Owner names the offer, link or pin that has made a record of files for itself. The zero value means a share or a download.
type Owner struct {
	Kind OwnerKind `json:"kind"`
	// ID tells the owners of one kind apart. It is empty for a pin of release 0.3.0 or earlier.
	ID string `json:"id,omitempty"`
	// Group is the ID of a pin's group. It is empty if that is unknown.
	Group string `json:"group,omitempty"`
}

// OwnerKind is the kind of command that an Owner stands for.
type OwnerKind string

// The values of OwnerKind.
const (
	OwnerOffer OwnerKind = "offer"
	OwnerLink  OwnerKind = "link"
	OwnerPin   OwnerKind = "pin"
)

// IsZero reports whether o names no offer, link or pin.
func (o Owner) IsZero() bool { return o.Kind == "" }
