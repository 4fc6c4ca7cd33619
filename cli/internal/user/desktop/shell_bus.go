//go:build !windows && !darwin

package desktop

import (
	"cmp"
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/godbus/dbus/v5"
)

const (
	notifications     = "org.freedesktop.Notifications"
	notificationsPath = "/org/freedesktop/Notifications"
)

// Shell is a connection to the session bus. It needs no display, which a daemon of systemd may lack.
type Shell struct {
	clicks
	bus       *dbus.Conn
	cancel    context.CancelFunc
	listening sync.WaitGroup
	shown     atomic.Uint32 // ID of the newest notification; 0: it is closed
	tray      atomic.Pointer[Tray]
	revision  atomic.Uint32 // of the tray's menu
}

// Open connects to the desktop until ctx ends. It never starts a bus. The caller closes the result.
func Open(ctx context.Context, env func(string) string) (*Shell, error) {
	address := env("DBUS_SESSION_BUS_ADDRESS")
	if !strings.HasPrefix(address, "unix:") {
		return nil, ErrNoDesktop
	}
	ctx, cancel := context.WithCancel(ctx)
	defer time.AfterFunc(answerMax, cancel).Stop()
	bus, err := dbus.Connect(address, dbus.WithContext(ctx), dbus.WithSignalHandler(dbus.NewSequentialSignalHandler()))
	if err != nil {
		cancel()
		return nil, err
	}
	s := &Shell{clicks: make(clicks, 1), bus: bus, cancel: cancel}
	signals := make(chan *dbus.Signal)
	bus.Signal(signals)
	s.listening.Go(func() {
		for {
			select {
			case signal := <-signals:
				s.handleSignal(signal)
			case <-bus.Context().Done():
				return
			}
		}
	})
	if err := cmp.Or(bus.AddMatchSignal(dbus.WithMatchInterface(notifications)),
		bus.AddMatchSignal(dbus.WithMatchMember("NameOwnerChanged"), dbus.WithMatchArg(0, trayWatcher))); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Close removes the tray icon.
func (s *Shell) Close() {
	s.bus.Close()
	s.cancel()
	s.listening.Wait()
}

func (s *Shell) handleSignal(signal *dbus.Signal) {
	if signal == nil || len(signal.Body) == 0 { // nil: the connection has ended
		return
	}
	id, _ := signal.Body[0].(uint32)
	switch signal.Name {
	case notifications + ".ActionInvoked":
		if id == s.shown.Load() {
			s.reportClick(ClickNotification)
		}
	case notifications + ".NotificationClosed":
		s.shown.CompareAndSwap(id, 0)
	case "org.freedesktop.DBus.NameOwnerChanged":
		s.registerTray()
	}
}

func (s *Shell) callMethod(service string, path dbus.ObjectPath, method string, args ...any) *dbus.Call {
	ctx, cancel := context.WithTimeout(s.bus.Context(), answerMax)
	defer cancel()
	return s.bus.Object(service, path).CallWithContext(ctx, method, 0, args...)
}

// Notify shows a plain text, in place of the previous one. action names what a click does, and may be empty.
func (s *Shell) Notify(text, action string) error {
	var abilities, actions []string
	if err := s.callMethod(notifications, notificationsPath, notifications+".GetCapabilities").Store(&abilities); err != nil {
		return err
	}
	if slices.Contains(abilities, "body-markup") {
		text = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;").Replace(text)
	}
	if action != "" && slices.Contains(abilities, "actions") {
		actions = []string{"default", action}
	}
	const usualTimeout = int32(-1)
	var id uint32
	err := s.callMethod(notifications, notificationsPath, notifications+".Notify",
		"p2pshare", s.shown.Load(), "p2pshare", "p2pshare", text, actions, map[string]dbus.Variant{}, usualTimeout).Store(&id)
	s.shown.Store(id)
	return err
}

// Alert shows the error of a command that has no terminal.
func Alert(ctx context.Context, env func(string) string, text string) error {
	return withShell(ctx, env, func(s *Shell) error { return s.Notify(text, "") })
}

// ShowViaBus asks the file manager to show a file in its folder.
func ShowViaBus(ctx context.Context, env func(string) string, path string) error {
	return withShell(ctx, env, func(s *Shell) error {
		uris := []string{(&url.URL{Scheme: "file", Path: path}).String()}
		return s.callMethod("org.freedesktop.FileManager1", "/org/freedesktop/FileManager1", "org.freedesktop.FileManager1.ShowItems", uris, "").Err
	})
}

// BrowseViaBus asks the desktop to open an address. Other users may see it in the browser's arguments.
func BrowseViaBus(ctx context.Context, env func(string) string, address string) error {
	return withShell(ctx, env, func(s *Shell) error {
		return s.callMethod("org.freedesktop.portal.Desktop", "/org/freedesktop/portal/desktop", "org.freedesktop.portal.OpenURI.OpenURI",
			"", address, map[string]dbus.Variant{}).Err
	})
}

func withShell(ctx context.Context, env func(string) string, use func(*Shell) error) error {
	s, err := Open(ctx, env)
	if err != nil {
		return err
	}
	defer s.Close()
	return use(s)
}

// Languages returns the user's languages in the form of the header Accept-Language.
func Languages(env func(string) string) string {
	return strings.NewReplacer(":", ",", "_", "-", ".", "-").Replace(cmp.Or(env("LANGUAGE"), env("LC_ALL"), env("LC_MESSAGES"), env("LANG")))
}
