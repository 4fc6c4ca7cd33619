package pinset

import "math/bits"

// To choose the members that store a content, each member has a simulated clock that rings at a random time.
// The times are exponentially distributed, with a rate for each member. The members whose clocks ring first
// store the content. With one replica, the probability that a member is chosen is proportional to its rate.
// If rates change, a replica only moves between members whose rates changed by different factors.
//
// With several replicas, rates in proportion to the capacities would not be fair. Large members would get too
// little, because a member stores at most one replica of each content. fitClockRates computes the rates with which each
// member gets its share.

// levelClass is all content with the same number of replicas on the members of one level. Levels are
// explained at the type clocks.
type levelClass struct {
	copies int
	weight uint64 // total size as a fraction of all content, as a fixed-point number; see fixed.go
}

const (
	fitSteps    = 128 // number of steps for the integral in inclusionProbabilities; the error is about 1/fitSteps²
	fitRounds   = 40
	fitEnough   = one >> 13 // fitClockRates stops when all relative errors are below this value
	weightLeast = 16        // smallest rate of a simulated clock; smaller ones would make the results too imprecise
)

// fitClockRates returns the rates of the members' clocks with which each member stores its wanted fraction of all
// content. The greatest rate is one.
//
// Each fraction must be below one, and their sum must be the sum of weight*copies over all classes. The
// classes must be sorted by copies, which must be at least 1 and below the number of members.
func fitClockRates(wanted []uint64, classes []levelClass) []uint64 {
	most := classes[len(classes)-1].copies
	rates := make([]uint64, len(wanted))
	for i, x := range wanted {
		rates[i] = hazardRate(x)
	}
	normalizeRates(rates)
	got := make([]uint64, len(wanted))
	for range fitRounds {
		inclusionProbabilities(got, rates, most, classes)
		worst := uint64(0)
		for i := range rates {
			worst = max(worst, relativeError(got[i], wanted[i]))
			h, g := hazardRate(wanted[i]), hazardRate(got[i])
			g = min(max(g, h/4+1), h*4)
			rates[i] = mulDivCapped(rates[i], h, g)
		}
		if worst < fitEnough {
			break
		}
		normalizeRates(rates)
	}
	normalizeRates(rates)
	return rates
}

// hazardRate returns -log2(1-x). This is the rate, per unit of time, of a random event that happens within one
// unit with probability x. The function fitClockRates starts with this rate.
func hazardRate(x uint64) uint64 {
	x = min(max(x, 1), one-1)
	return max(1, fractionBits*one-log2(one-x))
}

func relativeError(got, want uint64) uint64 {
	if got > want {
		return mulDivCapped(got-want, one, max(want, 1))
	}
	return mulDivCapped(want-got, one, max(want, 1))
}

// mulDivCapped returns a*b/c, rounded down and limited to 2^64-1.
func mulDivCapped(a, b, c uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	if hi >= c {
		return 1<<64 - 1
	}
	q, _ := bits.Div64(hi, lo, c)
	return q
}

func normalizeRates(rates []uint64) {
	most := uint64(1)
	for _, r := range rates {
		most = max(most, r)
	}
	for i, r := range rates {
		rates[i] = max(weightLeast, mulDiv(r, one, most))
	}
}

// inclusionProbabilities computes, for each member, the probability that the member stores any given content. It writes
// the results to its first argument. A member stores content with n replicas if fewer than n other clocks
// have rung when its own clock rings (see the top of this file). So the probability is an integral over the
// time at which its clock rings. The number of other clocks that have rung has a Poisson binomial
// distribution.
func inclusionProbabilities(got, rates []uint64, most int, classes []levelClass) {
	n := len(rates)
	clear(got)
	left := make([]uint64, n)      // for each member: probability that its simulated clock has not rung
	before := make([]uint64, n)    // for each member: the same probability at the previous step of the integral
	was := make([]uint64, n)       // for each member: fraction of all content that it would store if its clock rang at the previous step of the integral
	rung := make([]uint64, most)   // for each number of clocks: probability that exactly this number have rung
	others := make([]uint64, most) // the same probabilities without the clock of one member
	total := uint64(0)
	for _, c := range classes {
		total += c.weight
	}
	for i := range left {
		before[i], was[i] = one, total
	}
	// Choose the steps of the integral so that about the same number of clocks ring in each one. The clocks
	// are simulated: see the top of this file.
	end := uint64(n) * one
	if far := uint64(most+8)*one + 4*squareRoot(uint64(most), 0); far < end {
		end = far
	}
	step := end / fitSteps
	for t, steps := uint64(0), 0; steps < 4*fitSteps; steps++ {
		dt := timeUntilClocksRing(step, rates, before)
		if steps > 0 {
			dt = min(dt, max(t/4, 1<<20)) // limit the length of the step, because timeUntilClocksRing only estimates it
		}
		t = min(t+dt, 1<<62)
		clear(rung)
		rung[0] = one
		for i, r := range rates {
			left[i] = survivalProbability(r, t)
			addClockToDistribution(rung, left[i])
		}
		reached := uint64(0)
		for i := range left {
			distributionWithoutMember(others, rung, left, i)
			now := fractionStoredNow(others, classes)
			got[i] += mulFractions(before[i]-left[i], (now+was[i])/2)
			was[i] = now
			reached = max(reached, now)
		}
		before, left = left, before
		if reached < one>>16 {
			break
		}
	}
}

// timeUntilClocksRing estimates how long it takes until this many more of the simulated clocks have rung.
//
// At the first step, mulFractions returns 0 for the members with the greatest rate, because both fractions are one. If
// these members have nearly all of the capacity, the first step is much too long, and the others get too low rates: in
// a group with the capacities 20, 20, 20, 20 and 1, the last member stores 64 to 84 % of its share. A correction would
// move replicas of existing groups, and members of different versions would compute different plans.
func timeUntilClocksRing(count uint64, rates, left []uint64) uint64 {
	speed := uint64(0)
	for i, r := range rates {
		speed += mulFractions(r, left[i])
	}
	speed = speed * 11 / 16 // multiply by ln 2 (about 11/16), because the probability in survivalProbability is a power of 2, not of e
	return mulDivCapped(count, one, max(1, speed))
}

// survivalProbability returns the probability that a simulated alarm clock (see clocks) with this rate has not rung by
// time t.
func survivalProbability(rate, t uint64) uint64 {
	hi, lo := bits.Mul64(rate, t)
	if hi >= 1<<fractionBits {
		return 0
	}
	return exp2Negative(hi<<fractionBits | lo>>fractionBits)
}

// distributionWithoutMember removes the simulated clock of member i from a probability distribution. rung[k] is the
// probability that exactly k of all clocks have rung. distributionWithoutMember sets others[k] to the probability that
// exactly k clocks have rung if member i is left out.
func distributionWithoutMember(others, rung, left []uint64, i int) {
	if left[i] > one/2 {
		removeClockFromDistribution(others, rung, left[i])
		return
	}
	clear(others)
	others[0] = one
	for j := range left {
		if j != i {
			addClockToDistribution(others, left[j])
		}
	}
}

// fractionStoredNow returns the fraction of the content that a member stores if its simulated clock rings now.
// Content with n replicas is stored by the n members whose clocks ring first. So the member stores it if
// fewer than n other clocks have already rung. others[k] is the probability that k other clocks have rung.
func fractionStoredNow(others []uint64, classes []levelClass) (fraction uint64) {
	sum := uint64(0)
	k := 0
	for _, c := range classes { // sorted by copies
		for ; k < c.copies; k++ {
			sum += others[k]
		}
		fraction += mulFractions(min(sum, one), c.weight)
	}
	return fraction
}

// addClockToDistribution adds the simulated clock of one more member (see the top of this file) to a probability
// distribution: rung[k] is the probability that exactly k clocks have rung. notRung is the probability that the
// clock of the new member has not rung.
func addClockToDistribution(rung []uint64, notRung uint64) {
	for k := len(rung) - 1; k > 0; k-- {
		rung[k] = mulFractions(rung[k], notRung) + mulFractions(rung[k-1], one-notRung)
	}
	rung[0] = mulFractions(rung[0], notRung)
}

// removeClockFromDistribution reverses addClockToDistribution. The result is imprecise if notRung is small.
func removeClockFromDistribution(others, rung []uint64, notRung uint64) {
	carry := uint64(0)
	for k := range rung {
		x := uint64(0)
		if gone := mulFractions(carry, one-notRung); rung[k] > gone {
			x = (rung[k] - gone) << fractionBits / notRung
		}
		others[k] = min(x, one)
		carry = others[k]
	}
}
