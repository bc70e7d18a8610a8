// Package poster renders video thumbnails. A thumbnail comes from a keyframe (if ffmpeg is
// installed) or from an uploaded image, or it is a card: a placeholder that shows the video's name.
// The result is always a Set of two 16:9 JPEG images. Other uploaded images, such as avatars (see
// internal/catalog/avatars), are rendered by the same rules in their own sizes.
//
// Input is untrusted. Dimensions are checked before decoding, only pixels reach the output, and one
// image is decoded at a time to bound memory. In addition, at most one ffmpeg process runs at a
// time. It reads only its standard input, and has low priority and limits on memory and time.
//
// The package writes no files, does not use the network and leaves no goroutine running.
package poster
