// Package heatmap draws a square matrix with labels as a PNG.
package heatmap

import (
	"bytes"
	"image"
	"image/color"
	"image/draw"
	"image/png"
)

// Picture is a matrix and the text around it.
type Picture struct {
	Above     []string
	Below     string
	Labels    []string // the same for rows and columns
	Low, High string   // labels for the two ends of the colour scale
	Cell      func(row, column int) Cell
}

// Cell says how to draw one square of the matrix.
type Cell struct {
	Text    string  // left out if the cells are too small for it
	Shade   float64 // the position on the colour scale, from 0 to 1
	Empty   bool    // drawn in light grey
	Broken  bool    // drawn in red, with a cross
	Guessed bool    // drawn with a diagonal line
}

const (
	margin     = 12   // pixels
	lineHeight = 16   // pixels
	largeCell  = 60   // pixels; the only cell size with room for text
	matrixSide = 1440 // pixels at most
	scaleWidth = 200  // pixels
	maxLabel   = 48   // characters
	maxLine    = 200  // characters
)

var (
	white = color.RGBA{255, 255, 255, 255}
	black = color.RGBA{0, 0, 0, 255}
	grey  = color.RGBA{238, 238, 238, 255}
	red   = color.RGBA{190, 30, 30, 255}
)

// shade returns the colour for a position from 0 to 1. The scale goes from blue through grey to
// yellow, so that colour-blind readers can follow it by brightness.
func shade(at float64) color.RGBA {
	stops := [][3]float64{{0, 34, 78}, {124, 123, 120}, {254, 232, 56}}
	at = 2 * min(max(at, 0), 1)
	i := min(int(at), 1)
	mix := func(c int) uint8 { return uint8(stops[i][c] + (at-float64(i))*(stops[i+1][c]-stops[i][c])) }
	return color.RGBA{mix(0), mix(1), mix(2), 255}
}

// PNG draws the picture. If a line of text is taller than a row, only some rows and columns get a
// label.
func (p *Picture) PNG() []byte {
	const corner = `from\to`
	n := len(p.Labels)
	side := max(1, min(largeCell, matrixSide/max(n, 1)))
	labels := widest(p.Labels, maxLabel)
	upright := labels >= side
	heading := lineHeight
	if upright {
		heading = labels + glyphWidth
	}
	left := margin + max(labels, width(corner)) + glyphWidth
	top := 2*margin + len(p.Above)*lineHeight + heading
	bottom := top + n*side + margin
	scale := margin + width(p.Low+" ")
	right := max(left+n*side, margin+max(widest(p.Above, maxLine), width(p.Below)), scale+scaleWidth+width(" "+p.High))

	img := canvas{image.NewRGBA(image.Rect(0, 0, right+margin, bottom+2*lineHeight+2*margin))}
	img.fill(img.Rect, white)
	for i, line := range p.Above {
		img.write(margin, margin+i*lineHeight, shorten(line, maxLine), black, false)
	}
	img.write(margin, top-lineHeight, corner, black, false)
	for i := 0; i < n; i += (glyphHeight + side - 1) / side {
		label := shorten(p.Labels[i], maxLabel)
		middle := i*side + side/2
		img.write(left-width(label+" "), top+middle-glyphHeight/2, label, black, false)
		if upright {
			img.write(left+middle-glyphHeight/2, top-glyphWidth, label, black, true)
		} else {
			img.write(left+middle-width(label)/2, top-lineHeight, label, black, false)
		}
	}
	for i := range n * n {
		img.cell(left+i%n*side, top+i/n*side, side, p.Cell(i/n, i%n))
	}
	img.write(margin, bottom, p.Low, black, false)
	for x := range scaleWidth {
		img.fill(image.Rect(scale+x, bottom, scale+x+1, bottom+glyphHeight), shade(float64(x)/scaleWidth))
	}
	img.write(scale+scaleWidth, bottom, " "+p.High, black, false)
	img.write(margin, bottom+lineHeight+margin/2, p.Below, black, false)

	var file bytes.Buffer
	png.Encode(&file, img.RGBA) // fails only if the writer does
	return file.Bytes()
}

type canvas struct{ *image.RGBA }

func (c canvas) fill(r image.Rectangle, ink color.RGBA) {
	draw.Draw(c.RGBA, r, image.NewUniform(ink), image.Point{}, draw.Src)
}

func (c canvas) cell(left, top, side int, cell Cell) {
	ground := shade(cell.Shade)
	ink := white
	hasText := side == largeCell && !cell.Broken
	switch {
	case cell.Broken:
		ground = red
	case cell.Empty:
		ground, ink = grey, black
	case cell.Shade > 0.48:
		ink = black
	}
	if side > 8 {
		side-- // leave a line between the cells
	}
	c.fill(image.Rect(left, top, left+side, top+side), ground)
	if hasText {
		c.write(left+(side-width(cell.Text))/2, top+(side-glyphHeight)/2, cell.Text, ink, false)
		return
	}
	for i := 1; i < side-1 && (cell.Broken || cell.Guessed); i++ {
		c.SetRGBA(left+i, top+side-1-i, ink)
		if cell.Broken {
			c.SetRGBA(left+i, top+i, ink)
		}
	}
}
