//go:build !windows && !darwin

package desktop

import (
	"errors"

	"github.com/godbus/dbus/v5"
)

// A tray icon consists of two objects on the bus, which a panel reads: the item and its menu.
const (
	trayWatcher  = "org.kde.StatusNotifierWatcher"
	trayItem     = "org.kde.StatusNotifierItem"
	trayItemPath = dbus.ObjectPath("/StatusNotifierItem")
	trayMenu     = "com.canonical.dbusmenu"
	trayMenuPath = dbus.ObjectPath("/MenuBar")
)

// The structures of the two interfaces.
type (
	properties = map[string]any
	pixmap     struct {
		Width, Height int32
		ARGB          []byte
	}
	toolTip struct {
		IconName    string
		Icon        []pixmap
		Title, Text string
	}
	menuLine struct {
		ID         int32
		Properties properties
	}
	menuLayout struct {
		ID         int32
		Properties properties
		Children   []dbus.Variant
	}
	menuEvent struct {
		ID   int32
		Kind string
		Data dbus.Variant
		Time uint32
	}
)

// SetTray shows or changes the tray icon. Without a panel that has a tray, the icon appears when one starts.
func (s *Shell) SetTray(t Tray) error {
	if s.tray.Swap(&t) == nil {
		defer s.registerTray()
		return errors.Join(s.exportItem(), s.exportMenu())
	}
	return errors.Join(s.bus.Emit(trayItemPath, trayItem+".NewIcon"), s.bus.Emit(trayItemPath, trayItem+".NewToolTip"),
		s.bus.Emit(trayMenuPath, trayMenu+".LayoutUpdated", s.revision.Add(1), int32(0)))
}

func (s *Shell) registerTray() {
	if s.tray.Load() != nil {
		s.bus.Object(trayWatcher, "/StatusNotifierWatcher").
			Call(trayWatcher+".RegisterStatusNotifierItem", dbus.FlagNoAutoStart|dbus.FlagNoReplyExpected, string(trayItemPath))
	}
}

func (s *Shell) exportItem() error {
	return s.exportObject(trayItemPath, trayItem, map[string]any{
		"Activate": func(x, y int32) *dbus.Error {
			s.reportClick(ClickOpen)
			return nil
		},
	}, func() properties {
		t := s.tray.Load()
		return properties{"Id": "p2pshare", "Title": "p2pshare", "Category": "Communications", "Status": "Active",
			"IconName": "", "IconPixmap": []pixmap{{iconSide, iconSide, iconPixels(t.Waiting, "ARGB")}},
			"ToolTip": toolTip{Title: "p2pshare", Text: t.State}, "ItemIsMenu": false, "Menu": trayMenuPath}
	})
}

func (s *Shell) exportMenu() error {
	return s.exportObject(trayMenuPath, trayMenu, map[string]any{
		"GetLayout": func(parent, depth int32, names []string) (uint32, menuLayout, *dbus.Error) {
			return s.revision.Load(), s.layOutMenu(parent), nil
		},
		"GetGroupProperties": func(ids []int32, names []string) ([]menuLine, *dbus.Error) { return s.listMenuLines(), nil },
		"AboutToShow":        func(id int32) (changed bool, _ *dbus.Error) { return false, nil },
		"Event": func(id int32, kind string, _ dbus.Variant, _ uint32) *dbus.Error {
			s.handleMenuEvents(menuEvent{ID: id, Kind: kind})
			return nil
		},
		"EventGroup": func(events []menuEvent) (unknown []int32, _ *dbus.Error) {
			s.handleMenuEvents(events...)
			return nil, nil
		},
	}, func() properties { return properties{"Version": uint32(3), "Status": "normal", "TextDirection": "ltr"} })
}

// listMenuLines returns the menu itself, and then its lines. The ID of a line that can be clicked is its Click.
func (s *Shell) listMenuLines() []menuLine {
	const stateID = 100
	t := s.tray.Load()
	return []menuLine{
		{0, properties{"children-display": "submenu"}},
		{int32(ClickOpen), properties{"label": t.Open}},
		{stateID, properties{"label": t.State, "enabled": false}},
		{int32(ClickQuit), properties{"label": t.Quit}},
	}
}

func (s *Shell) layOutMenu(parent int32) menuLayout {
	layout := menuLayout{ID: parent}
	for _, line := range s.listMenuLines() {
		if line.ID == parent {
			layout.Properties = line.Properties
		} else if parent == 0 {
			layout.Children = append(layout.Children, dbus.MakeVariant(menuLayout{ID: line.ID, Properties: line.Properties}))
		}
	}
	return layout
}

func (s *Shell) handleMenuEvents(events ...menuEvent) {
	for _, e := range events {
		if click := Click(e.ID); e.Kind == "clicked" && (click == ClickOpen || click == ClickQuit) {
			s.reportClick(click)
		}
	}
}

func (s *Shell) exportObject(path dbus.ObjectPath, name string, methods map[string]any, read func() properties) error {
	return errors.Join(s.bus.ExportMethodTable(methods, path, name), s.bus.ExportMethodTable(map[string]any{
		"GetAll": func(string) (properties, *dbus.Error) { return read(), nil },
		"Get": func(_, key string) (dbus.Variant, *dbus.Error) {
			if value, ok := read()[key]; ok {
				return dbus.MakeVariant(value), nil
			}
			return dbus.Variant{}, dbus.NewError("org.freedesktop.DBus.Error.UnknownProperty", []any{key})
		},
	}, path, "org.freedesktop.DBus.Properties"))
}
