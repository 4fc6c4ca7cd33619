package thumbnail

import (
	"image"
	"image/color"
	"image/draw"
)

// shrinkPicture scales a picture down to SideMax, on a white background. Each new pixel is the mean of the area that it covers.
// Unlike the scalers of golang.org/x/image/draw, it needs memory for only one row.
func shrinkPicture(picture image.Image) *image.RGBA {
	from := picture.Bounds()
	longer := max(from.Dx(), from.Dy(), SideMax)
	width := max(1, from.Dx()*SideMax/longer)
	height := max(1, from.Dy()*SideMax/longer)
	small := image.NewRGBA(image.Rect(0, 0, width, height))
	row := image.NewRGBA(image.Rect(0, 0, from.Dx(), 1))
	columns := findOverlaps(from.Dx(), width)
	area := int64(from.Dx()) * int64(from.Dy())
	sums := make([][3]int64, width)
	for y, rows := range findOverlaps(from.Dy(), height) {
		clear(sums)
		for _, r := range rows {
			draw.Draw(row, row.Rect, picture, from.Min.Add(image.Pt(0, r.index)), draw.Src)
			for x := range sums {
				for _, c := range columns[x] {
					pixel := row.Pix[4*c.index:][:4]
					for i := range 3 {
						sums[x][i] += int64(pixel[i]+255-pixel[3]) * r.length * c.length
					}
				}
			}
		}
		for x, sum := range sums {
			small.SetRGBA(x, y, color.RGBA{R: uint8(sum[0] / area), G: uint8(sum[1] / area), B: uint8(sum[2] / area), A: 255})
		}
	}
	return small
}

// overlap is the part of an old pixel that a new pixel covers, along one axis.
type overlap struct {
	index  int
	length int64
}

// findOverlaps returns the overlaps of each new pixel when an axis is scaled. Their lengths add up to from.
func findOverlaps(from, to int) [][]overlap {
	all := make([][]overlap, to)
	for i := range all {
		for old := i * from / to; old*to < (i+1)*from; old++ {
			all[i] = append(all[i], overlap{old, int64(min((old+1)*to, (i+1)*from) - max(old*to, i*from))})
		}
	}
	return all
}
