package codec

// sampleAspectRatios is indexed by aspect_ratio_idc (ITU-T H.264, table E-1).
var sampleAspectRatios = [...][2]int{
	{1, 1},
	{1, 1},
	{12, 11},
	{10, 11},
	{16, 11},
	{40, 33},
	{24, 11},
	{20, 11},
	{32, 11},
	{80, 33},
	{18, 11},
	{15, 11},
	{64, 33},
	{160, 99},
	{4, 3},
	{3, 2},
	{2, 1},
}

// SampleAspectRatio returns the shape of a pixel. It is 1:1 if the SPS declares no ratio, or if the
// declared ratio would give an impossible display width.
func (c *H264) SampleAspectRatio() (width, height int) {
	vui := c.info.VUI
	if vui == nil || !vui.AspectRatioInfoPresentFlag {
		return 1, 1
	}
	return aspectRatio(vui.AspectRatioIdc, vui.SarWidth, vui.SarHeight, c.width)
}

// aspectRatio interprets the VUI fields, which H.264 and H.265 share.
func aspectRatio(idc uint8, sarWidth, sarHeight uint16, codedWidth int) (width, height int) {
	width, height = int(sarWidth), int(sarHeight)
	if i := int(idc); i < len(sampleAspectRatios) {
		width, height = sampleAspectRatios[i][0], sampleAspectRatios[i][1]
	}
	// Reject a ratio that is undefined, or gives a display width below 1 or above 16,384 pixels.
	// The display width is codedWidth*width/height, and a macroblock is 16 pixels wide.
	if height == 0 || codedWidth*width < height || codedWidth*width/height > 16*maxMacroblocks {
		return 1, 1
	}
	return width, height
}

// DisplayWidth returns the displayed width in square pixels. The displayed height equals Height.
func (c *H264) DisplayWidth() int {
	w, h := c.SampleAspectRatio()
	return (c.width*w + h/2) / h
}

// chromaNames is indexed by chroma_format_idc.
var chromaNames = [...]string{"4:0:0", "4:2:0", "4:2:2", "4:4:4"}

// PixelFormat returns the chroma subsampling, such as "4:2:0", and the bits per sample.
func (c *H264) PixelFormat() (chroma string, depth int) {
	return chromaNames[c.info.ChromaFormatIdc], 8 + int(max(c.info.BitDepthLumaMinus8, c.info.BitDepthChromaMinus8))
}
