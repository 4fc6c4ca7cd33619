package report

import "time"

// Term says what ends a share. With the zero value it lasts until it is removed.
type Term struct {
	// Commands identify the running programs for which the share was added. It ends with the last of them; see
	// Library.BeginCommand and Library.KeepCommand.
	Commands []string `json:"commands,omitempty"`
	// Until is when the share is removed. Left out: never.
	Until time.Time `json:"until,omitzero"`
}

// IsZero reports whether the share lasts until it is removed.
func (t Term) IsZero() bool { return len(t.Commands) == 0 && t.Until.IsZero() }

// HasExpired reports whether the time of the share is over.
func (t Term) HasExpired(now time.Time) bool { return !t.Until.IsZero() && !now.Before(t.Until) }

// Standing says whether the peers in the scope of a share can download it now, and if not, why.
type Standing string

const (
	StandingServed   Standing = "served"
	StandingNearby   Standing = "nearby"    // served only on the local network, because its user was told that it reaches no farther
	StandingResting  Standing = "resting"   // suspended: this machine is on a local network outside its area
	StandingPaused   Standing = "paused"    // this peer serves no shares now
	StandingStopped  Standing = "stopped"   // its command has ended
	StandingExpired  Standing = "expired"   // its time is over
	StandingHeldBack Standing = "held_back" // it belongs to another closed network

	StandingSuspended Standing = "suspended" // see Share.SuspendedBy
)

// IsServed reports whether anybody can download the share.
func (s Standing) IsServed() bool { return s == StandingServed || s == StandingNearby }

// KeptRestrictions lists the restrictions of an earlier share that a request lacks. The zero value means that it lacks none.
type KeptRestrictions struct {
	Scope        *Scope // nil: the request is for no more people
	OtherNetwork bool   // the earlier share belongs to another closed network
	Until        time.Time
	Exclude      []string
}
