//go:build !linux

package guard

func setLowWaterMark(uintptr, int) {}
