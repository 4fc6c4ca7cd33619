package lab

import (
	"image"
	"image/color"
	"math"
)

// PaintHills paints four ridges below the sun. Their shape and colors depend on seed.
func PaintHills(seed int) image.Image {
	const width, height = 480, 360
	haze := [][3]float64{{255, 190, 130}, {190, 228, 250}, {250, 180, 190}, {205, 235, 190}, {255, 222, 150}}[seed%5]
	shade := [][3]float64{{60, 30, 90}, {10, 70, 80}, {25, 55, 120}}[seed%3]
	picture := image.NewRGBA(image.Rect(0, 0, width, height))
	for x := range width {
		paintBelow := func(top int, darkness float64) {
			mix := func(i int) uint8 { return uint8(haze[i] + darkness*(shade[i]-haze[i])) }
			for y := top; y < height; y++ {
				picture.SetRGBA(x, y, color.RGBA{mix(0), mix(1), mix(2), 255})
			}
		}
		paintBelow(0, 0)
		for y := range height {
			if math.Hypot(float64(x-120-seed*97%240), float64(y-70-seed*31%60)) < 32 {
				picture.SetRGBA(x, y, color.RGBA{255, 252, 235, 255})
			}
		}
		for ridge := 1.0; ridge <= 4; ridge++ {
			along := float64(x)/(45+15*ridge) + float64(seed+2)*ridge*1.7
			paintBelow(int(120+47*ridge+22*math.Sin(along)+8*math.Sin(2.7*along)), ridge/4)
		}
	}
	return picture
}
