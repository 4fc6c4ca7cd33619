package thumbnail

import (
	"bytes"
	"context"
	"encoding/binary"
	"image"
	"image/color"
	"image/jpeg"
	"slices"
)

// JPEG (ITU-T T.81) stores blocks of 8 × 8 pixels. The first coefficient of a block, DC, is its mean. So these coefficients
// alone are the picture at an eighth of its width, and the other 63, AC, are only skipped. That is several times faster than
// package image/jpeg, and needs a 64th of the memory for pixels. Of a progressive file, only the first scans are read.

const (
	blockSide = 8
	// meansSideMin is the longer side from which the means of the blocks are sharp enough.
	meansSideMin = 2000
	// meansPixelsMax is enough for the 200 megapixels of some phones.
	meansPixelsMax = 256 << 20
	// scansMax limits the passes of image/jpeg over the picture, each of which can take only a few bytes of the file.
	// Encoders write about ten.
	scansMax = 64
)

// The markers of segments. Each follows a byte 0xff.
const (
	markerBaseline     = 0xc0
	markerExtended     = 0xc1
	markerProgressive  = 0xc2
	markerHuffman      = 0xc4
	markerRestart      = 0xd0 // and the next seven
	markerEnd          = 0xd9
	markerScan         = 0xda
	markerQuantization = 0xdb
	markerInterval     = 0xdd
	markerExif         = 0xe1
	markerAdobe        = 0xee
)

// jpegReader has what the segments of a file have defined so far.
type jpegReader struct {
	rest          []byte // the unread part of the file
	exif          []byte
	width, height int
	progressive   bool
	isRGB         bool // and not YCbCr
	components    []component
	unit          image.Point // the largest sampling factors
	dcSteps       [4]int      // the first value of each quantization table
	dc, ac        [4]huffmanTable
	interval      int // units between restart markers; 0: there are none
}

// component is one channel of the picture.
type component struct {
	id, quantization byte
	sampling         image.Point // blocks in a unit (MCU)
	means            *image.Gray // one pixel for each block; nil before the component's scan
}

func decodeJPEG(ctx context.Context, file []byte) (image.Image, []byte, error) {
	j := &jpegReader{rest: file[2:]}
	header, err := j.readUntilScan(ctx)
	if err != nil {
		return nil, nil, err
	}
	if max(j.width, j.height) < meansSideMin {
		// Package image/jpeg fails on many progressive files with restart markers. Their means are better than nothing.
		if picture, err := decodeSmallJPEG(ctx, file, j.rest); err == nil || !j.progressive || j.interval == 0 {
			return picture, j.exif, err
		}
	}
	if int64(j.width)*int64(j.height) > meansPixelsMax || (len(j.components) != 1 && len(j.components) != 3) {
		return nil, nil, errHuge
	}
	for {
		if err := j.readScan(ctx, header); err != nil {
			return nil, nil, err
		}
		if !slices.ContainsFunc(j.components, func(c component) bool { return c.means == nil }) {
			return j.combineMeans(), j.exif, nil
		}
		header, err = j.readUntilScan(ctx)
		if err != nil {
			return nil, nil, err
		}
	}
}

// decodeSmallJPEG decodes all pixels. scans is the end of the file, from the data of its first scan.
func decodeSmallJPEG(ctx context.Context, file, scans []byte) (image.Image, error) {
	scans, trailer, _ := bytes.Cut(scans, []byte{0xff, markerEnd})
	if bytes.Count(scans, []byte{0xff, markerScan}) >= scansMax {
		return nil, errHuge
	}
	return decodeWhole(ctx, file[:len(file)-len(trailer)], jpeg.DecodeConfig, jpeg.Decode)
}

// readUntilScan reads segments, and returns the header of the next scan.
func (j *jpegReader) readUntilScan(ctx context.Context) ([]byte, error) {
	for ctx.Err() == nil {
		marker, body, ok := j.nextSegment()
		switch {
		case !ok:
		case marker == markerScan:
			return body, nil
		case marker == markerBaseline || marker == markerExtended || marker == markerProgressive:
			ok = j.readFrame(body)
			j.progressive = marker == markerProgressive
		case marker == markerHuffman:
			ok = j.readHuffmanTables(body)
		case marker == markerQuantization:
			ok = j.readQuantizationTables(body)
		case marker == markerInterval && len(body) == 2:
			j.interval = readUint16(body)
		case marker == markerExif && j.exif == nil && bytes.HasPrefix(body, []byte(exifPrefix)):
			j.exif = body
		case marker == markerAdobe && len(body) >= 12 && bytes.HasPrefix(body, []byte("Adobe")):
			j.isRGB = body[11] == 0
		}
		if !ok {
			return nil, errDamaged
		}
	}
	return nil, ctx.Err()
}

// nextSegment skips padding and the data of scans.
func (j *jpegReader) nextSegment() (marker byte, body []byte, ok bool) {
	for b := j.rest; len(b) >= 4; b = b[1:] {
		if b[0] != 0xff || b[1] == 0 || b[1] == 0xff || b[1]&^7 == markerRestart {
			continue
		}
		end := 2 + readUint16(b[2:])
		if b[1] == markerEnd || end < 4 || end > len(b) {
			break
		}
		j.rest = b[end:]
		return b[1], b[4:end], true
	}
	return 0, nil, false
}

func (j *jpegReader) readFrame(b []byte) (ok bool) {
	if j.components != nil || len(b) < 9 || b[0] != 8 || len(b) != 6+3*int(b[5]) {
		return false
	}
	j.height, j.width = readUint16(b[1:]), readUint16(b[3:])
	for c := range slices.Chunk(b[6:], 3) {
		sampling := image.Pt(int(c[1]>>4), int(c[1]&15))
		if !sampling.In(image.Rect(1, 1, 5, 5)) || int(c[2]) >= len(j.dcSteps) {
			return false
		}
		j.unit = image.Pt(max(j.unit.X, sampling.X), max(j.unit.Y, sampling.Y))
		j.components = append(j.components, component{id: c[0], sampling: sampling, quantization: c[2]})
	}
	j.isRGB = j.isRGB || j.components[0].id == 'R'
	return j.width > 0 && j.height > 0
}

func (j *jpegReader) readQuantizationTables(b []byte) (ok bool) {
	for len(b) > 64 && b[0]&^0x13 == 0 {
		if hasWideValues := b[0]&0x10 != 0; hasWideValues {
			j.dcSteps[b[0]&3] = readUint16(b[1:])
			b = skipBytes(b, 1+128)
		} else {
			j.dcSteps[b[0]], b = int(b[1]), b[1+64:]
		}
	}
	return len(b) == 0
}

func (j *jpegReader) readHuffmanTables(b []byte) (ok bool) {
	for len(b) > codeBitsMax && b[0]&^0x13 == 0 {
		table := &j.dc[b[0]&3]
		if b[0]&0x10 != 0 {
			table = &j.ac[b[0]&3]
		}
		b, ok = table.defineCodes(b[1:1+codeBitsMax], b[1+codeBitsMax:])
		if !ok {
			return false
		}
	}
	return len(b) == 0
}

func (j *jpegReader) combineMeans() image.Image {
	bounds := image.Rect(0, 0, divideUp(j.width, blockSide), divideUp(j.height, blockSide))
	if len(j.components) == 1 {
		return j.components[0].means.SubImage(bounds)
	}
	picture := image.NewRGBA(bounds)
	for y := range bounds.Dy() {
		for x := range bounds.Dx() {
			var v [3]uint8
			for i, c := range j.components {
				v[i] = c.means.GrayAt(x*c.sampling.X/j.unit.X, y*c.sampling.Y/j.unit.Y).Y
			}
			if !j.isRGB {
				v[0], v[1], v[2] = color.YCbCrToRGB(v[0], v[1], v[2])
			}
			picture.SetRGBA(x, y, color.RGBA{R: v[0], G: v[1], B: v[2], A: 255})
		}
	}
	return picture
}

func readUint16(b []byte) int { return int(binary.BigEndian.Uint16(b)) }

func divideUp(a, b int) int { return (a + b - 1) / b }
