package compression

import (
	"math"
	"time"
)

// level is how much work a Sender spends on a piece.
type level int

const (
	levelNone   level = iota
	levelFast         // about 140 MB of text per second on one core
	levelStrong       // a quarter of that speed, for a tenth fewer bytes
)

const (
	// fastLevelBelow and strongLevelBelow are the rates up to which each level can supply a connection with text.
	fastLevelBelow   Rate = 32 << 20
	strongLevelBelow Rate = 4 << 20

	// workShare is the part of the line's time that a Sender may spend on reading and compressing.
	workShare = 0.5
	// A Sender compresses only while it has credit, and uses levelStrong from strongCreditMin on. It starts with little
	// credit, so that it soon sends an uncompressed piece if it is the bottleneck. That piece shows the receiver how fast
	// the line really is. creditMax covers a short pause of the sender, and debtMax limits the effect of a long one.
	firstCredit     = PieceMax / 4
	strongCreditMin = PieceMax / 2
	creditMax       = 4 * PieceMax
	debtMax         = 8 * PieceMax
	// One late piece may be a pause of the machine, but two in a row show that the Sender is the bottleneck. Each further
	// delay then costs lateFactor times as much credit.
	lateFactor = 6

	// pieceMin is the size of the smallest piece that is worth compressing.
	pieceMin = 512
	// A compressed piece must be smaller by at least 1/savingFraction to be worth the receiver's work.
	savingFraction = 32
)

// Sender compresses the pieces for one connection. It is not safe for concurrent use.
type Sender struct {
	encoders *Encoders
	// credit is how much of workShare the Sender has not used, as the number of bytes that the line carries in that time.
	credit float64
	late   bool // the last piece with a level took more than its share
}

// NewSender returns a Sender that uses these encoders.
func NewSender(e *Encoders) *Sender { return &Sender{encoders: e, credit: firstCredit} }

// Shrink compresses a piece of at most PieceMax bytes in place, if that is worth it at this rate. It returns the new
// length, which is less than len(piece) exactly if the piece was compressed. workBegan is the time when the caller
// began to prepare the piece, for example to read it from the disk.
func (s *Sender) Shrink(piece []byte, rate Rate, workBegan time.Time) (length int) {
	length = len(piece)
	l := s.chooseLevel(rate)
	if l != levelNone && length >= pieceMin && !looksRandom(piece) {
		length = s.encoders.compressInPlace(piece, l, length-length/savingFraction)
	}
	s.recordPiece(l, length, time.Since(workBegan), rate)
	return length
}

func (s *Sender) chooseLevel(rate Rate) level {
	switch {
	case rate == RateUnknown: // a wrong guess costs milliseconds on a fast line, but seconds on a slow one
		return levelFast
	case rate < strongLevelBelow && s.credit >= strongCreditMin:
		return levelStrong
	case rate < fastLevelBelow && s.credit > 0:
		return levelFast
	}
	return levelNone
}

// recordPiece updates the credit after the work for a piece that has this many bytes on the wire.
func (s *Sender) recordPiece(l level, bytes int, work time.Duration, rate Rate) {
	if rate == RateUnknown || rate >= fastLevelBelow {
		return
	}
	earned := float64(bytes) - work.Seconds()/workShare*float64(rate)
	if l != levelNone {
		if s.late && earned < 0 && l == levelFast {
			earned *= lateFactor
		}
		s.late = earned < 0
	}
	s.credit = min(max(s.credit+earned, -debtMax), creditMax)
}

const (
	// looksRandom examines up to samplesMax samples of sampleLen bytes.
	samplesMax = 8
	sampleLen  = pieceMin
	// randomBitsMin is the entropy in bits per byte from which data looks random. One sample of random data has 8 bits
	// with a standard deviation of 0.06, and one of text has less than 5.
	randomBitsMin = 7.6
)

// looksRandom reports whether a piece of at least sampleLen bytes seems to be encrypted or already compressed. It takes a
// few microseconds, so sealed files, videos and archives never reach an encoder, whichever peer sends them.
func looksRandom(piece []byte) bool {
	samples := min(len(piece)/sampleLen, samplesMax)
	bits := 0.0
	for i := range samples {
		bits += collisionEntropy(piece[i*(len(piece)/samples):][:sampleLen])
	}
	return bits >= randomBitsMin*float64(samples)
}

// collisionEntropy estimates the bits per byte of a sample from how many pairs of its bytes are equal.
func collisionEntropy(sample []byte) float64 {
	var seen [256]uint16
	equalPairs := 0
	for _, b := range sample {
		equalPairs += int(seen[b])
		seen[b]++
	}
	pairs := len(sample) * (len(sample) - 1) / 2
	return math.Log2(float64(pairs) / float64(equalPairs))
}
