package compression

import (
	"math"
	"time"
)

// level is how much work a Sender spends on a piece.
type level int

const (
	levelNone   level = iota
	levelFast         // about 300 MB of text per second on one core
	levelStrong       // two thirds of that speed, for a tenth fewer bytes
	levelBest         // an eighth of that speed, for a seventh fewer bytes
)

const (
	// These are the rates up to which each level is worth a try. The credits find out whether the processor keeps up.
	fastLevelBelow   Rate = 128 << 20
	strongLevelBelow Rate = 16 << 20
	bestLevelBelow   Rate = 4 << 20

	// strongShare is the part of the line's time that a Sender may spend on reading and on the stronger levels. The rest
	// is a reserve, because an idle line costs more than these levels gain.
	strongShare = 0.5
	// A Sender uses a level only while it has credit for it. creditMax covers a short pause of the sender, and debtMax
	// limits the effect of a long one.
	creditMax = 4 * PieceMax
	debtMax   = 2 * PieceMax

	// guessedMax is how many bytes of small files get levelStrong while the rate is unknown. A receiver asks for many of them
	// before it has measured anything, and they gain most from that level. On a fast line this costs a tenth of a second.
	guessedMax = 3 << 20

	// pieceMin is the size of the smallest piece that is worth compressing.
	pieceMin = 512
	// A compressed piece must be smaller by at least 1/savingFraction to be worth the receiver's work.
	savingFraction = 32
)

// Sender compresses the pieces for one connection. It is not safe for concurrent use.
type Sender struct {
	encoders *Encoders
	// The credits are how much time the Sender has to spare, as the number of bytes that the line carries in that time.
	// levelFast must only be faster than sending uncompressed data. The stronger levels must keep the line busy.
	fastCredit, strongCredit float64
	guessed                  int // see guessedMax
}

// NewSender returns a Sender that uses these encoders.
func NewSender(e *Encoders) *Sender {
	return &Sender{encoders: e, fastCredit: creditMax, strongCredit: PieceMax / 4}
}

// Shrink compresses a piece of at most PieceMax bytes in place, if that is worth it at this rate. It returns the new
// length, which is less than len(piece) exactly if the piece was compressed. workBegan is the time when the caller
// began to prepare the piece, for example to read it from the disk.
func (s *Sender) Shrink(piece []byte, rate Rate, workBegan time.Time) (length int) {
	length = len(piece)
	l := s.chooseLevel(rate)
	if rate == RateUnknown && length < PieceMax && s.guessed < guessedMax {
		l = levelStrong
		s.guessed += length
	}
	if l != levelNone && length >= pieceMin && !looksRandom(piece) {
		length = s.encoders.compressInPlace(piece, l, length-length/savingFraction)
	}
	s.recordPiece(len(piece), length, time.Since(workBegan), rate)
	return length
}

func (s *Sender) chooseLevel(rate Rate) level {
	switch {
	case rate == RateUnknown: // a wrong guess costs milliseconds on a fast line, but seconds on a slow one
		return levelFast
	case rate < bestLevelBelow && s.strongCredit > PieceMax:
		return levelBest
	case rate < strongLevelBelow && s.strongCredit > 0:
		return levelStrong
	case rate < fastLevelBelow && s.fastCredit > 0:
		return levelFast
	}
	return levelNone
}

// recordPiece updates the credits after the work for a piece of this size, of which onWire bytes are sent.
func (s *Sender) recordPiece(size, onWire int, work time.Duration, rate Rate) {
	if rate == RateUnknown || !rate.IsWorthCompressing() {
		return
	}
	cost := work.Seconds() * float64(rate)
	s.fastCredit = min(max(s.fastCredit+float64(size)-cost, -debtMax), creditMax)
	s.strongCredit = min(max(s.strongCredit+float64(onWire)-cost/strongShare, -debtMax), creditMax)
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
