package alsa

import (
	"errors"
	"fmt"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// SNDRV_PCM_IOCTL_HW_PARAMS and SNDRV_PCM_IOCTL_PREPARE, as x86 and Arm encode them.
	ioctlHWParams = 3<<30 | unsafe.Sizeof(hwParams{})<<16 | 'A'<<8 | 0x11
	ioctlPrepare  = 'A'<<8 | 0x40

	stallTimeout = 3 * time.Second
)

// pcm implements Output.
type pcm struct {
	layout
	fd           int
	lastUnderrun time.Time
	encoded      []byte // reused by each Write
}

// Open opens a playback device such as /dev/snd/pcmC0D0p.
func Open(path string) (Output, error) {
	// Without O_NONBLOCK, the kernel would wait until a busy card is free.
	fd, err := unix.Open(path, unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if errors.Is(err, unix.EBUSY) {
		return nil, ErrBusy
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	p := &pcm{fd: fd}
	err = p.configure()
	if err == nil {
		err = p.start()
	}
	if err != nil {
		_ = p.Close()
		return nil, fmt.Errorf("set up %s: %w", path, err)
	}
	return p, nil
}

// configure sets the first format that the card accepts, preferring stereo and then 48 kHz. The
// kernel answers EINVAL for a format that the card does not support.
func (p *pcm) configure() error {
	for _, channels := range []uint32{2, 1} {
		for _, rate := range []uint32{48000, 44100} {
			params := newParams(rate, channels)
			err := p.ioctl(ioctlHWParams, unsafe.Pointer(params))
			// EINVAL means to try the next format. Success or any other error ends the search.
			// After an error, the caller closes the card and does not use the layout.
			if !errors.Is(err, unix.EINVAL) {
				p.layout = params.layout()
				return err
			}
		}
	}
	return ErrFormat
}

// start prepares the card and fills its buffer with silence. The card begins to play with the first
// frame that it gets, so without the silence it would run out of audio right after a short write.
func (p *pcm) start() error {
	if err := p.ioctl(ioctlPrepare, nil); err != nil {
		return err
	}
	_, err := unix.Write(p.fd, make([]byte, p.bufferFrames*p.channels*p.sampleBytes))
	return err
}

func (p *pcm) Rate() int { return p.rate }

func (p *pcm) LastUnderrun() time.Time { return p.lastUnderrun }

func (p *pcm) Write(frames []Frame) error {
	p.encoded = p.encode(p.encoded[:0], frames)
	for data := p.encoded; len(data) > 0; {
		n, err := p.writeSome(data)
		if errors.Is(err, unix.EPIPE) { // the card ran out of audio and has stopped
			p.lastUnderrun = time.Now()
			err = p.start()
		}
		if err != nil {
			return fmt.Errorf("write to the sound card: %w", err)
		}
		data = data[n:]
	}
	return nil
}

// writeSome waits for room in the card's buffer, and writes as much as fits.
func (p *pcm) writeSome(data []byte) (int, error) {
	deadline := time.Now().Add(stallTimeout)
	for {
		// Poll's result is ignored, because the write below reports any failure of the card.
		_, _ = unix.Poll([]unix.PollFd{{Fd: int32(p.fd), Events: unix.POLLOUT}}, int(stallTimeout.Milliseconds()))
		n, err := unix.Write(p.fd, data)
		if !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EINTR) {
			return max(n, 0), err // unix.Write returns -1 with an error
		}
		if time.Now().After(deadline) {
			return 0, ErrStalled
		}
	}
}

func (p *pcm) Close() error { return unix.Close(p.fd) }

func (p *pcm) ioctl(request uintptr, arg unsafe.Pointer) error {
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(p.fd), request, uintptr(arg)); errno != 0 {
		return errno
	}
	return nil
}
