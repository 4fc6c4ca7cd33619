package desktop

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

// Shell is a tray icon, which also shows the notifications. A hidden window receives its clicks.
type Shell struct {
	clicks
	window         uintptr
	icons          map[bool]uintptr // by Tray.Waiting
	taskbarCreated uintptr          // the message that Explorer sends to all windows when it starts
	tray           atomic.Pointer[Tray]
	closed         chan struct{}
}

// Open connects to the desktop. The caller closes the result.
func Open(_ context.Context, env func(string) string) (*Shell, error) {
	if !hasSession(env) {
		return nil, ErrNoDesktop
	}
	s := &Shell{clicks: make(clicks, 1), icons: map[bool]uintptr{}, closed: make(chan struct{})}
	ready := make(chan struct{})
	go s.runWindow(ready)
	select {
	case <-ready:
		return s, nil
	case <-s.closed:
		return nil, ErrNoDesktop
	}
}

// hasSession is false for services, which run in session 0.
func hasSession(env func(string) string) bool {
	var session uint32
	return env("USERNAME") != "" && windows.ProcessIdToSessionId(windows.GetCurrentProcessId(), &session) == nil && session != 0 && user32.Load() == nil
}

// Close removes the tray icon.
func (s *Shell) Close() {
	callUser32("PostMessageW", s.window, wmCancelMode, 0, 0) // closes an open menu
	callUser32("PostMessageW", s.window, wmClose, 0, 0)
	select {
	case <-s.closed:
	case <-time.After(answerMax):
	}
}

func (s *Shell) runWindow(ready chan<- struct{}) {
	defer close(s.closed)
	runtime.LockOSThread() // a window belongs to a thread, which ends with this goroutine
	// It is a top-level window, because a window only for messages would miss taskbarCreated.
	s.window = callUser32("CreateWindowExW", 0, uintptr(unsafe.Pointer(&toUTF16("STATIC")[0])), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0)
	if s.window == 0 {
		return
	}
	mask := make([]byte, iconSide*iconSide/8)
	for _, waiting := range []bool{false, true} {
		s.icons[waiting] = callUser32("CreateIcon", 0, iconSide, iconSide, 1, 32,
			uintptr(unsafe.Pointer(&mask[0])), uintptr(unsafe.Pointer(&iconPixels(waiting, "BGRA")[0])))
		defer callUser32("DestroyIcon", s.icons[waiting])
	}
	s.taskbarCreated = callUser32("RegisterWindowMessageW", uintptr(unsafe.Pointer(&toUTF16("TaskbarCreated")[0])))
	callUser32("SetWindowLongPtrW", s.window, gwlpWndProc, windows.NewCallback(s.handleMessage))
	close(ready)
	var m message
	for int32(callUser32("GetMessageW", uintptr(unsafe.Pointer(&m)), 0, 0, 0)) > 0 {
		callUser32("DispatchMessageW", uintptr(unsafe.Pointer(&m)))
	}
}

func (s *Shell) handleMessage(window uintptr, kind uint32, wParam, lParam uintptr) uintptr {
	t := s.tray.Load()
	switch {
	case kind == wmApp && lParam == wmLButtonUp:
		s.reportClick(ClickOpen)
	case kind == wmApp && lParam == ninBalloonUserClick:
		s.reportClick(ClickNotification)
	case kind == wmApp && lParam == wmRButtonUp && t != nil:
		s.showMenu(t)
	case kind == uint32(s.taskbarCreated) && t != nil:
		s.drawIcon(t) // after an error, the next change tries again
	case kind == wmDestroy:
		s.tellTaskbar(nimDelete, &notifyIconData{}) // fails if there is no icon
		callUser32("PostQuitMessage", 0)
	default:
		return callUser32("DefWindowProcW", window, uintptr(kind), wParam, lParam)
	}
	return 0
}

func (s *Shell) showMenu(t *Tray) {
	menu := callUser32("CreatePopupMenu")
	defer callUser32("DestroyMenu", menu)
	addLine := func(flags uintptr, click Click, text string) {
		callUser32("AppendMenuW", menu, flags, uintptr(click), uintptr(unsafe.Pointer(&toUTF16(text)[0])))
	}
	addLine(0, ClickOpen, t.Open)
	addLine(mfGrayed, 0, t.State)
	addLine(0, ClickQuit, t.Quit)
	var at point
	callUser32("GetCursorPos", uintptr(unsafe.Pointer(&at)))
	// Without the calls before and after it, the menu would stay open after a click elsewhere.
	callUser32("SetForegroundWindow", s.window)
	chosen := int32(callUser32("TrackPopupMenu", menu, tpmRightButton|tpmReturnCmd, uintptr(at.X), uintptr(at.Y), 0, s.window, 0))
	callUser32("PostMessageW", s.window, wmNull, 0, 0)
	if chosen != 0 {
		s.reportClick(Click(chosen))
	}
}

// SetTray shows or changes the tray icon. Without a taskbar, the icon appears when Explorer starts.
func (s *Shell) SetTray(t Tray) error {
	s.tray.Store(&t)
	return s.drawIcon(&t)
}

func (s *Shell) drawIcon(t *Tray) error {
	data := &notifyIconData{Flags: nifMessage | nifIcon | nifTip, CallbackMessage: wmApp, Icon: s.icons[t.Waiting]}
	fillText(data.Tip[:], "p2pshare\n"+t.State)
	if s.tellTaskbar(nimModify, data) == nil {
		return nil
	}
	return s.tellTaskbar(nimAdd, data)
}

// Notify shows a plain text at the tray icon, in place of the previous one.
func (s *Shell) Notify(text, _ string) error {
	data := &notifyIconData{Flags: nifInfo}
	fillText(data.InfoTitle[:], "p2pshare")
	fillText(data.Info[:], text)
	return s.tellTaskbar(nimModify, data)
}

func (s *Shell) tellTaskbar(action uintptr, data *notifyIconData) error {
	data.Size = uint32(unsafe.Sizeof(*data))
	data.Window = s.window
	if ok, _, _ := shellNotifyIcon.Call(action, uintptr(unsafe.Pointer(data))); int32(ok) == 0 {
		return errors.New("the taskbar does not show the icon")
	}
	return nil
}

// Alert shows the error of a command that has no terminal, and waits at most a minute for the user. The box closes with
// the process.
func Alert(ctx context.Context, env func(string) string, text string) error {
	if !hasSession(env) {
		return ErrNoDesktop
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	closed := make(chan error, 1)
	go func() {
		_, err := windows.MessageBox(0, &toUTF16(text)[0], &toUTF16("p2pshare")[0], windows.MB_ICONERROR|windows.MB_SETFOREGROUND)
		closed <- err
	}()
	select {
	case err := <-closed:
		return err
	case <-ctx.Done():
		return nil
	}
}

// Languages returns the user's languages in the form of the header Accept-Language.
func Languages(func(string) string) string {
	tags, _ := windows.GetUserPreferredUILanguages(windows.MUI_LANGUAGE_NAME) // after an error, the texts are English
	return strings.Join(tags, ",")
}
