package synced

import (
	"testing"

	"github.com/p2pshare/p2pshare/share/content"
	"github.com/p2pshare/p2pshare/share/internal/synced/index"
	"github.com/p2pshare/p2pshare/share/internal/synced/state"
	"github.com/p2pshare/p2pshare/share/internal/system/disk"
)

func checkVerdicts[Facts, Verdict comparable](t *testing.T, judge func(Facts) Verdict, table map[Facts]Verdict) {
	t.Helper()
	for facts, want := range table {
		if got := judge(facts); got != want {
			t.Errorf("%+v: %v, want: %v", facts, got, want)
		}
	}
}

func TestJudgeAbsence(t *testing.T) {
	checkVerdicts(t, judgeAbsence, map[absence]absenceVerdict{
		{}:               deletedByUser,
		{excluded: true}: absentByRule,
		{joining: true}:  absentBeforeJoin,
		{outdated: true}: absentUnseen,
	})
}

func TestJudgeLoss(t *testing.T) {
	checkVerdicts(t, judgeLoss, map[loss]lossVerdict{
		{lost: 5, left: 5, most: 10}:                           lossIsOrdinary,
		{lost: 6, left: 4, most: 10}:                           lossOfMost,
		{lost: 1, left: 4, most: 10}:                           lossOfMost,
		{left: 4, most: 10, fromBackup: true}:                  lossIsOrdinary,
		{lost: 1, left: 9, most: 10, askedBeforeRestart: true}: lossUnanswered,
		{lost: 1, left: 9, most: 10, fromBackup: true}:         lossByBackup,
		{lost: 1, left: 9, most: 10, emptiedByCrash: true}:     lossByCrash,
		{lost: 1, left: 9, most: 10, onlyDownloadsLeft: true}:  lossOfEarlier,
		{lost: 1, left: 9, most: 10, askedJustNow: true}:       lossIsOrdinary,
		{lost: 2, left: 8, most: 10, askedJustNow: true}:       lossContinues,

		{lost: 1, most: 1, isRoutine: true, onlyDownloadsLeft: true}: lossIsOrdinary,
		{lost: 1, most: 1, isRoutine: true, lacksJournal: true}:      lossOfMost,
		{lost: 1, most: 1, isRoutine: true, fromBackup: true}:        lossByBackup,
	})
}

func TestJudgeDeletion(t *testing.T) {
	checkVerdicts(t, judgeDeletion, map[deletion]deletionVerdict{
		{}:                                          deletionAwaitsDelay,
		{delayIsOver: true}:                         deletionIsDue,
		{livesOn: true, rulesAreChanging: true}:     deletionIsDue,
		{dirIsFile: true, renamedUnread: true}:      deletionIsDue,
		{livesOn: true, renamedUnread: true}:        deletionAwaitsReading,
		{delayIsOver: true, similarUnread: true}:    deletionAwaitsReading,
		{delayIsOver: true, rulesAreChanging: true}: deletionAwaitsRules,
	})
}

func TestJudgeBrought(t *testing.T) {
	own := content.ID{1}
	other := content.ID{2}
	replaced := index.Version{ID: other, Was: own}
	deleted := index.Version{Was: own}
	checkVerdicts(t, judgeBrought, map[broughtEntry]broughtVerdict{
		{"a", own, replaced, false}:                                          broughtIsOutdated,
		{"a", own, index.Version{ID: other}, false}:                          broughtIsUnknown,
		{"a", own, index.Version{ID: other, Was: own, GivenUp: true}, false}: broughtIsUnknown,
		{".p2pignore", own, replaced, false}:                                 broughtHasRules,
		{"a", own, deleted, false}:                                           broughtComesBack,
		{"a", own, deleted, true}:                                            broughtIsOutdated,
		{".git/MERGE_HEAD", own, deleted, false}:                             broughtIsOutdated,
		{"a", index.Dir, index.Version{Was: index.Dir}, false}:               broughtIsOutdated,
	})
}

func TestJudgeOccupant(t *testing.T) {
	record := func(inode uint64, ctime int64) state.LocalFile {
		return state.LocalFile{ID: content.ID{1}, Identity: disk.Identity{Ino: inode, Ctime: ctime}}
	}
	judge := func(was state.LocalFile) occupantVerdict {
		return judgeOccupant(was, disk.Identity{Dev: 7, Ino: 1, Ctime: 5}, true)
	}
	checkVerdicts(t, judge, map[state.LocalFile]occupantVerdict{
		{}:                           occupantIsUnknown,
		record(1, 5):                 occupantIsRecorded,
		record(1, 4):                 occupantHasChanged,
		record(1, disk.CtimeUnknown): occupantNeedsReading,
		record(2, disk.CtimeUnknown): occupantHasChanged,
	})
}

func TestJudgeRewrite(t *testing.T) {
	checkVerdicts(t, judgeRewrite, map[rewrite]rewriteVerdict{
		{before: 2, after: 3, common: 2, amongMany: true}: rewriteIsEdit,
		{before: 2, after: 2, common: 1, amongMany: true}: rewriteOfMany,
		{before: 2, after: 2, common: 1}:                  rewriteIsEdit,
		{before: 2}:                                       rewriteIsEdit,
		{before: 2, after: 1}:                             rewriteIsNonsense,
		{before: 2, after: 1, plausible: true}:            rewriteIsEdit,
		{before: 2, after: 1, chosen: true}:               rewriteIsEdit,
	})
}
