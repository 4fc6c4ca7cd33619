// Package thumbnail makes small, upright JPEG files without metadata from JPEG, PNG, GIF and WebP pictures.
//
// It does not decide who may see a picture, nor whether a picture may be decoded. Begin with Maker in maker.go, which
// limits and caches the work, and with renderThumbnail in this file. jpeg.go reads large photos quickly.
package thumbnail

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"

	"golang.org/x/image/webp"
)

const (
	// SideMax is the maximum width and height of a thumbnail in pixels, and SizeMax its maximum size in bytes.
	SideMax = 400
	SizeMax = 48 << 10

	fileMax    = 48 << 20 // size of the largest file that is read
	decodedMax = 64 << 20 // bytes for the pixels of one picture
)

// ErrNone is returned for a file that has no thumbnail.
var ErrNone = errors.New("there is no thumbnail")

var (
	errDamaged = errors.New("the picture is damaged")
	errHuge    = errors.New("the picture is too large")
)

// A decoder returns the pixels of a file, possibly scaled down, and its Exif data, if any.
type decoder func(ctx context.Context, file []byte) (picture image.Image, exif []byte, err error)

// magicLen is the number of bytes that chooseDecoder needs.
const magicLen = 12

// chooseDecoder returns the decoder for a file that begins with start, or nil.
func chooseDecoder(start [magicLen]byte) decoder {
	switch s := string(start[:]); {
	case s[:3] == "\xff\xd8\xff":
		return decodeJPEG
	case s[:4] == "\x89PNG":
		return decodePNG
	case s[:4] == "GIF8":
		return decodeGIF
	case s[:4] == "RIFF" && s[8:] == "WEBP":
		return decodeWebP
	}
	return nil
}

// renderThumbnail makes the thumbnail of a file. The error matches ErrNone if the file's content is the reason.
func renderThumbnail(ctx context.Context, r io.Reader, size int64) ([]byte, error) {
	if size < magicLen || size > fileMax {
		return nil, ErrNone
	}
	var start [magicLen]byte
	if _, err := io.ReadFull(r, start[:]); err != nil {
		return nil, err
	}
	decode := chooseDecoder(start)
	if decode == nil {
		return nil, ErrNone
	}
	file := make([]byte, size)
	if _, err := io.ReadFull(stoppableReader{ctx, r}, file[copy(file, start[:]):]); err != nil {
		return nil, err
	}
	picture, exif, err := decode(ctx, file)
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNone, err)
	}
	return encodeJPEG(turnUpright(shrinkPicture(picture), readOrientation(exif)))
}

func decodePNG(ctx context.Context, file []byte) (image.Image, []byte, error) {
	picture, err := decodeWhole(ctx, file, png.DecodeConfig, png.Decode)
	return picture, findExifInPNG(file), err
}

func decodeGIF(ctx context.Context, file []byte) (image.Image, []byte, error) {
	picture, err := decodeWhole(ctx, file, gif.DecodeConfig, gif.Decode)
	return picture, nil, err
}

func decodeWebP(ctx context.Context, file []byte) (image.Image, []byte, error) {
	picture, err := decodeWhole(ctx, file, webp.DecodeConfig, webp.Decode)
	if err != nil {
		return nil, nil, err
	}
	switch lossy := picture.(type) {
	case *image.YCbCr:
		widenRange(lossy)
	case *image.NYCbCrA:
		widenRange(&lossy.YCbCr)
	}
	return picture, findExifInWebP(file), nil
}

// widenRange converts the values of video, which begin at 16 (ITU-R BT.601), to the full range that package image expects.
func widenRange(p *image.YCbCr) {
	for i, y := range p.Y {
		p.Y[i] = uint8(min(max((int(y)-16)*255/219, 0), 255))
	}
	for _, plane := range [][]uint8{p.Cb, p.Cr} {
		for i, c := range plane {
			plane[i] = uint8(min(max(128+(int(c)-128)*255/224, 0), 255))
		}
	}
}

// decodeWhole decodes all pixels with the functions of a library, if they fit into decodedMax.
func decodeWhole(ctx context.Context, file []byte, measure func(io.Reader) (image.Config, error), decode func(io.Reader) (image.Image, error)) (picture image.Image, err error) {
	defer func() {
		if recover() != nil { // a bug in a library must not let a file end the process
			picture, err = nil, errDamaged
		}
	}()
	c, err := measure(bytes.NewReader(file))
	if err != nil {
		return nil, err
	}
	pixelSize := int64(4)
	switch c.ColorModel {
	case color.RGBA64Model, color.NRGBA64Model, color.Gray16Model:
		pixelSize = 8
	}
	if max(c.Width, c.Height) > 1<<16 || int64(c.Width)*int64(c.Height)*pixelSize > decodedMax {
		return nil, errHuge
	}
	picture, err = decode(stoppableReader{ctx, bytes.NewReader(file)})
	if err == nil && picture.Bounds().Empty() {
		return nil, errDamaged
	}
	return picture, err
}

// stoppableReader fails after its context has ended.
type stoppableReader struct {
	ctx context.Context
	io.Reader
}

func (r stoppableReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}

// encodeJPEG lowers the quality until the result fits into SizeMax.
func encodeJPEG(picture image.Image) ([]byte, error) {
	for _, quality := range []int{75, 50, 20} {
		var out bytes.Buffer
		if err := jpeg.Encode(&out, picture, &jpeg.Options{Quality: quality}); err != nil || out.Len() <= SizeMax {
			return bytes.Clone(out.Bytes()), err
		}
	}
	return nil, ErrNone
}
