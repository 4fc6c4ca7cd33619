package thumbnail

import (
	"bytes"
	"encoding/binary"
	"image"
)

// Only the orientation is taken from Exif data. The thumbnail in it may show what the owner has cropped or painted over.

const (
	exifPrefix     = "Exif\x00\x00"
	orientationTag = 0x0112
)

// orientation says how to get from a position in the upright picture to that in the stored one: swap, then mirror.
type orientation struct{ swap, mirrorX, mirrorY bool }

// orientations has the values of the tag that need a change.
var orientations = map[uint16]orientation{
	2: {mirrorX: true},
	3: {mirrorX: true, mirrorY: true},
	4: {mirrorY: true},
	5: {swap: true},
	6: {swap: true, mirrorY: true},
	7: {swap: true, mirrorX: true, mirrorY: true},
	8: {swap: true, mirrorX: true},
}

// readOrientation looks for the tag in the first directory of Exif data, which has the format of TIFF.
func readOrientation(exif []byte) orientation {
	const headerLen, countLen, entryLen = 8, 2, 12
	tiff := bytes.TrimPrefix(exif, []byte(exifPrefix))
	if len(tiff) < headerLen {
		return orientation{}
	}
	var order binary.ByteOrder = binary.BigEndian
	if tiff[0] == 'I' {
		order = binary.LittleEndian
	}
	directory := skipBytes(tiff, int64(order.Uint32(tiff[4:])))
	entries := skipBytes(directory, countLen)
	for n := uint16(0); len(entries) >= entryLen && n < order.Uint16(directory); n++ {
		if order.Uint16(entries) == orientationTag {
			return orientations[order.Uint16(entries[8:])]
		}
		entries = entries[entryLen:]
	}
	return orientation{}
}

// findExifInPNG returns the rest of the file from the start of its Exif data, or nil.
func findExifInPNG(file []byte) []byte {
	for chunk := skipBytes(file, 8); len(chunk) >= 8; chunk = skipBytes(chunk, 12+int64(binary.BigEndian.Uint32(chunk))) {
		if string(chunk[4:8]) == "eXIf" {
			return chunk[8:]
		}
	}
	return nil
}

// findExifInWebP is like findExifInPNG. The chunks of WebP are padded to an even length.
func findExifInWebP(file []byte) []byte {
	for chunk := skipBytes(file, 12); len(chunk) >= 8; chunk = skipBytes(chunk, (9+int64(binary.LittleEndian.Uint32(chunk[4:])))&^1) {
		if string(chunk[:4]) == "EXIF" {
			return chunk[8:]
		}
	}
	return nil
}

func skipBytes(b []byte, n int64) []byte { return b[min(n, int64(len(b))):] }

func turnUpright(stored *image.RGBA, o orientation) *image.RGBA {
	size := stored.Rect.Size()
	if o.swap {
		size.X, size.Y = size.Y, size.X
	}
	upright := image.NewRGBA(image.Rectangle{Max: size})
	for y := range size.Y {
		for x := range size.X {
			from := image.Pt(x, y)
			if o.swap {
				from = image.Pt(y, x)
			}
			if o.mirrorX {
				from.X = stored.Rect.Dx() - 1 - from.X
			}
			if o.mirrorY {
				from.Y = stored.Rect.Dy() - 1 - from.Y
			}
			upright.SetRGBA(x, y, stored.RGBAAt(from.X, from.Y))
		}
	}
	return upright
}
