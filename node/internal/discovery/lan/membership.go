package lan

import (
	"errors"
	"net"
	"syscall"
)

// memberships records which socket has joined the multicast group on each interface. Linux allows only 20 IPv4
// memberships for a socket (net.ipv4.igmp_max_memberships), and a machine with containers has more interfaces. Further
// sockets then join the group. Nothing is read from them, because Linux delivers a multicast to every socket on its port
// once any socket has joined the group on that interface. Only one goroutine may use it at a time.
type memberships struct {
	sockets []*socket               // the socket on the group's port, and then the further ones
	open    func() (*socket, error) // opens a further socket
	members map[int]*socket         // by the index of the interface
}

func (m *memberships) join(i *net.Interface) error {
	for _, s := range m.sockets {
		if err := m.joinWithSocket(s, i); !errors.Is(err, syscall.ENOBUFS) && !errors.Is(err, syscall.ENOMEM) {
			return err
		}
	}
	s, err := m.open()
	if err != nil {
		return err
	}
	if err := m.joinWithSocket(s, i); err != nil {
		return errors.Join(err, s.close())
	}
	m.sockets = append(m.sockets, s)
	return nil
}

func (m *memberships) joinWithSocket(s *socket, i *net.Interface) error {
	err := s.packets.JoinGroup(i, s.group)
	if err == nil {
		m.members[i.Index] = s
	}
	return err
}

func (m *memberships) leave(i *net.Interface) {
	if s := m.members[i.Index]; s != nil {
		s.packets.LeaveGroup(i, s.group) // ignore the error, because the interface may no longer exist
		delete(m.members, i.Index)
	}
}
