package running

import (
	"context"
	"log/slog"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/p2pshare/p2pshare/cli/internal/connect"
	"github.com/p2pshare/p2pshare/cli/internal/control/doors"
	"github.com/p2pshare/p2pshare/cli/internal/fault"
	"github.com/p2pshare/p2pshare/cli/internal/user/console"
	"github.com/p2pshare/p2pshare/cli/internal/user/desktop"
	"github.com/p2pshare/p2pshare/cli/internal/user/service"
	"github.com/p2pshare/p2pshare/cli/language"
	"github.com/p2pshare/p2pshare/share"
)

// lookDelay is the time from a change to the attendant's look at it. One look covers many changes.
const lookDelay = time.Second

// attendant represents the peer of this process on the desktop, with notifications and a tray icon.
type attendant struct {
	con       *console.Console
	log       *slog.Logger
	use       *connect.Session
	shell     *desktop.Shell
	languages string // of the system

	filter noticeFilter
	tray   desktop.Tray
	view   string // what a click on the newest notification opens
}

// attendDesktop repairs the entries of a moved program, and runs an attendant if there is a desktop. The caller calls stop.
func attendDesktop(ctx context.Context, con *console.Console, use *connect.Session) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	a := &attendant{con: con, log: con.Logger(), use: use}
	var running sync.WaitGroup
	running.Go(func() {
		a.logFailure(service.RepairEntries(con.IO.Env, use.Settings.Home))
		var err error
		a.shell, err = desktop.Open(ctx, con.IO.Env)
		if err != nil {
			a.log.Debug("no notifications and no tray icon", "err", err)
			return
		}
		defer a.shell.Close()
		a.languages = desktop.Languages(con.IO.Env)
		use.Own.Control.Doors.OnDesktop.Store(true)
		a.run(ctx)
	})
	return func() { cancel(); running.Wait() }
}

func (a *attendant) run(ctx context.Context) {
	library := a.use.Own.Library
	a.filter.markKnown(slices.DeleteFunc(a.collectNotices(), func(n notice) bool { return n.waits })) // arrivals of earlier runs
	var uploads, offers, synced, followed, repeated <-chan struct{}                                   // nil while a look is due
	look := time.After(0)
	for {
		select {
		case <-ctx.Done():
			return
		case click := <-a.shell.Clicks():
			a.logFailure(a.handleClick(ctx, click))
			continue
		case <-look:
			offers = library.OffersChanged()
			synced = library.SyncingChanged()
			followed = library.FollowingChanged()
			uploads = a.use.Own.Control.Links().NextArrival()
			_, repeated = a.use.Own.Control.Groups().RepeatAlarms()
			all := a.collectNotices()
			a.updateTray(all)
			if wait := a.notifyOfNews(all); wait > 0 {
				look = time.After(wait)
			}
			continue
		case <-uploads:
		case <-offers:
		case <-synced:
		case <-followed:
		case <-repeated:
		}
		uploads = nil
		offers = nil
		synced = nil
		followed = nil
		repeated = nil
		look = time.After(lookDelay)
	}
}

func (a *attendant) chooseTexts() language.Texts {
	return language.Of(a.use.Own.Control.Settings.Language() + "," + a.languages)
}

func (a *attendant) collectNotices() []notice {
	texts := a.chooseTexts()
	own := a.use.Own
	failing, _ := own.Control.Groups().RepeatAlarms()
	return slices.Concat(
		listNotices(own.Library, share.ReadTrust(a.use.Settings.Home), texts),
		describeBrowserUploads(own.Control.Links().Lines(), texts),
		describeFailingRepeats(failing, texts))
}

func (a *attendant) updateTray(all []notice) {
	texts := a.chooseTexts()
	tray := desktop.Tray{Open: texts.Say("trayOpen"), State: texts.Say("trayIdle"), Quit: texts.Say("trayQuit")}
	if slices.ContainsFunc(all, func(n notice) bool { return n.waits }) {
		tray.State = texts.Say("trayWaiting")
		tray.Waiting = true
	}
	if tray != a.tray {
		a.tray = tray
		a.logFailure(a.shell.SetTray(tray))
	}
}

// pageReportWait is the pause between two looks while a page counts as visible, and has not confirmed that since a notice.
const pageReportWait = time.Second

// notifyOfNews shows one notification for all new notices, or returns how long they have to wait.
func (a *attendant) notifyOfNews(all []notice) (wait time.Duration) {
	pages := &a.use.Own.Control.Doors
	if pages.Muted.Load() {
		a.filter.markKnown(all)
		return 0
	}
	hasUnseen := a.filter.markSeen(all, pages.SeenUntil(), time.Now())
	if hasUnseen && !pages.WantsNotifications() {
		return pageReportWait
	}
	news, wait := a.filter.pickNews(all, time.Now())
	if len(news) == 0 {
		return wait
	}
	texts := a.chooseTexts()
	text := news[0].text
	if len(news) > 1 {
		text += "\n" + texts.Say("noticeMore", "{n}", strconv.Itoa(len(news)-1))
	}
	a.view = news[0].view
	err := a.shell.Notify(text, texts.Say("trayOpen"))
	pages.OnDesktop.Store(err == nil) // a server has a bus too, but nothing that shows notifications
	a.logFailure(err)
	return 0
}

func (a *attendant) handleClick(ctx context.Context, click desktop.Click) error {
	switch click {
	case desktop.ClickQuit:
		if err := a.use.Quit(ctx); err != nil && ctx.Err() == nil && !connect.IsDaemonStopped(err) {
			return a.shell.Notify(fault.Of(err).Message, "")
		}
		return nil
	case desktop.ClickNotification:
		return a.openPage(ctx, a.view)
	}
	return a.openPage(ctx, "")
}

func (a *attendant) openPage(ctx context.Context, view string) error {
	door, err := requestDoor(ctx, a.use.Client, doors.DoorRequest{View: view})
	if err != nil || door.Joined || a.con.OpenBrowser(ctx, door.URL) {
		return err
	}
	// A daemon of systemd may have no display. The login code must not go this way, but the browser is usually logged in.
	return desktop.BrowseViaBus(ctx, a.con.IO.Env, a.use.Own.Control.Listeners.URL()+"/#"+view)
}

func (a *attendant) logFailure(err error) {
	if err != nil {
		a.log.Info("a request to the desktop failed", "err", err)
	}
}
