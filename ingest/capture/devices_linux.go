package capture

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// List returns the capture devices that are connected. It does not disturb those that are in use.
func List() Devices {
	all := Devices{}
	add := func(list *[]Device, pattern string, describe func(string) (Device, error)) {
		paths, _ := filepath.Glob(pattern)
		for _, path := range paths {
			if d, err := describe(path); err == nil {
				*list = append(*list, d)
			} else if errors.Is(err, fs.ErrPermission) {
				all.Denied = append(all.Denied, path)
			}
		}
		assignIDs(*list)
	}
	add(&all.Audio, "/dev/snd/pcmC*D*c", describeSoundCard)
	add(&all.Outputs, "/dev/snd/pcmC*D*p", describeSoundCard)
	add(&all.Video, "/dev/video*", describeCamera)
	return all
}

// cardInfo is struct snd_ctl_card_info in the kernel's sound/asound.h.
type cardInfo struct {
	_    [40]byte
	name [32]byte
	_    [304]byte
}

func describeSoundCard(path string) (Device, error) {
	var card, pcm int
	if _, err := fmt.Sscanf(path, "/dev/snd/pcmC%dD%d", &card, &pcm); err != nil {
		return Device{}, err
	}
	control := fmt.Sprint("/dev/snd/controlC", card)
	fd, err := unix.Open(control, unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return Device{}, err
	}
	defer unix.Close(fd)
	var info cardInfo
	if err := ioctl(fd, iocRead, 'U', 1, &info); err != nil { // SNDRV_CTL_IOCTL_CARD_INFO
		return Device{}, err
	}
	serial, port := serialAndPort(fmt.Sprint("/sys/class/sound/card", card))
	d := newDevice(kernelString(info.name[:]), serial, port, pcm)
	d.card, d.pcm, d.files = card, pcm, []string{path, control, "/dev/snd/timer"}
	return d, nil
}

// The structures of the kernel's linux/videodev2.h, which are the same on every architecture.
type (
	v4l2Capability struct {
		_          [16]byte
		card       [32]byte
		_          [40]byte
		deviceCaps uint32
		_          [3]uint32
	}
	v4l2Format struct {
		index, bufferType uint32
		_                 [36]byte
		fourCC            [4]byte
		_                 [4]uint32
	}
	v4l2FrameSize struct {
		index  uint32
		fourCC [4]byte
		kind   uint32
		size   [6]uint32 // width and height, or the minimum, maximum and step of each
		_      [2]uint32
	}
	v4l2FrameInterval struct {
		index                  uint32
		fourCC                 [4]byte
		width, height, _       uint32
		numerator, denominator uint32 // the interval, or the shortest of a range
		_                      [6]uint32
	}
)

const (
	v4l2VideoCapture = 1 // both a capability and a buffer type
	v4l2VideoOutput  = 2
	v4l2Discrete     = 1
	// maxEnumerated bounds each list that a driver reports.
	maxEnumerated = 128
)

var pixelFormats = map[string]string{
	"H264": "h264", "MJPG": "mjpeg", "JPEG": "mjpeg", "YUYV": "yuyv422", "UYVY": "uyvy422", "NV12": "nv12",
	"YU12": "yuv420p", "RGB3": "rgb24", "BGR3": "bgr24", "GREY": "gray",
}

var errNotCamera = errors.New("not a camera")

func describeCamera(path string) (Device, error) {
	fd, err := unix.Open(path, unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return Device{}, err
	}
	defer unix.Close(fd)
	var capability v4l2Capability
	if err := ioctl(fd, iocRead, 'V', 0, &capability); err != nil { // VIDIOC_QUERYCAP
		return Device{}, err
	}
	if capability.deviceCaps&(v4l2VideoCapture|v4l2VideoOutput) != v4l2VideoCapture {
		return Device{}, errNotCamera // a codec, or a camera's metadata
	}
	sysfsDir := filepath.Join("/sys/class/video4linux", filepath.Base(path))
	serial, port := serialAndPort(sysfsDir)
	input, _ := strconv.Atoi(readText(sysfsDir + "/index"))
	d := newDevice(kernelString(capability.card[:]), serial, port, input)
	d.files = []string{path}
	for i := range uint32(maxEnumerated) {
		f := v4l2Format{index: i, bufferType: v4l2VideoCapture}
		if ioctl(fd, iocReadWrite, 'V', 2, &f) != nil { // VIDIOC_ENUM_FMT
			break
		}
		if format, ok := pixelFormats[string(f.fourCC[:])]; ok {
			d.modes = append(d.modes, listModes(fd, f.fourCC, format)...)
		}
	}
	if len(d.modes) == 0 {
		return Device{}, errNotCamera
	}
	return d, nil
}

// listModes returns the frame sizes that a camera offers in one pixel format.
func listModes(fd int, fourCC [4]byte, format string) (modes []cameraMode) {
	add := func(width, height uint32) {
		modes = append(modes, cameraMode{format, int(width), int(height), maxFrameRate(fd, fourCC, width, height)})
	}
	for i := range uint32(maxEnumerated) {
		s := v4l2FrameSize{index: i, fourCC: fourCC}
		if ioctl(fd, iocReadWrite, 'V', 74, &s) != nil { // VIDIOC_ENUM_FRAMESIZES
			break
		}
		if s.kind == v4l2Discrete {
			add(s.size[0], s.size[1])
			continue
		}
		// The camera reports one range of sizes instead of a list. Offer the common 16:9 sizes,
		// each clamped to that range.
		for _, height := range []uint32{180, 360, 720, 1080} {
			minWidth, maxWidth, minHeight, maxHeight := s.size[0], s.size[1], s.size[3], s.size[4]
			add(min(max(height*16/9, minWidth), maxWidth), min(max(height, minHeight), maxHeight))
		}
		break
	}
	if modes == nil {
		return []cameraMode{{format: format}}
	}
	return modes
}

func maxFrameRate(fd int, fourCC [4]byte, width, height uint32) (rate int) {
	for i := range uint32(maxEnumerated) {
		v := v4l2FrameInterval{index: i, fourCC: fourCC, width: width, height: height}
		// Request 75 is VIDIOC_ENUM_FRAMEINTERVALS.
		if ioctl(fd, iocReadWrite, 'V', 75, &v) != nil || v.numerator == 0 {
			break
		}
		// The frame rate is the inverse of the interval, rounded to the nearest integer.
		rate = max(rate, int((v.denominator+v.numerator/2)/v.numerator))
	}
	return rate
}

// serialAndPort returns the serial number, if any, and the port of a device in /sys/class.
func serialAndPort(sysfsDir string) (serial, port string) {
	device, err := filepath.EvalSymlinks(sysfsDir + "/device")
	if err != nil {
		return "", filepath.Base(sysfsDir)
	}
	// A driver binds to a USB interface. The serial number belongs to its parent.
	return readText(filepath.Join(filepath.Dir(device), "serial")), filepath.Base(device)
}

func readText(path string) string {
	b, _ := os.ReadFile(path)
	return kernelString(b)
}

// kernelString converts a NUL-terminated string from the kernel to one line of valid UTF-8.
func kernelString(b []byte) string {
	return strings.Join(strings.Fields(strings.ToValidUTF8(unix.ByteSliceToString(b), "")), " ")
}

// Directions of an ioctl, as x86 and Arm encode them.
const (
	iocRead      = 2 << 30
	iocReadWrite = 3 << 30
)

// ioctl encodes a request number as the kernel's _IOC macro does, and sends the request.
func ioctl[T any](fd int, direction, group, number uintptr, arg *T) error {
	request := direction | unsafe.Sizeof(*arg)<<16 | group<<8 | number
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), request, uintptr(unsafe.Pointer(arg))); errno != 0 {
		return errno
	}
	return nil
}
