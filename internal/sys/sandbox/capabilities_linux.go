package sandbox

import "golang.org/x/sys/unix"

// networkCapabilities are the capabilities that a node in a container needs for a floating IP.
const networkCapabilities = 1<<unix.CAP_NET_ADMIN | 1<<unix.CAP_NET_RAW

// dropInheritedCapabilities keeps the calling thread's children from inheriting its ambient
// capabilities. It also drops the network capabilities, because a child that keeps running as root
// would otherwise retain them. The thread must already have no_new_privs set.
func dropInheritedCapabilities() error {
	// Ambient capabilities do not exist before Linux 4.3, so the error is ignored.
	_ = unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0)
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	// There is nothing more to do if the capabilities cannot be read, or include none for the
	// network.
	if unix.Capget(&header, &sets[0]) != nil || sets[0].Permitted&networkCapabilities == 0 {
		return nil
	}
	sets[0].Effective &^= networkCapabilities
	sets[0].Permitted &^= networkCapabilities
	sets[0].Inheritable &^= networkCapabilities
	return unix.Capset(&header, &sets[0])
}
