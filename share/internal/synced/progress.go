package synced

import (
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/share/report"
)

// progressEvery is how often the progress of a job is reported.
const progressEvery = 500 * time.Millisecond

// workProgress adds up the bytes of the jobs that have ended, that run, and that wait. So a large download that needs many jobs is shown
// as one. The zero value is ready, and safe for concurrent use.
type workProgress struct {
	mu      sync.Mutex
	running map[*report.Meter]report.Progress
	fetched int64 // by the downloads that have ended since reset
	waiting int64
}

// begin returns the meter of a job, which calls changed now and then. The argument of end says whether all files are complete.
func (p *workProgress) begin(phase report.Phase, total int64, changed func()) (meter *report.Meter, end func(complete bool)) {
	var shown time.Time
	meter = report.NewMeter(nil, phase)
	meter.Begin(phase, total)
	meter.Report = func(now report.Progress) {
		if time.Since(shown) >= progressEvery {
			shown = time.Now()
			p.setDone(meter, min(now.Done, total))
			changed()
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running == nil {
		p.running = map[*report.Meter]report.Progress{}
	}
	p.running[meter] = (report.Progress{Phase: phase, Total: total})
	if phase == report.PhaseFetching {
		p.waiting = max(0, p.waiting-total)
	}
	return meter, func(complete bool) {
		p.mu.Lock()
		defer p.mu.Unlock()
		delete(p.running, meter)
		if complete && phase == report.PhaseFetching {
			p.fetched += total
		}
	}
}

func (p *workProgress) setDone(meter *report.Meter, done int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if job, runs := p.running[meter]; runs {
		job.Done = done
		p.running[meter] = job
	}
}

// setWaiting sets the size of the files that will be downloaded, but have no job yet.
func (p *workProgress) setWaiting(bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = bytes
}

// reset is called when the folder has come to rest.
func (p *workProgress) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.fetched = 0
	p.waiting = 0
}

// sum returns the progress of all jobs together.
func (p *workProgress) sum() (done, total int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	done = p.fetched
	total = p.fetched + p.waiting
	for _, job := range p.running {
		done += job.Done
		total += job.Total
	}
	return done, total
}

// countBytesToFetch returns how much the running downloads have yet to write.
func (p *workProgress) countBytesToFetch() (bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, job := range p.running {
		if job.Phase == report.PhaseFetching {
			bytes += job.Total - job.Done
		}
	}
	return bytes
}
