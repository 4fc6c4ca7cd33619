// Package desktop shows notifications and a tray icon. It knows no peer and no texts.
//
// Each system has its own [Shell]: in shell_bus.go and tray_bus.go for desktops with D-Bus, in shell_windows.go, and in
// shell_darwin.go. A desktop is found only through the environment that the caller passes, so tests reach none by accident.
package desktop

import (
	"bytes"
	_ "embed"
	"errors"
	"image"
	"image/png"
	"time"
)

// ErrNoDesktop is returned if the environment is not that of a user's session.
var ErrNoDesktop = errors.New("there is no desktop")

// answerMax is how long a part of the desktop may take to answer. It may have to start first.
const answerMax = 25 * time.Second

// Click is what the user has clicked.
type Click int

// The things that can be clicked.
const (
	ClickOpen         Click = iota + 1 // the tray icon, or the first line of its menu
	ClickQuit                          // the last line of that menu
	ClickNotification                  // the newest notification
)

// Tray is the look of the tray icon.
type Tray struct {
	Open, State, Quit string // the lines of its menu
	Waiting           bool   // the icon has a red dot
}

// clicks passes clicks to the user of a Shell. It has room for one, and drops further ones.
type clicks chan Click

// Clicks returns the user's clicks.
func (c clicks) Clicks() <-chan Click { return c }

func (c clicks) reportClick(click Click) {
	select {
	case c <- click:
	default:
	}
}

// The icons of cli/web/files, made with rsvg-convert -w 64.
var (
	//go:embed icon.png
	plainIcon []byte
	//go:embed icon-new.png
	waitingIcon []byte
)

const iconSide = 64

// iconPixels returns the rows of an icon, with the channels in an order such as "ARGB".
func iconPixels(waiting bool, order string) []byte {
	file := plainIcon
	if waiting {
		file = waitingIcon
	}
	icon, _ := png.Decode(bytes.NewReader(file)) // can't fail: the file is embedded
	rgba := icon.(*image.NRGBA).Pix
	pixels := make([]byte, len(rgba))
	for i := range pixels {
		pixels[i] = rgba[i-i%4+bytes.IndexByte([]byte("RGBA"), order[i%4])]
	}
	return pixels
}
