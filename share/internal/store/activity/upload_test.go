package activity

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/report"
)

func TestOutcomeOfAnUploadIsTheReportOfItsPeer(t *testing.T) {
	talk := report.Share{Name: "talk", Size: 100}
	longer := report.Share{Name: "talk", Size: 200}
	sent := DescribeUpload("bob", "", talk, 10)
	all := DescribeEndOfUpload("bob", talk, true)
	part := DescribeEndOfUpload("bob", talk, false)
	toBrowser := DescribeUpload("", "192.0.2.1", talk, 50)

	for _, c := range []struct {
		name  string
		rows  []report.Activity
		want  report.ActivityOutcome
		bytes int64
	}{
		{"no report", []report.Activity{sent}, report.OutcomeUnconfirmed, 10},
		{"bytes are counted after the report", []report.Activity{sent, all, sent}, report.OutcomeDone, 20},
		{"it gives up", []report.Activity{part, sent}, report.OutcomePartial, 10},
		{"it resumes", []report.Activity{sent, part, sent, all}, report.OutcomeDone, 20},
		{"it gives up a second copy", []report.Activity{all, sent, part}, report.OutcomeDone, 10},
		{"the share has changed", []report.Activity{all, DescribeUpload("bob", "", longer, 10)}, report.OutcomeUnconfirmed, 10},
		{"a browser has a part", []report.Activity{toBrowser}, report.OutcomePartial, 50},
		{"a browser may have all", []report.Activity{toBrowser, toBrowser}, report.OutcomeUnconfirmed, 100},
	} {
		var lines []line
		for _, a := range c.rows {
			lines = append(lines, line{Activity: a, Adds: true})
		}
		if got := mergeLines(lines); len(got) != 1 || got[0].Outcome != c.want || got[0].Bytes != c.bytes {
			t.Errorf("%s: got %+v, want %s with %d bytes", c.name, got, c.want, c.bytes)
		}
	}
}
