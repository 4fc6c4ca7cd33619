package integration

import "testing"

// The film would take half an hour.
func TestNewDirDoesNotWaitForItsLargeFile(t *testing.T) {
	t.Parallel()
	ann, bob := startPair(t, filler)
	bob.stop()
	small := tree{"trip/a": "first", "trip/b": "second", "trip/days/1": "third", "trip/days/2": "second", "trip/empty/": ""}
	ann.Lib.SetLimits(16<<10, 0)
	ann.write(with(small, tree{"trip/film.mp4": newNoise(30 << 20)}))
	bob.start()
	for _, local := range []string{"trip/a", "trip/b", "trip/days/1", "trip/days/2"} {
		bob.awaitText(local, small[local])
	}

	ann.remove("trip/film.mp4")
	awaitFiles(t, with(filler, small), ann, bob)
}
