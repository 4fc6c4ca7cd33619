package share

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/p2pshare/p2pshare/node/kit/osfile"
	"github.com/p2pshare/p2pshare/share/internal/store/catalog"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

// migrate converts what releases up to 0.7.0 have stored to home format 2. Those releases can't write the old forms again,
// because node.New has raised the format. It must end before anything is served.
//
// A step writes only if it finds an old record, and may be repeated. The catalog records the finished steps, so the next start
// continues after a kill, and converts a catalog that was restored or repaired. Each package has its steps in a file migrate.go.
func (l *Library) migrate() error {
	finished, err := l.catalog.FinishedSteps()
	if err != nil {
		return err
	}

	isPostponed := false
	for _, s := range []struct {
		step   catalog.Step
		run    func() error
		guards bool // without this step, a share could give away more than its user has allowed
	}{
		{step: catalog.StepPins, run: l.catalog.MigratePins},
		{step: catalog.StepUnsynced, run: l.migrateUnsynced},
		{step: catalog.StepExclusions, run: l.catalog.MigrateExclusions, guards: true},
		{step: catalog.StepCauses, run: l.access.MigrateCauses},
		{step: catalog.StepLinkedPaths, run: l.catalog.MigrateLinkedPaths},
		{step: catalog.StepSpellings, run: l.access.SuspendLeakingShares, guards: true},
		{step: catalog.StepOffers, run: l.office.MigrateOffers},
		{step: catalog.StepLinks, run: l.migrateLinks},
	} {
		if finished&s.step != 0 {
			continue
		}

		err := s.run()
		if err != nil && s.guards {
			return fmt.Errorf("convert the data directory %s: %w", osfile.Quote(l.dir), disk.NoSpace(err))
		}
		if err == nil && !isPostponed { // a step is repeated with each earlier one, because it may need that one's result
			finished |= s.step
			err = l.catalog.SetFinishedSteps(finished)
		}
		if err != nil {
			isPostponed = true
			l.log.Warn("a step of converting the data directory is left to the next start", "err", err)
		}
	}
	return nil
}

// migrateUnsynced also removes the notes that the first releases have kept about downloads that were not on the disk yet.
func (l *Library) migrateUnsynced() error {
	return errors.Join(l.catalog.MigrateUnsynced(), os.RemoveAll(filepath.Join(l.dir, "unsynced")))
}

// migrateLinks ends the shares that a killed daemon of a release up to 0.3.0 has made only for links. Its file lists their paths.
func (l *Library) migrateLinks() error {
	const bytesMax = 64 << 20
	file := filepath.Join(l.dir, "links.json")
	paths, err := osfile.LoadJSON[[]string](file, bytesMax)
	for _, path := range paths {
		err = errors.Join(err, l.adder.EndEarlierShare(path))
	}
	if err != nil {
		return err
	}

	if err := os.Remove(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
