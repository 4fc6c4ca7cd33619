package fetch

import (
	"slices"
	"time"
)

// laneSet has the connections of a Remote, whose lock guards it. Its methods only record which ones are
// in use. The caller opens and closes them.
type laneSet struct {
	main    *lane   // the libp2p stream; a broken one stays here until it is replaced
	bulk    []*lane // bulk connections that work
	broken  []*lane // connections that are no longer used, and that Close must wait for
	opening int     // number of bulk connections that are being opened, and will be used

	// generation counts the calls of replaceAll. A connection that was dialled in an earlier generation may use
	// the previous path to the peer.
	generation int
}

// listInUse returns the main connection and the bulk connections.
func (s *laneSet) listInUse() []*lane { return append([]*lane{s.main}, s.bulk...) }

// chooseForControl returns the connection for small requests.
func (s *laneSet) chooseForControl() *lane {
	if len(s.bulk) > 0 && s.main.isBroken() {
		return s.bulk[0]
	}
	return s.main
}

// chooseForSpan returns the bulk connection with the least pending data, or the main connection if there is no
// bulk connection.
func (s *laneSet) chooseForSpan() *lane {
	if len(s.bulk) == 0 {
		return s.main
	}
	return slices.MinFunc(s.bulk, func(a, b *lane) int { return int(a.pendingBytes.Load() - b.pendingBytes.Load()) })
}

// findBusiest returns the bulk connection with the most pending data, or nil.
func (s *laneSet) findBusiest() (busiest *lane) {
	for _, l := range s.bulk {
		if busiest == nil || l.pendingBytes.Load() > busiest.pendingBytes.Load() {
			busiest = l
		}
	}
	return busiest
}

// minRoundTrip returns the shortest round trip to the peer, or 0.
func (s *laneSet) minRoundTrip() time.Duration {
	trip := s.main.minRoundTripTime()
	for _, l := range s.bulk {
		if t := l.minRoundTripTime(); t > 0 && (trip == 0 || t < trip) {
			trip = t
		}
	}
	return trip
}

// retire stops using l, if it is still one of the bulk connections.
func (s *laneSet) retire(l *lane) {
	if i := slices.Index(s.bulk, l); i >= 0 {
		s.bulk = slices.Delete(s.bulk, i, i+1)
		s.broken = append(s.broken, l)
	}
}

// retireSilent stops using the bulk connections that have waited for data longer than silence, and returns them.
func (s *laneSet) retireSilent(silence time.Duration) (retired []*lane) {
	for _, l := range s.bulk {
		if silent, isWaiting := l.measureSilence(); isWaiting && silent > silence {
			retired = append(retired, l)
		}
	}

	for _, l := range retired {
		s.retire(l)
	}
	return retired
}

// resize plans for n bulk connections. It returns those that are no longer used, and how many the caller must open.
// The caller calls endOpening for each of these.
func (s *laneSet) resize(n int) (retired []*lane, missing int) {
	kept := min(n, len(s.bulk))
	retired = slices.Clone(s.bulk[kept:])
	s.bulk = slices.Delete(s.bulk, kept, len(s.bulk))
	s.broken = append(s.broken, retired...)

	missing = max(0, n-kept-s.opening)
	s.opening += missing
	return retired, missing
}

// endOpening records the end of a dial that began in the given generation. It reports whether that is the current one.
func (s *laneSet) endOpening(generation int) (isCurrent bool) {
	if generation != s.generation {
		return false
	}
	s.opening--
	return true
}

// replaceMain makes l the main connection. The bulk connections stay.
func (s *laneSet) replaceMain(l *lane) {
	s.broken = append(s.broken, s.main)
	s.main = l
}

// replaceAll makes l the only connection, and returns the previous ones.
func (s *laneSet) replaceAll(l *lane) (retired []*lane) {
	retired = append(s.bulk, s.main)
	*s = laneSet{main: l, broken: append(s.broken, retired...), generation: s.generation + 1}
	return retired
}
