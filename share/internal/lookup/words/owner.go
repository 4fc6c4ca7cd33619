package words

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/p2pshare/p2pshare/share/names"
	"github.com/p2pshare/p2pshare/share/report"
)

// interpretOwner decides about FIRST/NAME/PATH, where FIRST is no peer ID.
func (q *inquiry) interpretOwner(ctx context.Context, m report.Meaning) (report.Meaning, error) {
	trust, err := q.Book.View()
	if err != nil {
		return report.Meaning{}, err
	}
	if trust.Knows(m.What) == nil {
		contact, _ := trust.Meant(m.What) // no error, because the contact is known
		q.CallDevice(ctx, contact.Publisher.String(), nil)
		return q.interpretName(ctx, m)
	}
	parts := strings.Split(path.Join(string(m.What.Petname), string(m.What.Name), string(m.Inside)), "/")
	device, used, err := q.cutDevice(parts)
	if errors.Is(err, report.ErrNotFound) || device == q.Node.ID() { // a neighbor may have the same name as this device
		folder, folderErr := q.lookForDeviceAndFolder(ctx, parts)
		device, used, err = q.cutDevice(parts)
		if errors.Is(err, report.ErrNotFound) {
			return folder, folderErr
		}
	}
	if err != nil {
		return report.Meaning{}, err
	}
	onDevice := report.Meaning{What: names.What{Name: names.Name(parts[used]), Publisher: device}, Inside: names.Path(path.Join(parts[used+1:]...))}
	return q.interpretOnDevice(ctx, onDevice, strings.Join(parts[:used], "/"), trust)
}

// cutDevice takes as many parts as possible for the name of a device, because such a name may have slashes. It leaves one for
// the name of a share. The error matches report.ErrNotFound if no device has such a name.
func (in *Interpreter) cutDevice(parts []string) (device peer.ID, used int, err error) {
	for used = len(parts) - 1; used > 0; used-- {
		name := strings.Join(parts[:used], "/")
		device, err = in.FindDevice(names.Escape(name))
		if errors.Is(err, report.ErrNotFound) && strings.EqualFold(name, in.Node.Alias()) {
			return in.Node.ID(), used, nil
		}
		if !errors.Is(err, report.ErrNotFound) {
			return device, used, err
		}
	}
	return "", 0, report.ErrNotFound
}

// interpretOnDevice decides about the share of a device that the user has called by the name that it gives itself.
func (q *inquiry) interpretOnDevice(ctx context.Context, m report.Meaning, alias string, trust report.Trust) (report.Meaning, error) {
	device := m.What.Publisher
	if err := q.checkSearchable(ctx, m); err != nil {
		return report.Meaning{}, err
	}
	if device == q.Node.ID() {
		return m, nil
	}
	doubt := report.Sentencef(`unverified name: any device can call itself "%s"; this one is %s`, names.Escape(alias), device)
	hasName := func(s listedShare) bool { return s.Name.Lookup() == m.What.Name.Lookup() }
	listed := q.findInLists(ctx, q.fetchNewest(ctx, []peer.AddrInfo{{ID: device}}), hasName)
	if len(listed) > 0 && !slices.ContainsFunc(listed, func(s listedShare) bool { return s.Publisher == device }) {
		m.What.Publisher = listed[0].Publisher
		doubt = report.Sentencef("%s, which has the file from %s", doubt, trust.Mention(m.What.Publisher))
	}
	m.Doubt = doubt.String()
	m.DoubtParts = doubt
	m.Publisher = m.What.Publisher
	if q.options.Strict {
		return report.Meaning{}, &report.DoubtError{Meaning: m, Device: alias}
	}
	return m, nil
}
