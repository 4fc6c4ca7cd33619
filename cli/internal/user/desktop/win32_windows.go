package desktop

import "golang.org/x/sys/windows"

// The parts of winuser.h and shellapi.h that package windows lacks.

const (
	wmNull              = 0x0000
	wmDestroy           = 0x0002
	wmClose             = 0x0010
	wmCancelMode        = 0x001f
	wmLButtonUp         = 0x0202
	wmRButtonUp         = 0x0205
	ninBalloonUserClick = 0x0405
	wmApp               = 0x8000

	nimAdd, nimModify, nimDelete         = 0, 1, 2
	nifMessage, nifIcon, nifTip, nifInfo = 0x1, 0x2, 0x4, 0x10

	mfGrayed                     = 0x1
	tpmRightButton, tpmReturnCmd = 0x2, 0x100
	gwlpWndProc                  = ^uintptr(3) // -4
)

type point struct{ X, Y int32 }

// message is MSG.
type message struct {
	Window         uintptr
	Kind           uint32
	WParam, LParam uintptr
	Time           uint32
	At             point
	Private        uint32
}

// notifyIconData is NOTIFYICONDATAW.
type notifyIconData struct {
	Size                       uint32
	Window                     uintptr
	ID, Flags, CallbackMessage uint32
	Icon                       uintptr
	Tip                        [128]uint16
	State, StateMask           uint32
	Info                       [256]uint16
	Version                    uint32
	InfoTitle                  [64]uint16
	InfoFlags                  uint32
	GUID                       windows.GUID
	BalloonIcon                uintptr
}

var (
	user32          = windows.NewLazySystemDLL("user32.dll")
	shellNotifyIcon = windows.NewLazySystemDLL("shell32.dll").NewProc("Shell_NotifyIconW")
)

//go:uintptrescapes
func callUser32(name string, args ...uintptr) uintptr {
	result, _, _ := user32.NewProc(name).Call(args...)
	return result
}

// toUTF16 returns a text with a final zero. A text that has a zero of its own becomes empty.
func toUTF16(text string) []uint16 {
	units, _ := windows.UTF16FromString(text)
	return append(units, 0)
}

// fillText copies as much of a text into an empty field as leaves room for the final zero.
func fillText(field []uint16, text string) { copy(field[:len(field)-1], toUTF16(text)) }
