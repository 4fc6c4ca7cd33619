//go:build !linux

package lab

import "time"

const FarAddress = "10.78.0.1"

func (nw *Network) Far(time.Duration) (here, there string) {
	nw.T.Skip("a path that delays needs Linux")
	return "", ""
}

func (nw *Network) FarWithLoss(rtt time.Duration, _ float64, _ string) (here, there string) {
	return nw.Far(rtt)
}

func (nw *Network) connectRouters(l Line) (here, there string) { return nw.Far(l.RoundTrip) }

func (nw *Network) FarApart(_ int, rtt time.Duration, _ float64) []string {
	nw.Far(rtt)
	return nil
}
