// Package diskio helps with disks that hang or turn read-only. It also wraps the file system calls that
// only Linux has, so that Shoal and its tests compile on other Unix systems.
package diskio
