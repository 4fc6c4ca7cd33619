package control

import (
	"testing"

	"github.com/p2pshare/p2pshare/cli/internal/control/api"
)

func TestPeerIsReplacedOnlyWhenItsTasksCanMove(t *testing.T) {
	cfg := Config{Service: api.ServiceHome, Temporary: true}
	tasks := newTasks(cfg)
	s := newStopServer(cfg, newListeners(cfg), tasks, newStays(cfg, tasks))
	task := new(api.Task)
	defer tasks.addTask(task)()

	for _, step := range []struct {
		service api.Service
		resumes bool
		want    Replaced
	}{
		{api.ServiceHome, true, Replaced{}},
		{api.ServiceServing, false, Replaced{Busy: "verifying"}},
		{api.ServiceServing, true, Replaced{Replaced: true}},
	} {
		task.Describe("verifying", step.resumes)
		got := must(s.serveReplaceRequest(nil, ReplaceRequest{Service: step.service}))(t).(*Replaced)
		if *got != step.want {
			t.Errorf("service %v, resumes %t: got %+v, want %+v", step.service, step.resumes, *got, step.want)
		}
	}
}
