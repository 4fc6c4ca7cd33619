package localnet

import (
	"os"

	"github.com/p2pshare/p2pshare/node/internal/self/netaddr"
)

// examineSystem returns all of system except the routers.
func examineSystem(interfaces []netaddr.Interface) system {
	sys := system{hidesRouters: !canOpen(routeTablePath)}
	isContained := isInContainer()
	for _, i := range interfaces {
		virtual := "/sys/devices/virtual/net/" + i.Name
		switch {
		case !looksLikeEthernet(i.Flags) || netaddr.IsContainerInterface(i.Name): // a host may have hundreds of these
		case canOpen(virtual + "/tun_flags"):
			sys.taps = append(sys.taps, i.Name)
		case isContained && canOpen(virtual): // a container that has its host's Wi-Fi moves with that
			sys.uplinks = append(sys.uplinks, i.Name)
		}
	}
	return sys
}

// isInContainer reports whether this process has the network of a container.
func isInContainer() bool {
	if os.Getenv("container") != "" || os.Getenv("KUBERNETES_SERVICE_HOST") != "" { // Podman, LXC and systemd set the first
		return true
	}
	if !canOpen("/.dockerenv") && !canOpen("/run/.containerenv") {
		return false
	}
	// These files say nothing about another network namespace than that of the container's first process.
	own, _ := os.Stat(routeTablePath) // SameFile is false after an error
	first, _ := os.Stat("/proc/1/net/route")
	return os.SameFile(own, first)
}

func canOpen(path string) bool {
	f, err := os.Open(path)
	if err == nil {
		f.Close()
	}
	return err == nil
}
