package human

import (
	"strings"

	"rsc.io/qr"
)

// halfBlocks has a character for each pair of an upper and a lower square; true is black.
var halfBlocks = map[[2]bool]string{{false, false}: " ", {true, false}: "▀", {false, true}: "▄", {true, true}: "█"}

// QRCode draws a QR code with half-block characters, in black on white regardless of the terminal's colors.
// It returns nil if the text is too long.
func QRCode(text string) (lines []string) {
	code, err := qr.Encode(text, qr.L)
	if err != nil {
		return nil
	}
	const quiet = 2 // width of the white border; the standard requires 4, but terminals have a margin as well
	for y := -quiet; y < code.Size+quiet; y += 2 {
		var b strings.Builder
		b.WriteString("\x1b[30;107m")
		for x := -quiet; x < code.Size+quiet; x++ {
			b.WriteString(halfBlocks[[2]bool{code.Black(x, y), code.Black(x, y+1)}])
		}
		lines = append(lines, b.String()+"\x1b[0m")
	}
	return lines
}
