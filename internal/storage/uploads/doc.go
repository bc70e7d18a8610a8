// Package uploads owns what becomes of a file that somebody sends: it takes it in pieces, keeps it while it comes, and makes a
// video of it, in the form that the recordings of lives have.
//
//	uploads/<video>.json   what is known of it
//	uploads/<video>.file   its bytes, as far as they came
//
// A file is on the node that took it, and goes when its video is made. What takes its time has a double on another node, which goes on with
// it when the first one is lost (see Service). One of which nothing came, though not by its own fault, is kept for
// a day, so that it can be tried again. What is H.264 and AAC is taken as it is, unless its pictures pause; all else is transcoded by
// ffmpeg, to a steady rate, with bounds on time, size and memory. ffmpeg is told what the file is, by a look at its first bytes, and may
// open nothing else: a playlist in disguise has nobody who reads it.
//
// Files wait in lanes, by how much there is to do for them, and in each users take turns: a clip waits for no film of a day. One of each
// lane is in the making; of these one works, for some seconds, and the others stand still. All do while lives need the processor.
//
// Run works in the caller's goroutine, and starts one for each ffmpeg, for which it waits. The package never decides who may upload, and
// never cuts (see segmenter/cutter).
package uploads
